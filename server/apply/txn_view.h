#pragma once
// TxnView is the state that a txn reads. It is either the store at one revision, for a read-only
// txn, or the apply stage's open transaction.

#include <functional>
#include <optional>
#include <string_view>

#include "base/status.h"
#include "base/types.h"
#include "mvcc/mvcc.h"
#include "mvcc/store/metrics.h"
#include "mvcc/store/store.h"
#include "mvcc/store/store_txn.h"

namespace kvorum::server {

class TxnView {
 public:
  virtual ~TxnView() = default;

  // Returns the revision that Range reads if options.revision is 0.
  virtual Revision revision() const = 0;
  virtual Revision compacted_revision() const = 0;
  // Returns the metadata of a live key without reading its value.
  virtual StatusOr<std::optional<mvcc::KeyMeta>> Find(std::string_view key) = 0;
  virtual StatusOr<mvcc::RangeResult> Range(const mvcc::KeyRange& range,
                                            const mvcc::RangeOptions& options) = 0;
};

// A view of the apply stage's transaction, including its changes. The store and the transaction
// must outlive the view.
class WriteTxnView : public TxnView {
 public:
  WriteTxnView(const mvcc::Store& store, mvcc::WriteTxn& txn) : store_(store), txn_(txn) {}

  Revision revision() const override { return txn_.revision(); }
  Revision compacted_revision() const override { return store_.compacted_revision(); }
  StatusOr<std::optional<mvcc::KeyMeta>> Find(std::string_view key) override {
    return txn_.Find(key);
  }
  StatusOr<mvcc::RangeResult> Range(const mvcc::KeyRange& range,
                                    const mvcc::RangeOptions& options) override {
    return txn_.Range(range, options);
  }

 private:
  const mvcc::Store& store_;
  mvcc::WriteTxn& txn_;
};

// A view of the store at the revision that was current at construction. If that revision is
// compacted meanwhile, reads return kCompacted and the caller must retry with a new view. It may be
// used on any thread.
class StoreView : public TxnView {
 public:
  explicit StoreView(const mvcc::Store& store)
      : store_(store), revision_(store.current_revision()) {}
  StoreView(const StoreView&) = delete;
  ~StoreView() override { counts_.AddToTotals(); }

  Revision revision() const override { return revision_; }
  Revision compacted_revision() const override { return store_.compacted_revision(); }
  StatusOr<std::optional<mvcc::KeyMeta>> Find(std::string_view key) override;
  StatusOr<mvcc::RangeResult> Range(const mvcc::KeyRange& range,
                                    const mvcc::RangeOptions& options) override;

  // Returns true if a read failed because the view's own revision was compacted.
  bool overtaken() const { return overtaken_; }

 protected:
  virtual StatusOr<mvcc::RangeResult> Read(const mvcc::KeyRange& range,
                                           const mvcc::RangeOptions& options);
  const mvcc::Store& store() const { return store_; }

 private:
  const mvcc::Store& store_;
  const Revision revision_;
  bool overtaken_ = false;
  mvcc::OperationCounts counts_;
};

// A StoreView for a thread that must not block. A read fails with Unavailable if it needs the disk
// or if the view's reads would exceed kRows or kBytes in total.
class MemoryView final : public StoreView {
 public:
  static constexpr int64_t kRows = 256;
  static constexpr int64_t kBytes = 64 << 10;

  using StoreView::StoreView;

 private:
  StatusOr<mvcc::RangeResult> Read(const mvcc::KeyRange& range,
                                   const mvcc::RangeOptions& options) override;

  int64_t rows_left_ = kRows;
  int64_t bytes_left_ = kBytes;
};

}  // namespace kvorum::server
