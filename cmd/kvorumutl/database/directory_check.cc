#include "cmd/kvorumutl/database/directory_check.h"

#include <absl/strings/str_format.h>
#include <absl/strings/str_replace.h>

#include <memory>
#include <string_view>
#include <utility>

#include "base/strings.h"
#include "cmd/cli/progress.h"
#include "mvcc/backend/directory/store_dir.h"
#include "mvcc/backend/directory/verify_sst.h"
#include "mvcc/boltfile/checker.h"
#include "mvcc/boltfile/import.h"
#include "mvcc/store/store.h"
#include "wal/segment.h"
#include "wal/segment_tail.h"
#include "wal/snap/snap_db.h"
#include "wal/snap/snapshotter.h"

namespace kvorum::utl {
namespace {

constexpr std::string_view kReplaceOrRestore =
    "Keep a copy of the data directory. Replace this member if the other members have a quorum, or "
    "else restore a backup. The last resort is `kvorumutl snapshot save`, with --salvage for a "
    "damaged backend (see docs/corruption.md)";
constexpr std::string_view kMoveAway =
    "kvorum does not need this file; move it out of the data directory";
constexpr std::string_view kStartRebuilds =
    "Start the member, which rebuilds the backend from an earlier state and the WAL. Check the "
    "disk first, unless this directory is a copy of a running member";
constexpr std::string_view kCheckAccess =
    "Check the owner and permissions of this path, and the kernel log for disk errors";

// Returns the first position at which a word of `text` is `dir` or a path below it, or npos.
size_t FindPath(std::string_view text, std::string_view dir) {
  for (size_t at = text.find(dir); at != text.npos; at = text.find(dir, at + 1)) {
    const size_t end = at + dir.size();
    const bool begins = at == 0 || text[at - 1] == ' ' || text[at - 1] == '(';
    const bool ends =
        end == text.size() || dir.ends_with('/') || text.find_first_of("/ :,)", end) == end;
    if (begins && ends) return at;
  }
  return text.npos;
}

// Splits an error of startup, which has the form "<cause that names a file>. <next step>".
Finding StartupFinding(std::string_view text, const server::DataPaths& paths) {
  Finding finding{.file = paths.data, .next_step = std::string(kReplaceOrRestore)};
  const size_t period = text.find(". ");
  // RocksDB reports a missing SST file under LevelDB's file name, which it tries last.
  finding.cause = absl::StrReplaceAll(ToAbsl(text.substr(0, period)), {{".ldb: ", ".sst: "}});
  if (period != text.npos) {
    // Startup's general advice is to run this command.
    const std::string_view advice = text.substr(period + 2);
    const size_t general = advice.find("Keep a copy of the data directory");
    finding.next_step = StrCat(advice.substr(0, general),
                               general == advice.npos ? std::string_view() : kReplaceOrRestore);
  }
  const std::string_view cause = finding.cause;
  const auto take_path = [&](size_t begin, const std::string& dir) {
    finding.file = cause.substr(begin, cause.find_first_of(" :,)", begin + dir.size()) - begin);
  };
  const size_t in_wal = FindPath(cause, paths.wal);
  const size_t in_member = FindPath(cause, paths.member);
  if (in_wal != cause.npos && in_wal <= in_member) {
    take_path(in_wal, paths.wal);
  } else if (in_member != cause.npos) {
    // An error of RocksDB names the backend first, and the damaged SST file later.
    const size_t sst = cause.rfind(".sst");
    const bool names_sst = sst != cause.npos && sst > in_member;
    take_path(names_sst ? cause.rfind(paths.member, sst) : in_member, paths.member);
  }
  return finding;
}

// Decodes one segment and returns the checksum at its end. `crc` is the checksum at the end of the
// preceding segment, or 0 if that is unknown. Only the last segment may have a torn tail.
StatusOr<uint32_t> VerifyWalSegment(Env& env, const std::string& dir, const wal::SegmentName& name,
                                    uint32_t crc, bool is_last) {
  ASSIGN_OR_RETURN(const auto files,
                   wal::OpenSegments(env, dir, {name}, wal::SegmentAccess::kRead));
  ASSIGN_OR_RETURN(const auto inputs, wal::DecoderInputs(files));
  wal::Decoder decoder(inputs);
  decoder.Seek(0, crc);
  wal::Record record;
  StatusOr<bool> more = true;
  while (more.value_or(false)) more = decoder.Next(&record);
  const std::string position = StrCat("at offset ", decoder.valid_bytes());
  if (!is_last || !wal::IsUnexpectedEof(more.status())) RETURN_IF_ERROR(more.status(), position);
  const StatusOr<wal::SegmentTail> tail =
      wal::ReadSegmentTail(inputs.front(), decoder.valid_bytes());
  RETURN_IF_ERROR(tail.status(), position);
  if (decoder.valid_bytes() == 0 || (!is_last && tail->has_remains())) {
    return absl::DataLossError(StrCat(position, ": wal: a record is missing"));
  }
  return decoder.crc();
}

Status VerifySnapFile(Env& env, const std::string& path) {
  ASSIGN_OR_RETURN(const raftpb::Snapshot snapshot, wal::snap::ReadSnapFile(env, path));
  const raftpb::SnapshotMetadata& metadata = snapshot.metadata();
  const std::string name = wal::snap::SnapName(Term(metadata.term()), Index(metadata.index()));
  if (path.ends_with(name)) return absl::OkStatus();
  return absl::DataLossError(StrCat("the file holds the snapshot ", name));
}

Status VerifyBoltFile(Env& env, const std::string& path) {
  ASSIGN_OR_RETURN(const std::unique_ptr<File> file, env.Open(path, OpenMode::kRead));
  RETURN_IF_ERROR(mvcc::boltfile::Check(*file).status());
  return mvcc::boltfile::CheckDatabaseRows(env, path);
}

// Checks the records against the stored counters, as a starting server does.
Status VerifyBackendRecords(Env& env, const std::string& dir) {
  ASSIGN_OR_RETURN(std::unique_ptr<mvcc::Backend> backend,
                   mvcc::OpenBackend({.env = &env, .directory = dir, .read_only = true}));
  return mvcc::Store::Verify(*backend).status();
}

class DirectoryChecker {
 public:
  DirectoryChecker(const server::DataPaths& paths, const cli::CommandContext& context)
      : env_(*context.env), paths_(paths), progress_(context, "checking " + paths.data, 0) {}

