// The kvorum server: parses the flags, runs one member and its network front end, and shuts down
// gracefully.

#include <absl/cleanup/cleanup.h>
#include <absl/synchronization/mutex.h>
#include <sysexits.h>

#include <atomic>
#include <cstdio>
#include <cstdlib>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "api/api.h"
#include "api/listener/port_mux.h"
#include "base/build_info.h"
#include "base/clock.h"
#include "base/files/descriptor_limit.h"
#include "base/files/env.h"
#include "base/files/unsynced_env.h"
#include "base/go/escape_controls.h"
#include "base/log/crash_handler.h"
#include "base/log/log.h"
#include "base/log/log_setup.h"
#include "base/random.h"
#include "base/url_credentials.h"
#include "cmd/kvorum/auto_tls.h"
#include "cmd/kvorum/certificate_files.h"
#include "cmd/kvorum/check_config.h"
#include "cmd/kvorum/cpu_report.h"
#include "cmd/kvorum/features.h"
#include "cmd/kvorum/flags/flags.h"
#include "cmd/kvorum/flags/passwords.h"
#include "cmd/kvorum/guard_directories.h"
#include "cmd/kvorum/init_daemon.h"
#include "cmd/kvorum/memory_lock.h"
#include "cmd/kvorum/preflight.h"
#include "cmd/kvorum/release_pages.h"
#include "cmd/kvorum/restart.h"
#include "cmd/kvorum/signals.h"
#include "cmd/kvorum/thread_limit.h"
#include "features/recovery/recovery_restart.h"
#include "mvcc/backend/corruption.h"
#include "net/dial/library_log.h"
#include "net/http/client/proxy_selector.h"
#include "net/tls/inspect/expiry_monitor.h"
#include "net/tls/inspect/flag_errors.h"
#include "server/apply/quota.h"
#include "server/auth/token_provider.h"
#include "server/bootstrap/cluster_exists.h"
#include "server/bootstrap/member_directories.h"
#include "server/bootstrap/serving_quorum.h"
#include "server/compaction/auto_compactor.h"
#include "server/datadir/data_lock.h"
#include "server/discovery/find_cluster.h"
#include "server/exit_on_corruption.h"
#include "server/memory_limit.h"
#include "server/peer/transport/transport.h"
#include "server/server.h"
#include "server/version.h"

#ifdef KVORUM_FAILPOINTS
#include "cmd/kvorum/failpoint_port.h"
#endif

