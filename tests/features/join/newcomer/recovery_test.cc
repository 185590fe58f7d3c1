// Tests `kvorumutl recover-from-backup` on waiting joiners.

#include "features/join/newcomer/restored_member.h"
#include "tests/features/join/newcomer/fake_backup.h"
#include "tests/features/join/newcomer/joiner_fixture.h"

namespace kvorum::join {
namespace {

using testing::HasSubstr;

struct FakeRecoveryTool : server::LocalRequest {
  const server::LocalCommand& command() const override { return given; }
  void Say(std::string_view line) override { StrAppend(&output, line, "\n"); }
  Status Confirm(std::string_view) override {
    return ++questions <= agreements ? absl::OkStatus() : absl::CancelledError("declined");
  }
  State state() const override { return progress; }
  Status Commit() override {
    if (progress == State::kCancelled || cancels_at_commit) return server::RequestCancelled();
    progress = State::kCommitted;
    return absl::OkStatus();
  }
  void Finish(const Status& status) override { result = status.ToString(); }

  State progress = State::kOpen;
  bool cancels_at_commit = false;
  server::LocalCommand given;
  int agreements = 1;
  int questions = 0;
  std::string output;
  std::string result;
};

// Hosts 1 to 3 wait. Their seed also leads to host 4, which is down.
class TotalLossTest : public JoinerTest {
 protected:
  TotalLossTest() { StartFromTemplate(); }

  void StartFromTemplate() {
    Reset();
    for (const uint64_t n : {1, 2, 3}) {
      Host& host = hosts_[n];
      host.options = {.enabled = true, .size = 3};
      host.config.cluster_exists = true;
      UseSeed(n, {1, 2, 3, 4});
      host.hooks.backup = &backups_.try_emplace(n, &host.env).first->second;
      host.hooks.take_recovery = [this, n] { return std::exchange(pending_[n], nullptr); };
      host.hooks.on_recovered = [](const auto& request) { request->Finish(absl::OkStatus()); };
      Start(n);
    }
  }
  std::shared_ptr<FakeRecoveryTool> Recover(uint64_t n) {
    return pending_[n] = std::make_shared<FakeRecoveryTool>();
  }
  // Steps host 1 until the tool exits. The other hosts only respond.
  void Complete(const std::shared_ptr<FakeRecoveryTool>& tool) {
    for (int i = 0; i < 20 && tool->result.empty(); ++i) StepSlowly(1);
  }
  void StepSlowly(uint64_t n) {
    Step(n);
    clock_.Advance(Recovery::kQuietTime);
  }
  // Expects that host 1 refuses and waits as before.
  void ExpectRefusal(const std::shared_ptr<FakeRecoveryTool>& tool, const std::string& cause) {
    Complete(tool);
    EXPECT_THAT(tool->result, HasSubstr(cause));
    EXPECT_FALSE(hosts_[1].HasWal() || StateOf(1).recovering);
    EXPECT_FALSE(hosts_[1].env->Exists(RestoreDir(hosts_[1].paths())));
  }

