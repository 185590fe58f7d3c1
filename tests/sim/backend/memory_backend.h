#pragma once
// An mvcc::Backend without threads, for the simulator. Its rows are in memory, and a flush writes
// them to the Env. As with RocksDB, a crash loses the commits since the last flush, a full disk
// fails commits until a flush succeeds, and a corrupt file is reported as DataLoss.
// backend_contract_test.cc runs the same tests on both.
//
// It is not thread-safe, but other tasks may use it while one is blocked in a call to the Env.
//
// A disk selects this backend by implementing mvcc::BackendFactory:
//
//   class Disk : public FaultEnv, public mvcc::BackendFactory {
//     StatusOr<std::unique_ptr<mvcc::Backend>> NewBackend(const mvcc::BackendOptions& o) override {
//       return OpenMemoryBackend(o, hooks_);
//     }
//   };

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>

#include "base/status.h"
#include "mvcc/backend/backend.h"

namespace kvorum::sim {

// A put, or a delete if `value` is absent.
struct RowChange {
  mvcc::Bucket bucket = mvcc::Bucket::kKey;
  std::string key;
  std::optional<std::string> value;
};

// A successful commit, or the opening of an existing backend for writing.
struct StoreCommit {
  // The state after the commit. It names its member and its applied index. Use it only to read.
  mvcc::Backend& backend;
  std::span<const RowChange> changes;  // In the order in which they were made.
  bool opened = false;                 // If true, there are no changes.
};

struct MemoryBackendHooks {
  // Runs a background flush later, as a task of the member. The task does nothing if the backend
  // has been destroyed. If this is empty, flushes run at once.
  std::function<void(std::function<void()>)> schedule = {};
  // Optional. Called before each Get of a key revision. It may block, as a read from a disk does.
  std::function<void()> before_read = {};
  // Optional, for Observer::OnRowChange. Called when a change is added to the batch, which precedes
  // both its commit and its first read.
  std::function<void(const RowChange&)> on_change = {};
  // Optional, for Observer::OnStoreCommit.
  std::function<void(const StoreCommit&)> on_commit = {};
  // A background flush starts when this many bytes are unflushed. If 0, the limit is
  // BackendOptions::memtable_bytes.
  int64_t memtable_bytes = 0;
};

StatusOr<std::unique_ptr<mvcc::Backend>> OpenMemoryBackend(const mvcc::BackendOptions& options,
                                                           MemoryBackendHooks hooks = {});

}  // namespace kvorum::sim
