#include "features/backup/restore/snapshot_output.h"

#include <set>
#include <utility>

#include "base/files/durable_dirs.h"
#include "base/files/unused_path.h"
#include "base/serialize.h"
#include "base/sha256.h"
#include "base/strings.h"
#include "features/backup/restore/reporting.h"
#include "mvcc/boltfile/export.h"
#include "proto/rpc.pb.h"

namespace kvorum::backup {
namespace {

constexpr size_t kDiscardedChunkBytes = 1 << 20;

Status ReportExport(const RestoreRequest& request, uint64_t done, uint64_t total) {
  return ReportProgress(request,
                        {.phase = RestoreProgress::Phase::kExport, .done = done, .total = total});
}

Status PlanExport(const RestoreRequest& request, mvcc::boltfile::DatabaseExport& database) {
  for (bool planned = false; !planned;) {
    RETURN_IF_ERROR(ReportExport(request, 0, 0));
    ASSIGN_OR_RETURN(planned, database.Plan());
  }
  return absl::OkStatus();
}

// Skips the records of alarms, and adds their keys to `skipped`.
class RowsWithoutAlarms final : public mvcc::Iterator {
 public:
  RowsWithoutAlarms(std::unique_ptr<mvcc::Iterator> rows, std::set<std::string>* skipped)
      : rows_(std::move(rows)), skipped_(*skipped) {
    SkipAlarms();
  }

  bool Valid() const override { return rows_->Valid(); }
  void Next() override {
    rows_->Next();
    SkipAlarms();
  }
  void Seek(std::string_view key) override {
    rows_->Seek(key);
    SkipAlarms();
  }
  mvcc::Bucket bucket() const override { return rows_->bucket(); }
  std::string_view key() const override { return rows_->key(); }
  std::string_view value() const override { return rows_->value(); }
  Status status() const override { return rows_->status(); }

 private:
  void SkipAlarms() {
    for (; rows_->Valid() && rows_->bucket() == mvcc::Bucket::kAlarm; rows_->Next()) {
      skipped_.emplace(rows_->key());
    }
  }

  const std::unique_ptr<mvcc::Iterator> rows_;
  std::set<std::string>& skipped_;
};

}  // namespace

std::string ClearedAlarmWarning(std::string_view record) {
  etcdserverpb::AlarmMember alarm;
  if (!ParseMessage(record, &alarm)) return "cleared an alarm whose record is unreadable";
  return StrCat("cleared the ", etcdserverpb::AlarmType_Name(alarm.alarm()),
                " alarm of the former member ", HexId(MemberId(alarm.memberid())),
                alarm.alarm() == etcdserverpb::CORRUPT
                    ? "; if the backup comes from that member, its data may be wrong"
                    : "; it returns if the data exceeds the quota of the restored cluster");
}

SnapshotOutput::~SnapshotOutput() {
  file_.reset();
  if (!part_.empty()) request_.env->RemoveFile(part_).IgnoreError();
}

Status SnapshotOutput::CheckIsNew() const {
  ASSIGN_OR_RETURN(const bool exists, request_.env->CheckExists(request_.output));
  if (exists) return absl::AlreadyExistsError(StrCat(request_.output, " already exists"));
  return absl::OkStatus();
}

Status SnapshotOutput::Create() {
  Env& env = *request_.env;
  RETURN_IF_ERROR(CheckIsNew());
  ASSIGN_OR_RETURN(std::string part, UnusedPath(env, request_.output + ".part", "-"));
  ASSIGN_OR_RETURN(file_, env.Open(part, OpenMode::kCreateNew));
  part_ = std::move(part);
  return absl::OkStatus();
}

Status SnapshotOutput::Write(const mvcc::Store& store) {
  std::set<std::string> alarms;
  std::unique_ptr<mvcc::Iterator> rows = store.NewTwoPassIterator();
  if (request_.clear_alarms) rows = std::make_unique<RowsWithoutAlarms>(std::move(rows), &alarms);
  mvcc::boltfile::DatabaseExport database(std::move(rows));
  RETURN_IF_ERROR(PlanExport(request_, database));
  for (const std::string& alarm : alarms) ReportWarning(request_, ClearedAlarmWarning(alarm));
  Sha256 sum;
  uint64_t written = 0;
  const auto add = [&](std::string_view chunk) {
    sum.Update(chunk);
    written += chunk.size();
  };
  for (bool done = false; !done;) {
    RETURN_IF_ERROR(ReportExport(request_, written, database.bytes()));
    ASSIGN_OR_RETURN(done, database.WriteNext(*file_, add));
  }
  RETURN_IF_ERROR(file_->WriteAt(database.bytes(), sum.Finish()));
  RETURN_IF_ERROR(file_->Sync());
  RETURN_IF_ERROR(file_->Close());
  return Publish();
}

// Unlike a rename, a hard link fails if the name has been taken meanwhile.
Status SnapshotOutput::Publish() {
  Env& env = *request_.env;
  Status linked = env.Link(part_, request_.output);
  if (absl::IsAlreadyExists(linked)) return linked;
  if (linked.ok()) {
    RETURN_IF_ERROR(env.RemoveFile(part_));
  } else {  // Some file systems have no hard links.
    RETURN_IF_ERROR(CheckIsNew());
    RETURN_IF_ERROR(env.Rename(part_, request_.output));
  }
  part_.clear();
  return env.SyncDir(ParentDir(request_.output));
}

Status CheckExport(const RestoreRequest& request, const mvcc::Store& store) {
  mvcc::boltfile::DatabaseExport database(store.NewTwoPassIterator());
  RETURN_IF_ERROR(PlanExport(request, database));
  for (uint64_t done = 0;;) {
    RETURN_IF_ERROR(ReportExport(request, done, database.bytes()));
    ASSIGN_OR_RETURN(const std::string chunk, database.Read(kDiscardedChunkBytes));
    if (chunk.empty()) return absl::OkStatus();
    done += chunk.size();
  }
}

}  // namespace kvorum::backup
