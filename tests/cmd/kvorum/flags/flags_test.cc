// Tests the conversion of flags and variables to a Config, and the errors and exit codes. The
// expected messages were taken from an etcd 3.7 binary.

#include "cmd/kvorum/flags/flags.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <fstream>

#include "base/build_info.h"
#include "base/strings.h"
#include "cmd/kvorum/flags/default_host.h"
#include "cmd/kvorum/flags/feature_gates.h"
#include "cmd/kvorum/flags/flag_values.h"
#include "server/version.h"
#include "tests/cmd/kvorum/flags/expectations.h"

namespace kvorum::flags {
namespace {

using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;
using ::testing::StartsWith;

Outcome Start(std::vector<std::string> args, const std::vector<std::string>& environment = {},
              const std::string& default_host = "") {
  args.insert(args.begin(), "kvorum");
  return ParseFlags(args, environment, default_host);
}

server::Config Accept(const std::vector<std::string>& args,
                      const std::vector<std::string>& environment = {}) {
  Outcome outcome = Start(args, environment);
  EXPECT_TRUE(outcome.config.has_value()) << outcome.err;
  if (outcome.config) return *outcome.config;
  for (const LogLine& line : outcome.lines) {
    for (const auto& [key, value] : line.fields) {
      if (key == "error") ADD_FAILURE() << std::get<std::string>(value);
    }
  }
  return {};
}

// Expects exit code 1, and returns the error logged with "failed to verify flags".
std::string Refusal(const std::vector<std::string>& args,
                    const std::vector<std::string>& environment = {}) {
  const Outcome outcome = Start(args, environment);
  EXPECT_FALSE(outcome.config.has_value());
  EXPECT_EQ(outcome.exit_code, 1);
  for (const LogLine& line : outcome.lines) {
    if (line.message != "failed to verify flags") continue;
    EXPECT_EQ(line.level, log::Level::kWarn);
    return std::get<std::string>(line.fields.at(0).second);
  }
  return "no such line; stderr: " + outcome.err;
}

// Expects exit code 2, and returns the first line of stderr.
std::string SyntaxError(const std::vector<std::string>& args) {
  const Outcome outcome = Start(args);
  EXPECT_EQ(outcome.exit_code, 2);
  EXPECT_EQ(outcome.out, "");
  EXPECT_THAT(outcome.err, HasSubstr("\nUsage:\n"));
  return outcome.err.substr(0, outcome.err.find('\n'));
}

std::vector<std::string> Messages(const std::vector<LogLine>& lines) {
  std::vector<std::string> messages;
  for (const LogLine& line : lines) messages.push_back(line.message);
  return messages;
}

TEST(FlagsTest, EachValueIsAcceptedOrRejectedAsByEtcd) {
  for (const auto& [setting, error] : ReadExpectations("flag_values.txt")) {
    const size_t equals = setting.find('=');
    const std::string name = setting.substr(0, equals);
    const std::string value = "value \"" + setting.substr(equals + 1) + "\" for ";
    const std::vector<std::string> args = {"--tls-min-version=TLS1.3", "--cipher-suites=a",
                                           "--" + setting};
    if (error.starts_with("flag provided") || error.starts_with("invalid value \"") ||
        error.find(" is not supported: ") != error.npos) {
      EXPECT_EQ(SyntaxError(args), error);
      continue;
    }
    if (!error.starts_with("...")) {
      EXPECT_EQ(Refusal(args), error.empty() ? kNeverStartsError : error) << setting;
      continue;
    }
    const bool is_bool = FlagValues().Find(name)->field.key_type == KeyType::kBoolean;
    EXPECT_EQ(SyntaxError(args), StrCat(is_bool ? "invalid boolean " : "invalid ", value,
                                        is_bool ? "-" : "flag -", name, ":", error.substr(3)));
    if (equals + 1 == setting.size()) continue;  // An empty variable counts as unset.
    const std::string variable = EnvironmentName(name);
    EXPECT_EQ(Refusal({}, {variable + setting.substr(equals)}),
              StrCat("invalid ", value, variable, ":", error.substr(3)));
  }
}

TEST(FlagsTest, DefaultsMatchEtcd) {
  const server::Config config = Accept({});
  EXPECT_EQ(config.name, "default");
  EXPECT_EQ(config.data_dir, "default.etcd");
  EXPECT_THAT(config.listen_peer_urls, ElementsAre("http://localhost:2380"));
  EXPECT_THAT(config.listen_client_urls, ElementsAre("http://localhost:2379"));
  EXPECT_EQ(config.initial_cluster, "default=http://localhost:2380");
  EXPECT_EQ(config.snapshot_count, 10000u);
  EXPECT_EQ(config.max_request_bytes, 1572864u);
  EXPECT_TRUE(config.enable_grpc_gateway);
  EXPECT_EQ(config.log_level, "info");
  EXPECT_THAT(config.log_outputs, ElementsAre("default"));
}

TEST(FlagsTest, EveryEffectiveFlagReachesTheConfig) {
  const server::Config config = Accept({"--name=a",
                                        "--data-dir",
                                        "/d",
                                        "--listen-peer-urls=http://127.0.0.1:2,http://127.0.0.1:1",
                                        "--listen-client-urls=http://127.0.0.1:3",
                                        "--initial-advertise-peer-urls=http://h:1",
                                        "--advertise-client-urls=http://h:3",
                                        "--initial-cluster=a=http://h:1,b=http://g:1",
                                        "--initial-cluster-state=existing",
                                        "--initial-cluster-token=t",
                                        "--quota-backend-bytes=-1",
                                        "--snapshot-count=7",
                                        "--snapshot-catchup-entries=8",
                                        "--max-txn-ops=9",
                                        "--max-request-bytes=0x100",
                                        "--enable-grpc-gateway=false",
                                        "--heartbeat-interval=50",
                                        "--election-timeout=500",
                                        "--watch-progress-notify-interval=5s",
                                        "--strict-reconfig-check=false",
                                        "--bootstrap-defrag-threshold-megabytes=3",
                                        "--warning-unary-request-duration=1s",
                                        "--warning-apply-duration=2s",
                                        "--log-level=DEBUG",
                                        "--log-outputs=stdout,/tmp/x,stdout",
                                        "--logger=zap"});
  EXPECT_EQ(config.name, "a");
  EXPECT_EQ(config.data_dir, "/d");
  EXPECT_THAT(config.listen_peer_urls, ElementsAre("http://127.0.0.1:1", "http://127.0.0.1:2"));
  EXPECT_THAT(config.listen_client_urls, ElementsAre("http://127.0.0.1:3"));
  EXPECT_THAT(config.initial_advertise_peer_urls, ElementsAre("http://h:1"));
  EXPECT_THAT(config.advertise_client_urls, ElementsAre("http://h:3"));
  EXPECT_EQ(config.initial_cluster, "a=http://h:1,b=http://g:1");
  EXPECT_EQ(config.initial_cluster_state, "existing");
  EXPECT_EQ(config.initial_cluster_token, "t");
  EXPECT_EQ(config.quota_backend_bytes, -1);
  EXPECT_EQ(config.snapshot_count, 7u);
  EXPECT_EQ(config.snapshot_catchup_entries, 8u);
  EXPECT_EQ(config.max_txn_ops, 9u);
  EXPECT_EQ(config.max_request_bytes, 256u);
  EXPECT_FALSE(config.enable_grpc_gateway);
  EXPECT_EQ(config.heartbeat_interval_ms, 50u);
  EXPECT_EQ(config.election_timeout_ms, 500u);
  EXPECT_EQ(config.watch_progress_notify_interval, std::chrono::seconds(5));
  EXPECT_FALSE(config.strict_reconfig_check);
  EXPECT_EQ(config.bootstrap_defrag_threshold_bytes, 3u << 20);
  EXPECT_EQ(config.warning_unary_request_duration, std::chrono::seconds(1));
  EXPECT_EQ(config.warning_apply_duration, std::chrono::seconds(2));
  EXPECT_EQ(config.log_level, "debug");
  EXPECT_THAT(config.log_outputs, ElementsAre("/tmp/x", "stdout"));
}

TEST(FlagsTest, RequestLimitStaysWithinTheFileFormats) {
  EXPECT_EQ(Accept({"--max-request-bytes=3000000000"}).max_request_bytes, 1023u << 20);
}

TEST(FlagsTest, ZeroSnapshotCountsMeanTheDefaults) {
  const server::Config config = Accept({"--snapshot-count=0", "--snapshot-catchup-entries=0"});
  EXPECT_EQ(config.snapshot_count, 10000u);
  EXPECT_EQ(config.snapshot_catchup_entries, 5000u);
}

TEST(FlagsTest, ZeroMeansTheDefaultForSlowCallsButNotForSlowApplying) {
  const server::Config config =
      Accept({"--warning-unary-request-duration=0", "--warning-apply-duration=0"});
  EXPECT_EQ(config.warning_unary_request_duration, std::chrono::milliseconds(300));
  EXPECT_EQ(config.warning_apply_duration, Duration::zero());
}

TEST(FlagsTest, HugeDefragThresholdIsNeverReached) {
  const server::Config config =
      Accept({"--bootstrap-defrag-threshold-megabytes=18446744073709551615"});
  EXPECT_GT(config.bootstrap_defrag_threshold_bytes, uint64_t{1} << 62);
}

// Some users write Go's maximum duration for "never". Adding it to the time must not overflow.
TEST(FlagsTest, MaximumDurationsDoNotOverflow) {
  const std::string never = "2562047h47m16.854775807s";
  const server::Config config =
      Accept({"--corrupt-check-time=" + never, "--raft-read-timeout=" + never,
              "--compact-hash-check-time=" + never, "--watch-progress-notify-interval=" + never});
  const TimePoint now = SystemClock().Now();
  for (const Duration given :
       {config.corrupt_check_time, config.raft_timeout, config.compact_hash_check_time,
        config.watch_progress_notify_interval}) {
    EXPECT_GT(given, std::chrono::hours(24 * 365 * 50));
    EXPECT_LT(given, TimePoint::max() - now - given / 10);
  }
}

TEST(FlagsTest, DisablingFsyncIsOptInAndLogsAWarning) {
  EXPECT_FALSE(Accept({}).unsafe_no_fsync);
  EXPECT_THAT(Messages(Start({}).lines), Not(Contains(HasSubstr("--unsafe-no-fsync"))));
  EXPECT_TRUE(Accept({"--unsafe-no-fsync"}).unsafe_no_fsync);
  const Outcome outcome = Start({}, {"ETCD_UNSAFE_NO_FSYNC=true"});
  ASSERT_TRUE(outcome.config.has_value());
  EXPECT_TRUE(outcome.config->unsafe_no_fsync);
  EXPECT_THAT(Messages(outcome.lines), Contains(StartsWith("--unsafe-no-fsync is set")));
}

TEST(FlagsTest, DeprecatedFlagsGetTheirWarning) {
  EXPECT_THAT(Messages(Start({"--name=a", "--max-snapshots=5"}).lines),
              Contains("--max-snapshots is deprecated in 3.6 and will be decommissioned in 3.8."));
  EXPECT_THAT(Messages(Start({"--name=a"}, {"ETCD_V2_DEPRECATION=gone"}).lines),
              Contains("--v2-deprecation is deprecated and scheduled for removal in v3.8. The "
                       "default value is enforced, ignoring user input."));
  EXPECT_THAT(Messages(Start({"--name=a"}).lines), Not(Contains(HasSubstr("deprecated"))));
}

TEST(FlagsTest, ProgressIntervalHasADefaultAndAMinimum) {
  EXPECT_EQ(Accept({"--watch-progress-notify-interval=0"}).watch_progress_notify_interval,
            std::chrono::minutes(10));
  EXPECT_EQ(Accept({"--watch-progress-notify-interval=1ms"}).watch_progress_notify_interval,
            std::chrono::milliseconds(100));
}

TEST(FlagsTest, KeepaliveTimesThatAreOffMeanTheLibrarysDefaults) {
  const server::Config given =
      Accept({"--grpc-keepalive-min-time=2s", "--grpc-keepalive-interval=10ms",
              "--grpc-keepalive-timeout=3s"});
  EXPECT_EQ(given.grpc_keepalive_min_time, std::chrono::seconds(2));
  EXPECT_EQ(given.grpc_keepalive_interval, std::chrono::seconds(1)) << "the least there is";
  EXPECT_EQ(given.grpc_keepalive_timeout, std::chrono::seconds(3));
  const server::Config off = Accept({"--grpc-keepalive-min-time=0", "--grpc-keepalive-interval=1m",
                                     "--grpc-keepalive-timeout=0"});
  EXPECT_EQ(off.grpc_keepalive_min_time, std::chrono::minutes(5));
  EXPECT_EQ(off.grpc_keepalive_interval, std::chrono::hours(2));
  EXPECT_EQ(off.grpc_keepalive_timeout, std::chrono::seconds(20));
}

TEST(FlagsTest, ListenersAndTheirConnections) {
  const server::Config config =
      Accept({"--listen-client-http-urls=unix:///tmp/s", "--socket-reuse-port",
              "--socket-reuse-address=true", "--max-concurrent-streams=7"});
  EXPECT_THAT(config.listen_client_http_urls, ElementsAre("unix:///tmp/s"));
  EXPECT_TRUE(config.socket_reuse_port);
  EXPECT_EQ(config.max_concurrent_streams, 7u);
  EXPECT_EQ(Accept({}).max_concurrent_streams, 0u);
}

TEST(FlagsTest, ClusterFollowsTheName) {
  EXPECT_EQ(
      Accept({"--name=a", "--initial-advertise-peer-urls=http://h:2,http://h:1"}).initial_cluster,
      "a=http://h:1,a=http://h:2");
  EXPECT_EQ(Accept({"--name=a", "--initial-cluster=b=http://h:1"}).initial_cluster, "b=http://h:1");
}

TEST(FlagsTest, ListeningEverywhereAdvertisesTheDefaultRoute) {
  const Outcome outcome =
      Start({"--name=a", "--listen-peer-urls=http://0.0.0.0:99"}, {}, "10.1.2.3");
  ASSERT_TRUE(outcome.config.has_value());
  EXPECT_THAT(outcome.config->initial_advertise_peer_urls, ElementsAre("http://10.1.2.3:99"));
  EXPECT_EQ(outcome.config->initial_cluster, "a=http://10.1.2.3:99");
  EXPECT_THAT(outcome.config->advertise_client_urls, ElementsAre("http://localhost:2379"));
  EXPECT_THAT(Messages(outcome.lines), ::testing::Contains("detected default host for advertise"));
}

TEST(FlagsTest, OnlyPeerUrlsFromTheOperatorAreExplicit) {
  const std::string flag = "--initial-advertise-peer-urls=http://localhost:2380";
  EXPECT_FALSE(Accept({}).has_explicit_peer_urls);
  EXPECT_TRUE(Accept({flag}).has_explicit_peer_urls);
  EXPECT_TRUE(Accept({}, {"ETCD_INITIAL_ADVERTISE_PEER_URLS=http://h:1"}).has_explicit_peer_urls);
  const Outcome detected = Start({flag, "--listen-peer-urls=http://0.0.0.0:99"}, {}, "10.1.2.3");
  EXPECT_FALSE(detected.config.value().has_explicit_peer_urls);
}

TEST(FlagsTest, VersionOutputStartsWithWhatToolsParse) {
  const Outcome outcome = Start({"--version", "--heartbeat-interval=0"}, {"ETCD_FOO=1"});
  EXPECT_EQ(outcome.exit_code, 0);
  EXPECT_THAT(outcome.out,
              StartsWith(StrCat("etcd Version: ", server::kServerVersion, "\nGit SHA: ")));
  EXPECT_THAT(outcome.out, HasSubstr(StrCat("\nkvorum Version: ", kKvorumVersion, "\n")));
  EXPECT_EQ(outcome.err, "");
  EXPECT_FALSE(outcome.config.has_value());
}

TEST(FlagsTest, HelpBeginsWithTheUsageAndFitsAPipe) {
  for (const char* flag : {"-h", "--help", "help"}) {
    const Outcome outcome = Start({flag});
    EXPECT_EQ(outcome.exit_code, 0);
    EXPECT_EQ(outcome.err, "");
    EXPECT_THAT(outcome.out, StartsWith("Usage:\n"));
    EXPECT_THAT(outcome.out, HasSubstr("--listen-client-urls 'http://localhost:2379'\n"));
    EXPECT_THAT(outcome.out, HasSubstr("--name 'default'\n"));
  }
}

TEST(FlagsTest, SyntaxErrors) {
  EXPECT_EQ(SyntaxError({"--nosuch"}), "flag provided but not defined: -nosuch");
  EXPECT_EQ(SyntaxError({"--name"}), "flag needs an argument: -name");
  EXPECT_EQ(SyntaxError({"--listen-client-urls=localhost:2379"}),
            "invalid value \"localhost:2379\" for flag -listen-client-urls: URL scheme must be "
            "http, https, unix, or unixs: localhost:2379");
  EXPECT_EQ(SyntaxError({"--initial-cluster-state=bogus"}),
            "invalid value \"bogus\" for flag -initial-cluster-state: invalid value");
  EXPECT_EQ(SyntaxError({"--v2-deprecation=not-yet"}),
            "invalid value \"not-yet\" for flag -v2-deprecation: invalid value \"not-yet\"");
  EXPECT_EQ(SyntaxError({"--max-concurrent-streams=-1"}),
            "invalid value \"-1\" for flag -max-concurrent-streams: strconv.ParseUint: parsing "
            "\"-1\": invalid syntax");
  EXPECT_EQ(SyntaxError({"--grpc-keepalive-min-time=5"}),
            "invalid value \"5\" for flag -grpc-keepalive-min-time: parse error");
  EXPECT_EQ(SyntaxError({"--auto-tls="}), "invalid boolean value \"\" for -auto-tls: parse error");
}

TEST(FlagsTest, FeatureGateErrors) {
  EXPECT_EQ(SyntaxError({"--feature-gates=Foo=true"}),
            "invalid value \"Foo=true\" for flag -feature-gates: unrecognized feature gate: Foo");
  EXPECT_EQ(SyntaxError({"--feature-gates=AllAlpha"}),
            "invalid value \"AllAlpha\" for flag -feature-gates: missing bool value for AllAlpha");
  EXPECT_EQ(SyntaxError({"--feature-gates=AllAlpha=x"}),
            "invalid value \"AllAlpha=x\" for flag -feature-gates: invalid value of AllAlpha=x, "
            "err: strconv.ParseBool: parsing \"x\": invalid syntax");
}

TEST(FlagsTest, FeatureGatesReachTheConfig) {
  const server::Config off = Accept({});
  EXPECT_FALSE(off.compact_hash_check || off.initial_corrupt_check || off.lease_checkpoint ||
               off.lease_checkpoint_persist || off.priority_request ||
               off.stop_grpc_service_on_defrag);
  EXPECT_TRUE(off.fast_lease_keep_alive);
  const server::Config on = Accept({"--feature-gates=PriorityRequest=true", "--feature-gates",
                                    " SetMemberLocalAddr = T ,TxnModeWriteWithSharedBuffer=0",
                                    "--feature-gates=InitialCorruptCheck=1,LeaseCheckpoint=true,"
                                    "LeaseCheckpointPersist=true,FastLeaseKeepAlive=false"});
  EXPECT_TRUE(on.priority_request && on.set_member_local_addr && on.initial_corrupt_check);
  EXPECT_TRUE(on.lease_checkpoint && on.lease_checkpoint_persist);
  EXPECT_FALSE(on.fast_lease_keep_alive);
}

TEST(FlagsTest, NonBlockingDefragOfTheNextEtcdIsIgnored) {
  const server::Config config =
      Accept({"--feature-gates=NonBlockingDefrag=false,PriorityRequest=true"});
  EXPECT_TRUE(config.priority_request);
  EXPECT_EQ(config.features.size(), Accept({}).features.size());
}

TEST(FlagsTest, EveryFeatureCanBeSwitched) {
  const server::Config alpha = Accept({"--feature-gates=AllAlpha=true"});
  EXPECT_TRUE(alpha.compact_hash_check && alpha.initial_corrupt_check && alpha.lease_checkpoint);
  EXPECT_FALSE(Accept({"--feature-gates=AllBeta=false"}).fast_lease_keep_alive);
}

TEST(FlagsTest, CompactHashCheckInterval) {
  EXPECT_EQ(Accept({}).digest_check_time, std::chrono::seconds(5));
  EXPECT_EQ(Accept({"--digest-check-time=0"}).digest_check_time, Duration::zero());
  EXPECT_EQ(Refusal({"--digest-check-time=-1s"}), "--digest-check-time must be >=0 (set to -1s)");
  EXPECT_EQ(Accept({}).compact_hash_check_time, std::chrono::minutes(1));
  EXPECT_EQ(Accept({"--compact-hash-check-time=1500ms"}).compact_hash_check_time,
            std::chrono::milliseconds(1500));
}

TEST(FlagsTest, AcceptsTheOldFlagNamesOf36) {
  const Outcome outcome = Start(
      {"--experimental-initial-corrupt-check=true", "--experimental-compact-hash-check-enabled",
       "--experimental-watch-progress-notify-interval=5s",
       "--experimental-peer-skip-client-san-verification"},
      {"ETCD_EXPERIMENTAL_CORRUPT_CHECK_TIME=1m", "ETCD_EXPERIMENTAL_ENABLE_LEASE_CHECKPOINT=1"});
  ASSERT_TRUE(outcome.config.has_value()) << outcome.err;
  EXPECT_TRUE(outcome.config->initial_corrupt_check && outcome.config->compact_hash_check);
  EXPECT_TRUE(outcome.config->lease_checkpoint);
  EXPECT_EQ(outcome.config->watch_progress_notify_interval, std::chrono::seconds(5));
  EXPECT_EQ(outcome.config->corrupt_check_time, std::chrono::minutes(1));
  EXPECT_FALSE(outcome.config->peer_tls.verify_client_san);
  EXPECT_THAT(Messages(outcome.lines),
              Contains("--experimental-initial-corrupt-check is an etcd 3.6 flag that was removed "
                       "in 3.7. Use --feature-gates=InitialCorruptCheck=true instead."));
  EXPECT_THAT(
      Messages(outcome.lines),
      Contains("--experimental-corrupt-check-time is an etcd 3.6 flag that was removed in 3.7. "
               "Use --corrupt-check-time instead."));
  EXPECT_EQ(SyntaxError({"--experimental-corrupt-check-time=5"}),
            "invalid value \"5\" for flag -experimental-corrupt-check-time: parse error");
  EXPECT_EQ(SyntaxError({"--experimental-initial-corrupt-check=x"}),
            "invalid boolean value \"x\" for -experimental-initial-corrupt-check: parse error");
}

TEST(FlagsTest, NewVariableNameOverridesTheOldOne) {
  const Outcome outcome =
      Start({"--max-learners=2", "--corrupt-check-time=1m"},
            {"ETCD_EXPERIMENTAL_CORRUPT_CHECK_TIME=2m", "ETCD_SNAPSHOT_CATCHUP_ENTRIES=7",
             "ETCD_EXPERIMENTAL_SNAPSHOT_CATCHUP_ENTRIES=8"});
  ASSERT_TRUE(outcome.config.has_value());
  EXPECT_EQ(outcome.config->corrupt_check_time, std::chrono::minutes(1));
  EXPECT_EQ(outcome.config->snapshot_catchup_entries, 7u);
}

TEST(FlagsTest, EveryOldNameMapsToAFlagOrFeature) {
  const FlagValues defaults;
  EXPECT_EQ(defaults.old_flags.size(), 23u) << "the flags of etcd 3.6 do not change";
  for (const OldFlag& flag : defaults.old_flags) {
    const std::string initial = flag.gate.empty() ? flag.successor->initial : "true";
    std::vector<std::string> args = {StrCat("--", flag.name, "=", initial)};
    if (flag.gate == "LeaseCheckpointPersist") {
      args.push_back("--feature-gates=LeaseCheckpoint=true");
    }
    EXPECT_TRUE(Start(args).config.has_value()) << flag.name << Start(args).err;
  }
}

TEST(FlagsTest, CheckpointsWithoutPersistenceGetAWarning) {
  EXPECT_THAT(Messages(Start({"--feature-gates=LeaseCheckpoint=true"}).lines),
              ::testing::Contains(StartsWith("Detected that checkpointing is enabled without")));
}

TEST(FlagsTest, AnExplicitExpectRollbackAlsoDecidesTheVersionDelay) {
  EXPECT_FALSE(Start({}).delay_version_upgrade);
  EXPECT_TRUE(Start({"--delay-version-upgrade"}).delay_version_upgrade);
  EXPECT_FALSE(Start({"--delay-version-upgrade"}).expect_rollback);
  EXPECT_TRUE(Start({"--expect-rollback"}).delay_version_upgrade);
  EXPECT_FALSE(Start({"--delay-version-upgrade", "--expect-rollback=false"}).delay_version_upgrade);
}

TEST(FlagsTest, CompactionDowngradeAndMemoryLockSettings) {
  const server::Config config =
      Accept({"--compaction-batch-limit=5", "--compaction-sleep-interval=1s",
              "--downgrade-check-time=1m", "--memory-mlock", "--snap-db-on-stop"});
  EXPECT_EQ(config.compaction_batch_limit, 5u);
  EXPECT_EQ(config.compaction_sleep_interval, std::chrono::seconds(1));
  EXPECT_EQ(config.downgrade_check_time, std::chrono::minutes(1));
  EXPECT_TRUE(config.memory_mlock);
  EXPECT_TRUE(config.snap_db_on_stop);
  const server::Config negative =
      Accept({"--compaction-batch-limit=-5", "--compaction-sleep-interval=-1s"});
  EXPECT_EQ(negative.compaction_batch_limit, 0u);
  EXPECT_EQ(negative.compaction_sleep_interval, Duration::zero());
  EXPECT_EQ(Accept({}).downgrade_check_time, std::chrono::seconds(5));
}

TEST(FlagsTest, MemoryLimitLowersTheRaftLogBounds) {
  EXPECT_EQ(Accept({}).memory_limit_bytes, 0);
  const server::Config config = Accept({"--memory-limit-bytes=268435456"});
  EXPECT_EQ(config.memory_limit_bytes, 256 << 20);
  EXPECT_EQ(config.log_bounds.memory_bytes, 32u << 20);
  EXPECT_EQ(config.log_bounds.snapshot_bytes, 32u << 20);
  EXPECT_EQ(Accept({"--memory-limit-bytes=68719476736"}).log_bounds.memory_bytes,
            server::LogBounds().memory_bytes);
  for (const char* value : {"-1", "1000000"}) {
    const std::string flag = std::string("--memory-limit-bytes=") + value;
    EXPECT_EQ(Refusal({flag}),
              std::string("--memory-limit-bytes[") + value + "] should be 0 or at least 134217728");
  }
}

TEST(FlagsTest, SnapshotSendRateHasAMinimum) {
  EXPECT_EQ(Accept({}).snapshot_send_rate, 0u);
  EXPECT_EQ(Accept({"--snapshot-send-rate=64KiB"}).snapshot_send_rate, 65536u);
  EXPECT_EQ(Refusal({"--snapshot-send-rate=100"}),
            "--snapshot-send-rate[100] should be 0 or at least 65536 bytes per second");
}

TEST(FlagsTest, ProfilingIsOptIn) {
  EXPECT_TRUE(Start({"--enable-pprof"}).profiles);
  EXPECT_FALSE(Start({}).profiles);
}

TEST(FlagsTest, ProxyVariablesAreOptIn) {
  EXPECT_FALSE(Start({}, {"HTTP_PROXY=proxy:3128"}).use_proxy_environment);
  EXPECT_TRUE(Start({"--use-proxy-environment"}).use_proxy_environment);
}

TEST(FlagsTest, TheConsoleIsOptInAndNeedsTheGateway) {
  EXPECT_FALSE(Start({}).console);
  EXPECT_TRUE(Start({"--enable-console"}).console);
  EXPECT_TRUE(Start({}, {"ETCD_ENABLE_CONSOLE=true"}).console);
  const std::string path = testing::TempDir() + "/console_flag.yml";
  std::ofstream(path) << "enable-console: true\n";
  EXPECT_TRUE(Start({"--config-file", path}).console);
  EXPECT_THAT(Refusal({"--enable-console", "--enable-grpc-gateway=false"}),
              StartsWith("--enable-console requires --enable-grpc-gateway"));
}

TEST(FlagsTest, AutoCompactionReachesTheConfigAsItIs) {
  const server::Config config =
      Accept({"--auto-compaction-mode=revision", "--auto-compaction-retention=xx"});
  EXPECT_EQ(config.auto_compaction_mode, "revision");
  EXPECT_EQ(config.auto_compaction_retention, "xx") << "a later step refuses it, as in etcd";
}

// Once a gate is set, only a later setting of its own name changes it, in any flag.
TEST(FlagsTest, AllAlphaAndAllBetaSetOnlyUnsetGates) {
  const auto merge = [](const std::vector<std::string>& texts) {
    std::string value;
    for (const std::string& text : texts) value = *MergeFeatureGates(value, text);
    return value;
  };
  std::string gates = merge({"LeaseCheckpoint=false,AllAlpha=true"});
  EXPECT_FALSE(FeatureEnabled(gates, "LeaseCheckpoint"));
  EXPECT_TRUE(FeatureEnabled(gates, "CompactHashCheck"));
  EXPECT_TRUE(FeatureEnabled(gates, "AllAlpha"));
  gates = merge({"AllAlpha=true", "LeaseCheckpoint=false"});
  EXPECT_FALSE(FeatureEnabled(gates, "LeaseCheckpoint"));
  gates = merge({"AllAlpha=true", "AllAlpha=false"});
  EXPECT_TRUE(FeatureEnabled(gates, "CompactHashCheck")) << "set by the first";
  EXPECT_FALSE(FeatureEnabled(gates, "AllAlpha"));
  gates = merge({"AllBeta=false"});
  EXPECT_FALSE(FeatureEnabled(gates, "FastLeaseKeepAlive"));
  EXPECT_FALSE(FeatureEnabled(gates, "CompactHashCheck"));
  EXPECT_TRUE(FeatureEnabled("", "FastLeaseKeepAlive"));
}

TEST(FlagsTest, OnlyAnExplicitGateFixesOrDisablesTheSourceAddress) {
  const server::Config config = Accept({"--initial-advertise-peer-urls=http://10.1.2.3:1"});
  EXPECT_TRUE(config.set_member_local_addr);
  EXPECT_EQ(config.member_local_address, "");
  EXPECT_FALSE(Accept({"--feature-gates=SetMemberLocalAddr=false"}).set_member_local_addr);
}

TEST(FlagsTest, MemberLocalAddressIsTheFirstRoutableAddress) {
  EXPECT_EQ(Accept({"--feature-gates=SetMemberLocalAddr=true",
                    "--initial-advertise-peer-urls=http://10.1.2.3:1,http://[2001:db8::1]:1,"
                    "http://127.0.0.1:1,http://0.0.0.0:1,http://a.b:1"})
                .member_local_address,
            "10.1.2.3");
  EXPECT_EQ(FirstRoutableHost({"http://[::1]:1", "http://a:1", "http://[2001:DB8::1]:1"}),
            "2001:db8::1");
  EXPECT_EQ(FirstRoutableHost({"http://[::ffff:127.0.0.1]:1"}), "");
  const Outcome none = Start({"--feature-gates=SetMemberLocalAddr=true"});
  EXPECT_THAT(Messages(none.lines),
              ::testing::Contains("unable to set a member local address due to lack of suitable "
                                  "local addresses"));
}

TEST(FlagsTest, UnknownLevelGivesEtcdsPanicMessage) {
  const Outcome outcome = Start({"--log-level=foo"});
  EXPECT_EQ(outcome.exit_code, 2);
  EXPECT_EQ(outcome.err, "panic: unrecognized level: \"foo\"\n");
}

TEST(FlagsTest, Contradictions) {
  EXPECT_EQ(Refusal({"foo"}), "\"foo\" is not a valid flag");
  EXPECT_EQ(Refusal({"--pre-vote", "false"}), "\"false\" is not a valid flag");
  EXPECT_EQ(Refusal({"--logger=foo"}), "unknown logger option \"foo\"");
  EXPECT_EQ(Refusal({"--log-outputs=default,stderr"}),
            "multi logoutput for \"default\" is not supported yet");
  EXPECT_EQ(Refusal({"--log-format=foo"}),
            "unknown log format: foo, supported values json, console");
  EXPECT_EQ(Refusal({"--listen-client-urls=http://example.com:2379"}),
            "expected IP in URL for binding (http://example.com:2379)");
  EXPECT_EQ(Refusal({"--initial-advertise-peer-urls=http://:2380"}),
            "--initial-advertise-peer-urls \"http://:2380\" must be \"host:port\" (unexpected "
            "empty host (http://:2380))");
  EXPECT_EQ(Refusal({"--advertise-client-urls=http://:1,http://a:2"}),
            "--advertise-client-urls \"http://:1,http://a:2\" must be in the format "
            "\"host:port\", \"unix:/path/to/socket\" or \"unixs:/path/to/socket\" (unexpected "
            "empty host (http://:1))");
  EXPECT_EQ(Refusal({"--heartbeat-interval=0"}), "--heartbeat-interval must be >0 (set to 0ms)");
  EXPECT_EQ(Refusal({"--election-timeout=0"}), "--election-timeout must be >0 (set to 0ms)");
  EXPECT_EQ(Refusal({"--heartbeat-interval=300"}),
            "--election-timeout[1000ms] should be at least as 5 times as "
            "--heartbeat-interval[300ms]");
  EXPECT_EQ(Refusal({"--election-timeout=60000"}),
            "--election-timeout[60000ms] is too long, and should be set less than 50000ms");
  EXPECT_EQ(Refusal({"--auto-compaction-mode="}), "undefined auto-compaction-mode");
  EXPECT_EQ(Refusal({"--auto-compaction-mode=foo"}), "unknown auto-compaction-mode \"foo\"");
  EXPECT_EQ(Refusal({"--compact-hash-check-time=0"}),
            "--compact-hash-check-time must be >0 (set to 0s)");
  EXPECT_EQ(Refusal({"--feature-gates=LeaseCheckpointPersist=true"}),
            "enabling feature gate LeaseCheckpointPersist requires enabling feature gate "
            "LeaseCheckpoint");
  EXPECT_EQ(Refusal({"--tls-min-version=TLS1.1"}),
            "unexpected TLS version \"TLS1.1\" (must be one of: TLS1.2, TLS1.3)");
  EXPECT_EQ(Refusal({"--tls-min-version=TLS1.3", "--tls-max-version=TLS1.2"}),
            "min version (TLS1.3) is greater than max version (TLS1.2)");
  EXPECT_EQ(Refusal({"--discovery-token=x", "--discovery-endpoints=", "--initial-cluster="}),
            "--discovery-endpoints must not contain empty endpoints");
  EXPECT_EQ(Refusal({"--discovery-token=x"}),
            "both --discovery-token and --discovery-endpoints must be set");
}

TEST(FlagsTest, PublishedAttributesMustBeUtf8) {
  EXPECT_EQ(Refusal({"--name=caf\xe9"}), "--name \"caf\\xe9\" is not valid UTF-8");
  EXPECT_THAT(Refusal({"--advertise-client-urls=http://a:2379?caf\xe9"}),
              HasSubstr("is not valid UTF-8"));
  EXPECT_EQ(Accept({"--name=caf\xc3\xa9"}).name, "caf\xc3\xa9");
}

TEST(FlagsTest, ListenClientUrlsRequireAdvertiseClientUrls) {
  const Outcome outcome = Start({"--name=a", "--listen-client-urls=http://127.0.0.1:1"});
  EXPECT_EQ(outcome.exit_code, 1);
  EXPECT_THAT(Messages(outcome.lines), ElementsAre("Running: ", "failed to verify flags"));
  EXPECT_TRUE(outcome.log.has_value()) << "told through the configured logger";
}

TEST(FlagsTest, EarlierCheckWins) {
  EXPECT_EQ(Refusal({"--heartbeat-interval=0", "--logger=foo", "--listen-peer-urls=http://x:1"}),
            "unknown logger option \"foo\"");
  EXPECT_EQ(Refusal({"--heartbeat-interval=0", "--tls-min-version=x"}),
            "--heartbeat-interval must be >0 (set to 0ms)");
}

TEST(FlagsTest, HarmlessFlagsWithoutAnEffectGetAWarning) {
  for (const std::string flag :
       {"--backend-batch-limit=1000", "--backend-batch-interval=50ms", "--enable-v2=false",
        "--enable-v2=0", "--proxy=off", "--proxy-failure-wait=5000",
        "--discovery=", "--discovery-fallback=proxy", "--logger=capnslog", "--debug",
        "--log-output=stdout", "--log-package-levels=etcdserver=WARNING",
        "--experimental-enable-v2v3=", "--experimental-backend-bbolt-freelist-type=map"}) {
    const Outcome outcome = Start({"--name=a", "--data-dir=d", flag});
    ASSERT_TRUE(outcome.config.has_value()) << flag << ": " << outcome.err;
    EXPECT_EQ(outcome.lines.front().level, log::Level::kWarn) << flag;
    EXPECT_THAT(outcome.lines.front().message, StartsWith(flag.substr(0, flag.find('='))));
  }
  EXPECT_THAT(Messages(Start({}, {"ETCD_BACKEND_BATCH_LIMIT=1000"}).lines),
              Contains("--backend-batch-limit=1000 is ignored: it has no effect in kvorum"));
  EXPECT_THAT(Messages(Start({"--backend-batch-interval=0"}).lines),
              Not(Contains(HasSubstr("ignored"))));
}

TEST(FlagsTest, AFlagThatEnablesARemovedFeatureIsRejected) {
  for (const char* flag : {"--enable-v2", "--enable-v2=true", "--experimental-enable-v2v3=/x"}) {
    EXPECT_THAT(SyntaxError({flag}), HasSubstr("is not supported: the v2 API was removed"));
  }
  EXPECT_THAT(SyntaxError({"--proxy=on"}), HasSubstr("the v2 proxy was removed"));
  EXPECT_EQ(SyntaxError({"--enable-v2=x"}),
            "invalid boolean value \"x\" for -enable-v2: parse error");
}

TEST(FlagsTest, AVariableOfARemovedFeatureOnlyGetsAWarning) {
  const Outcome outcome = Start({"--enable-v2=false"}, {"ETCD_ENABLE_V2=true", "ETCD_PROXY=off"});
  EXPECT_TRUE(outcome.config.has_value());
  EXPECT_THAT(Messages(outcome.early_lines),
              ElementsAre("unrecognized environment variable",
                          StartsWith("ETCD_ENABLE_V2 is ignored: the v2 API was removed"),
                          "unrecognized environment variable"));
}

TEST(FlagsTest, AnUnknownVariableDoesNotLeakItsPassword) {
  const Outcome outcome = Start({}, {"ETCD_ROOT_PASSWORD=secret"});
  EXPECT_EQ(std::get<std::string>(outcome.early_lines.at(0).fields.at(0).second),
            "ETCD_ROOT_PASSWORD=***");
}

TEST(FlagsTest, TracingIsOffUnlessItIsEnabled) {
  EXPECT_FALSE(Accept({"--distributed-tracing-sampling-rate=-1"}).tracing.enabled);
  const server::Tracing tracing =
      Accept({"--enable-distributed-tracing", "--distributed-tracing-address=127.0.0.1:9",
              "--distributed-tracing-service-name=s", "--distributed-tracing-instance-id=i",
              "--distributed-tracing-sampling-rate=1000000"})
          .tracing;
  EXPECT_TRUE(tracing.enabled);
  EXPECT_EQ(tracing.address, "127.0.0.1:9");
  EXPECT_EQ(tracing.service_name, "s");
  EXPECT_EQ(tracing.instance_id, "i");
  EXPECT_EQ(tracing.sampled_per_million, 1000000u);
  const std::string refused = "distributed tracing configurition is not valid: (tracing sampling ";
  EXPECT_EQ(Refusal({"--enable-distributed-tracing", "--distributed-tracing-sampling-rate=-1"}),
            refused + "rate must be positive)");
  EXPECT_EQ(
      Refusal({"--enable-distributed-tracing", "--distributed-tracing-sampling-rate=1000001"}),
      refused + "rate must be less than 1000000)");
}

TEST(FlagsTest, AcceptsDefaultsAndEquivalentValues) {
  (void)Accept({"--auto-compaction-retention=0", "--auto-compaction-mode=revision", "--pre-vote=T",
                "--strict-reconfig-check", "--grpc-keepalive-interval=120m",
                "--backend-batch-interval=100ms", "--max-concurrent-streams=0xffffffff",
                "--watch-progress-notify-interval=600s", "--compaction-batch-limit=1000",
                "--feature-gates=FastLeaseKeepAlive=true,AllAlpha=false",
                "--feature-gates=TxnModeWriteWithSharedBuffer=false", "--v2-deprecation=gone",
                "--tls-min-version=TLS1.2", "--cors=*", "--host-whitelist=*", "--force=x",
                "--test.coverprofile", "--max-snapshots=3"});
}

TEST(FlagsTest, ClientTls) {
  const tls::Options defaults = Accept({}).client_tls;
  EXPECT_TRUE(defaults.empty());
  EXPECT_EQ(defaults.min_version, tls::Version::kTls12);
  EXPECT_EQ(defaults.max_version, tls::Version::kTls13);
  EXPECT_THAT(defaults.cipher_suites, IsEmpty());
  const server::Config config = Accept(
      {"--cert-file=c", "--key-file=k", "--client-cert-file=cc", "--client-key-file=ck",
       "--trusted-ca-file=ca", "--client-cert-auth", "--client-crl-file=crl",
       "--client-cert-allowed-hostname=b,a", "--cipher-suites=TLS_B,TLS_A",
       "--tls-max-version=TLS1.2", "--auto-tls", "--self-signed-cert-validity=3",
       "--listen-client-urls=https://127.0.0.1:1", "--advertise-client-urls=https://127.0.0.1:1",
       "--listen-metrics-urls=https://127.0.0.1:2"});
  const tls::Options& options = config.client_tls;
  EXPECT_THAT((std::vector{options.cert_file, options.key_file, options.client_cert_file,
                           options.client_key_file, options.trusted_ca_file, options.crl_file}),
              ElementsAre("c", "k", "cc", "ck", "ca", "crl"));
  EXPECT_TRUE(options.client_cert_auth);
  EXPECT_THAT(options.allowed_hostnames, ElementsAre("b", "a"));
  EXPECT_THAT(options.cipher_suites, ElementsAre("TLS_B", "TLS_A")) << "the order is a preference";
  EXPECT_EQ(options.max_version, tls::Version::kTls12);
  EXPECT_FALSE(options.verify_client_san);
  EXPECT_THAT(options.alpn, ElementsAre("h2"));
  EXPECT_TRUE(config.client_auto_tls);
  EXPECT_EQ(config.self_signed_cert_validity_years, 3u);
  EXPECT_TRUE(config.peer_tls.empty());
  EXPECT_EQ(Accept({"--tls-min-version=TLS1.3"}).client_tls.min_version, tls::Version::kTls13);
  EXPECT_EQ(Refusal({"--tls-min-version=TLS1.3", "--cipher-suites=x"}),
            "cipher suites cannot be configured when only TLS1.3 is enabled");
}

TEST(FlagsTest, PeerTls) {
  const server::Config defaults = Accept({});
  EXPECT_TRUE(defaults.peer_tls.empty());
  EXPECT_FALSE(defaults.peer_auto_tls);
  const server::Config config = Accept(
      {"--peer-cert-file=c", "--peer-key-file=k", "--peer-client-cert-file=cc",
       "--peer-client-key-file=ck", "--peer-trusted-ca-file=ca", "--peer-client-cert-auth",
       "--peer-crl-file=crl", "--peer-cert-allowed-cn=b,a", "--peer-cert-allowed-hostname=d,c",
       "--cipher-suites=TLS_B,TLS_A", "--tls-min-version=TLS1.2", "--tls-max-version=TLS1.2",
       "--peer-auto-tls", "--listen-peer-urls=https://127.0.0.1:1,unixs://a:2",
       "--initial-advertise-peer-urls=https://127.0.0.1:1",
       "--initial-cluster=default=https://127.0.0.1:1"});
  const tls::Options& options = config.peer_tls;
  EXPECT_THAT((std::vector{options.cert_file, options.key_file, options.client_cert_file,
                           options.client_key_file, options.trusted_ca_file, options.crl_file}),
              ElementsAre("c", "k", "cc", "ck", "ca", "crl"));
  EXPECT_TRUE(options.client_cert_auth);
  EXPECT_THAT(options.allowed_cns, ElementsAre("b", "a"));
  EXPECT_THAT(options.allowed_hostnames, ElementsAre("d", "c"));
  EXPECT_THAT(options.cipher_suites, ElementsAre("TLS_B", "TLS_A"));
  EXPECT_EQ(options.max_version, tls::Version::kTls12);
  EXPECT_TRUE(options.verify_client_san);
  EXPECT_THAT(options.alpn, IsEmpty()) << "between members there is no HTTP/2";
  EXPECT_FALSE(options.skip_server_verification);
  EXPECT_TRUE(config.peer_auto_tls);
  EXPECT_TRUE(config.client_tls.empty());
  EXPECT_FALSE(Accept({"--peer-skip-client-san-verification"}).peer_tls.verify_client_san);
}

TEST(FlagsTest, AuthenticationSettings) {
  const server::Config defaults = Accept({});
  EXPECT_EQ(defaults.auth_token, "simple");
  EXPECT_EQ(defaults.auth_token_ttl, std::chrono::minutes(5));
  EXPECT_EQ(defaults.bcrypt_cost, 10);
  const server::Config config = Accept(
      {"--auth-token=jwt,sign-method=HS256,priv-key=k", "--auth-token-ttl=7", "--bcrypt-cost=31"});
  EXPECT_EQ(config.auth_token, "jwt,sign-method=HS256,priv-key=k");
  EXPECT_EQ(config.auth_token_ttl, std::chrono::seconds(7));
  EXPECT_EQ(config.bcrypt_cost, 31);
  EXPECT_EQ(Accept({"--auth-token="}).auth_token, "") << "no tokens at all";
  EXPECT_EQ(Accept({"--auth-token-ttl=0"}).auth_token_ttl, std::chrono::minutes(5));
  EXPECT_GT(Accept({"--auth-token-ttl=18446744073709551615"}).auth_token_ttl,
            std::chrono::hours(24 * 365));
}

TEST(FlagsTest, ABcryptCostOutOfRangeIsReplaced) {
  for (const char* cost : {"0", "3", "32", "18446744073709551615"}) {
    const Outcome outcome = Start({std::string("--bcrypt-cost=") + cost});
    ASSERT_TRUE(outcome.config.has_value());
    EXPECT_EQ(outcome.config->bcrypt_cost, 10);
    EXPECT_THAT(Messages(outcome.lines),
                Contains("use default bcrypt cost instead of the invalid given cost"));
  }
  EXPECT_THAT(Messages(Start({"--bcrypt-cost=4"}).lines),
              Not(Contains("use default bcrypt cost instead of the invalid given cost")));
}

TEST(FlagsTest, ClusterSettings) {
  const server::Config defaults = Accept({});
  EXPECT_FALSE(defaults.force_new_cluster);
  EXPECT_EQ(defaults.corrupt_check_time, Duration::zero());
  EXPECT_EQ(defaults.raft_timeout, std::chrono::seconds(5));
  EXPECT_EQ(defaults.wal_dir, "");
  EXPECT_EQ(defaults.max_wals, 5u);
  const server::Config config =
      Accept({"--force-new-cluster", "--corrupt-check-time=1m", "--raft-write-timeout=30s",
              "--wal-dir=/wal", "--max-wals=0", "--max-snapshots=7"});
  EXPECT_TRUE(config.force_new_cluster);
  EXPECT_EQ(config.corrupt_check_time, std::chrono::minutes(1));
  EXPECT_EQ(config.raft_timeout, std::chrono::seconds(30));
  EXPECT_EQ(config.wal_dir, "/wal");
  EXPECT_EQ(config.max_wals, 0u);
  EXPECT_EQ(config.max_snapshots, 7u);
  EXPECT_EQ(Refusal({"--corrupt-check-time=-1s"}), "--corrupt-check-time must be >=0 (set to -1s)");
}

TEST(FlagsTest, ShortPeerTimeoutsAreRaised) {
  const Outcome outcome = Start({"--raft-read-timeout=1s"});
  ASSERT_TRUE(outcome.config.has_value());
  EXPECT_EQ(outcome.config->raft_timeout, std::chrono::seconds(5));
  EXPECT_THAT(Messages(outcome.lines),
              Contains("raft-read-timeout increased to minimum value: 5s"));
}

TEST(FlagsTest, HttpAndMetricsSettings) {
  const server::Config defaults = Accept({});
  EXPECT_THAT(defaults.cors, IsEmpty());
  EXPECT_THAT(Accept({"--cors=*"}).cors, ElementsAre("*"));
  EXPECT_THAT(defaults.host_whitelist, ElementsAre("*"));
  EXPECT_THAT(defaults.listen_metrics_urls, IsEmpty());
  EXPECT_FALSE(defaults.extensive_metrics);
  const server::Config config =
      Accept({"--cors=http://b:2,http://a:1", "--host-whitelist=y,x,y",
              "--listen-metrics-urls=http://127.0.0.1:2381", "--metrics=extensive"});
  EXPECT_THAT(config.cors, ElementsAre("http://a:1", "http://b:2"));
  EXPECT_THAT(config.host_whitelist, ElementsAre("x", "y"));
  EXPECT_THAT(config.listen_metrics_urls, ElementsAre("http://127.0.0.1:2381"));
  EXPECT_TRUE(config.extensive_metrics);
  EXPECT_FALSE(Accept({"--metrics=anything"}).extensive_metrics);
  EXPECT_THAT(Accept({"--host-whitelist="}).host_whitelist, IsEmpty());
}

TEST(FlagsTest, EveryFlagIsAcceptedAtItsDefault) {
  const FlagValues defaults;
  for (const Flag& flag : defaults.flags) {
    if (flag.name.empty() || flag.name == "version") continue;
    // Setting these flags has an effect even with the default value.
    if (flag.name == "listen-client-urls" || flag.name == "discovery-endpoints") continue;
    const Outcome outcome = Start({StrCat("--", flag.name, "=", flag.initial)});
    EXPECT_TRUE(outcome.config.has_value()) << flag.name << " " << outcome.err;
  }
}

TEST(FlagsTest, EmptyUrlListChangesNothing) {
  EXPECT_THAT(
      Accept({"--listen-peer-urls=http://127.0.0.1:1", "--listen-peer-urls="}).listen_peer_urls,
      ElementsAre("http://127.0.0.1:1"));
}

TEST(FlagsTest, EnvironmentVariablesSetFlags) {
  const Outcome outcome = Start({"--heartbeat-interval=20"},
                                {"ETCD_NAME=x", "ETCD_DATA_DIR=/d", "PATH=/bin", "ETCD_WAL_DIR="});
  ASSERT_TRUE(outcome.config.has_value());
  EXPECT_EQ(outcome.config->name, "x");
  EXPECT_EQ(outcome.config->data_dir, "/d");
  EXPECT_THAT(Messages(outcome.early_lines), ElementsAre("recognized and used environment variable",
                                                         "recognized and used environment variable",
                                                         "unrecognized environment variable"))
      << "an empty one is not used";
}

TEST(FlagsTest, UnknownVariablesGetAWarning) {
  const Outcome outcome = Start({}, {"ETCD_FOO=1", "ETCDX=1", "ETCD_VERSION=9"});
  ASSERT_TRUE(outcome.config.has_value());
  ASSERT_THAT(Messages(outcome.early_lines), ElementsAre("cannot set special environment variable",
                                                         "unrecognized environment variable"));
  EXPECT_EQ(std::get<std::string>(outcome.early_lines[1].fields[0].second), "ETCD_FOO=1");
}

TEST(FlagsTest, VariableTogetherWithItsFlagIsFatal) {
  for (const char* variable : {"ETCD_NAME=b", "ETCD_NAME="}) {
    const Outcome outcome = Start({"--name=a"}, {variable});
    EXPECT_EQ(outcome.exit_code, 1);
    EXPECT_FALSE(outcome.config.has_value());
    ASSERT_EQ(outcome.early_lines.size(), 1u);
    EXPECT_EQ(outcome.early_lines[0].level, log::Level::kFatal);
    EXPECT_THAT(outcome.early_lines[0].message,
                StartsWith("conflicting environment variable is shadowed"));
    EXPECT_THAT(outcome.lines, IsEmpty());
  }
}

TEST(FlagsTest, BadVariableIsNamed) {
  EXPECT_EQ(Refusal({}, {"ETCD_HEARTBEAT_INTERVAL=abc"}),
            "invalid value \"abc\" for ETCD_HEARTBEAT_INTERVAL: parse error");
}

TEST(FlagsTest, OtherCommandsAreRefused) {
  const Outcome outcome = Start({"grpc-proxy", "start"});
  EXPECT_EQ(outcome.exit_code, 1);
  EXPECT_EQ(outcome.err, "the command grpc-proxy is not supported by this version of kvorum\n");
}

TEST(FlagsTest, LoggerUsesTheConfiguredOutputs) {
  const Outcome outcome = Start({"--log-outputs=default", "--log-level=warn"});
  ASSERT_TRUE(outcome.log.has_value());
  EXPECT_THAT(outcome.log->outputs, ElementsAre("stderr"));
  EXPECT_EQ(outcome.log->level, log::Level::kWarn);
}

TEST(FlagsTest, DefaultRouteHostIsAnAddressOrEmpty) {
  const std::string host = DefaultRouteHost();
  EXPECT_TRUE(host.empty() || host.find('.') != std::string::npos) << host;
}

}  // namespace
}  // namespace kvorum::flags
