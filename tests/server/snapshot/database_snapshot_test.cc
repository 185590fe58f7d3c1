#include "server/snapshot/database_snapshot.h"

#include <gtest/gtest.h>

#include <deque>
#include <optional>
#include <string>
#include <utility>

#include <nlohmann/json.hpp>

#include "server/membership/membership.h"
#include "tests/server/member_harness.h"
#include "tests/testing/expect_ok.h"
#include "tests/testing/fault_env.h"

namespace kvorum::server {
namespace {

class DatabaseSnapshotTest : public ::testing::Test {
 protected:
  void SetUp() override {
    member_.OpenAndWaitReady();
    for (int i = 0; i < 12; ++i) {  // several parts
      ASSERT_EQ(member_.Put("key" + std::to_string(i), std::string(1 << 20, 'v')), Error::kOk);
    }
  }
  void Take(const RunRead& run) {
    TakeDatabaseSnapshot(
        member_.server->state().store().Get(), run,
        [this](StatusOr<DatabaseSnapshot> taken) { taken_.emplace(std::move(taken)); });
  }

  MemberHarness member_;
  std::optional<StatusOr<DatabaseSnapshot>> taken_;
};

TEST_F(DatabaseSnapshotTest, YieldsToOtherReads) {
  std::deque<std::function<void()>> reads;
  Take([&](std::function<void()> work) {
    reads.push_back(std::move(work));
    return true;
  });
  int turns = 0;
  for (; !taken_; ++turns) {
    ASSERT_EQ(reads.size(), 1u);
    std::exchange(reads, {}).front()();
  }
  EXPECT_GE(turns, 2);
  ASSERT_OK(*taken_);
  EXPECT_EQ((*taken_)->snapshot->metadata.index, member_.server->status().raft_applied_index);
  EXPECT_GT(*(*taken_)->source->Open(), 12u << 20);
}

TEST_F(DatabaseSnapshotTest, ContinuesIfItCannotYield) {
  Take([](const std::function<void()>&) { return false; });
  ASSERT_TRUE(taken_);
  ASSERT_OK(*taken_);
}

class DatabaseMembersTest : public ::testing::Test {
 protected:
  void SetUp() override {
    auto backend = mvcc::OpenBackend({.env = &env_, .directory = "/store", .create = true});
    ASSERT_OK(backend);
    ASSERT_OK_AND_ASSIGN(store_, mvcc::Store::Open(*std::move(backend), {}));
  }

  void Apply(raftpb::ConfChangeType type, uint64_t id) {
    raftpb::ConfChange change;
    change.set_type(type);
    change.set_node_id(id);
    const std::string url = "http://" + std::to_string(id);
    change.set_context(EncodeMemberJson({.id = MemberId(id), .peer_urls = {url}}));
    ASSERT_OK_AND_ASSIGN(const Error error,
                         members_.ApplyConfChange(change, store_->backend().batch()));
    ASSERT_EQ(error, Error::kOk);
  }
  void CommitAt(uint64_t index) {
    ASSERT_OK(store_->Commit({.index = Index(index),
                              .term = Term(1),
                              .conf_state = EncodeConfStateJson(members_.conf_state())}));
  }

  FaultEnv env_;
  std::shared_ptr<mvcc::Store> store_;
  Membership members_{MemberId(1)};
};

// An etcd of 3.6 that is told of a change by the snapshot and again by the log ends at the second.
TEST_F(DatabaseMembersTest, MembersMatchTheSnapshotIndex) {
  for (const uint64_t id : {1, 2, 3}) Apply(raftpb::ConfChangeAddNode, id);
  Apply(raftpb::ConfChangeRemoveNode, 2);
  members_.ApplyClusterVersion("3.6.0", store_->backend().batch());
  CommitAt(5);
  Apply(raftpb::ConfChangeAddNode, 4);  // applied, and not in the store yet
  Apply(raftpb::ConfChangeRemoveNode, 3);

  raft::SnapshotPtr snapshot;
  TakeDatabaseSnapshot(
      store_, [](const auto&) { return false; },
      [&](const StatusOr<DatabaseSnapshot>& taken) {
        ASSERT_OK(taken);
        snapshot = taken->snapshot;
      });
  EXPECT_EQ(snapshot->metadata.index, Index(5));
  const auto json = nlohmann::json::parse(snapshot->data.view());
  const auto& root = json["Root"]["Children"]["0"]["Children"];
  const auto& members = root["members"]["Children"];
  EXPECT_EQ(members.size(), 2u);
  EXPECT_TRUE(members.contains("1") && members.contains("3")) << members;
  EXPECT_EQ(root["removed_members"]["Children"].size(), 1u);
  EXPECT_EQ(root["version"]["Value"], "3.6.0");
}

}  // namespace
}  // namespace kvorum::server
