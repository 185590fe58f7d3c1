#include "mvcc/store/placeholder_store.h"

namespace kvorum::mvcc {
namespace {

class NoRows final : public Iterator {
 public:
  explicit NoRows(Bucket bucket) : bucket_(bucket) {}
  bool Valid() const override { return false; }
  void Next() override {}
  void Seek(std::string_view) override {}
  Bucket bucket() const override { return bucket_; }
  std::string_view key() const override { return {}; }
  std::string_view value() const override { return {}; }
  Status status() const override { return absl::OkStatus(); }

 private:
  const Bucket bucket_;
};

// The reported free space. It is ample because the placeholder needs no disk.
constexpr int64_t kManyBytes = int64_t{1} << 40;

// A backend whose only row is the counters.
class PlaceholderBackend final : public Backend {
 public:
  explicit PlaceholderBackend(const Counters& counters) : counters_(counters.Encode()) {}

  Batch& batch() override { return batch_; }
  Status Commit(const CommitPosition&, const Counters&) override { return absl::OkStatus(); }
  int64_t TakeSizeDelta() override { return 0; }
  StatusOr<std::optional<std::string>> Get(Bucket bucket, std::string_view key) override {
    if (bucket == Bucket::kLocal && key == kCountersKey) return counters_;
    return std::nullopt;
  }
  std::unique_ptr<Iterator> NewIterator(Bucket bucket, std::string_view, std::string_view,
                                        Reading) override {
    return std::make_unique<NoRows>(bucket);
  }
  std::unique_ptr<Iterator> NewFullIterator() override {
    return std::make_unique<NoRows>(Bucket::kAlarm);
  }
  std::unique_ptr<Iterator> NewTwoPassIterator() override { return NewFullIterator(); }
  Status VisitHistory(const HistoryVisitor&) override { return absl::OkStatus(); }

  StatusOr<Index> FlushedIndex() override { return Index(0); }
  StatusOr<std::optional<std::string>> GetFlushed(Bucket, std::string_view) override {
    return std::nullopt;
  }
  Status RequestFlush() override { return absl::OkStatus(); }
  Status Flush() override { return absl::OkStatus(); }
  StatusOr<int64_t> BytesLeft() override { return kManyBytes; }
  void SetFlushListener(std::function<void()>) override {}
  void SetFlushBarrier(FlushBarrier) override {}

  void SetPurgeable(std::shared_ptr<const RevisionSet>) override {}
  StatusOr<PurgeResult> PurgeOneFile(double) override { return PurgeResult::kNothing; }

 private:
  const std::string counters_;
  DiscardingBatch batch_;
};

}  // namespace

StatusOr<std::unique_ptr<Store>> NewPlaceholderStore(const Store& former) {
  const Counters counters{.current_revision = former.current_revision(),
                          .size_in_use_bytes = kEmptyStoreBytes,
                          .size_bytes = former.size_bytes()};
  return Store::Open(std::make_unique<PlaceholderBackend>(counters), {.value_cache_bytes = 0});
}

}  // namespace kvorum::mvcc
