#include "server/bootstrap/stale_copy.h"

#include <absl/strings/numbers.h>
#include <absl/strings/str_split.h>
#include <absl/strings/strip.h>

#include <cstdint>
#include <set>
#include <string_view>
#include <vector>

#include "base/strings.h"

namespace kvorum::server {
namespace {

constexpr char kGenerationTitle[] = "kvorum generation 1";
constexpr char kUpgradePrefix[] = "upgrade-";
constexpr char kStaleCopyFile[] = "stale-copy";
constexpr std::string_view kEtcdBlockerNote =
    "kvorum created this file to keep etcd from starting here, because etcd cannot read kvorum's\n"
    "backend, and an older copy of member/ lacks acknowledged writes. Start kvorum instead. If\n"
    "member/ was replaced, kvorum reports that and the remedy. To return to etcd, see\n"
    "docs/migrate.md. Delete this file only to run etcd without those writes.\n";

struct Generation {
  uint64_t number = 0;
  std::string build;
};

std::string GenerationPath(const DataPaths& paths) { return JoinPath(paths.member, "GENERATION"); }

// Returns generation 0 if the file is missing or damaged.
StatusOr<Generation> ReadGeneration(Env& env, const DataPaths& paths) {
  const StatusOr<std::string> text = env.ReadFile(GenerationPath(paths));
  if (absl::IsNotFound(text.status())) return Generation();
  RETURN_IF_ERROR(text.status());
  const std::vector<std::string> lines = absl::StrSplit(*text, '\n');
  uint64_t number = 0;
  if (lines.size() < 4 || lines[0] != kGenerationTitle || !absl::SimpleAtoi(lines[1], &number)) {
    return Generation();
  }
  return Generation{.number = number, .build = lines[2]};
}

Status WriteGeneration(Env& env, const DataPaths& paths, const Generation& generation) {
  const std::string temporary = GenerationPath(paths) + ".tmp";
  const Status written = env.WriteFile(
      temporary, StrCat(kGenerationTitle, "\n", generation.number, "\n", generation.build, "\n"));
  if (!written.ok()) {
    env.RemoveFile(temporary).IgnoreError();
    return written;
  }
  RETURN_IF_ERROR(env.Rename(temporary, GenerationPath(paths)));
  return env.SyncDir(paths.member);
}

std::string UpgradeFileName(uint64_t generation) { return StrCat(kUpgradePrefix, generation); }

// Returns the numbers of the `upgrade-<n>` files.
StatusOr<std::set<uint64_t>> ListUpgrades(Env& env, const DataPaths& paths) {
  std::set<uint64_t> upgrades;
  const StatusOr<std::vector<std::string>> names = env.List(paths.data);
  if (absl::IsNotFound(names.status())) return upgrades;
  RETURN_IF_ERROR(names.status());
  for (const std::string& name : *names) {
    uint64_t number = 0;
    if (!absl::SimpleAtoi(absl::StripPrefix(name, kUpgradePrefix), &number)) continue;
    if (name != UpgradeFileName(number)) continue;
    // An operator's own directory or archive may have such a name.
    ASSIGN_OR_RETURN(const FileInfo file, env.Stat(JoinPath(paths.data, name)));
    if (!file.is_directory && file.size == 0) upgrades.insert(number);
  }
  return upgrades;
}

Status CreateEvidence(Env& env, const DataPaths& paths, const std::string& name) {
  RETURN_IF_ERROR(env.WriteFile(JoinPath(paths.data, name), ""));
  return env.SyncDir(paths.data);
}

Status RemoveEvidence(Env& env, const DataPaths& paths, const std::string& name) {
  const Status removed = env.RemoveFile(JoinPath(paths.data, name));
  if (absl::IsNotFound(removed)) return absl::OkStatus();
  RETURN_IF_ERROR(removed);
  return env.SyncDir(paths.data);
}

Status RemoveUpgradesUpTo(Env& env, const DataPaths& paths, uint64_t last) {
  ASSIGN_OR_RETURN(const std::set<uint64_t> upgrades, ListUpgrades(env, paths));
  for (const uint64_t number : upgrades) {
    if (number <= last) RETURN_IF_ERROR(RemoveEvidence(env, paths, UpgradeFileName(number)));
  }
  return absl::OkStatus();
}

StatusOr<bool> MustBlockEtcd(Env& env, const DataPaths& paths) {
  ASSIGN_OR_RETURN(const auto evidence, FindStaleCopyEvidence(env, paths));
  if (evidence) return true;
  ASSIGN_OR_RETURN(const std::set<uint64_t> upgrades, ListUpgrades(env, paths));
  if (upgrades.empty()) return false;
  ASSIGN_OR_RETURN(const bool converted, env.CheckExists(JoinPath(paths.member, "etcd-original")));
  ASSIGN_OR_RETURN(const bool has_database, env.CheckExists(paths.etcd_database()));
  return converted && !has_database;
}

}  // namespace

StatusOr<std::optional<std::string>> FindStaleCopyEvidence(Env& env, const DataPaths& paths) {
  const std::string recorded = JoinPath(paths.data, kStaleCopyFile);
  ASSIGN_OR_RETURN(const bool is_recorded, env.CheckExists(recorded));
  if (is_recorded) return recorded;
  ASSIGN_OR_RETURN(const std::set<uint64_t> upgrades, ListUpgrades(env, paths));
  if (upgrades.empty()) return std::nullopt;
  ASSIGN_OR_RETURN(const Generation generation, ReadGeneration(env, paths));
  if (*upgrades.rbegin() <= generation.number) return std::nullopt;
  return JoinPath(paths.data, UpgradeFileName(*upgrades.rbegin()));
}

StatusOr<bool> RecordMemberStart(Env& env, const DataPaths& paths, const MemberStart& start) {
  ASSIGN_OR_RETURN(const Generation last, ReadGeneration(env, paths));
  const Generation next{.number = last.number + 1, .build = start.build};
  if (start.is_new) {
    RETURN_IF_ERROR(RemoveEvidence(env, paths, kStaleCopyFile));
    RETURN_IF_ERROR(RemoveUpgradesUpTo(env, paths, UINT64_MAX));
    if (last.build != start.build) RETURN_IF_ERROR(WriteGeneration(env, paths, next));
  } else if (start.follows_etcd || last.build != start.build) {
    // The number must precede the file that requires it. The build follows that file, so that the
    // next start repeats an interrupted attempt.
    RETURN_IF_ERROR(WriteGeneration(env, paths, {.number = next.number, .build = ""}));
    RETURN_IF_ERROR(CreateEvidence(env, paths, UpgradeFileName(next.number)));
    RETURN_IF_ERROR(WriteGeneration(env, paths, next));
    RETURN_IF_ERROR(RemoveUpgradesUpTo(env, paths, last.number));
  }
  RETURN_IF_ERROR(UpdateEtcdBlocker(env, paths));
  ASSIGN_OR_RETURN(const std::set<uint64_t> upgrades, ListUpgrades(env, paths));
  return !upgrades.empty();
}

Status CompleteUpgrade(Env& env, const DataPaths& paths) {
  ASSIGN_OR_RETURN(const Generation generation, ReadGeneration(env, paths));
  RETURN_IF_ERROR(RemoveUpgradesUpTo(env, paths, generation.number));
  return UpdateEtcdBlocker(env, paths);
}

Status RecordStaleCopy(Env& env, const DataPaths& paths) {
  RETURN_IF_ERROR(CreateEvidence(env, paths, kStaleCopyFile));
  RETURN_IF_ERROR(RemoveUpgradesUpTo(env, paths, UINT64_MAX));
  return UpdateEtcdBlocker(env, paths);
}

Status UpdateEtcdBlocker(Env& env, const DataPaths& paths) {
  constexpr char kName[] = "proxy";
  const std::string path = JoinPath(paths.data, kName);
  ASSIGN_OR_RETURN(const bool must_block, MustBlockEtcd(env, paths));
  const StatusOr<FileInfo> file = env.Stat(path);
  if (absl::IsNotFound(file.status())) {
    if (!must_block) return absl::OkStatus();
    RETURN_IF_ERROR(env.WriteFile(path, kEtcdBlockerNote));
    return env.SyncDir(paths.data);
  }
  RETURN_IF_ERROR(file.status());
  if (must_block || file->is_directory || file->size > File::kBlockBytes) return absl::OkStatus();
  // A crash or a full disk may have cut the note short, and another release may word it otherwise.
  ASSIGN_OR_RETURN(const std::string text, env.ReadFile(path));
  const bool own = kEtcdBlockerNote.starts_with(text) || text.starts_with("kvorum created");
  return own ? RemoveEvidence(env, paths, kName) : absl::OkStatus();
}

}  // namespace kvorum::server
