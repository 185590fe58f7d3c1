#include "server/stages/leader_commit.h"

#include <gtest/gtest.h>

#include <set>
#include <string>

#include "proto/raft_internal.pb.h"

namespace kvorum::server {
namespace {

TEST(LeaderCommitTest, OnlyTheseRequestsMayCommitEarly) {
  std::set<std::string> early;
  const auto& type = *etcdserverpb::InternalRaftRequest::descriptor();
  for (int i = 0; i < type.field_count(); ++i) {
    const auto* const field = type.field(i);
    if (field->message_type() == nullptr || field->name() == "header") continue;
    etcdserverpb::InternalRaftRequest request;
    request.mutable_header()->set_id(1);
    etcdserverpb::InternalRaftRequest::GetReflection()->MutableMessage(&request, field);
    if (!NeedsLeaderCommit({.data = SharedBytes(request.SerializeAsString())})) {
      early.emplace(field->name());
    }
  }
  EXPECT_EQ(early, (std::set<std::string>{"alarm", "compaction", "delete_range", "lease_checkpoint",
                                          "lease_grant", "put", "range", "txn"}));
}

}  // namespace
}  // namespace kvorum::server
