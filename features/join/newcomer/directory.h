#pragma once
// Directory: what --auto-join reads and writes in the data directory.
//
// A set-aside copy (files.h) is itself a data directory. The files of --wal-dir, and of any
// directory on another volume, go to a copy of the same name within that directory.
//
// Every operation is durable when it returns, and can be repeated after a crash.
// REQUIRES: the data directory is locked.

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/files/env.h"
#include "base/status.h"
#include "base/types.h"
#include "features/join/files.h"
#include "server/datadir/data_paths.h"
#include "server/datadir/state_file.h"
#include "server/member.h"
#include "wal/wal.h"

namespace kvorum::join {

// The state of the files from the member's earlier run.
enum class OldFiles {
  kUsable,       // There are none, or no defect is known.
  kDamaged,      // The member may still start on them, if it finds no leader to replace it.
  kLostEntries,  // They lack acknowledged entries, so the member must not start Raft on them.
  kObsolete,     // The leader has replaced or removed their member, and they are being moved aside.
};

// The progress of a member that is joining.
struct Record {
  MemberId id;              // The ID that the member will have; see id_check.h.
  std::string list_digest;  // The only list that `id` may confirm; empty if it has confirmed none.
  MemberId former;          // The member that this one replaces, once the leader has named it.
  OldFiles old_files = OldFiles::kUsable;
  // The peer URLs of the cluster of `former`. Its members stop dialing once `former` is removed.
  std::vector<std::string> peer_urls;
  ClusterId cluster;  // The cluster of `former`, or 0.
  // The ID under which this member has run until its removal, or 0. Until its files are obsolete,
  // it is unknown whether the leader has replaced it or an operator has removed it.
  MemberId removed_self;

  friend bool operator==(const Record&, const Record&) = default;
};

// Returns the name of the directory that receives the files of the record's member.
std::string CopyNameOf(const Record& record);

// A WAL that holds at most the entries that founding members write themselves.
struct BlankLog {
  wal::Metadata identity;
  std::vector<server::MemberInfo> founders;  // Empty unless the WAL has all their entries.
  // True if the founders have restored a backup. The backend then has the data of that backup.
  bool restored = false;
  bool has_backend = false;
};

class Directory {
 public:
  Directory(Env* env, server::DataPaths paths) : env_(*env), paths_(std::move(paths)) {}

  // Returns nullopt if there is no record or it fails its checksum. Forgetting a record is safe.
  StatusOr<std::optional<Record>> ReadRecord();
  Status WriteRecord(const Record& record);
  Status RemoveRecord();

  // Returns the IDs in the WAL, which are 0 if no segment has a readable header.
  wal::Metadata ReadIdentity();
  // Returns nullopt if the member may have data, which includes any error. REQUIRES: a WAL exists.
  std::optional<BlankLog> ReadBlankLog();
  // Deletes the WAL and the backend. REQUIRES: ReadBlankLog has returned a value.
  Status DiscardBlankLog();
  // Like DiscardBlankLog, for a restored one. REQUIRES: a record exists, so that the next start
  // repeats an interrupted call.
  Status DiscardRestoredLog();

  // Returns FailedPrecondition if damaged files have been moved aside before.
  Status CheckNoDamagedCopy();
  // Moves the member's files, except the record and the lock file, into the copy that CopyNameOf
  // has named. The WAL and snapshot directories stay, because they may be mount points or symbolic
  // links.
  Status MoveFilesTo(const std::string& copy_name);

  std::string record_path() const { return record_.path(); }
  std::string copy_path(const std::string& name) const { return JoinPath(paths_.data, name); }

 private:
  bool HasOwnWalDir() const { return paths_.wal != JoinPath(paths_.member, "wal"); }

  Env& env_;
  const server::DataPaths paths_;
  const server::StateFile record_{env_, paths_.member, kRecordFile};
};

}  // namespace kvorum::join
