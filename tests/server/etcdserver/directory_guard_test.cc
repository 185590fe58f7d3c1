#include "server/etcdserver/directory_guard.h"

#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <climits>
#include <memory>

#include "base/threads/notification.h"

namespace kvorum::server {
namespace {

class DirectoryGuardTest : public ::testing::Test {
 protected:
  static constexpr Duration kLong = std::chrono::minutes(1);

  // The guard's thread may outlive the test, so it shares this state.
  struct World {
    std::atomic<bool> lost = false;
    std::atomic<bool> open_data = false;
    std::atomic<bool> others_serve = false;
    std::atomic<bool> used_by_others = false;
    std::atomic<bool> hang = false;
    std::atomic<int> checks_of_loss = 0;
    std::atomic<int> probes = 0;
    std::atomic<Duration> first_probe_after = Duration::zero();
    Notification hanging, released, checked_repeatedly, fenced, unfenced, told_to_restart, exited;
  };

  void Start(Duration interval = std::chrono::milliseconds(1), Duration check_timeout = kLong) {
    const auto find_loss = [world = world_]() -> std::optional<Condition> {
      if (world->hang) {
        world->hanging.Notify();
        world->released.Wait();
      }
      if (!world->lost) return std::nullopt;
      if (++world->checks_of_loss == 3) world->checked_repeatedly.Notify();
      return Condition{.subject = "wal"};
    };
    guard_ = DirectoryGuard::Start(
        {.find_loss = find_loss,
         .has_open_data = [world = world_] { return world->open_data.load(); },
         .exit = [world = world_](std::string_view, const Condition&) { world->exited.Notify(); },
         .interval = interval,
         .grace = grace_,
         .check_timeout = check_timeout});
  }
  // The other members serve from the given probe on.
  void Attach(int serving_from) {
    const auto fence = [world = world_](const Condition& loss) {
      (loss.detail.ends_with("restart this member.") ? world->told_to_restart : world->fenced)
          .Notify();
    };
    const auto unfence = [world = world_] {
      if (world->used_by_others) return absl::FailedPreconditionError("it was used");
      world->unfenced.Notify();
      return absl::OkStatus();
    };
    guard_->Attach({.fence = fence,
                    .others_serve =
                        [world = world_, serving_from](TimePoint lost_at) {
                          if (++world->probes == 1) {
                            world->first_probe_after = SystemClock().Now() - lost_at;
                          }
                          return world->probes >= serving_from || world->others_serve;
                        },
                    .have_returned = [world = world_] { return !world->lost; },
                    .unfence = unfence});
  }
  void StartAndLoseDirectory() {
    Start();
    Attach(/*serving_from=*/INT_MAX);
    world_->lost = true;
    ASSERT_TRUE(world_->fenced.WaitFor(kLong));
  }
  void ExpectRestartAfterReturn() {
    world_->lost = false;
    EXPECT_TRUE(world_->told_to_restart.WaitFor(kLong));
    world_->others_serve = true;
    EXPECT_TRUE(world_->exited.WaitFor(kLong));
    EXPECT_FALSE(world_->unfenced.WaitFor(Duration::zero()));
  }

  const std::shared_ptr<World> world_ = std::make_shared<World>();
  Duration grace_ = Duration::zero();
  std::shared_ptr<DirectoryGuard> guard_;
};

TEST_F(DirectoryGuardTest, ExitsOnlyAfterTheGracePeriodAndOnceTheOthersServe) {
  grace_ = std::chrono::milliseconds(100);
  Start();
  Attach(/*serving_from=*/5);
  world_->lost = true;
  ASSERT_TRUE(world_->exited.WaitFor(kLong));
  EXPECT_TRUE(world_->fenced.WaitFor(Duration::zero()));
  EXPECT_EQ(world_->probes, 5);
  EXPECT_GE(world_->first_probe_after.load(), grace_);
  EXPECT_FALSE(guard_->Stop());
}

TEST_F(DirectoryGuardTest, LiftsTheFenceAndDetectsTheNextLoss) {
  StartAndLoseDirectory();
  world_->lost = false;
  ASSERT_TRUE(world_->unfenced.WaitFor(kLong));
  world_->lost = true;
  world_->others_serve = true;
  EXPECT_TRUE(world_->exited.WaitFor(kLong));
  EXPECT_EQ(world_->checks_of_loss, 2);
}

TEST_F(DirectoryGuardTest, AFailedWriteRequiresARestart) {
  StartAndLoseDirectory();
  ASSERT_TRUE(guard_->IsFailureDueToLoss());
  ExpectRestartAfterReturn();
}

TEST_F(DirectoryGuardTest, AUseByAnotherProcessRequiresARestart) {
  StartAndLoseDirectory();
  world_->used_by_others = true;
  ExpectRestartAfterReturn();
}

TEST_F(DirectoryGuardTest, AMemberThatWaitsWithoutDataExits) {
  world_->lost = true;
  Start();
  EXPECT_TRUE(world_->exited.WaitFor(kLong));
  EXPECT_FALSE(guard_->lost());
}

TEST_F(DirectoryGuardTest, AMemberThatRecoversItsDataIsFencedOnceItIsOpen) {
  world_->lost = true;
  world_->open_data = true;
  Start();
  ASSERT_TRUE(world_->checked_repeatedly.WaitFor(kLong));
  EXPECT_FALSE(world_->exited.WaitFor(Duration::zero()));
  Attach(/*serving_from=*/1);
  EXPECT_TRUE(world_->fenced.WaitFor(kLong));
  EXPECT_TRUE(world_->exited.WaitFor(kLong));
}

TEST_F(DirectoryGuardTest, AFailureTriggersACheck) {
  Start(/*interval=*/std::chrono::hours(1));
  Attach(/*serving_from=*/1);
  EXPECT_FALSE(guard_->IsFailureDueToLoss());
  world_->lost = true;
  EXPECT_TRUE(guard_->IsFailureDueToLoss());
  EXPECT_TRUE(world_->exited.WaitFor(kLong));
}

TEST_F(DirectoryGuardTest, ACheckThatHangsProvesNothingAndBlocksNothing) {
  world_->hang = true;
  Start(std::chrono::milliseconds(1), /*check_timeout=*/std::chrono::milliseconds(10));
  ASSERT_TRUE(world_->hanging.WaitFor(kLong));
  Attach(/*serving_from=*/1);
  EXPECT_FALSE(guard_->IsFailureDueToLoss());
  EXPECT_TRUE(guard_->Stop());
  world_->released.Notify();
}

}  // namespace
}  // namespace kvorum::server
