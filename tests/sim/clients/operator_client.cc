// The clients that maintain the cluster.

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "proto/rpc.pb.h"
#include "tests/sim/clients/clients.h"
#include "tests/sim/clients/endpoint.h"
#include "tests/sim/coverage.h"

namespace kvorum::sim {
namespace {

using namespace std::chrono_literals;

CoveragePoint compaction_requested("compaction by a client");
CoveragePoint leader_moved("leadership transferred by MoveLeader");
CoveragePoint backup_received("backup received");
CoveragePoint alarm_disarmed("NOSPACE alarm disarmed by a client");

void CompactUpTo(Client& client, int64_t revision, bool physical) {
  ClientGroup& group = client.group();
  group.compacted_revision = std::max(group.compacted_revision, revision);
  etcdserverpb::CompactionRequest request;
  request.set_revision(revision);
  request.set_physical(physical);
  if (client.Call<etcdserverpb::CompactionResponse>(request).ok()) compaction_requested.Hit();
}

void DefragmentMember(Client& client) {
  client.Call<etcdserverpb::DefragmentResponse>(etcdserverpb::DefragmentRequest()).IgnoreError();
}

// Like etcdctl, finds the leader first, because only it accepts the request.
void TransferLeadership(Client& client) {
  etcdserverpb::MemberListRequest list;
  list.set_linearizable(client.draw().OneIn(2));
  etcdserverpb::MemberListResponse members;
  etcdserverpb::StatusResponse status;
  if (!client.Call(list, &members).ok() || members.members().empty()) return;
  if (!client.Call(etcdserverpb::StatusRequest(), &status).ok()) return;
  for (const Endpoint* const endpoint : client.group().endpoints) {
    if (endpoint != nullptr && endpoint->member().value() == status.leader()) {
      client.Pin(endpoint->node());
    }
  }
  etcdserverpb::MoveLeaderRequest request;
  const int64_t target = client.draw().Between(0, members.members_size() - 1);
  request.set_targetid(members.members(static_cast<int>(target)).id());
  etcdserverpb::MoveLeaderResponse response;
  const Status moved = client.Call(request, &response);
  if (moved.ok() && request.targetid() != status.leader()) leader_moved.Hit();
  client.Pin(std::nullopt);
}

// The history gets none of the file's content.
void TakeBackup(Client& client) {
  etcdserverpb::SnapshotResponse file;
  const etcdserverpb::SnapshotRequest request;
  const etcdserverpb::SnapshotResponse recorded;
  if (client.CallStreaming(PathOf(request), request, &file, recorded).ok()) backup_received.Hit();
}

}  // namespace

void RunCompactor(Client& client) {
  Draw& draw = client.draw();
  const Duration interval = draw.Between(300ms, 8s);
  while (!client.stopping()) {
    const int64_t retained = draw.OneIn(2) ? 0 : draw.Between(-1, 50);
    const int64_t revision = client.group().latest_revision - retained;
    if (revision > 0) CompactUpTo(client, revision, /*physical=*/draw.OneIn(3));
    client.Sleep(10ms, interval);
  }
}

void RunOperator(Client& client) {
  Draw& draw = client.draw();
  while (!client.stopping()) {
    if (draw.OneIn(3) && client.group().transfers_leadership) {
      TransferLeadership(client);
    } else if (draw.OneIn(8)) {
      TakeBackup(client);
    } else if (draw.OneIn(8)) {
      DefragmentMember(client);
    } else if (draw.OneIn(4)) {
      client.Call<etcdserverpb::HashKVResponse>(etcdserverpb::HashKVRequest()).IgnoreError();
    } else {
      ClearSpaceAlarms(client);
    }
    client.Sleep(100ms, 3s);
  }
}

// Follows the runbook: delete, compact, defragment every member, and disarm.
void ClearSpaceAlarms(Client& client) {
  etcdserverpb::AlarmResponse active;
  if (!client.Call(etcdserverpb::AlarmRequest(), &active).ok() || active.alarms().empty()) return;
  if (client.draw().OneIn(2)) {  // The live keys alone can exceed the quota.
    etcdserverpb::DeleteRangeRequest request;
    request.set_key(kDataPrefix);
    request.set_range_end(PrefixEnd(kDataPrefix));
    client.Call<etcdserverpb::DeleteRangeResponse>(request).IgnoreError();
  }
  CompactUpTo(client, client.group().latest_revision, /*physical=*/true);
  for (size_t node = 0; node < client.group().endpoints.size(); ++node) {
    if (client.group().endpoints[node] == nullptr) continue;
    client.Pin(node);
    DefragmentMember(client);
  }
  client.Pin(std::nullopt);
  for (const etcdserverpb::AlarmMember& alarm : active.alarms()) {
    if (alarm.alarm() != etcdserverpb::NOSPACE) continue;
    etcdserverpb::AlarmRequest request;
    request.set_action(etcdserverpb::AlarmRequest::DEACTIVATE);
    request.set_memberid(alarm.memberid());
    request.set_alarm(alarm.alarm());
    if (client.Call<etcdserverpb::AlarmResponse>(request).ok()) alarm_disarmed.Hit();
  }
}

}  // namespace kvorum::sim
