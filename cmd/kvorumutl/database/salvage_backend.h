#pragma once
// Copies the intact records of SST files to a new backend, and works out what the damage may hide.

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <span>
#include <vector>

#include "base/status.h"
#include "base/types.h"
#include "mvcc/backend/directory/sst_salvage.h"
#include "mvcc/backend/directory/store_dir.h"

namespace kvorum::utl {

// The TTL of a lease whose record is lost although keys refer to it. Without the lease they would
// never expire, and an hour lets their owner return and renew it.
inline constexpr int64_t kRecreatedLeaseTtlSeconds = 3600;

struct SalvagedBackend {
  static constexpr int64_t kUnknownEnd = INT64_MAX;

  std::vector<Status> damage;  // The first error of each damaged file.
  size_t intact_files = 0;     // The number of files before the first damaged one.
  // These name the file that may have newer records of this kind, or are OK.
  Status lost_auth;
  Status lost_position;  // The applied index and the revision.
  bool lost_leases = false;
  bool lost_compactions = false;
  // Maps the first revision of each range that may be lost to the last, which may be kUnknownEnd.
  std::map<int64_t, int64_t> lost_revisions;
  std::set<LeaseId> recreated_leases;

  mvcc::StoreIdentity owner;  // An ID is 0 if it is lost.
  Index index;                // With `lost_position`, this and `revision` are lower bounds.
  Revision revision;
  bool count_matches = false;  // True if there are as many revisions as the last commit recorded.
};

// Creates and flushes store-0 of `to` from `files`, which are in the order of
// ListSstFilesOldestFirst. Without damage, it has the same records of etcd's buckets.
StatusOr<SalvagedBackend> SalvageBackend(Env& source, std::span<const mvcc::LiveSstFile> files,
                                         const mvcc::StoreDirOptions& to);

}  // namespace kvorum::utl
