#pragma once
// A temporary store for a benchmark, on the real disk but without syncs.

#include <memory>
#include <string>

#include "base/check.h"
#include "base/files/unsynced_env.h"
#include "base/log/log.h"
#include "mvcc/backend/directory/store_dir.h"
#include "mvcc/store/store.h"
#include "tests/testing/temp_dir.h"

namespace kvorum::mvcc {

class BenchStore {
 public:
  explicit BenchStore(const StoreOptions& options = {}) {
    CHECK_OK(log::Configure({.level = log::Level::kError}));
    auto backend = CreateStoreDir({.env = &UnsyncedEnv(),
                                   .member_dir = dir_.path(),
                                   .identity = {ClusterId(1), MemberId(1)},
                                   .backend = {}},
                                  0);
    CHECK_OK(backend.status());
    auto opened = Store::Open(*std::move(backend), options);
    CHECK_OK(opened.status());
    store_ = *std::move(opened);
  }

  Store* operator->() const { return store_.get(); }
  Store& operator*() const { return *store_; }

  void Put(std::string_view key, std::string_view value) {
    WriteTxn txn = store_->Begin();
    txn.Put(key, value, LeaseId(0));
    txn.End();
  }
  void Commit() { CHECK_OK(store_->Commit({.index = ++index_, .term = Term(1)})); }

 private:
  const TempDir dir_;
  Index index_;
  std::unique_ptr<Store> store_;
};

// Returns a key that sorts in the order of `n`.
inline std::string BenchKey(int64_t n) {
  const std::string digits = std::to_string(n);
  return "/registry/pods/" + std::string(12 - digits.size(), '0') + digits;
}

}  // namespace kvorum::mvcc
