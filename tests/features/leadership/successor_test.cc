// Tests who succeeds a leader that fails or is removed, in clusters that have leader priorities.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <memory>
#include <string>
#include <tuple>
#include <vector>

#include "features/leadership/attach.h"
#include "tests/server/cluster_harness.h"

namespace kvorum::server {
namespace {

using namespace std::chrono_literals;  // NOLINT(google-build-using-namespace)

// The election timeout is one second.
class SuccessorTest : public ::testing::Test {
 protected:
  void Open(size_t size) {
    cluster_ = std::make_unique<ClusterHarness>(size);
    cluster_->attach = [this](size_t i, const ExtensionHost& host) {
      leadership::Attach(host, options_[i]);
      return absl::OkStatus();
    };
    cluster_->OpenAndWaitReady();
    Settle();
    cluster_->network.lose = [this](const raft::Message& message) {
      if (message.type == raft::MessageType::kTimeoutNow) offers_.push_back(message.to);
      return lose_(message);
    };
  }
  // Waits until the connections count as established, and the reports are no longer fresh.
  void Settle() {
    cluster_->StepFor(8s);
    leader_ = cluster_->leader();
    ASSERT_NE(leader_, kNobody);
    followers_.clear();
    for (size_t i = 0; i < cluster_->nodes.size(); ++i) {
      if (i != leader_) followers_.push_back(i);
    }
    std::ranges::sort(followers_, {}, [this](size_t i) { return cluster_->IdOf(i); });
  }
  void Restart(size_t i) {
    cluster_->Stop(i);
    ASSERT_OK(cluster_->Open(i));
  }
  Conditions& ConditionsOf(size_t i) {
    return const_cast<Conditions&>(cluster_->at(i).conditions());
  }
  // An alarm is a write that no alarm prevents.
  TestCall& StartAlarm(etcdserverpb::AlarmRequest::AlarmAction action, size_t about) {
    auto request = std::make_unique<etcdserverpb::InternalRaftRequest>();
    request->mutable_alarm()->set_action(action);
    request->mutable_alarm()->set_alarm(etcdserverpb::CORRUPT);
    request->mutable_alarm()->set_memberid(cluster_->IdOf(about).value());
    TestCall& call = *calls_.emplace_back(std::make_unique<TestCall>());
    cluster_->at(leader_).Propose(std::move(request), TimePoint::max(), &call);
    return call;
  }
  void StartWrite() { StartAlarm(etcdserverpb::AlarmRequest::DEACTIVATE, leader_); }
  TestCall& StartRemoval(size_t at, TimePoint deadline = TimePoint::max()) {
    TestCall& call = *calls_.emplace_back(std::make_unique<TestCall>());
    cluster_->at(at).ChangeMember(
        {.kind = MemberChange::Kind::kRemove, .id = cluster_->IdOf(leader_)}, deadline, &call);
    return call;
  }
  Error Await(const TestCall& call) {
    EXPECT_TRUE(cluster_->StepUntil([&] { return call.done(); }));
    return call.error;
  }
  void LoseOffers() {
    lose_ = [](const raft::Message& m) { return m.type == raft::MessageType::kTimeoutNow; };
  }

