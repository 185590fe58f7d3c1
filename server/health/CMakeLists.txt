# The checks of a member's own health (health_monitor.h), and its view of the peers (peer_view.h).
kvorum_sources(kvorum_server
  disk_probe.cc health_metrics.cc health_monitor.cc link_check.cc peer_facts.cc peer_url_check.cc
  peer_view.cc quarantine.cc slowness_check.cc stall_detector.cc watched_disk.cc)