namespace kvorum {
namespace {

constexpr char kTooFewDescriptors[] =
    "file descriptor limit of etcd process is too low; please set higher";

// etcd labels every such failure "discovery failed", which misleads for all but one cause.
int FailStart(const Status& status) {
  log::Write(log::Level::kFatal, "failed to start", {{"error", status}});
  // The systemd unit does not restart after this code. A restart loop would obey the flag, on
  // outdated data, as soon as the other members lose their quorum for a moment.
  return server::IsServingQuorumRefusal(status) ? EX_CONFIG : EXIT_FAILURE;
}

// Returns false if no descriptor is left for a client connection.
bool EnoughDescriptors() { return api::DescriptorLimit() > 0; }

void LogStart(const server::Config& config, const server::CompactionRetention& retention) {
  const bool by_revision = retention.mode == server::CompactionMode::kRevision;
  // As in etcd, a retention in revisions is logged as a duration too.
  const Duration kept = by_revision ? Duration(retention.revisions) : retention.period;
  const int64_t quota = server::EffectiveQuotaBytes(config.quota_backend_bytes);
  LOG_INFO(
      "starting an etcd server", {"etcd-version", server::kServerVersion},
      {"kvorum-version", kKvorumVersion}, {"git-sha", kKvorumCommit}, {"name", config.name},
      {"data-dir", config.data_dir}, {"wal-dir", config.wal_dir},
      {"force-new-cluster", config.force_new_cluster},
      {"heartbeat-interval", Duration(std::chrono::milliseconds(config.heartbeat_interval_ms))},
      {"election-timeout", Duration(std::chrono::milliseconds(config.election_timeout_ms))},
      {"snapshot-count", config.snapshot_count}, {"max-wals", config.max_wals},
      {"max-snapshots", config.max_snapshots},
      {"snapshot-catchup-entries", config.snapshot_catchup_entries},
      {"initial-advertise-peer-urls", config.initial_advertise_peer_urls},
      {"listen-peer-urls", config.listen_peer_urls},
      {"advertise-client-urls", config.advertise_client_urls},
      {"listen-client-urls", config.listen_client_urls},
      {"listen-metrics-urls", config.listen_metrics_urls}, {"cors", config.cors},
      {"host-whitelist", config.host_whitelist}, {"initial-cluster", config.initial_cluster},
      {"initial-cluster-state", config.initial_cluster_state},
      {"initial-cluster-token", config.initial_cluster_token}, {"quota-backend-bytes", quota},
      {"max-request-bytes", config.max_request_bytes},
      {"initial-corrupt-check", config.initial_corrupt_check},
      {"corrupt-check-time-interval", config.corrupt_check_time},
      {"compact-check-time-interval", config.compact_hash_check_time},
      {"auto-compaction-mode", config.auto_compaction_mode}, {"auto-compaction-retention", kept},
      {"auto-compaction-interval", kept}, {"v2-deprecation", "write-only"});
}

// If a port could not be opened because of a bad TLS file, adds the file's flags to the error.
template <typename T>
StatusOr<T> NamingFlags(StatusOr<T> port, const tls::Options& tls, std::string_view prefix) {
  if (port.ok()) return port;
  return tls::WithFlags(port.status(), tls, prefix);
}

api::FrontEndOptions FrontEndOptionsOf(const server::Config& config, const flags::Outcome& flags) {
  api::FrontEndOptions options = api::FrontEndOptions::Of(config);
  options.profiles = flags.profiles;
  return options;
}

std::shared_ptr<http::ProxySelector> ProxiesOf(const flags::Outcome& flags) {
  return std::make_shared<http::ProxySelector>(http::ProxyRules::FromEnvironment(),
                                               flags.use_proxy_environment);
}

// Validates the settings that are parsed outside flags/. Returns the compaction retention.
StatusOr<server::CompactionRetention> CheckMemberSettings(const server::Config& config) {
  ASSIGN_OR_RETURN(const server::CompactionRetention retention,
                   server::ParseCompactionRetention(config.auto_compaction_mode,
                                                    config.auto_compaction_retention));
  RETURN_IF_ERROR(
      server::TokenProvider::New(config.auth_token, config.auth_token_ttl, &SystemClock())
          .status());
  return retention;
}

std::vector<tls::CertificateFile> AllCertificateFiles(const server::Config& config,
                                                      const server::discovery::Options& discovery) {
  std::vector<tls::CertificateFile> files = PortCertificateFiles(config);
  for (const auto& file : DiscoveryCertificateFiles(discovery)) files.push_back(file);
  return files;
}

// Runs the checks of Serve in the same order, without writing files or using the network.
Status CheckConfig(server::Config config, const flags::Outcome& flags) {
  const server::discovery::Options& discovery = flags.discovery;
  if (!EnoughDescriptors()) return absl::FailedPreconditionError(kTooFewDescriptors);
  if (const Status locked = config.memory_mlock ? LockMemory() : Status(); !locked.ok()) {
    // This is not an error, because a service usually has other limits than a shell.
    LOG_WARN("a server with the limits of this process cannot start", {"error", locked});
  }
  RETURN_IF_ERROR(PreparePeerTls(&config, tls::IfMissing::kSkip));
  RETURN_IF_ERROR(PrepareClientTls(&config, tls::IfMissing::kSkip));
  if (const Status peers = server::peer::Transport::Check(config, *ProxiesOf(flags)); !peers.ok()) {
    return tls::WithFlags(peers, config.peer_tls, "peer-");
  }
  ASSIGN_OR_RETURN(
      std::vector<std::string> urls,
      NamingFlags(api::FrontEnd::Check(FrontEndOptionsOf(config, flags)), config.client_tls, ""));
  urls.insert(urls.begin(), config.listen_peer_urls.begin(), config.listen_peer_urls.end());
  if (!config.socket_reuse_port) RETURN_IF_ERROR(CheckAddressConflicts(urls));
  RETURN_IF_ERROR(CheckMemberSettings(config).status());
  RETURN_IF_ERROR(CheckFeatureSettings(config, flags));
  RETURN_IF_ERROR(CheckCertificateDates(PortCertificateFiles(config)));
  WarnOfCertificateDifferences(config);
  WarnOfRevokedPeerCertificate(config);
  WarnOfSmallMemory(config);
  return CheckBootstrapSettings(config, discovery);
}

std::string ForTerminal(std::string_view text) {
  return EscapeControls(MaskUrlCredentials(text), "\n\t");
}

// Prints the result of --check-config and returns the exit code.
int ReportCheck(const flags::Outcome& outcome) {
  if (!outcome.config) {
    // The error has been printed already. The exit code is 0 after --help or --version.
    if (outcome.exit_code != 0) std::fputs("The configuration is invalid.\n", stderr);
    return outcome.exit_code;
  }
  const Status status = CheckConfig(*outcome.config, outcome);
  log::Flush();  // Warnings must precede the result.
  if (status.ok()) {
    std::puts("The configuration is valid.");
    return EXIT_SUCCESS;
  }
  std::fprintf(stderr, "The configuration is invalid: %s\n",
               ForTerminal(ToStd(status.message())).c_str());
  return EXIT_FAILURE;
}

// Prints the result of --preflight and returns the exit code.
int ReportPreflight(const flags::Outcome& outcome) {
  if (!outcome.config) return ReportCheck(outcome);
  const Status settings = CheckConfig(*outcome.config, outcome);
  PreflightReport report = CheckForTakeover(*outcome.config, PosixEnv(), ProxiesOf(outcome));
  if (!settings.ok()) {
    report.obstacles.push_back("the configuration is invalid: " +
                               MaskUrlCredentials(ToStd(settings.message())));
  }
  log::Flush();  // Warnings must precede the result.
  const auto print = [](const char* label, const std::string& text) {
    std::printf("%s%s\n", label, ForTerminal(text).c_str());
  };
  for (const std::string& fact : report.facts) print("", fact);
  for (const health::Doubt& doubt : outcome.doubts) print("WARNING: ", doubt.text);
  for (const std::string& obstacle : report.obstacles) print("OBSTACLE: ", obstacle);
  if (!report.obstacles.empty()) return EXIT_FAILURE;
  std::puts("No obstacle was found.");
  return EXIT_SUCCESS;
}

// Serves clients once the member is ready, and returns like Serve. A member that loses a directory
// before then serves them too, so that its data can be saved.
StatusOr<int> ServeClients(server::Server& member, api::FrontEnd& front, Features& features,
                           const server::DirectoryGuard& guard, StopSignals& signals,
                           recovery::RecoveryRestart& restart) {
  const bool ready = member.WaitReady();
  if (!ready && !guard.lost()) return 0;
  signals.SetReady();  // A member that has responded to a client must stop gracefully.
  RETURN_IF_ERROR(front.Start(&member));
  features.OnServing();
  const absl::Cleanup stopping = [&features] { features.OnStopping(); };
  if (ready) {
    LOG_INFO("ready to serve client requests");
    NotifyInitDaemon();
    restart.OnReady(member);
    if (!member.config().memory_mlock) ReleaseStartPages();
  }
  const int signal = signals.Wait();
  if (signal != 0) {
    LOG_INFO("received signal; shutting down",
             {"signal", signal == SIGINT ? "interrupt" : "terminated"});
    features.OnStopSignal();
  }
  return signal;
}

// Serves until a signal arrives and returns its number. Returns 0 if the member stops by itself,
// or for a recovery. That is left in `restart`, and the next call executes it.
StatusOr<int> Serve(server::Config config, const flags::Outcome& flags,
                    const std::vector<std::string>& args, StopSignals& signals,
                    recovery::RecoveryRestart& restart) {
  const server::discovery::Options& discovery = flags.discovery;
  // These come first, because automatic TLS writes to the data directory.
  RETURN_IF_ERROR(server::CheckClusterExists(config, PosixEnv()));
  if (!restart.confirmed)
    RETURN_IF_ERROR(CheckForceNewCluster(config, PosixEnv(), ProxiesOf(flags)));
  RETURN_IF_ERROR(PreparePeerTls(&config));
  RETURN_IF_ERROR(PrepareClientTls(&config));
  api::FrontEndOptions front_options = FrontEndOptionsOf(config, flags);
  server::MemoryLimit memory(config.memory_limit_bytes, &SystemClock());
  if (config.cgroup_memory_bytes > 0) memory.SetHardLimit(config.cgroup_memory_bytes);
  front_options.memory = &memory;
  tls::ExpiryMonitor expiry(AllCertificateFiles(config, discovery), &SystemClock());
  front_options.collectors.emplace_back(
      [&expiry](metrics::Samples* samples) { expiry.Collect(samples); });
  front_options.command_line = flags::WithoutPasswords(args);
  // Bind the peer port before the client port, and both before any member data is written.
  ASSIGN_OR_RETURN(const auto peers,
                   NamingFlags(server::peer::Transport::Listen(config, ProxiesOf(flags)),
                               config.peer_tls, "peer-"));
  Features features(flags, peers.get(), [&expiry] { return expiry.Certificates(); });
  front_options.extend = [&features](api::Registry& registry) { features.Register(registry); };
  std::unique_ptr<api::FrontEnd> front;
  if (restart.probes == nullptr) {
    ASSIGN_OR_RETURN(front,
                     NamingFlags(api::FrontEnd::Listen(front_options), config.client_tls, ""));
  }
  // Invalid settings must fail the start before any member data is written.
  ASSIGN_OR_RETURN(const server::CompactionRetention retention, CheckMemberSettings(config));
  RETURN_IF_ERROR(features.Prepare(config));
  LogStart(config, retention);
  ReportCpuBudget();
  server::LogQuota(config.quota_backend_bytes);
  WarnOfRevokedPeerCertificate(config);
  RETURN_IF_ERROR(expiry.Start());
  const auto directories =
      std::make_shared<server::MemberDirectories>(server::DataPaths::Of(config));
  const std::unique_ptr<Env> unsynced = NewUnsyncedEnv(directories->env());
  Env& env = config.unsafe_no_fsync ? *unsynced : directories->env();
  const std::shared_ptr<server::DirectoryGuard> guard = GuardDirectories(directories);
  const absl::Cleanup stop_guard = [&guard] { guard->Stop(); };
  ASSIGN_OR_RETURN(const auto lock, server::LockData(env, server::DataPaths::Of(config)));
  RETURN_IF_ERROR(server::discovery::FindCluster(discovery, env, &config));
  std::atomic<bool> removed = false;
  const auto on_removed = [&removed, &signals] {
    removed = true;
    signals.Release();
  };
  const server::Dependencies dependencies = {.env = &env,
                                             .clock = &SystemClock(),
                                             .new_random = [] { return NewSystemRandom(); },
                                             .memory = &memory,
                                             .peers = peers.get(),
                                             .on_end = on_removed};
  if (restart.confirmed) {
    config.force_new_cluster = false;  // It would override a refusal.
    const Status recovered = features.Recover(*restart.confirmed, config, dependencies);
    if (!recovered.ok()) restart.Fail(recovered);
  }
  const auto release_ports = [&] {
    front.reset();
    restart.probes.reset();
  };
  ASSIGN_OR_RETURN(const std::unique_ptr<server::EtcdServer> opened,
                   features.OpenMember(config, dependencies, release_ports));
  if (front == nullptr) {
    ASSIGN_OR_RETURN(front, api::FrontEnd::Listen(front_options, restart.probes.get()));
  }
  // Before this point, corruption fails the start with an error instead.
  mvcc::SetCorruptionHandler(server::ExitIfStoreDamaged);
  AttachToGuard(*guard, *opened, directories, flags.expect_rollback);
  server::Server& member = *opened;
  std::optional<recovery::ConfirmedRecovery> confirmed;
  auto requests = features.ListenForRecovery([&](recovery::ConfirmedRecovery recovery) {
    confirmed = std::move(recovery);
    opened->CancelWaitReady();
    signals.Release();
  });
  opened->state().lessor().ReportRevocationBytes(
      [&memory](int64_t bytes) { memory.Reserve(bytes); });
  member.Start();
  front->ServeMetrics(&member);
  StatusOr<int> signal = ServeClients(member, *front, features, *guard, signals, restart);
  requests.reset();
  restart.confirmed = signal.ok() && *signal == 0 ? confirmed : std::nullopt;
  if (restart.confirmed) restart.ServeProbes(config, *front);
  LOG_INFO("closing etcd server", {"name", config.name}, {"data-dir", config.data_dir});
  front->Shutdown(config.request_timeout());
  RecordReplacedMemberDir(*directories, member.member_id(), flags.expect_rollback);
  if (!guard->Stop()) ExitFenced(*opened, signal);
  member.Stop();
  front->Join();
  if (removed) {
    restart.Fail(absl::AbortedError("the cluster has removed this member"));
    RETURN_IF_ERROR(features.OnRemoved(config, env));
  } else {
    features.OnStopped();
  }
  LOG_INFO("closed etcd server", {"name", config.name}, {"data-dir", config.data_dir});
  return signal;
}

int Main(int argc, char** argv) {
  InstallCrashHandler(kKvorumVersion);
  ExitAtThreadLimit();
  // The packaged Abseil records the order of all lock acquisitions to detect deadlocks. Tests keep
  // that enabled, but in the server it would slow down every request.
  absl::SetMutexDeadlockDetectionMode(absl::OnDeadlockCycle::kIgnore);
  RaiseDescriptorLimit();
  const std::vector<std::string> args(argv, argv + argc);
  const flags::Outcome outcome = flags::Parse(args);
  std::fputs(outcome.out.c_str(), stdout);
  std::fputs(ForTerminal(outcome.err).c_str(), stderr);
  if (outcome.preflight) return ReportPreflight(outcome);
  if (outcome.check_config) return ReportCheck(outcome);
  if (!outcome.config) return outcome.exit_code;
  const server::Config& config = *outcome.config;
  dial::SetLibraryLog(dial::LibraryLog::kErrorsToServerLog);
  if (!EnoughDescriptors()) {
    log::Write(log::Level::kFatal, kTooFewDescriptors, {});
    return EXIT_FAILURE;
  }
#ifdef KVORUM_FAILPOINTS
  const auto failpoints = StartFailpoints();
  if (!failpoints.ok()) return FailStart(failpoints.status());
#endif
  ReturnPagesAfter(std::chrono::milliseconds(config.memory_limit_bytes > 0 ? 100 : 1000));
  if (config.memory_mlock) {
    if (const Status locked = LockMemory(); !locked.ok()) return FailStart(locked);
  }
  StatusOr<int> ended = EXIT_FAILURE;
  recovery::RecoveryRestart restart;
  do {
    StopSignals signals;
    ended = Serve(config, outcome, args, signals, restart);
    if (!ended.ok()) restart.Fail(WithContext(ended.status(), "the member failed to start"));
  } while (restart.confirmed);
  if (IsFinalRemoval(ended.status())) {
    LOG_WARN("exiting", {"error", ended.status()});
    return EXIT_SUCCESS;
  }
  if (!ended.ok()) return FailStart(ended.status());
  if (*ended != 0) StopSignals::EndBy(*ended);
  if (RestartsAfterRemoval(outcome)) return FailStart(Restart(argv));
  return EXIT_SUCCESS;  // The member was removed from the cluster.
}

}  // namespace
}  // namespace kvorum

int main(int argc, char** argv) { return kvorum::Main(argc, argv); }
