#pragma once
// Logs etcd's warning "apply request took too long" for a request that took longer than
// --warning-apply-duration, and counts it in etcd_server_slow_apply_total. Follows etcd
// server/etcdserver/txn/util.go.

#include <google/protobuf/message.h>

#include <string_view>

#include "base/clock.h"
#include "base/raft_entry.h"
#include "server/wait/wait_list.h"

namespace kvorum::server {

// Warns about a slow Raft entry. `result` is null if the entry has no result. `caller` is null
// unless its client waits at this member.
void WarnOfSlowApply(const LogEntry& entry, const WaitList::Result* result, Duration took,
                     Duration expected, const Caller* caller = nullptr);

// Describes a slow read, which does not go through the Raft log.
struct SlowRead {
  std::string_view kind;      // Either "read-only range" or "read-only txn".
  std::string_view response;  // A summary of the response; empty if there was none.
  std::string_view error;     // Empty on success.
  Duration took{};
  Duration expected{};
  std::string_view user;  // These two are empty if they are unknown.
  std::string_view certificate;
};
void WarnOfSlowRead(const google::protobuf::Message& request, const SlowRead& read);

}  // namespace kvorum::server
