// Flags of etcd 3.6 that are gone in 3.7; see flag_table.h. Follows etcd 3.6 server/embed/config.go
// and server/features/etcd_features.go.

#include "cmd/kvorum/flags/flag_table.h"

namespace kvorum::flags {
namespace {

constexpr FlagDefinition Renamed(std::string_view name, std::string_view flag) {
  return {.name = name, .kind = Kind::kRenamed, .support = Support::kUsed, .choices = flag};
}

constexpr FlagDefinition NowFeature(std::string_view name, std::string_view feature) {
  return {.name = name, .kind = Kind::kFeature, .support = Support::kUsed, .choices = feature};
}

constexpr FlagDefinition kOldFlags[] = {
    Renamed("experimental-bootstrap-defrag-threshold-megabytes",
            "bootstrap-defrag-threshold-megabytes"),
    NowFeature("experimental-compact-hash-check-enabled", "CompactHashCheck"),
    Renamed("experimental-compact-hash-check-time", "compact-hash-check-time"),
    Renamed("experimental-compaction-batch-limit", "compaction-batch-limit"),
    Renamed("experimental-compaction-sleep-interval", "compaction-sleep-interval"),
    Renamed("experimental-corrupt-check-time", "corrupt-check-time"),
    Renamed("experimental-distributed-tracing-address", "distributed-tracing-address"),
    Renamed("experimental-distributed-tracing-instance-id", "distributed-tracing-instance-id"),
    Renamed("experimental-distributed-tracing-sampling-rate", "distributed-tracing-sampling-rate"),
    Renamed("experimental-distributed-tracing-service-name", "distributed-tracing-service-name"),
    Renamed("experimental-downgrade-check-time", "downgrade-check-time"),
    Renamed("experimental-enable-distributed-tracing", "enable-distributed-tracing"),
    NowFeature("experimental-enable-lease-checkpoint", "LeaseCheckpoint"),
    NowFeature("experimental-enable-lease-checkpoint-persist", "LeaseCheckpointPersist"),
    NowFeature("experimental-initial-corrupt-check", "InitialCorruptCheck"),
    Renamed("experimental-memory-mlock", "memory-mlock"),
    Renamed("experimental-peer-skip-client-san-verification", "peer-skip-client-san-verification"),
    Renamed("experimental-snapshot-catchup-entries", "snapshot-catchup-entries"),
    NowFeature("experimental-stop-grpc-service-on-defrag", "StopGRPCServiceOnDefrag"),
    NowFeature("experimental-txn-mode-write-with-shared-buffer", "TxnModeWriteWithSharedBuffer"),
    Renamed("experimental-warning-apply-duration", "warning-apply-duration"),
    Renamed("experimental-warning-unary-request-duration", "warning-unary-request-duration"),
    Renamed("experimental-watch-progress-notify-interval", "watch-progress-notify-interval"),
};

}  // namespace

std::span<const FlagDefinition> OldFlags() { return kOldFlags; }

}  // namespace kvorum::flags
