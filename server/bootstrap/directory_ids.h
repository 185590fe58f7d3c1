#pragma once
// The file member/DIRECTORY-IDS, by which a member recognizes a peer that has bootstrapped a second
// time (server/calls/directory_id_check.h).
//
// Member and cluster IDs are hashes of the flags, so a member that starts on an empty mount point
// gets its former IDs again. It therefore also draws a random directory ID when it creates its WAL.
// The file lists that ID and those of the peers. Format 1 is text, with all numbers in hex:
//
//   kvorum directory IDs 1
//   <member ID> <directory ID>      one line per member, in the order of the IDs
//   <CRC-32C of the lines above>

#include <map>
#include <string>

#include "base/files/env.h"
#include "base/random.h"
#include "base/status.h"
#include "base/types.h"
#include "server/peer/directory_id.h"

namespace kvorum::server {

using DirectoryIds = std::map<MemberId, peer::DirectoryId>;

// Returns no IDs if the file is missing. Returns DataLoss if it is damaged or in another format.
StatusOr<DirectoryIds> ReadDirectoryIds(Env& env, const std::string& member_dir);
// Replaces the file atomically and durably.
Status WriteDirectoryIds(Env& env, const std::string& member_dir, const DirectoryIds& ids);
// Replaces the file with one that has only a new directory ID for `self`.
Status CreateDirectoryId(Env& env, const std::string& member_dir, MemberId self, Random& random);

}  // namespace kvorum::server
