#include "features/backup/restore/hash_checker.h"

#include <utility>

#include "base/strings.h"
#include "features/backup/catalog/catalog.h"
#include "features/backup/format/envelope.h"
#include "features/backup/restore/reporting.h"
#include "proto/backup.pb.h"

namespace kvorum::backup {
namespace {

constexpr uint64_t kMaxCheckpointBytes = 64 << 10;

}  // namespace

Status HashChecker::List(Revision from) {
  ASSIGN_OR_RETURN(const auto names, ListCheckpoints(*request_.store, request_.timeline));
  listed_from_ = from;
  for (const CheckpointName& name : names) {
    if (name.revision >= from) unread_.push_back(name);
  }
  return absl::OkStatus();
}

void HashChecker::Sample(const CheckpointName& name) {
  unread_ = {name};
  only_warns_ = true;
}

StatusOr<HashChecker::Recorded> HashChecker::ReadNext() {
  const CheckpointName name = unread_.front();
  unread_.pop_front();
  const std::string object = name.Path(request_.timeline);
  ASSIGN_OR_RETURN(const std::string bytes,
                   ReadObject(*request_.store, *request_.keys, object, kMaxCheckpointBytes));
  backuppb::Checkpoint checkpoint;
  if (!checkpoint.ParseFromString(bytes) || Revision(checkpoint.revision()) != name.revision) {
    return absl::DataLossError(StrCat(object, " is not a hash of the revision in its name"));
  }
  return Recorded{.object = object,
                  .revision = name.revision,
                  .compacted = Revision(checkpoint.compact_revision()),
                  .hash = checkpoint.hash()};
}

Status HashChecker::SkipBefore(Revision revision) {
  while (!unread_.empty() && unread_.front().revision < revision) {
    RETURN_IF_ERROR(ReadNext().status());
  }
  return absl::OkStatus();
}

Status HashChecker::Compare(const Recorded& recorded, const mvcc::Store& store) {
  ASSIGN_OR_RETURN(const mvcc::HashKvResult result, store.HashKv(recorded.revision));
  if (result.error != mvcc::Error::kNone || result.compacted != recorded.compacted) {
    return absl::OkStatus();
  }
  if (result.hash != recorded.hash) {
    return absl::DataLossError(StrCat("hash mismatch at revision ", recorded.revision.value(),
                                      ": the restored state has ", result.hash, ", but ",
                                      recorded.object, " records ", recorded.hash));
  }
  ++checked_;
  return absl::OkStatus();
}

Status HashChecker::Check(const mvcc::Store& store) {
  Status status = CompareApplicable(store);
  if (status.ok() || !only_warns_ || !IsUnreadableObject(status)) return status;
  waiting_.clear();
  ReportWarning(request_,
                StrCat("the restored keys may differ from the cluster's: ", status.message()));
  return absl::OkStatus();
}

Status HashChecker::CompareApplicable(const mvcc::Store& store) {
  while (!unread_.empty() && unread_.front().revision <= store.current_revision()) {
    const bool may_predate_key = unread_.front().revision == listed_from_;
    StatusOr<Recorded> recorded = ReadNext();
    if (may_predate_key && absl::IsPermissionDenied(recorded.status())) continue;
    RETURN_IF_ERROR(recorded.status());
    waiting_.push_back(*std::move(recorded));
  }
  if (waiting_.empty()) return absl::OkStatus();
  const Revision compacted = store.compacted_revision();
  for (const Recorded& recorded : waiting_) {
    if (recorded.compacted == compacted) RETURN_IF_ERROR(Compare(recorded, store));
  }
  std::erase_if(waiting_, [&](const Recorded& hash) { return hash.compacted <= compacted; });
  return absl::OkStatus();
}

std::optional<CheckpointName> NewestHash(std::span<const CheckpointName> names,
                                         const RestorePoint& limit) {
  std::optional<CheckpointName> newest;
  for (const CheckpointName& name : names) {
    if (name.revision <= limit.revision.value_or(name.revision) &&
        name.time <= limit.time.value_or(name.time)) {
      newest = name;
    }
  }
  return newest;
}

void WarnOfLaterRevision(const RestoreRequest& request, const std::optional<CheckpointName>& hash,
                         Revision restored) {
  if (!hash || hash->revision <= restored) return;
  ReportWarning(request, StrCat("the restored state has revision ", restored.value(),
                                ", but the cluster had reached revision ", hash->revision.value(),
                                " by ", TimestampText(hash->time), ", as ",
                                hash->Path(request.timeline), " records"));
}

}  // namespace kvorum::backup