  std::map<uint64_t, FakeBackup> backups_;
  std::map<uint64_t, std::shared_ptr<FakeRecoveryTool>> pending_;
};

TEST_F(TotalLossTest, OnlyTheCommandOverridesClusterExists) {
  for (int i = 0; i < 3; ++i) StepSlowly(1);
  ExpectWaiting(1, "cluster_exists");
  const MemberId before = StateOf(1).id;
  const auto tool = Recover(1);
  Complete(tool);
  ASSERT_EQ(tool->result, "OK");
  ExpectOneCluster({1});
  EXPECT_THAT(tool->output, HasSubstr("Not reached: http://seed:2380 at " + UrlOf(4)));
  EXPECT_THAT(tool->output, testing::Not(HasSubstr("Warning")));
  EXPECT_NE(hosts_[1].Identity().node, before);
  Step(2);
  ExpectWaiting(2, "cluster_exists");
}

TEST_F(TotalLossTest, TheHintsOfAWaitingHostNameTheCommand) {
  for (const Reason reason :
       {Reason::kClusterExists, Reason::kPeerUnreachable, Reason::kNotListed}) {
    EXPECT_THAT(std::string(NextStep(reason)), HasSubstr("kvorumutl recover-from-backup"));
  }
}

TEST_F(TotalLossTest, EveryRiskNeedsAConfirmation) {
  auto tool = Recover(1);
  tool->agreements = 0;
  ExpectRefusal(tool, "declined");

  backups_.at(1).during_restore = [this] { Stop(2); };
  ExpectRefusal(tool = Recover(1), "declined");
  EXPECT_THAT(tool->output, HasSubstr(UrlOf(2)));

  backups_.at(1).warnings = {"a hash differs"};
  ExpectRefusal(tool = Recover(1), "declined");
  EXPECT_THAT(tool->output, HasSubstr("Warning: a hash differs"));
}

TEST_F(TotalLossTest, AnInterruptionCancelsUntilTheCommit) {
  constexpr auto kCancelled = server::LocalRequest::State::kCancelled;
  // The steps ask the question, restore the backup, and wait for the quiet time.
  for (int steps = 0; steps < 5; ++steps) {
    const auto tool = Recover(1);
    for (int i = 0; i < steps; ++i) Step(1);
    tool->progress = kCancelled;
    for (int i = 0; i < 2; ++i) Step(1);  // A survey that finds more peers is repeated first.
    EXPECT_NE(tool->result, "") << steps;
    ExpectRefusal(tool, "is cancelled");
  }
  auto tool = Recover(1);
  backups_.at(1).during_restore = [&tool] { tool->progress = kCancelled; };
  ExpectRefusal(tool, "cannot restore point 1: the command was interrupted");
  backups_.at(1).during_restore = [] {};

  tool = Recover(1);
  tool->cancels_at_commit = true;
  ExpectRefusal(tool, "is cancelled");

  Complete(tool = Recover(1));
  EXPECT_EQ(tool->result, "OK");
}

TEST_F(TotalLossTest, RefusesIfAMemberWithDataAppearsAtAnyTime) {
  backups_.at(1).during_restore = [this] { running_[4] = {.has_token = false}; };
  ExpectRefusal(Recover(1), "has data");
  const auto tool = Recover(1);
  ExpectRefusal(tool, "has data");
  EXPECT_EQ(tool->questions, 0);
}

TEST_F(TotalLossTest, RefusesIfOneAddressOfANameRunsEtcd) {
  running_[4] = {.has_flag = false};
  query_error_ = absl::UnavailableError("the first address is a waiting host");
  ExpectRefusal(Recover(1), "without --auto-join");
}

TEST_F(TotalLossTest, DamagedFilesCountAsData) {
  GiveData(2);
  Start(2, Damage());
  const auto on_damaged = Recover(2);
  ExpectRefusal(Recover(1), "has data");
  Step(2);
  EXPECT_THAT(on_damaged->result, HasSubstr("has a WAL"));
}

TEST_F(TotalLossTest, RefusesIfTheBackupGrowsSecondsAfterAQuickRestore) {
  const auto tool = Recover(1);
  for (int i = 0; i < 4; ++i) Step(1);
  clock_.Advance(std::chrono::seconds(9));
  Step(1);
  *backups_.at(1).timelines = "a longer timeline";
  ExpectRefusal(tool, "still being written");
}

TEST_F(TotalLossTest, RefusesATimelineThatBeginsButOnlyWarnsOfAnotherThatGrows) {
  FakeBackup& backup = backups_.at(1);
  backup.during_restore = [&] { (*backup.other_timelines)["other"] += "+"; };
  ExpectRefusal(Recover(1), "still being written");
  const auto tool = Recover(1);
  tool->agreements = 2;
  Complete(tool);
  EXPECT_EQ(tool->result, "OK");
  EXPECT_THAT(tool->output, HasSubstr("writes to the other timeline other"));
}

TEST_F(TotalLossTest, TheOverrideCoversAGrowingBackupButNoMemberWithData) {
  const auto recover = [this] {
    auto tool = Recover(1);
    tool->given.flags["discard-newer-data"] = "true";
    tool->agreements = 2;
    return tool;
  };
  running_[4] = {.has_token = false};
  ExpectRefusal(recover(), "has data");
  running_.erase(4);
  StartFromTemplate();
  backups_.at(1).during_restore = [this] { *backups_.at(1).timelines += "+"; };
  const auto tool = recover();
  Complete(tool);
  EXPECT_EQ(tool->result, "OK");
  EXPECT_EQ(tool->questions, 2);
  EXPECT_THAT(tool->output, HasSubstr("GIVES UP all further writes"));
}

TEST_F(TotalLossTest, RefusesIfTheMemberCouldNotStart) {
  Status obstacle;
  hosts_[1].hooks.check_start = [&obstacle] { return obstacle; };
  Start(1);
  backups_.at(1).during_restore = [&obstacle] { obstacle = absl::InternalError("no audit log"); };
  ExpectRefusal(Recover(1), "no audit log");
  const auto tool = Recover(1);
  ExpectRefusal(tool, "no audit log");
  EXPECT_EQ(tool->questions, 0);
}

TEST_F(TotalLossTest, RefusesWithoutABackup) {
  backups_.at(1).point = absl::NotFoundError("no backup");
  ExpectRefusal(Recover(1), "no backup");
  hosts_[1].hooks.backup = nullptr;
  Start(1);
  ExpectRefusal(Recover(1), "no --backup-url");
}

TEST_F(TotalLossTest, OnlyOneOfTwoRunsSucceeds) {
  for (const bool only_common_peer : {false, true}) {
    for (const int head_start : {0, 1, 2, 3, 4, 10}) {
      StartFromTemplate();
      if (only_common_peer) {
        for (const uint64_t n : {1, 2}) UseSeed(n, {3, 4});
        StartAll({1, 2});
      }
      const auto first = Recover(1);
      for (int i = 0; i < head_start; ++i) StepSlowly(1);
      const auto second = Recover(2);
      for (int i = 0; i < 20; ++i) {
        if (second->result.empty()) StepSlowly(2);
        if (first->result.empty()) StepSlowly(1);
      }
      EXPECT_NE(hosts_[1].HasWal(), hosts_[2].HasWal()) << only_common_peer << head_start;
      EXPECT_THAT(first->result + second->result, HasSubstr("is already recovering"));
    }
  }
}

TEST_F(TotalLossTest, NeedsANewRequestAfterAnyCrash) {
  ForEachCrash([this](const auto& arm) {
    StartFromTemplate();
    UseSeed(1, {});
    Start(1);
    arm(hosts_[1]);
    auto tool = Recover(1);
    Complete(tool);
    if (tool->result == "OK") return false;
    hosts_[1].error = absl::AbortedError(tool->result);
    Reboot(1);
    Start(1);
    for (int i = 0; i < 3; ++i) StepSlowly(1);
    EXPECT_OK(hosts_[1].error);
    EXPECT_FALSE(hosts_[1].started());
    const bool was_complete = hosts_[1].HasWal();
    tool = Recover(1);
    Complete(tool);
    EXPECT_THAT(tool->result, HasSubstr(was_complete ? "has a WAL" : "OK"));
    return true;
  });
}

}  // namespace
}  // namespace kvorum::join
