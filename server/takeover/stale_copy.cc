#include "server/takeover/stale_copy.h"

#include <absl/strings/numbers.h>
#include <absl/strings/str_cat.h>
#include <absl/strings/str_split.h>

#include <algorithm>
#include <cstdint>
#include <functional>
#include <string_view>
#include <vector>

#include "base/strings.h"
#include "server/datadir/core_files.h"
#include "server/datadir/state_file.h"
#include "server/membership/membership.h"
#include "server/takeover/etcd_files.h"

namespace kvorum::server {
namespace {

constexpr char kGenerationTitle[] = "kvorum generation 1";
constexpr char kStaleCopyFile[] = "stale-copy";
constexpr char kEtcdBlockerFile[] = "proxy";
constexpr std::string_view kEtcdBlockerNote =
    "kvorum created this file to keep etcd from starting here, because etcd cannot read kvorum's\n"
    "backend, and an older copy of member/ lacks acknowledged writes. Start kvorum instead. If\n"
    "member/ was replaced, kvorum reports that and the remedy. To return to etcd, see\n"
    "docs/migrate.md. Delete this file only to run etcd without those writes.\n";

struct Generation {
  uint64_t number = 0;
  std::string build;
};

// An upgrade file or `stale-copy`.
struct Evidence {
  std::string name;
  uint64_t generation = UINT64_MAX;  // The generation that member/ must have.
  std::optional<MemberId> member;    // Only upgrade files have it.
};

std::optional<Generation> ParseGeneration(const std::string& text) {
  const std::vector<std::string> lines = absl::StrSplit(text, '\n');
  uint64_t number = 0;
  if (lines.size() < 4 || lines[0] != kGenerationTitle || !absl::SimpleAtoi(lines[1], &number)) {
    return std::nullopt;
  }
  return Generation{.number = number, .build = lines[2]};
}

// Returns generation 0 if the file is missing or damaged.
StatusOr<Generation> ReadGeneration(Env& env, const DataPaths& paths) {
  ASSIGN_OR_RETURN(const auto saved,
                   StateFile(env, paths.member, kGenerationFile).Read(ParseGeneration));
  return saved.value_or(Generation());
}

Status WriteGeneration(Env& env, const DataPaths& paths, const Generation& generation) {
  return StateFile(env, paths.member, kGenerationFile)
      .Write(StrCat(kGenerationTitle, "\n", generation.number, "\n", generation.build, "\n"));
}

std::string UpgradeFileName(uint64_t generation, MemberId member) {
  return absl::StrCat("upgrade-", generation, "-", absl::Hex(member.value(), absl::kZeroPad16));
}

std::optional<Evidence> ParseEvidenceName(const std::string& name) {
  if (name == kStaleCopyFile) return Evidence{.name = name, .member = std::nullopt};
  const std::vector<std::string> parts = absl::StrSplit(name, '-');
  uint64_t generation = 0;
  uint64_t member = 0;
  if (parts.size() != 3 || !absl::SimpleAtoi(parts[1], &generation) ||
      !absl::SimpleHexAtoi(parts[2], &member) ||
      name != UpgradeFileName(generation, MemberId(member))) {
    return std::nullopt;
  }
  return Evidence{.name = name, .generation = generation, .member = MemberId(member)};
}

// Returns the evidence in `dir`, with the highest generation first.
StatusOr<std::vector<Evidence>> ListEvidence(Env& env, const std::string& dir) {
  std::vector<Evidence> all;
  const StatusOr<std::vector<std::string>> names = env.List(dir);
  if (absl::IsNotFound(names.status())) return all;
  RETURN_IF_ERROR(names.status());
  for (const std::string& name : *names) {
    const std::optional<Evidence> evidence = ParseEvidenceName(name);
    if (!evidence) continue;
    const StatusOr<FileInfo> file = env.Stat(JoinPath(dir, name));
    if (absl::IsNotFound(file.status())) continue;  // A running member has just removed it.
    RETURN_IF_ERROR(file.status());
    // An operator's own directory or archive may have such a name.
    if (!file->is_directory && file->size == 0) all.push_back(*evidence);
  }
  std::ranges::sort(all, std::greater<>(), &Evidence::generation);
  return all;
}

Status CreateEvidence(Env& env, const DataPaths& paths, const std::string& name) {
  RETURN_IF_ERROR(env.WriteFile(JoinPath(paths.data, name), ""));
  return env.SyncDir(paths.data);
}

Status RemoveFromDataDir(Env& env, const std::string& dir, const std::string& name) {
  const Status removed = env.RemoveFile(JoinPath(dir, name));
  if (absl::IsNotFound(removed)) return absl::OkStatus();
  RETURN_IF_ERROR(removed);
  return env.SyncDir(dir);
}

Status RemoveEvidenceIf(Env& env, const DataPaths& paths,
                        const std::function<bool(const Evidence&)>& is_obsolete) {
  ASSIGN_OR_RETURN(const std::vector<Evidence> all, ListEvidence(env, paths.data));
  for (const Evidence& evidence : all) {
    if (is_obsolete(evidence)) RETURN_IF_ERROR(RemoveFromDataDir(env, paths.data, evidence.name));
  }
  return absl::OkStatus();
}

Status RemoveUpgradesUpTo(Env& env, const DataPaths& paths, uint64_t last) {
  return RemoveEvidenceIf(env, paths, [last](const Evidence& evidence) {
    return evidence.member && evidence.generation <= last;
  });
}

bool ConcernsOther(const Evidence& evidence, MemberId member) {
  return evidence.member && *evidence.member != member;
}

StatusOr<bool> MustBlockEtcd(Env& env, const DataPaths& paths, LeftForEtcd left) {
  ASSIGN_OR_RETURN(const std::vector<Evidence> all, ListEvidence(env, paths.data));
  if (all.empty()) return false;
  ASSIGN_OR_RETURN(const Generation generation, ReadGeneration(env, paths));
  if (all.front().generation > generation.number) return true;
  ASSIGN_OR_RETURN(const bool converted, env.CheckExists(JoinPath(paths.member, "etcd-original")));
  ASSIGN_OR_RETURN(const bool has_database, env.CheckExists(paths.etcd_database()));
  if (!converted || !has_database) return converted;
  ASSIGN_OR_RETURN(const auto own, ReadOwnEtcdDatabase(env, paths));
  return own && !AllowsOlderEtcd(own->cluster_version) && left == LeftForEtcd::kNo;
}

// Returns true if `dir` has a file `proxy` that kvorum wrote.
StatusOr<bool> HasOwnEtcdBlocker(Env& env, const std::string& dir) {
  const std::string path = JoinPath(dir, kEtcdBlockerFile);
  const StatusOr<FileInfo> file = env.Stat(path);
  if (absl::IsNotFound(file.status())) return false;
  RETURN_IF_ERROR(file.status());
  if (file->is_directory || file->size > File::kBlockBytes) return false;
  // A crash or a full disk may have cut the note short, and another release may word it otherwise.
  ASSIGN_OR_RETURN(const std::string text, env.ReadFile(path));
  return kEtcdBlockerNote.starts_with(text) || text.starts_with("kvorum created");
}

}  // namespace

StatusOr<std::optional<std::string>> FindStaleCopyEvidence(Env& env, const DataPaths& paths,
                                                           MemberId member) {
  ASSIGN_OR_RETURN(std::vector<Evidence> all, ListEvidence(env, paths.data));
  std::erase_if(all, [&](const Evidence& evidence) { return ConcernsOther(evidence, member); });
  if (all.empty()) return std::nullopt;
  ASSIGN_OR_RETURN(const Generation generation, ReadGeneration(env, paths));
  if (all.front().generation <= generation.number) return std::nullopt;
  return JoinPath(paths.data, all.front().name);
}

StatusOr<bool> RecordMemberStart(Env& env, const DataPaths& paths, const MemberStart& start) {
  RETURN_IF_ERROR(RemoveEvidenceIf(env, paths, [&start](const Evidence& evidence) {
    return start.is_new || ConcernsOther(evidence, start.member);
  }));
  if (start.is_new || !start.expect_rollback) {
    RETURN_IF_ERROR(CompleteUpgrade(env, paths));
    return false;
  }
  ASSIGN_OR_RETURN(const Generation last, ReadGeneration(env, paths));
  // The number must precede the file that requires it.
  RETURN_IF_ERROR(WriteGeneration(env, paths, {.number = last.number + 1, .build = start.build}));
  RETURN_IF_ERROR(CreateEvidence(env, paths, UpgradeFileName(last.number + 1, start.member)));
  RETURN_IF_ERROR(RemoveUpgradesUpTo(env, paths, last.number));
  RETURN_IF_ERROR(UpdateEtcdBlocker(env, paths));
  return true;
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

Status UpdateEtcdBlocker(Env& env, const DataPaths& paths, LeftForEtcd left) {
  ASSIGN_OR_RETURN(const bool must_block, MustBlockEtcd(env, paths, left));
  if (!must_block) {
    ASSIGN_OR_RETURN(const bool own, HasOwnEtcdBlocker(env, paths.data));
    return own ? RemoveFromDataDir(env, paths.data, kEtcdBlockerFile) : absl::OkStatus();
  }
  const std::string path = JoinPath(paths.data, kEtcdBlockerFile);
  ASSIGN_OR_RETURN(const bool exists, env.CheckExists(path));
  if (exists) return absl::OkStatus();
  RETURN_IF_ERROR(env.WriteFile(path, kEtcdBlockerNote));
  return env.SyncDir(paths.data);
}

StatusOr<std::vector<std::string>> ListStaleCopyFiles(Env& env, const std::string& data_dir) {
  ASSIGN_OR_RETURN(const std::vector<Evidence> all, ListEvidence(env, data_dir));
  ASSIGN_OR_RETURN(const bool has_blocker, HasOwnEtcdBlocker(env, data_dir));
  std::vector<std::string> names;
  names.reserve(all.size() + 1);
  for (const Evidence& evidence : all) names.push_back(evidence.name);
  if (has_blocker) names.emplace_back(kEtcdBlockerFile);
  return names;
}

Status RemoveStaleCopyFiles(Env& env, const std::string& data_dir) {
  ASSIGN_OR_RETURN(const std::vector<std::string> names, ListStaleCopyFiles(env, data_dir));
  for (const std::string& name : names) RETURN_IF_ERROR(RemoveFromDataDir(env, data_dir, name));
  return absl::OkStatus();
}

}  // namespace kvorum::server
