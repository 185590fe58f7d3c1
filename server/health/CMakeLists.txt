# The checks of a member's own disks and peer links. Start reading at health_monitor.h.
kvorum_sources(kvorum_server
  disk_probe.cc health_metrics.cc health_monitor.cc link_check.cc stall_detector.cc watched_disk.cc)
