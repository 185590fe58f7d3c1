#pragma once
// Parsing and validation of the target version of a cluster downgrade.
//
// Follows etcd server/etcdserver/cluster_util.go (convertToClusterVersion) and version/version.go
// (DowngradeValidate).

#include <grpcpp/support/status.h>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace kvorum::api {

struct DowngradeTarget {
  int64_t major = 0;
  int64_t minor = 0;

  friend bool operator==(const DowngradeTarget&, const DowngradeTarget&) = default;
  // Returns the form used in Raft entries, such as "3.6.0".
  std::string cluster_version() const;
};

// Accepts "3.6" and semantic versions such as "3.6.17" or "3.6.0-rc.1". Otherwise returns nullopt.
std::optional<DowngradeTarget> ParseDowngradeTarget(std::string_view text);

// Returns InvalidArgument unless `target` is one minor version below the cluster version, and
// FailedPrecondition if a downgrade is in progress.
grpc::Status CheckDowngrade(const DowngradeTarget& target, std::string_view cluster_version,
                            bool under_way);

}  // namespace kvorum::api
