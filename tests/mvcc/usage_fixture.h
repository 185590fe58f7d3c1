#pragma once
// A store fixture with random histories, for the tests of space accounting.

#include <random>
#include <string>

#include "base/strings.h"
#include "mvcc/store/compaction.h"
#include "tests/mvcc/boltfile/database_fixture.h"

namespace kvorum::mvcc {

class UsageTest : public boltfile::DatabaseTest {
 protected:
  std::string RandomKey() {
    return StrCat("/", random_() % 3, "/", random_() % 2, "/", random_() % 3);
  }

  // Applies a transaction that may change one key several times.
  void WriteRandomly() {
    WriteTxn txn = store_->Begin();
    for (size_t n = 1 + random_() % 4; n > 0; --n) {
      const std::string key = RandomKey();
      if (random_() % 5 == 0) {
        ASSERT_OK(txn.DeleteRange({key, RandomKey()}));
      } else {
        txn.Put(key, std::string(random_() % 200, 'v'), LeaseId(0));
      }
    }
    txn.End();
  }

  // Steps `compactor` until it is idle or waits for a reader.
  void RunCompactor(Compactor& compactor) {
    using Progress = Compactor::Progress;
    for (;;) {
      ASSERT_OK_AND_ASSIGN(const Progress step, compactor.Step());
      if (step == Progress::kIdle || step == Progress::kWaitReaders) return;
      if (step == Progress::kWaitCommit) Commit();
      if (step == Progress::kWaitDurable) {
        ASSERT_OK(store_->backend().Flush());
      }
    }
  }
  void FinishCompactions() {
    Compactor compactor(*store_, SystemClock());
    RunCompactor(compactor);
  }

  // Returns the logical size of the live keys under `prefix`, from a range read.
  int64_t ReadLiveBytes(const std::string& prefix) {
    int64_t bytes = 0;
    for (const Row& row : Range(prefix, prefix + "\xff").rows) {
      bytes += LogicalRowBytes(kRowKeyBytes, row.bytes.size());
    }
    return bytes;
  }

  std::mt19937 random_{1};
};

}  // namespace kvorum::mvcc
