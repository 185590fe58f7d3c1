// Uses the state that all event loops share from several threads. Also run this under
// ThreadSanitizer.
#include <gtest/gtest.h>

#include <atomic>
#include <deque>
#include <string>
#include <thread>

#include "base/log/log.h"
#include "server/auth/auth_store.h"
#include "server/auth/simple_tokens.h"
#include "server/wait/read_index.h"
#include "tests/testing/expect_ok.h"
#include "tests/testing/row_batch.h"
#include "tests/testing/run_threads.h"

namespace kvorum::server {
namespace {

// A linearizable read that remembers the commit index at its arrival.
class IndexedRead final : public Waiter, private Resumer {
 public:
  IndexedRead(uint64_t committed, const uint64_t* answer, std::atomic<size_t>* resumed)
      : Waiter(static_cast<Resumer&>(*this)),
        committed_(committed),
        answer_(*answer),
        resumed_(*resumed) {}

 private:
  void Resume(std::span<Waiter* const>) override {
    EXPECT_TRUE(error == Error::kStopped || answer_ >= committed_) << "the read index is stale";
    EXPECT_EQ(++resumptions_, 1);
    ++resumed_;
  }

  const uint64_t committed_;
  const uint64_t& answer_;
  std::atomic<size_t>& resumed_;
  int resumptions_ = 0;
};

class ConcurrentReadIndexTest : public ::testing::Test {
 protected:
  static constexpr size_t kLoops = 4;

  ConcurrentReadIndexTest() { queue_.OnApplied(Index(UINT64_MAX)); }

  // Returns false if the queue is closed.
  bool Read(size_t loop) {
    IndexedRead& read = reads_[loop].emplace_back(++committed_, &answer_, &resumed_);
    const ReadIndexQueue::Added added = queue_.Add(TimePoint::max(), &read);
    if (added == ReadIndexQueue::Added::kWakeRaft) woken_ = true;
    if (added == ReadIndexQueue::Added::kClosed) return false;
    ++accepted_;
    return true;
  }
  // Like the raft loop, this checks the queue only after a wakeup or a round.
  void StepRaft() {
    if (!woken_.exchange(false)) return std::this_thread::yield();
    while (queue_.StartRound(TimePoint(), ++id_)) {
      answer_ = committed_;
      queue_.Expire(TimePoint());
      queue_.OnResponse(TimePoint(), id_, Index(answer_));
    }
  }

  ReadIndexQueue queue_{std::chrono::seconds(7)};
  std::deque<IndexedRead> reads_[kLoops];
  std::atomic<uint64_t> committed_ = 0;
  std::atomic<bool> woken_ = false;
  std::atomic<size_t> accepted_ = 0;
  std::atomic<size_t> resumed_ = 0;
  uint64_t id_ = 0;
  uint64_t answer_ = 0;
};

// This test hangs if a wakeup is lost.
TEST_F(ConcurrentReadIndexTest, EveryReadGetsAnIndexThatWasRequestedAfterItArrived) {
  constexpr size_t kReadsPerLoop = 10'000;
  RunThreads(kLoops + 1, [this](size_t thread) {
    if (thread == kLoops) {
      while (resumed_ < kLoops * kReadsPerLoop) StepRaft();
    } else {
      for (size_t i = 0; i < kReadsPerLoop; ++i) Read(thread);
    }
  });
}

TEST_F(ConcurrentReadIndexTest, CloseResumesEveryReadThatWasAccepted) {
  RunThreads(kLoops + 1, [this](size_t thread) {
    if (thread == kLoops) {
      while (accepted_ < 1000) StepRaft();
      queue_.Close(Error::kStopped);
    } else {
      for (int i = 0; i < 100'000 && Read(thread); ++i) {
      }
    }
  });
  EXPECT_EQ(resumed_, accepted_);
}

// Every other auth revision has the permission.
TEST(ConcurrentAuthTest, DecisionsMatchTheRevisionWhilePermissionsChange) {
  ASSERT_OK(log::Configure({.level = log::Level::kError}));
  AuthStore auth(std::make_unique<SimpleTokens>(std::chrono::hours(1), &SystemClock()));
  RowBatch batch;
  for (const char* name : {"root", "ann"}) {
    etcdserverpb::AuthUserAddRequest user;
    user.set_name(name);
    ASSERT_EQ(auth.AddUser(user, batch), Error::kOk);
    etcdserverpb::AuthRoleAddRequest role;
    role.set_name(name);
    ASSERT_EQ(auth.AddRole(role, batch), Error::kOk);
    etcdserverpb::AuthUserGrantRoleRequest membership;
    membership.set_user(name);
    membership.set_role(name);
    ASSERT_EQ(auth.GrantRole(membership, batch), Error::kOk);
  }
  ASSERT_EQ(auth.Enable(batch), Error::kOk);
  etcdserverpb::InternalAuthenticateRequest login;
  login.set_name("ann");
  login.set_simple_token("abcdefghijklmnop");
  std::string token;
  ASSERT_EQ(auth.Authenticate(login, Index(2), &token), Error::kOk);
  etcdserverpb::AuthRoleGrantPermissionRequest grant;
  grant.set_name("ann");
  grant.mutable_perm()->set_key("a");
  etcdserverpb::AuthRoleRevokePermissionRequest revoke;
  revoke.set_role("ann");
  revoke.set_key("a");
  const uint64_t first = auth.revision();

  std::atomic<int> decisions = 0;
  RunThreads(4, [&](size_t thread) {
    for (uint64_t i = 0; i < 2000 || decisions < 2000; ++i) {
      if (thread == 0) {
        const Error error =
            i % 2 == 0 ? auth.GrantPermission(grant, batch) : auth.RevokePermission(revoke, batch);
        EXPECT_EQ(error, Error::kOk);
        std::string other;
        EXPECT_EQ(auth.Authenticate(login, Index(3 + i % 100), &other), Error::kOk);
        if (i >= 2000) return;
        continue;
      }
      AuthInfo user;
      ASSERT_EQ(auth.FindToken(token, &user), Error::kOk);
      const Error decision = auth.MayRead(user, "a", "");
      if (auth.revision() != user.revision) continue;
      ++decisions;
      ASSERT_EQ(decision, (user.revision - first) % 2 == 1 ? Error::kOk : Error::kPermissionDenied);
    }
  });
}

}  // namespace
}  // namespace kvorum::server
