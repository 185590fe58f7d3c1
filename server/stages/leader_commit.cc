#include "server/stages/leader_commit.h"

#include "proto/raft_internal.pb.h"
#include "server/lenient_protobuf.h"

namespace kvorum::server {

// The auth requests are numbered from AuthEnable, and only other rare requests follow them.
bool NeedsLeaderCommit(const LogEntry& entry) {
  using Request = etcdserverpb::InternalRaftRequest;
  return HasField(entry.data.view(), [](int field) {
    return field == Request::kLeaseRevokeFieldNumber || field >= Request::kAuthEnableFieldNumber;
  });
}

}  // namespace kvorum::server
