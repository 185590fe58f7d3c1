#include "cmd/kvorumutl/commands/backup_session.h"

#include <absl/strings/str_join.h>

#include <algorithm>
#include <filesystem>
#include <fstream>

#include "base/go/go_duration.h"
#include "base/go/go_quote.h"
#include "base/random.h"
#include "base/strings.h"
#include "features/backup/catalog/catalog.h"
#include "features/backup/open_store.h"
#include "features/backup/options.h"
#include "features/backup/restore/latest_timeline.h"

namespace kvorum::utl {
namespace {

using backup::RestoreProgress;

const char* PhaseText(RestoreProgress::Phase phase) {
  switch (phase) {
    case RestoreProgress::Phase::kDownload:
      return "downloading the base snapshot";
    case RestoreProgress::Phase::kImport:
      return "importing the base snapshot";
    case RestoreProgress::Phase::kReplay:
      return "replaying entries";
    case RestoreProgress::Phase::kExport:
      break;
  }
  return "exporting the snapshot";
}

// Also accepts a pipe, so that a key from a secret manager need not be written to a disk.
StatusOr<backup::KeyRing> LoadKeysOrPipe(Env& env, const std::string& path) {
  if (std::error_code error; !std::filesystem::is_fifo(path, error)) {
    return backup::KeyRing::Load(env, path);
  }
  constexpr std::streamsize kMaxBytes = 1 << 20;
  std::string text(kMaxBytes, '\0');
  std::ifstream in(path);
  if (!in.read(text.data(), kMaxBytes).eof()) {
    return absl::InvalidArgumentError(
        StrCat("backup key file ", path, " is unreadable or too large"));
  }
  text.resize(in.gcount());
  return backup::KeyRing::Parse(text);
}

}  // namespace

StatusOr<std::unique_ptr<backup::ObjectStore>> OpenBackupStore(const cli::Invocation& invocation,
                                                               const cli::CommandContext& context) {
  using backup::kRestoreRetryTimeout;
  ASSIGN_OR_RETURN(auto store,
                   backup::OpenObjectStore(
                       invocation.args[0],
                       {.use_proxy_environment = invocation.flags.Bool("use-proxy-environment")}));
  if (const std::string text = store->Warning(); !text.empty()) {
    *context.err << "Warning: " << text << "\n";
  }
  const auto warn = [&context](const Status& error) {
    *context.err << StrCat("Warning: ", error.message(), "; retrying each request for up to ",
                           FormatGoDuration(kRestoreRetryTimeout), "\n");
  };
  store->SetRetryPolicy({.timeout = kRestoreRetryTimeout, .on_first_retry = warn});
  return store;
}

StatusOr<std::vector<std::string>> SelectTimelines(backup::ObjectStore& store,
                                                   const std::string& wanted) {
  ASSIGN_OR_RETURN(std::vector<std::string> timelines, backup::ListTimelines(store));
  if (wanted.empty()) return timelines;
  if (wanted == backup::Options::Bootstrap::kLatestTimeline && !timelines.empty()) {
    RETURN_IF_ERROR(backup::CheckLatestEndsLast(store, timelines), "--timeline");
    return std::vector{timelines.back()};
  }
  if (std::ranges::find(timelines, wanted) != timelines.end()) return std::vector{wanted};
  return absl::NotFoundError(StrCat("the backup has no timeline ", GoQuote(wanted), "; it has ",
                                    timelines.empty() ? "none" : absl::StrJoin(timelines, ", ")));
}

Status BackupSession::LoadKeys() {
  const cli::FlagValues& flags = invocation_.flags;
  const std::string& path = flags.Text("key-file");
  const std::string& alias = flags.Text("backup-key-file");
  if (!path.empty() && !alias.empty() && path != alias) {
    return absl::InvalidArgumentError("--key-file and --backup-key-file name different files");
  }
  if (path.empty() && alias.empty()) return absl::OkStatus();
  ASSIGN_OR_RETURN(keys_, LoadKeysOrPipe(*context_.env, path.empty() ? alias : path));
  return absl::OkStatus();
}

Status BackupSession::ChooseTimeline() {
  ASSIGN_OR_RETURN(const std::vector<std::string> timelines,
                   SelectTimelines(*store_, invocation_.flags.Text("timeline")));
  if (timelines.empty()) return absl::NotFoundError("there is no backup at this URL");
  if (timelines.size() > 1) {
    return absl::InvalidArgumentError(
        StrCat("the backup has several timelines, so --timeline is required; oldest first: ",
               absl::StrJoin(timelines, ", ")));
  }
  timeline_ = timelines.front();
  return absl::OkStatus();
}

Status BackupSession::Open(const std::string& default_parent) {
  RETURN_IF_ERROR(LoadKeys());
  RETURN_IF_ERROR(OpenStore());
  RETURN_IF_ERROR(ChooseTimeline());
  return CreateTemporaryDir(default_parent);
}

Status BackupSession::OpenStore() {
  keys_.accept_unencrypted = invocation_.flags.Bool("allow-unencrypted");
  ASSIGN_OR_RETURN(store_, OpenBackupStore(invocation_, context_));
  interrupts_.emplace([this] { store_->Cancel(); });
  return absl::OkStatus();
}

Status BackupSession::CreateTemporaryDir(const std::string& default_parent) {
  const std::string& parent = invocation_.flags.Text("work-dir");
  temporary_name_ = StrCat("kvorumutl-backup-", HexId(NewSystemRandom()->Next()), ".tmp");
  temporary_dir_ = JoinPath(parent.empty() ? default_parent : parent, temporary_name_);
  return WithContext(created_.CreatePrivateDir(temporary_dir_),
                     "cannot create a temporary directory (see --work-dir)");
}

Status BackupSession::ShowProgress(const RestoreProgress& progress) {
  if (InterruptWatcher::received() != 0) return absl::CancelledError("interrupted");
  // The total of a replay is an estimate, which grows with `done` once it is exceeded.
  const bool other_total = progress.total != shown_.total && progress.total != progress.done;
  if (!progress_ || progress.phase != shown_.phase || progress.done < shown_.done || other_total) {
    progress_.emplace(context_, PhaseText(progress.phase), progress.total);
    shown_.done = 0;
  }
  progress_->Add(progress.done - shown_.done);
  shown_ = progress;
  return absl::OkStatus();
}

backup::RestoreRequest BackupSession::NewRequest() {
  return {.env = context_.env,
          .clock = context_.clock,
          .store = store_.get(),
          .keys = &keys_,
          .timeline = timeline_,
          .work_dir = JoinPath(temporary_dir_, "replay"),
          .on_progress = [this](const RestoreProgress& progress) { return ShowProgress(progress); },
          .on_warning =
              [this](const std::string& warning) {
                if (progress_) progress_->Hide();
                *context_.err << "Warning: " << warning << "\n";
              },
          .parallel_reads = backup::kParallelSegmentReads};
}

cli::Ending BackupSession::Failure(const Status& error) const {
  const int signal = interrupts_ ? InterruptWatcher::received() : 0;
  if (signal != 0) return {.code = kExitSignalBase + signal, .error = "interrupted"};
  return cli::ErrorEnding(error);
}

}  // namespace kvorum::utl
