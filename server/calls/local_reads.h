#pragma once
// LocalReads serves the reads and hashes that need only this member's store, on the calling thread.
// It connects the current store with PageCounts, and owns the ReadPool to which callers move long
// reads. The methods of Server with the same names give the contracts.
//
// Threads: the reads are thread-safe. Step runs on the `maintenance` thread.

#include <optional>

#include "server/calls/page_counts.h"
#include "server/server.h"
#include "server/stages/job_stage.h"
#include "server/stages/read_pool.h"
#include "server/state/store_slot.h"

namespace kvorum::server {

// Handles a failed read of the store. Exits if the store is damaged, else returns kInternal.
Error OnReadFault(const Status& status);

class LocalReads final : public Job {
 public:
  // `store` must outlive this.
  explicit LocalReads(const StoreSlot& store) : store_(store) {}

  Error Range(const etcdserverpb::RangeRequest& request, RangeResult* result);
  std::optional<Error> RangeInMemory(const etcdserverpb::RangeRequest& request,
                                     RangeResult* result);
  Error RangeChunk(const etcdserverpb::RangeRequest& request, bool with_count, RangeResult* result);
  std::optional<mvcc::RangeSize> MeasureRange(const mvcc::KeyRange& range,
                                              const mvcc::RangeOptions& options, int64_t max_keys);
  Error ReadOnlyTxn(const etcdserverpb::TxnRequest& request, etcdserverpb::TxnResponse* response);
  std::optional<Error> ReadOnlyTxnInMemory(const etcdserverpb::TxnRequest& request,
                                           etcdserverpb::TxnResponse* response);
  Error HashKv(Revision revision, etcdserverpb::HashKVResponse* response);
  Error Hash(etcdserverpb::HashResponse* response);

  ReadPool& pool() { return pool_; }
  // Evicts the cached records that were not read since the previous step.
  TimePoint Step(TimePoint now) override;

 private:
  const StoreSlot& store_;
  PageCounts page_counts_;
  ReadPool pool_;
};

}  // namespace kvorum::server
