#pragma once
// Detects that member/ was replaced by an older copy of itself.
//
// Such a copy is consistent, so the evidence has to be outside it. It is in the names of empty
// files, because copying the data directory back overwrites files, but does not remove others:
//
//   member/GENERATION   a number that increases with each upgrade file
//   upgrade-<n>-<id>    member/ must have generation n or later, if it holds the member with this
//                       ID, which has 16 hex digits
//   stale-copy          member/ was replaced by a copy while the member ran
//   proxy               a note for the operator, whose name keeps etcd from starting
//
// These files also obstruct a restore with etcd's tools, so only --expect-rollback creates upgrade
// files, and they expire. Release 0.3.0 created them by default. An upgrade file names its member,
// because etcd and earlier releases leave it behind when they replace the member.
// A replacement of the whole data directory takes the evidence with it and is not detected.
//
// etcd 3.5 to 3.7 exit if the data directory has both `member` and `proxy`. The note exists if
// member/ is a stale copy, or beside the upgrade file of a converted member without a bbolt file
// for etcd. The file of --keep-snap-db at version 3.7 is not meant for etcd, and does not count.
// The current member/ needs no note: etcd either replays all writes from the WAL, or exits.
//
// Format 1 of GENERATION is text. Readers ignore further lines.
//
//   kvorum generation 1
//   <the number in decimal>
//   <the build that last started the member>
//
// Changes are durable on return, and a crash during one leaves no false evidence.
// Relies on etcd server/etcdmain/etcd.go (identifyDataDirOrDie).

#include <chrono>
#include <optional>
#include <string>
#include <vector>

#include "base/clock.h"
#include "base/files/env.h"
#include "base/status.h"
#include "base/types.h"
#include "server/datadir/data_paths.h"

namespace kvorum::server {

// How long a member must run before its upgrade is complete. kubeadm gives up within minutes.
inline constexpr Duration kUpgradeProbation = std::chrono::hours(1);

// Returns the path of the file which proves that member/ is a stale copy of `member`, if any. Does
// not write.
StatusOr<std::optional<std::string>> FindStaleCopyEvidence(Env& env, const DataPaths& paths,
                                                           MemberId member);

struct MemberStart {
  MemberId member;
  std::string build;  // Identifies this program in one line.
  // True if the member has never had a leader, as after a bootstrap or a snapshot restore.
  bool is_new = false;
  bool expect_rollback = false;
};

// Removes the upgrade files that member/ satisfies or that name other members, and all evidence for
// a new member. Then returns true if it has created an upgrade file, for an expected rollback.
// Call it before the member starts Raft. It may be repeated, also while the member runs.
// REQUIRES: the member is new, or FindStaleCopyEvidence has found nothing.
StatusOr<bool> RecordMemberStart(Env& env, const DataPaths& paths, const MemberStart& start);

// Removes the upgrade files that member/ satisfies.
Status CompleteUpgrade(Env& env, const DataPaths& paths);

// Creates `stale-copy`, which supersedes the upgrade files.
Status RecordStaleCopy(Env& env, const DataPaths& paths);

// Whether --snap-db-on-stop has just left a bbolt file, which is meant for etcd at any version.
enum class LeftForEtcd { kNo, kYes };
// Creates or removes `proxy`. Call it after the bbolt file has been created or removed.
Status UpdateEtcdBlocker(Env& env, const DataPaths& paths, LeftForEtcd left = LeftForEtcd::kNo);

// Returns the names of the files above that are directly in `data_dir`. They hold no data.
StatusOr<std::vector<std::string>> ListStaleCopyFiles(Env& env, const std::string& data_dir);

// Removes those files. A tool calls it when it has written a new member/.
Status RemoveStaleCopyFiles(Env& env, const std::string& data_dir);

}  // namespace kvorum::server
