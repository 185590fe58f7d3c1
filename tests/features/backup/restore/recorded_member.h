#pragma once
// RecordedMember applies requests as a member does, and writes the objects of a backup on demand.
// Entry i is applied i seconds after the start of the timeline.

#include <google/protobuf/text_format.h>

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/strings.h"
#include "features/backup/apply_settings.h"
#include "features/backup/format/envelope.h"
#include "features/backup/format/segment.h"
#include "mvcc/boltfile/export.h"
#include "mvcc/store/compaction.h"
#include "proto/backup.pb.h"
#include "server/apply/entry_applier.h"
#include "server/apply/uber_applier.h"
#include "tests/testing/fault_env.h"
#include "tests/testing/manual_clock.h"

namespace kvorum::backup {

class RecordedMember {
 public:
  // 2026-01-01T00:00:00Z.
  static constexpr Timestamp kStart{std::chrono::seconds(1'767'225'600)};

  // Applies entry 1, which adds this member. `store` and `keys` must outlive this.
  RecordedMember(ObjectStore& store, const KeyRing& keys, uint32_t timeline_number = 1,
                 const server::Config& config = {})
      : objects_(store),
        keys_(keys),
        timeline_(NewTimelineName(kStart, timeline_number)),
        settings_(ApplySettingsOf(config)) {
    auto backend = mvcc::OpenBackend({.env = &env_, .directory = "/store", .create = true}).value();
    auto membership = std::make_unique<server::Membership>(MemberId(1), config.max_learners);
    state_ = server::ReplicatedState::Open(std::move(backend), std::move(membership), config,
                                           clock_, NewSeededRandom(1))
                 .value();
    store_ = state_->store().Get();
    compactor_ = std::make_unique<mvcc::Compactor>(*store_, clock_);
    // Every write exceeds this quota, which must not affect the state.
    applier_ = std::make_unique<server::UberApplier>(*state_, /*quota_bytes=*/1);
    ChangeMember(raftpb::ConfChangeAddNode, 1);
  }

  static Timestamp TimeOf(uint64_t index) { return kStart + std::chrono::seconds(index); }
  const std::string& timeline() const { return timeline_; }
  uint64_t index() const { return log_.size(); }
  int64_t revision() const { return store_->current_revision().value(); }
  // Tests may change the entries before they upload them.
  TimedEntry& entry(uint64_t index) { return log_.at(index - 1); }

  // Earlier releases record no anchors.
  void set_records_anchors(bool records) { records_anchors_ = records; }

  // Applies an InternalRaftRequest in text format.
  void Apply(const std::string& text) {
    etcdserverpb::InternalRaftRequest request;
    CHECK(google::protobuf::TextFormat::ParseFromString(text, &request)) << text;
    request.mutable_header()->set_id(index() + 1);
    if (!request.header().username().empty()) {
      request.mutable_header()->set_auth_revision(state_->auth().revision());
    }
    ApplyEntry(EntryType::kNormal, request.SerializeAsString());
  }
  // Writes to a few keys until the log ends at `last`.
  void PutUntil(uint64_t last) {
    while (index() < last) {
      Apply(StrCat("put { key: 'k", index() % 5, "' value: 'v", index(), "' }"));
    }
  }
  void ChangeMember(raftpb::ConfChangeType type, uint64_t id) {
    raftpb::ConfChange change;
    change.set_type(type);
    change.set_node_id(id);
    change.set_context(
        server::EncodeMemberJson({.id = MemberId(id), .peer_urls = {StrCat("http://m", id)}}));
    ApplyEntry(EntryType::kConfChange, change.SerializeAsString());
  }
  void StartTerm() {
    ++term_;
    ApplyEntry(EntryType::kNormal, "");
  }
  // Removes the compacted revisions from the store.
  void FinishCompactions() {
    using Progress = mvcc::Compactor::Progress;
    for (Progress next = Progress::kMore; next != Progress::kIdle;) {
      next = compactor_->Step().value();
      if (next == Progress::kWaitCommit) Commit();
      if (next == Progress::kWaitDurable) CHECK_OK(store_->backend().Flush());
    }
  }

  // Returns the current state as a bbolt file.
  std::string Export() const {
    mvcc::boltfile::DatabaseExport database(store_->NewTwoPassIterator());
    CHECK_OK(database.PlanAll());
    return database.Read(database.bytes()).value();
  }
  BaseName NextBaseName() {
    return {.index = Index(index()),
            .revision = Revision(revision()),
            .time = TimeOf(index()),
            .upload = NextUpload()};
  }

  // These return the path of the new object.
  std::string UploadBase() {
    const BaseName name = NextBaseName();
    const std::optional<Anchor> anchor = AnchorAt(index());
    if (anchor) Upload(name.AnchorPath(timeline_), anchor->Encode());
    return Upload(name.Path(timeline_), Export());
  }
  std::string UploadRestorePoint(std::chrono::seconds delay = {}) {
    BaseName name = NextBaseName();
    name.time += delay;
    name.expiry = kStart + std::chrono::days(7);
    return Upload(name.Path(timeline_), Export());
  }
  std::string UploadSegment(uint64_t first, uint64_t last, int64_t revision_lag = 0) {
    const SegmentName name{.first = Index(first),
                           .last = Index(last),
                           .revision = revisions_.at(last - 1) - revision_lag,
                           .time = entry(last).time,
                           .request = RequestIdOf(entry(last).entry),
                           .upload = NextUpload()};
    std::vector<TimedEntry> entries(log_.begin() + first - 1, log_.begin() + last);
    entries.front().previous = AnchorAt(first - 1);
    return Upload(name.Path(timeline_), EncodeSegment(entries));
  }
  backuppb::Checkpoint Hash(int64_t revision = 0) const {
    const mvcc::HashKvResult result = store_->HashKv(Revision(revision)).value();
    backuppb::Checkpoint checkpoint;
    checkpoint.set_revision(result.hashed.value());
    checkpoint.set_compact_revision(result.compacted.value());
    checkpoint.set_hash(result.hash);
    return checkpoint;
  }
  std::string UploadHash(const backuppb::Checkpoint& checkpoint) {
    const CheckpointName name{Revision(checkpoint.revision()), TimeOf(index()), NextUpload()};
    return Upload(name.Path(timeline_), checkpoint.SerializeAsString());
  }
  std::string UploadGap(uint64_t first, uint64_t last, const std::string& reason) {
    backuppb::Gap gap;
    gap.set_reason(reason);
    const GapName name{Index(first), Index(last), TimeOf(index()), NextUpload()};
    return Upload(name.Path(timeline_), gap.SerializeAsString());
  }
  std::string Upload(const std::string& path, std::string_view bytes) {
    CHECK_OK(WriteObject(objects_, keys_, path, bytes).status());
    return path;
  }

 private:
  UploadId NextUpload() { return {.member = MemberId(1), .random = ++uploads_}; }

  std::optional<Anchor> AnchorAt(uint64_t at) {
    while (at > 0 && RequestIdOf(entry(at).entry) == 0) --at;
    if (at == 0 || !records_anchors_) return std::nullopt;
    return Anchor::Of(entry(at).entry);
  }
  void Commit() {
    CHECK_OK(store_->Commit(
        {.index = Index(index()),
         .term = term_,
         .conf_state = server::EncodeConfStateJson(state_->membership().conf_state())}));
  }
  void ApplyEntry(EntryType type, std::string data) {
    const LogEntry next{type, term_, Index(index() + 1), SharedBytes(std::move(data))};
    server::AppliedBatch batch;
    server::EntryApplier(*applier_, state_->membership(), waiters_)
        .Apply(next, store_->backend().batch(), &batch);
    log_.push_back({next, TimeOf(next.index.value()), settings_});
    revisions_.push_back(store_->current_revision());
    Commit();
  }

  ObjectStore& objects_;
  const KeyRing& keys_;
  const std::string timeline_;
  const ApplySettings settings_;
  ManualClock clock_;
  FaultEnv env_{clock_};
  std::unique_ptr<server::ReplicatedState> state_;
  std::shared_ptr<mvcc::Store> store_;
  std::unique_ptr<mvcc::Compactor> compactor_;
  std::unique_ptr<server::UberApplier> applier_;
  server::WaitList waiters_;
  Term term_{1};
  std::vector<TimedEntry> log_;
  std::vector<Revision> revisions_;     // The revision after each entry.
  static inline uint64_t uploads_ = 0;  // Shared, so that a clone uses other names.
  bool records_anchors_ = true;
};

}  // namespace kvorum::backup
