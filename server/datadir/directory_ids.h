#pragma once
// The file member/DIRECTORY-IDS, by which a member recognizes a peer that has bootstrapped a second
// time or was restored (server/calls/directory_id_check.h).
//
// Member and cluster IDs are hashes of the flags, so a member that starts on an empty mount point
// or on a restore gets its former IDs again. Its first start therefore draws a random directory ID.
// The file lists that ID and those of the peers. Format 1 is text, with all numbers in hex:
//
//   kvorum directory IDs 1
//   <member ID> <directory ID>      one line per member, in the order of the IDs
//   <CRC-32C of the lines above>

#include <map>
#include <optional>
#include <string>

#include "base/files/env.h"
#include "base/random.h"
#include "base/status.h"
#include "base/types.h"
#include "server/peer/directory_id.h"

namespace kvorum::server {

using DirectoryIds = std::map<MemberId, peer::DirectoryId>;

std::string EncodeDirectoryIds(const DirectoryIds& ids);
std::optional<DirectoryIds> ParseDirectoryIds(const std::string& text);

// Returns true if the directory began with an empty bootstrap, and not with a restore. Such IDs are
// even. Release 0.5.0 and earlier drew only odd ones, so their directories never count as empty.
inline bool BeganEmpty(peer::DirectoryId id) {
  return id != peer::kNoDirectoryId && id.value() % 2 == 0;
}

// Durably draws an ID for `self`, unless an earlier start on the same WAL has drawn one, which
// peers may have recorded. REQUIRES: the WAL has not seen an election.
Status EnsureDirectoryId(Env& env, const std::string& member_dir, MemberId self, bool is_new_wal,
                         bool is_restored, Random& random);

}  // namespace kvorum::server
