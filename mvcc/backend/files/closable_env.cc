#include "mvcc/backend/files/closable_env.h"

#include <rocksdb/system_clock.h>

#include <chrono>
#include <utility>

#include "base/threads/notification.h"
#include "mvcc/backend/files/env_file_system.h"
#include "mvcc/backend/files/reserving_file_system.h"
#include "mvcc/backend/files/torn_manifest.h"

namespace kvorum::mvcc {

class ClosableEnv::Clock : public rocksdb::SystemClockWrapper {
 public:
  using SystemClockWrapper::SystemClockWrapper;
  const char* Name() const override { return "KvorumClosableClock"; }
  void SleepForMicroseconds(int micros) override {
    closed_.WaitFor(std::chrono::microseconds(micros));
  }
  // RocksDB times write stalls with this clock, so it must not follow steps of the wall clock. The
  // code that would pass its value to pthread_cond_timedwait() is not in use: rate limiters and
  // automatic error recovery. Periodic tasks run on RocksDB's default clock.
  uint64_t NowMicros() override {
    const Duration elapsed = kvorum::SystemClock().Now() - created_;
    return created_micros_ + static_cast<uint64_t>(elapsed / std::chrono::microseconds(1));
  }
  void Close() { closed_.Notify(); }

 private:
  const TimePoint created_ = kvorum::SystemClock().Now();
  const uint64_t created_micros_ = SystemClockWrapper::NowMicros();
  Notification closed_;
};

ClosableEnv::ClosableEnv(std::unique_ptr<rocksdb::Env> base, std::shared_ptr<Clock> clock)
    : EnvWrapper(std::move(base)), clock_(std::move(clock)) {
  system_clock_ = clock_;
}

std::unique_ptr<ClosableEnv> ClosableEnv::New(kvorum::Env& env) {
  const auto guard = std::make_shared<ManifestGuard>(
      NewReservingFileSystem(WithoutTornManifestTail(NewEnvFileSystem(env))));
  auto base = rocksdb::NewCompositeEnv(guard);
  auto clock = std::make_shared<Clock>(base->GetSystemClock());
  std::unique_ptr<ClosableEnv> closable(new ClosableEnv(std::move(base), std::move(clock)));
  closable->file_system_ = WithTableReadsFrom(env, closable->file_system_);
  closable->manifest_guard_ = guard;
  return closable;
}

void ClosableEnv::EndSleeps() { clock_->Close(); }

}  // namespace kvorum::mvcc
