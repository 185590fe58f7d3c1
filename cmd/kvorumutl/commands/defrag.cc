#include "cmd/kvorumutl/commands/defrag.h"

#include "base/files/env.h"
#include "base/go/human_bytes.h"
#include "base/strings.h"
#include "cmd/cli/console_log.h"
#include "cmd/kvorumutl/database/database_file.h"
#include "cmd/kvorumutl/database/file_owner.h"
#include "cmd/kvorumutl/database/member_database.h"
#include "cmd/kvorumutl/database/store_defrag.h"
#include "mvcc/backend/directory/store_dir.h"

namespace kvorum::utl {
namespace {

void LogFinished(const std::string& path, uint64_t before, uint64_t after, Duration took,
                 cli::ConsoleLog& log) {
  log.Info("finished defragmenting directory",
           {{"path", path},
            {"current-db-size-bytes-diff", static_cast<int64_t>(after - before)},
            {"current-db-size-bytes", after},
            {"current-db-size", HumanBytes(after)},
            {"took", took}});
}

Status DefragFile(const std::string& path, const cli::Invocation& invocation,
                  const cli::CommandContext& context, cli::ConsoleLog& log) {
  const TimePoint began = context.clock->Now();
  ASSIGN_OR_RETURN(const FileInfo before, context.env->Stat(path));
  log.Info("defragmenting", {{"path", path},
                             {"current-db-size-bytes", before.size},
                             {"current-db-size", HumanBytes(before.size)}});
  RETURN_IF_ERROR(ReplaceDatabase(path, {}, "defragmenting " + path, invocation, context));
  ASSIGN_OR_RETURN(const FileInfo after, context.env->Stat(path));
  LogFinished(path, before.size, after.size, context.clock->Now() - began, log);
  return absl::OkStatus();
}

Status DefragOurs(const std::string& member_dir, const cli::Invocation& invocation,
                  const cli::CommandContext& context, cli::ConsoleLog& log) {
  const TimePoint began = context.clock->Now();
  ASSIGN_OR_RETURN(const std::string path, mvcc::CurrentStoreDir(*context.env, member_dir));
  ASSIGN_OR_RETURN(const auto owner, ScopedFileOwner::Of(*context.env, path));
  ASSIGN_OR_RETURN(auto store, OpenOfflineStore(path, invocation.flags.Time("timeout"), context));
  const auto before = static_cast<uint64_t>(store->size_bytes());
  log.Info(
      "defragmenting",
      {{"path", path}, {"current-db-size-bytes", before}, {"current-db-size", HumanBytes(before)}});
  RETURN_IF_ERROR(DefragmentStore(*store, context));
  LogFinished(path, before, static_cast<uint64_t>(store->size_bytes()),
              context.clock->Now() - began, log);
  return absl::OkStatus();
}

Status Defrag(const std::string& data_dir, const cli::Invocation& invocation,
              const cli::CommandContext& context) {
  cli::ConsoleLog log(*context.err, *context.clock);
  const MemberDatabase place = FindMemberDatabase(data_dir, context);
  if (place.ours) return DefragOurs(place.member_dir, invocation, context, log);
  RETURN_IF_ERROR(CheckExists(place.database, context));
  return DefragFile(place.database, invocation, context, log);
}

cli::Ending RunDefrag(const cli::Invocation& invocation, const cli::CommandContext& context) {
  const std::string& data_dir = invocation.flags.Text("data-dir");
  const Status status = WithGoErrorText(Defrag(data_dir, invocation, context));
  if (status.ok()) return {};
  return {.code = absl::IsFailedPrecondition(status) ? cli::kExitPanic : cli::kExitError,
          .error = StrCat("Failed to defragment etcd data[", data_dir, "] (",
                          ToStd(status.message()), ")")};
}

}  // namespace

cli::Command DefragCommand() {
  return {.name = "defrag",
          .use = "defrag",
          .summary = "Defragments the storage of the etcd",
          .examples = {"--data-dir /var/lib/kvorum/data"},
          .flags = {{.name = "data-dir",
                     .help = "Required. Defragments a data directory not in use by etcd.",
                     .required = true,
                     .directory = true}},
          .run = RunDefrag};
}

}  // namespace kvorum::utl