  std::map<size_t, leadership::Options> options_;
  std::function<bool(const raft::Message&)> lose_ = [](const raft::Message&) { return false; };
  std::vector<MemberId> offers_;  // The recipients of MsgTimeoutNow.
  std::vector<std::unique_ptr<TestCall>> calls_;
  std::unique_ptr<ClusterHarness> cluster_;  // The calls must outlive it.
  size_t leader_ = 0;                        // The initial leader.
  std::vector<size_t> followers_;            // Sorted by ID, which decides a tie.
};

// ---- Each cause, with each state of the voter that would win a tie ----

enum class LossCause {
  kWalStall,
  kBackendStall,
  kFullDisk,
  kLostDirectory,
  kRemovalAtLeader,
  kRemovalAtFollower
};
enum class VoterState { kHealthy, kCorrupt, kSilent, kPriorityZero, kFaulty };

class SuccessorTableTest : public SuccessorTest,
                           public ::testing::WithParamInterface<std::tuple<LossCause, VoterState>> {
 protected:
  void Prepare(size_t voter, VoterState state) {
    switch (state) {
      case VoterState::kHealthy:
        break;
      case VoterState::kCorrupt:
        ASSERT_EQ(Await(StartAlarm(etcdserverpb::AlarmRequest::ACTIVATE, voter)), Error::kOk);
        break;
      case VoterState::kSilent:
        lose_ = [id = cluster_->IdOf(voter)](const raft::Message& m) { return m.to == id; };
        break;
      case VoterState::kPriorityZero:
        options_[voter].priority = 0;
        Restart(voter);
        break;
      case VoterState::kFaulty:
        Restart(voter);
        ConditionsOf(voter).Raise({.type = ConditionType::kDiskFailing, .subject = "data"});
        break;
    }
    cluster_->StepFor(8s);
  }

  // Returns the time within which the successor must lead, once the leader knows of the cause.
  Duration Trigger(LossCause cause) {
    switch (cause) {
      case LossCause::kWalStall:
        cluster_->StallDisk(leader_);
        ConditionsOf(leader_).Raise({.type = ConditionType::kDiskStalled, .subject = "wal"});
        StartWrite();
        return 1200ms;  // The write must be overdue.
      case LossCause::kBackendStall:
        ConditionsOf(leader_).Raise({.type = ConditionType::kDiskStalled, .subject = "data"});
        cluster_->StepFor(100ms);
        StartWrite();
        return 100ms;
      case LossCause::kFullDisk:
        cluster_->nodes[leader_]->env.Inject(
            {.op = FaultEnv::Op::kWrite,
             .and_all_after = true,
             .path_part = "/member/store-",
             .status = absl::ResourceExhaustedError("no space left on device")});
        // RocksDB's threads notice the fault in real time.
        EXPECT_TRUE(cluster_->StepUntil([this] {
          (void)cluster_->at(leader_).state().store()->backend().RequestFlush();
          StartWrite();
          return !offers_.empty();
        }));
        break;
      case LossCause::kLostDirectory:
        cluster_->at(leader_).Fence({.type = ConditionType::kDirectoryLost, .subject = "wal"});
        break;
      case LossCause::kRemovalAtLeader:
        StartRemoval(leader_);
        break;
      case LossCause::kRemovalAtFollower:
        StartRemoval(followers_.back());
        break;
    }
    return 0ms;
  }
};

TEST_P(SuccessorTableTest, TheFirstOfferGoesToAHealthyVoter) {
  const auto [cause, state] = GetParam();
  Open(5);
  Prepare(followers_[0], state);
  ASSERT_EQ(cluster_->leader(), leader_);
  const size_t expected = followers_[state == VoterState::kHealthy ? 0 : 1];
  cluster_->StepFor(Trigger(cause));
  EXPECT_EQ(cluster_->LeaderBut(leader_), expected);
  EXPECT_THAT(offers_, ::testing::Each(cluster_->IdOf(expected)));
}

std::string NameOfCell(const ::testing::TestParamInfo<SuccessorTableTest::ParamType>& info) {
  constexpr const char* kCauses[] = {"WalStall",      "BackendStall",    "FullDisk",
                                     "LostDirectory", "RemovalAtLeader", "RemovalAtFollower"};
  constexpr const char* kStates[] = {"Healthy", "Corrupt", "Silent", "PriorityZero", "Faulty"};
  return std::string(kCauses[static_cast<size_t>(std::get<0>(info.param))]) +
         kStates[static_cast<size_t>(std::get<1>(info.param))];
}

INSTANTIATE_TEST_SUITE_P(
    All, SuccessorTableTest,
    ::testing::Combine(::testing::Values(LossCause::kWalStall, LossCause::kBackendStall,
                                         LossCause::kFullDisk, LossCause::kLostDirectory,
                                         LossCause::kRemovalAtLeader,
                                         LossCause::kRemovalAtFollower),
                       ::testing::Values(VoterState::kHealthy, VoterState::kCorrupt,
                                         VoterState::kSilent, VoterState::kPriorityZero,
                                         VoterState::kFaulty)),
    NameOfCell);

TEST_F(SuccessorTest, AFencedLeaderPrefersPriorityZeroToAnElectionTimeout) {
  Open(5);
  const size_t current = followers_.back();
  options_[current].priority = 0;
  Restart(current);
  cluster_->StepFor(8s);
  lose_ = [id = cluster_->IdOf(current)](const raft::Message& m) {
    return m.type == raft::MessageType::kApp && m.to != id;
  };
  StartWrite();
  cluster_->StepFor(0s);
  cluster_->at(leader_).Fence({.type = ConditionType::kDirectoryLost, .subject = "wal"});
  cluster_->StepFor(0s);
  EXPECT_EQ(cluster_->leader(), current);
}

// ---- The removal of the leader ----

class LeaderRemovalTest : public SuccessorTest {
 protected:
  // Writes at every follower in each step, until after the old leader has exited.
  void ExpectRemovalLosesNoWrite(size_t at) {
    const TestCall& removal = StartRemoval(at);
    std::vector<const TestCall*> puts;
    const auto write = [&] {
      for (const size_t i : followers_) {
        puts.push_back(calls_.emplace_back(cluster_->StartPut(i, "a", "1")).get());
      }
    };
    for (int step = 0; step < 60; ++step) {
      write();
      cluster_->Step();
      cluster_->clock.Advance(1ms);
    }
    ASSERT_TRUE(removal.done());
    EXPECT_EQ(removal.error, Error::kOk);
    ASSERT_TRUE(cluster_->StepUntil([&] { return cluster_->nodes[leader_]->ended; }));
    cluster_->Stop(leader_);
    write();
    cluster_->StepFor(0s);
    for (const TestCall* const put : puts) ASSERT_TRUE(put->done() && put->error == Error::kOk);
    EXPECT_EQ(cluster_->at(followers_[0]).member_count(), followers_.size());
    EXPECT_EQ(cluster_->at(followers_[0]).revision().value(), 1 + std::ssize(puts));
  }
};

TEST_F(LeaderRemovalTest, LosesNoWriteWhicheverMemberReceivesIt) {
  for (const size_t size : {2, 3}) {
    for (size_t at = 0; at < size; ++at) {
      SCOPED_TRACE(::testing::Message() << "member " << at << " of " << size);
      Open(size);
      ExpectRemovalLosesNoWrite(at);
    }
  }
}

TEST_F(LeaderRemovalTest, WaitsUntilTheSuccessorHasAppliedAnEntryOfItsTerm) {
  Open(3);
  StartWrite();
  cluster_->Step();  // The write enters the Raft log, but the followers will not apply it yet.
  const TestCall& removal = StartRemoval(leader_);
  for (int step = 0; step < 300; ++step) {
    cluster_->network.Deliver();
    for (size_t i = 0; i < 3; ++i) {
      for (size_t stage = 0; stage < EtcdServer::kStages; ++stage) {
        if (i == leader_ || stage != EtcdServer::kApplyStage) cluster_->at(i).StepStage(stage);
      }
    }
    cluster_->clock.Advance(1ms);
  }
  ASSERT_NE(cluster_->LeaderBut(leader_), kNobody);
  EXPECT_EQ(Await(removal), Error::kOk);
}

TEST_F(LeaderRemovalTest, TheSuccessorDoesNotReturnTheLeadership) {
  options_ = {{0, {.priority = 0}}, {1, {.priority = 0}}, {2, {.priority = 5}}};
  Open(3);
  ASSERT_EQ(leader_, 2u);
  // The removal never reaches the successor, which thus has time to notice the higher priority.
  lose_ = [](const raft::Message& m) { return m.type == raft::MessageType::kProp; };
  const TestCall& removal = StartRemoval(leader_);
  cluster_->StepFor(3s);
  ASSERT_FALSE(removal.done());
  EXPECT_THAT(offers_, ::testing::ElementsAre(cluster_->IdOf(followers_[0])));
}

TEST_F(LeaderRemovalTest, ProceedsIfTheTransferFails) {
  for (const bool at_leader : {true, false}) {
    Open(3);
    LoseOffers();
    const TestCall& removal = StartRemoval(at_leader ? leader_ : followers_[0]);
    cluster_->StepFor(1100ms);
    ASSERT_TRUE(removal.done());
    EXPECT_EQ(removal.error, Error::kOk);
  }
}

TEST_F(LeaderRemovalTest, IsRefusedIfTheSuccessorDiesDuringTheTransfer) {
  Open(3);
  LoseOffers();
  const TestCall& removal = StartRemoval(leader_);
  cluster_->StepFor(100ms);
  cluster_->Crash(followers_[0]);
  EXPECT_EQ(Await(removal), Error::kUnhealthy);
  EXPECT_EQ(cluster_->Put(leader_, "a", "1"), Error::kOk);
}

TEST_F(LeaderRemovalTest, ARefusalDoesNotMoveTheLeadership) {
  Open(3);
  cluster_->Crash(followers_[1]);
  EXPECT_EQ(Await(StartRemoval(leader_)), Error::kUnhealthy);
  EXPECT_EQ(Await(StartRemoval(followers_[0])), Error::kUnhealthy);
  cluster_->StepFor(1s);
  EXPECT_THAT(offers_, ::testing::IsEmpty());
}

TEST_F(LeaderRemovalTest, IsNotProposedAfterItsDeadlineAndCanBeRepeated) {
  Open(3);
  LoseOffers();
  EXPECT_NE(Await(StartRemoval(leader_, cluster_->clock.Now() + 500ms)), Error::kOk);
  cluster_->StepFor(3s);
  ASSERT_EQ(cluster_->at(leader_).member_count(), 3u);
  lose_ = [](const raft::Message&) { return false; };
  ExpectRemovalLosesNoWrite(leader_);
}

TEST_F(LeaderRemovalTest, FailsIfTheLeaderStopsDuringTheTransfer) {
  Open(3);
  LoseOffers();
  const TestCall& removal = StartRemoval(leader_);
  cluster_->StepFor(100ms);
  cluster_->Stop(leader_);
  EXPECT_EQ(Await(removal), Error::kStopped);
}

}  // namespace
}  // namespace kvorum::server