  DirectoryReport Run() && {
    CheckStartup();
    CheckWalSegments();
    CheckBackend();
    CheckSnapshotFiles();
    if (report_.wal) AddStateNotices(*report_.wal);
    return std::move(report_);
  }

 private:
  // Reports `status` unless it is OK or the error of startup is about the same file.
  void Report(const std::string& file, const Status& status,
              std::string_view next_step = kReplaceOrRestore) {
    progress_.Add(0);
    // Startup blames two segments for a break in the checksum chain between them.
    const bool reported = startup_error_.file.starts_with(file) ||
                          startup_error_.cause.find(", or " + file) != std::string::npos;
    if (status.ok() || reported) return;
    report_.errors.push_back(
        {.file = file,
         .cause = std::string(ToStd(status.message())),
         .next_step = std::string(absl::IsInternal(status) ? kCheckAccess : next_step)});
  }

  void Notice(const std::string& file, std::string_view cause, std::string_view next_step) {
    report_.notices.push_back({file, std::string(cause), std::string(next_step)});
  }

  void CheckStartup() {
    report_.next_start = plan_.action;
    Status status = plan_.refusal;
    if (plan_.etcd_only) {
      report_.notices.push_back(StartupFinding(ToStd(status.message()), paths_));
      status = absl::OkStatus();
    }
    // A start would create a member, but there is nothing to check.
    if (status.ok() && !facts_.wal) status = server::InspectWal(env_, paths_).status();
    if (status.ok()) {
      report_.wal = facts_.wal;
      if (plan_.action == server::StartAction::kRollBack) {
        report_.applied = plan_.rollback->applied.index;
      } else if (facts_.backend && facts_.backend->applied.ok() &&
                 plan_.action != server::StartAction::kInstall) {
        report_.applied = facts_.backend->applied->index;
      }
      return;
    }
    startup_error_ = StartupFinding(ToStd(status.message()), paths_);
    report_.errors.push_back(startup_error_);
  }

  void CheckWalSegments() {
    const auto names = wal::ListSegments(env_, paths_.wal);
    if (!names.ok()) return;  // CheckStartup() has reported the error.
    report_.wal_segments = static_cast<int>(names->size());
    if (report_.wal) return;  // CheckStartup() has verified every segment.
    uint32_t crc = 0;
    uint64_t expected = names->front().seq;
    for (const wal::SegmentName& name : *names) {
      if (name.seq > expected) {
        Report(JoinPath(paths_.wal, absl::StrFormat("%016x-*.wal", expected)),
               absl::DataLossError("the WAL segment is missing"));
      }
      const StatusOr<uint32_t> end = VerifyWalSegment(
          env_, paths_.wal, name, name.seq == expected ? crc : 0, &name == &names->back());
      Report(JoinPath(paths_.wal, name.ToString()), end.status());
      crc = end.value_or(0);
      expected = name.seq + 1;
    }
  }

  void CheckBackend() {
    const StatusOr<std::string> dir = mvcc::CurrentStoreDir(env_, paths_.member);
    if (!dir.ok()) {
      if (!absl::IsNotFound(dir.status())) Report(JoinPath(paths_.member, "STORE"), dir.status());
      return;
    }
    // Startup completes an interrupted replacement of the backend by snap/db.
    if (report_.wal && !env_.Exists(*dir)) return;
    if (plan_.rollback) {
      ReportIncomplete(plan_.rollback->store);
      return;
    }
    StatusOr<std::vector<std::string>> files = mvcc::ListLiveSstFiles(env_, *dir);
    bool intact = files.ok();
    if (!intact) {
      Report(*dir, files.status());
      files = PathsWithSuffix(*dir, ".sst");
    }
    for (const std::string& path : *files) {
      const Status status = mvcc::VerifySstFile(env_, path);
      Report(path, status);
      intact = intact && status.ok();
      ++report_.sst_files;
    }
    if (intact) Report(*dir, VerifyBackendRecords(env_, *dir));
  }

