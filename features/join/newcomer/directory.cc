#include "features/join/newcomer/directory.h"

#include <absl/strings/numbers.h>
#include <absl/strings/str_join.h>
#include <absl/strings/str_split.h>
#include <absl/strings/strip.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <functional>
#include <map>

#include "base/crc32c.h"
#include "base/files/durable_dirs.h"
#include "base/files/unused_path.h"
#include "base/strings.h"
#include "features/join/newcomer/decision.h"
#include "mvcc/backend/directory/store_dir.h"
#include "server/bootstrap/start_plan.h"
#include "server/datadir/core_files.h"
#include "server/jobs/set_aside.h"
#include "server/membership/member_table.h"
#include "server/takeover/etcd_files.h"
#include "wal/find_metadata.h"
#include "wal/inspect.h"
#include "wal/segment.h"

namespace kvorum::join {
namespace {

// Returns false for an entry of `dir` that does not belong to the member's current data.
bool IsMemberFileIn(std::string_view dir, const std::string& name) {
  const auto stays = [&](const server::DataFile& kind) {
    return kind.survives_replacement && kind.Matches(dir, name);
  };
  return name != "lost+found" && std::ranges::none_of(server::kCoreFiles, stays) &&
         std::ranges::none_of(kJoinFiles, stays);
}

bool IsMemberFile(const std::string& name) { return IsMemberFileIn("member/snap/", name); }

bool IsSegmentFile(const std::string& name) { return name.ends_with(".wal"); }

// Returns true for a snapshot that a leader's entries led to. Founders write theirs in term 1.
bool IsLaterSnapFile(const std::string& name) {
  return name.ends_with(".snap") && !name.starts_with("0000000000000001-");
}

std::string FirstSegment() {
  return wal::SegmentName{.seq = 0, .first_index = Index(0)}.ToString();
}

constexpr char kClusterAttribute[] = "cluster:";
constexpr char kLostEntriesAttribute[] = "lost-entries";
constexpr char kRemovedSelfAttribute[] = "removed-self:";

// Earlier releases ignore a record with an unknown line, but accept any value of `list`. The newer
// fields are therefore attributes that follow the digest, separated by spaces.
std::string EncodeList(const Record& record) {
  std::string text = record.list_digest;
  if (record.cluster != ClusterId(0))
    StrAppend(&text, " ", kClusterAttribute, HexId(record.cluster));
  if (record.old_files == OldFiles::kLostEntries) StrAppend(&text, " ", kLostEntriesAttribute);
  if (record.removed_self != MemberId(0)) {
    StrAppend(&text, " ", kRemovedSelfAttribute, HexId(record.removed_self));
  }
  return text;
}

// Ignores unknown attributes.
void ParseList(const std::string& text, Record* record) {
  const std::vector<absl::string_view> words = absl::StrSplit(text, ' ');
  record->list_digest = std::string(words.front());
  for (absl::string_view word : words) {
    uint64_t id = 0;
    if (word == kLostEntriesAttribute && record->old_files == OldFiles::kDamaged) {
      record->old_files = OldFiles::kLostEntries;
    }
    if (absl::ConsumePrefix(&word, kClusterAttribute) && absl::SimpleHexAtoi(word, &id)) {
      record->cluster = ClusterId(id);
    } else if (absl::ConsumePrefix(&word, kRemovedSelfAttribute) &&
               absl::SimpleHexAtoi(word, &id)) {
      record->removed_self = MemberId(id);
    }
  }
}

std::string WithChecksumLine(const std::string& text) {
  return StrCat(text, "crc=", HexId(Crc32c(0, text)), "\n");
}

std::string EncodeRecord(const Record& record) {
  const bool removed = record.old_files == OldFiles::kObsolete;
  const bool damaged =
      removed ? record.removed_self == MemberId(0) : record.old_files != OldFiles::kUsable;
  return WithChecksumLine(StrCat("id=", HexId(record.id), "\nlist=", EncodeList(record),
                                 "\nformer=", HexId(record.former), "\ndamaged=", damaged ? 1 : 0,
                                 "\nremoved=", removed ? 1 : 0,
                                 "\npeers=", absl::StrJoin(record.peer_urls, ","), "\n"));
}

std::optional<Record> ParseRecord(const std::string& text) {
  if (text != WithChecksumLine(text.substr(0, text.rfind("crc=")))) return std::nullopt;
  std::map<std::string, std::string> fields;
  for (const absl::string_view line : absl::StrSplit(text, '\n')) {
    fields.insert(
        std::pair<std::string, std::string>(absl::StrSplit(line, absl::MaxSplits('=', 1))));
  }
  uint64_t id = 0;
  uint64_t former = 0;
  if (!absl::SimpleHexAtoi(fields["id"], &id) || !absl::SimpleHexAtoi(fields["former"], &former)) {
    return std::nullopt;
  }
  Record record{.id = MemberId(id),
                .former = MemberId(former),
                .peer_urls = absl::StrSplit(fields["peers"], ',', absl::SkipEmpty())};
  if (fields["damaged"] == "1") record.old_files = OldFiles::kDamaged;
  if (fields["removed"] == "1") record.old_files = OldFiles::kObsolete;
  ParseList(fields["list"], &record);
  return record;
}

using NameFilter = std::function<bool(const std::string& name)>;

Status MoveFiles(Env& env, const std::string& from, const std::string& to,
                 const NameFilter& is_moved) {
  ASSIGN_OR_RETURN(const bool exists, env.CheckExists(from));
  if (!exists) return absl::OkStatus();
  RETURN_IF_ERROR(CreateDurableDirs(env, to));
  // An earlier attempt may have been killed before it synced the directories that it created.
  RETURN_IF_ERROR(env.SyncDir(ParentDir(to)));
  ASSIGN_OR_RETURN(const std::vector<std::string> names, env.List(from));
  for (const std::string& name : names) {
    if (!is_moved(name)) continue;
    // A power cut can leave a file under both names.
    ASSIGN_OR_RETURN(const std::string target, UnusedPath(env, JoinPath(to, name), "-"));
    RETURN_IF_ERROR(env.Rename(JoinPath(from, name), target));
  }
  RETURN_IF_ERROR(env.SyncDir(to));
  return env.SyncDir(from);
}

// Keeps the files in a subdirectory of `from` if `to` is on another volume. Only a rename can tell,
// because a bind mount has the device number of its source.
Status MoveWithinVolume(Env& env, const std::string& from, const std::string& to,
                        const std::string& copy_name, const NameFilter& is_moved) {
  const Status moved = MoveFiles(env, from, to, is_moved);
  if (!ToStd(moved.message()).ends_with(std::strerror(EXDEV))) return moved;
  return MoveFiles(env, from, JoinPath(from, copy_name), is_moved);
}

}  // namespace

std::string CopyNameOf(const Record& record) {
  if (record.removed_self == MemberId(0)) return std::string(kDamagedCopy.name());
  return StrCat("replaced-", HexId(record.removed_self));
}

StatusOr<std::optional<Record>> Directory::ReadRecord() { return record_.Read(ParseRecord); }

Status Directory::WriteRecord(const Record& record) {
  RETURN_IF_ERROR(CreateDurableDirs(env_, paths_.member));
  return record_.Write(EncodeRecord(record));
}

Status Directory::RemoveRecord() { return record_.Remove(); }

wal::Metadata Directory::ReadIdentity() {
  return wal::FindMetadata(env_, paths_.wal).value_or(wal::Metadata());
}

std::optional<BlankLog> Directory::ReadBlankLog() {
  // These checks spare most members a second read of their WAL.
  const StatusOr<std::vector<std::string>> snapshots = env_.List(paths_.snap);
  if (snapshots.ok() ? std::ranges::any_of(*snapshots, IsLaterSnapFile)
                     : !absl::IsNotFound(snapshots.status())) {
    return std::nullopt;
  }
  const StatusOr<std::vector<std::string>> segments = env_.List(paths_.wal);
  if (!segments.ok() || std::ranges::any_of(*segments, [](const std::string& name) {
        return IsSegmentFile(name) && name != FirstSegment();
      })) {
    return std::nullopt;
  }
  if (wal::IsLocked(env_, paths_.wal)) return std::nullopt;
  const StatusOr<server::WalFacts> log = server::InspectWal(env_, paths_);
  if (!log.ok() || !log->founders) return std::nullopt;
  BlankLog blank{.identity = log->identity, .restored = log->is_restored()};
  for (const raftpb::ConfChange& addition : *log->founders) {
    const StatusOr<server::ConfChangeContext> context = server::ContextOf(addition);
    if (!context.ok()) return std::nullopt;
    blank.founders.push_back(context->member);
  }
  if (blank.restored) {
    // The cluster ID tells this WAL from the result of `snapshot restore`, which is never blank.
    if (!AreRestoredFounders(blank.founders, blank.identity.cluster)) return std::nullopt;
  } else if (snapshots.ok() && std::ranges::any_of(*snapshots, IsMemberFile)) {
    return std::nullopt;
  } else if (!AreFounders(blank.founders, blank.identity.cluster) ||
             log->hard_state.commit < log->last.index) {
    blank.founders.clear();
  }
  const server::DirectoryFacts facts = server::InspectDirectory(env_, paths_);
  blank.has_backend = facts.backend.has_value();
  // A restored backend is missing while it is created or discarded. Any other refusal can mean that
  // a backend has data which the WAL lacks.
  const bool in_transition = blank.restored && facts.error.ok() && !facts.backend;
  if (!in_transition && !server::PlanStart(facts).refusal.ok()) return std::nullopt;
  return blank;
}

Status Directory::DiscardRestoredLog() {
  // Without the backend, the member's own bbolt file would look like a new restore.
  ASSIGN_OR_RETURN(const bool own, server::HasOwnEtcdDatabase(env_, paths_));
  if (own) RETURN_IF_ERROR(server::RemoveEtcdDatabase(env_, paths_));
  RETURN_IF_ERROR(mvcc::DisownStoreDir(env_, paths_.member));
  RETURN_IF_ERROR(server::RemoveEtcdDatabase(env_, paths_));
  ASSIGN_OR_RETURN(const std::vector<std::string> names, env_.List(paths_.snap));
  for (const std::string& name : names) {
    if (IsMemberFile(name)) RETURN_IF_ERROR(env_.RemoveAll(JoinPath(paths_.snap, name)));
  }
  RETURN_IF_ERROR(env_.SyncDir(paths_.snap));
  return DiscardBlankLog();
}

// The WAL goes last, because a backend without a WAL is refused.
Status Directory::DiscardBlankLog() {
  RETURN_IF_ERROR(mvcc::DisownStoreDir(env_, paths_.member));
  RETURN_IF_ERROR(mvcc::RemoveStaleStoreDirs(env_, paths_.member));
  RETURN_IF_ERROR(env_.SyncDir(paths_.member));
  RETURN_IF_ERROR(env_.RemoveFile(JoinPath(paths_.wal, FirstSegment())));
  return env_.SyncDir(paths_.wal);
}

Status Directory::CheckNoDamagedCopy() {
  ASSIGN_OR_RETURN(const auto copies, server::SurveySetAside(env_, paths_, {&kDamagedCopy, 1}));
  if (copies.empty()) return absl::OkStatus();
  return absl::FailedPreconditionError(
      StrCat("this member's files are damaged, but ", copies.front(),
             " already holds a damaged copy, so --auto-join does not replace the member again. "
             "Check the disk, and then move or delete that copy; see docs/corruption.md"));
}

Status Directory::MoveFilesTo(const std::string& copy_name) {
  const std::string copy = JoinPath(copy_path(copy_name), "member");
  RETURN_IF_ERROR(CreateDurableDirs(env_, copy));
  // An earlier attempt may have been killed before it synced these.
  RETURN_IF_ERROR(env_.SyncDir(paths_.data));
  RETURN_IF_ERROR(env_.SyncDir(copy_path(copy_name)));
  const std::string wal_copy =
      HasOwnWalDir() ? JoinPath(paths_.wal, copy_name) : JoinPath(copy, "wal");
  RETURN_IF_ERROR(MoveWithinVolume(env_, paths_.wal, wal_copy, copy_name, IsSegmentFile));
  RETURN_IF_ERROR(
      MoveWithinVolume(env_, paths_.snap, JoinPath(copy, "snap"), copy_name, IsMemberFile));
  return MoveWithinVolume(env_, paths_.member, copy, copy_name, [](const std::string& name) {
    return IsMemberFileIn("member/", name) && name != "wal" && name != "snap";
  });
}

}  // namespace kvorum::join
