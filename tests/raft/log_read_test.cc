// Tests the leader's requests for evicted entries that a follower needs, and its handling of the
// results. transcripts/disk_*.txt has complete scenarios.

#include <gtest/gtest.h>

#include "tests/raft/network.h"

namespace kvorum::raft {
namespace {

using testing::Network;
using testing::NetworkOptions;

// Member 1 leads. Member 3 lacks entries 2 to 5, which the leader has evicted.
class LogReadTest : public ::testing::Test {
 protected:
  explicit LogReadTest(const NetworkOptions& options = {}) : net_(options) {
    net_.Elect(1);
    net_.Isolate(3);
    for (const char* data : {"a", "b", "c", "d"}) net_.Propose(1, data);
    net_.at(1).Evict(0);
    net_.Heal();
    net_.at(1).on_ready = [this](const testing::Member&, const Ready& ready) {
      reads_.insert(reads_.end(), ready.log_reads.begin(), ready.log_reads.end());
    };
    // Probes until the follower's position is known.
    net_.node(1).Tick();
    for (int i = 0; i < 20 && reads_.empty(); ++i) Exchange();
    EXPECT_EQ(reads_.size(), 1u);
  }
  // Delivers all messages in flight and lets the members work, but completes no log read.
  void Exchange() {
    std::vector<Message> messages;
    for (auto& [id, member] : net_.members()) {
      member->Collect();
      member->Sync(member->pending_writes());
      member->Collect();
      while (member->pending_batches() > 0) member->Apply();
      for (Message& m : member->TakeOutbox()) messages.push_back(std::move(m));
    }
    for (Message& m : messages) net_.Deliver(std::move(m));
  }
  static std::vector<Entry> Entries(const std::vector<std::pair<uint64_t, uint64_t>>& ids) {
    std::vector<Entry> entries;
    for (const auto& [index, term] : ids) {
      entries.push_back({.term = Term(term), .index = Index(index)});
    }
    return entries;
  }
  tracker::Progress Follower() { return net_.node(1).GetStatus().progress.at(MemberId(3)); }

  Network net_;
  std::vector<LogRead> reads_;
};

TEST_F(LogReadTest, RequestsTheEntriesForAFollowerOnce) {
  const LogRead& read = reads_.front();
  EXPECT_EQ(read.to, MemberId(3));
  EXPECT_EQ(read.first, Index(2));
  EXPECT_EQ(read.end, Index(6));
  EXPECT_EQ(read.term, Term(1));
  EXPECT_EQ(read.max_bytes, uint64_t{1} << 20);
  EXPECT_TRUE(Follower().IsPaused());
  for (int i = 0; i < 5; ++i) {
    net_.node(1).Tick();
    EXPECT_EQ(net_.node(1).Propose(SharedBytes("more")), ProposeResult::kOk);
    for (int k = 0; k < 4; ++k) Exchange();
  }
  EXPECT_EQ(reads_.size(), 1u);
  net_.Stabilize();
  EXPECT_EQ(net_.at(3).AppliedData(), net_.at(1).AppliedData());
}

TEST_F(LogReadTest, DoesNotSendEntriesThatMismatchTheLog) {
  const std::vector<std::vector<Entry>> wrong = {
      {},                                // nothing
      Entries({{2, 2}}),                 // of another term
      Entries({{2, 1}, {4, 1}}),         // with a gap
      Entries({{2, 1}, {2, 1}}),         // twice the same
      Entries({{5, 1}, {6, 1}}),         // beyond the log
      Entries({{2, 1}, {3, 1}, {4, 0}})  // wrong at the end
  };
  for (const std::vector<Entry>& entries : wrong) {
    net_.node(1).OnLogRead(reads_.back().number, entries);
    EXPECT_EQ(Follower().state(), tracker::ProgressState::kSnapshot);
    net_.node(1).ReportSnapshot(MemberId(3), false);
    EXPECT_EQ(Follower().state(), tracker::ProgressState::kProbe);
    // Repeats the exchange.
    (void)net_.at(1).TakeOutbox();
    net_.at(1).Collect();
    (void)net_.at(1).TakeOutbox();
    const size_t asked = reads_.size();
    net_.node(1).Tick();
    for (int i = 0; i < 20 && reads_.size() == asked; ++i) Exchange();
    ASSERT_EQ(reads_.size(), asked + 1);
  }
}

TEST_F(LogReadTest, RepeatsAReadThatStartsAfterTheFollowersNextIndex) {
  net_.node(1).OnLogRead(reads_.back().number, Entries({{3, 1}, {4, 1}}));
  net_.at(1).Collect();
  ASSERT_EQ(reads_.size(), 2u);
  EXPECT_EQ(reads_.back().first, Index(2));
  EXPECT_GT(reads_.back().number, reads_.front().number);
}

TEST_F(LogReadTest, DropsStaleReadResults) {
  const uint64_t number = reads_.back().number;
  net_.node(1).OnLogRead(0, Entries({{2, 1}}));
  net_.node(1).OnLogRead(number + 1, std::nullopt);
  net_.node(2).OnLogRead(number, std::nullopt);
  EXPECT_EQ(Follower().state(), tracker::ProgressState::kReplicate);
  EXPECT_TRUE(Follower().IsPaused());
  net_.node(1).StepDown();
  net_.node(1).OnLogRead(number, Entries({{2, 1}}));
  net_.at(1).Collect();
  for (const Message& m : net_.at(1).TakeOutbox()) EXPECT_NE(m.type, MessageType::kApp);
}

class LogReadWindowTest : public LogReadTest {
 protected:
  LogReadWindowTest()
      : LogReadTest({.tune = [](Config* c) {
          c->max_message_bytes = 1;
          c->max_inflight_messages = 2;
        }}) {}
};

TEST_F(LogReadWindowTest, ReadsNoMoreThanFitsTheWindow) {
  while (net_.at(1).pending_reads() > 0) {
    net_.at(1).RespondToRead();
    net_.at(1).Collect();
  }
  EXPECT_EQ(reads_.size(), 2u);
  EXPECT_TRUE(Follower().inflights().Full());
  net_.Stabilize();
  EXPECT_EQ(reads_.size(), 4u);
  EXPECT_EQ(net_.at(3).AppliedData(), net_.at(1).AppliedData());
}

}  // namespace
}  // namespace kvorum::raft