  // CheckStartup() has verified the version that the backend returns to.
  void ReportIncomplete(const mvcc::IncompleteStore& store) {
    Report(store.file, absl::DataLossError(store.cause), kStartRebuilds);
    if (!store.newest_complete) return;
    report_.sst_files = static_cast<int>(store.newest_complete->sst_files.size());
  }

  void CheckSnapshotFiles() {
    const Status listed = env_.List(paths_.snap).status();
    if (!absl::IsNotFound(listed)) Report(paths_.snap, listed);
    for (const std::string& path : PathsWithSuffix(paths_.snap, ".snap")) {
      Report(path, VerifySnapFile(env_, path), kMoveAway);
      ++report_.snapshot_files;
    }
    for (const std::string& path : PathsWithSuffix(paths_.snap, ".snap.db")) {
      const bool needed = facts_.received && !plan_.uses_backend() &&
                          path.ends_with(wal::snap::SnapDbName(facts_.received->index));
      CheckBoltFile(path, report_.wal && !needed);
    }
    if (plan_.deletes_database &&
        facts_.database->origin == server::DatabaseFacts::Origin::kEmpty) {
      Notice(paths_.etcd_database(), "the file has no data, as after etcd was started here",
             "None; the next start removes it");
    } else if (env_.Exists(paths_.etcd_database())) {
      CheckBoltFile(paths_.etcd_database(), plan_.uses_backend());
    }
  }

  void CheckBoltFile(const std::string& path, bool unused) {
    const Status status = VerifyBoltFile(env_, path);
    Report(path, status, unused ? kMoveAway : kReplaceOrRestore);
    ++report_.snapshot_files;
    if (!status.ok() || unused) return;
    Notice(path, "the structure is intact, but bbolt files have no checksums for keys and values",
           "To verify the contents, compare `etcdctl endpoint hashkv` across members after the "
           "start");
  }

  void AddStateNotices(const server::WalFacts& state) {
    if (state.torn_tail) {
      Notice(state.torn_tail->path,
             StrCat("torn write at offset ", state.torn_tail->offset,
                    ", as a crash or power loss leaves it"),
             "None; the next start repairs it");
    }
    if (plan_.missing) {
      Notice(paths_.member,
             StrCat("the data ends at entry ", plan_.missing->after.index.value(),
                    ", before the WAL's last snapshot at entry ", state.start.index.value(),
                    ", as in a copy that is older than the WAL"),
             "None; the next start replays the missing entries from the WAL");
    }
    const std::string checkpoint = paths_.received_checkpoint(state.start.index);
    if (env_.Exists(checkpoint)) {
      Notice(checkpoint, "the installation of this snapshot from the leader may be incomplete",
             "Keep it, and start this release once before a rollback to an earlier one");
    }
    const std::string snap_file =
        JoinPath(paths_.snap, wal::snap::SnapName(state.start.term, state.start.index));
    if (state.start.index > Index(0) && !env_.Exists(snap_file)) {
      Notice(snap_file, "the WAL records this snapshot, but the file is missing",
             "None for kvorum; etcd 3.6 needs the file, and the next snapshot writes a new one");
    }
    const bool imports = plan_.action == server::StartAction::kImport;
    if (facts_.backend && (imports || plan_.action == server::StartAction::kTakeOver)) {
      Notice(paths_.etcd_database(),
             StrCat(imports ? "a snapshot was restored here" : "etcd has run here since kvorum",
                    ", so the backend is out of date"),
             "None; the next start of kvorum rebuilds the backend from this file");
    }
  }

  std::vector<std::string> PathsWithSuffix(const std::string& dir, std::string_view suffix) {
    std::vector<std::string> paths;
    for (const std::string& name : env_.List(dir).value_or(std::vector<std::string>())) {
      if (name.ends_with(suffix)) paths.push_back(JoinPath(dir, name));
    }
    return paths;
  }

  Env& env_;
  const server::DataPaths& paths_;
  cli::Progress progress_;
  const server::DirectoryFacts facts_ = server::InspectDirectory(env_, paths_);
  const server::StartPlan plan_ = server::PlanStart(facts_);
  DirectoryReport report_;
  Finding startup_error_;  // Empty if the startup checks pass.
};

}  // namespace

DirectoryReport CheckDirectory(const server::DataPaths& paths, const cli::CommandContext& context) {
  return DirectoryChecker(paths, context).Run();
}

}  // namespace kvorum::utl
