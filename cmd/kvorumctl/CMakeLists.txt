# The online tool, kvorumctl. It must not link the server or RocksDB. Start with ctl.h.
kvorum_library(kvorum_ctl COLD
  SOURCES
    bug_report/archive.cc
    bug_report/collect.cc
    bug_report/redactor.cc
    client/balancer.cc
    client/client.cc
    client/cluster_check.cc
    client/connection.cc
    client/connection_errors.cc
    client/environment.cc
    client/member_route.cc
    client/options.cc
    client/password_prompt.cc
    client/session.cc
    client/stream.cc
    commands/bug_report_command.cc
    commands/commands.cc
    commands/console_command.cc
    commands/drain_command.cc
    commands/history_command.cc
    commands/may_stop_command.cc
    commands/restore_keys_command.cc
    commands/status_command.cc
    commands/top_command.cc
    commands/usage_command.cc
    ctl.cc
    history/audit_search.cc
    history/join.cc
    history/prefix_join.cc
    history/remote_key.cc
    history/report.cc
    history/revisions.cc
    history/time_bounds.cc
    history/undo.cc
    restore/apply.cc
    restore/cluster.cc
    restore/kubernetes_keys.cc
    restore/kubernetes_metadata.cc
    restore/kubernetes_plan.cc
    restore/plan.cc
    restore/read_cluster.cc
    restore/read_snapshot.cc
    restore/report.cc
    status/member_links.cc
    status/probe.cc
    status/report.cc
    status/stop_check.cc
    status/survey.cc
    top/rates.cc
    top/report.cc
    top/sampler.cc
  DEPS
    kvorum_base kvorum_build_info kvorum_cli kvorum_mvcc_format kvorum_proto kvorum_dial
    kvorum_tls kvorum_cli_space_report kvorum_mvcc_usage_report kvorum_diagnosis
    gRPC::grpc++ absl::strings absl::synchronization absl::time nlohmann_json::nlohmann_json
    ZLIB::ZLIB)

# console/ is a batch of its own, because only it needs Asio's headers.
kvorum_cold_sources(kvorum_ctl
  console/endpoints.cc
  console/http_relay.cc
  console/login.cc
  console/loopback.cc
  console/proxy.cc
  console/request_table.cc
  console/router.cc
  console/routes.cc
  console/rpc_relay.cc
  console/sessions.cc
  console/stop_signals.cc
  console/translation.cc)
target_link_libraries(kvorum_ctl PUBLIC kvorum_console kvorum_http kvorum_protojson)

add_executable(kvorumctl main.cc)
target_link_libraries(kvorumctl PRIVATE kvorum_ctl)
set_target_properties(kvorumctl PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})
