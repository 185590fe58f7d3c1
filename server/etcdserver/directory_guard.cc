#include "server/etcdserver/directory_guard.h"

#include <pthread.h>

#include <thread>
#include <utility>

#include "base/log/log.h"
#include "base/strings.h"

namespace kvorum::server {
namespace {

// A recursive deletion can break an operation before it reaches a file that the check covers.
constexpr Duration kDeletionSettleTime = std::chrono::milliseconds(100);
constexpr Duration kLossReminderInterval = std::chrono::minutes(1);
constexpr char kRescueNextStep[] =
    "run `etcdctl snapshot save` on this member before you stop it; see docs/lost-directory.md";

}  // namespace

std::shared_ptr<DirectoryGuard> DirectoryGuard::Start(Options options) {
  std::shared_ptr<DirectoryGuard> guard(new DirectoryGuard(std::move(options)));
  std::thread([guard] {
    pthread_setname_np(pthread_self(), "directories");
    guard->Run();
  }).detach();
  return guard;
}

void DirectoryGuard::Attach(Member member) {
  absl::MutexLock lock(&mutex_);
  member_ = std::move(member);
  next_check_ = TimePoint();
  changed_.SignalAll();
}

bool DirectoryGuard::lost() const {
  absl::MutexLock lock(&mutex_);
  return state_ == State::kLost;
}

bool DirectoryGuard::IsFailureDueToLoss() {
  const TimePoint settled = SystemClock().Now() + kDeletionSettleTime;
  const TimePoint deadline = settled + options_.check_timeout;
  absl::MutexLock lock(&mutex_);
  while (member_ && state_ == State::kChecking && intact_at_ < settled) {
    if (settled < next_check_) {
      next_check_ = settled;
      changed_.SignalAll();
    }
    if (!changed_.WaitUntil(mutex_, deadline)) break;
  }
  failed_ = state_ == State::kLost;
  return failed_;
}

bool DirectoryGuard::Stop() {
  absl::MutexLock lock(&mutex_);
  if (state_ == State::kLost) return false;
  state_ = State::kStopped;
  changed_.SignalAll();
  return true;
}

std::optional<Condition> DirectoryGuard::AwaitLoss() {
  for (;;) {
    const TimePoint began = SystemClock().Now();
    std::optional<Condition> loss = options_.find_loss();
    // A member that is recovering can serve a snapshot of its data once it is attached.
    const bool recovering = loss && options_.has_open_data();
    absl::MutexLock lock(&mutex_);
    if (state_ == State::kStopped) return std::nullopt;
    if (loss && (member_ || !recovering)) {
      state_ = member_ ? State::kLost : State::kStopped;
      changed_.SignalAll();
      return loss;
    }
    if (!loss) intact_at_ = began;
    next_check_ = SystemClock().Now() + options_.interval;
    changed_.SignalAll();
    while (state_ == State::kChecking && changed_.WaitUntil(mutex_, next_check_)) {
    }
    if (state_ == State::kStopped) return std::nullopt;
  }
}

Status DirectoryGuard::LiftFence(const Member& member) {
  const Status failure = absl::AbortedError("a write has failed");
  {
    absl::MutexLock lock(&mutex_);
    if (failed_) return failure;
  }
  // The state changes last, because Stop then allows the destruction of the member.
  RETURN_IF_ERROR(member.unfence());
  absl::MutexLock lock(&mutex_);
  if (failed_) return failure;  // The caller fences the member again for this new reason.
  state_ = State::kChecking;
  return absl::OkStatus();
}

bool DirectoryGuard::FenceUntilReturn(const Member& member, const Condition& loss) {
  const TimePoint lost_at = SystemClock().Now();
  Condition reported = loss;
  member.fence(reported);
  for (TimePoint next_log = lost_at;; std::this_thread::sleep_for(options_.interval)) {
    const TimePoint now = SystemClock().Now();
    if (now >= next_log) {
      LOG_ERROR(
          "a directory of this member is lost; it no longer votes or accepts writes, and stays up "
          "unless a quorum of other members serves, because it may hold the only copy of the data",
          {"directory", loss.subject}, {"error", reported.detail}, {"next-step", kRescueNextStep});
      next_log = now + kLossReminderInterval;
    }
    const bool others_serve = now >= lost_at + options_.grace && member.others_serve(lost_at);
    std::string detail = loss.detail;
    if (member.have_returned()) {
      const Status lifted = LiftFence(member);
      if (lifted.ok()) return true;
      detail = StrCat("The directory is back, but ", lifted.message(),
                      ". Save a snapshot, and restart this member.");
    }
    if (others_serve) return false;
    if (std::exchange(reported.detail, detail) != detail) {
      member.fence(reported);
      next_log = now;
    }
  }
}

void DirectoryGuard::Run() {
  while (const std::optional<Condition> loss = AwaitLoss()) {
    std::optional<Member> member;
    {
      absl::MutexLock lock(&mutex_);
      if (state_ == State::kLost) member = member_;
    }
    if (!member) return options_.exit("a directory of this member was lost during startup", *loss);
    if (!FenceUntilReturn(*member, *loss)) {
      return options_.exit(
          "a directory of this member is lost, and a quorum of other members serves without it",
          *loss);
    }
    LOG_INFO("the lost directory is back; this member votes and accepts writes again",
             {"directory", loss->subject});
  }
}

}  // namespace kvorum::server
