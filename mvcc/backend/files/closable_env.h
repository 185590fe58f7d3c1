#pragma once
// ClosableEnv is the rocksdb::Env of the backend. It provides files through kvorum's Env, a
// monotonic clock, and sleeps that can be interrupted. RocksDB's background threads sleep for a
// second after each failed job, which would otherwise delay closing the store.

#include <rocksdb/env.h>

#include <memory>

#include "base/files/env.h"
#include "mvcc/backend/files/manifest_guard.h"

namespace kvorum::mvcc {

class ClosableEnv : public rocksdb::EnvWrapper {
 public:
  // `env` must outlive the result.
  static std::unique_ptr<ClosableEnv> New(kvorum::Env& env);
  const char* Name() const override { return "KvorumClosableEnv"; }

  // Interrupts current sleeps and makes later ones return immediately. Thread-safe.
  void EndSleeps();
  const ManifestGuard& manifest_guard() const { return *manifest_guard_; }

 private:
  class Clock;
  ClosableEnv(std::unique_ptr<rocksdb::Env> base, std::shared_ptr<Clock> clock);

  const std::shared_ptr<Clock> clock_;
  std::shared_ptr<const ManifestGuard> manifest_guard_;
};

}  // namespace kvorum::mvcc
