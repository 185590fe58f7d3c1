#pragma once
// The buckets and well-known keys of the state, named as in etcd's bbolt file.
//
// A backend key is a one-byte tag followed by etcd's key within the bucket. Tags follow the byte
// order of the bucket names, so a scan returns rows in the same order as a bbolt file, which the
// hashes and the export require. kvorum's own rows are under kLocal, after all others, and are
// excluded from every hash and export.
//
// Follows etcd server/storage/schema/bucket.go.

#include <cstdint>
#include <string>
#include <string_view>

namespace kvorum::mvcc {

enum class Bucket : uint8_t {
  kAlarm = 1,
  kAuth = 2,
  kAuthRoles = 3,
  kAuthUsers = 4,
  kCluster = 5,
  kKey = 6,
  kLease = 7,
  kMembers = 8,
  kMembersRemoved = 9,
  kMeta = 10,
  kLocal = 64,
};
inline constexpr Bucket kEtcdBuckets[] = {
    Bucket::kAlarm, Bucket::kAuth,  Bucket::kAuthRoles, Bucket::kAuthUsers,      Bucket::kCluster,
    Bucket::kKey,   Bucket::kLease, Bucket::kMembers,   Bucket::kMembersRemoved, Bucket::kMeta,
};

// Returns etcd's name for the bucket, such as "authRoles", or "" for kLocal.
std::string_view BucketName(Bucket bucket);

// Rows of Bucket::kMeta. Integers are 8 bytes big-endian, revisions 17-byte row keys.
inline constexpr std::string_view kConsistentIndexKey = "consistent_index";
inline constexpr std::string_view kTermKey = "term";
inline constexpr std::string_view kConfStateKey = "confState";            // JSON
inline constexpr std::string_view kStorageVersionKey = "storageVersion";  // For example "3.7.0".
inline constexpr std::string_view kScheduledCompactKey = "scheduledCompactRev";
inline constexpr std::string_view kFinishedCompactKey = "finishedCompactRev";

// Rows of Bucket::kAuth. The revision counts changes to users and roles from 1, as 8 bytes
// big-endian. The enabled flag is one byte, 1 or 0.
inline constexpr std::string_view kAuthRevisionKey = "authRevision";
inline constexpr std::string_view kAuthEnabledKey = "authEnabled";

// Rows of Bucket::kLocal. kDeadKeyPrefix plus an 8-byte chunk number is the key of one chunk of the
// set of revisions that compactions have made obsolete (the dead set, mvcc/store/compaction.h).
inline constexpr std::string_view kDeadKeyPrefix = "dead/";
inline constexpr std::string_view kDeadGenerationKey = "dead_generation";
inline constexpr std::string_view kCountersKey = "counters";  // See Counters in backend.h.
inline constexpr std::string_view kClusterIdKey = "cluster_id";
inline constexpr std::string_view kMemberIdKey = "member_id";

// A row's logical size is its key and value plus this allowance for page overhead.
inline constexpr int64_t kRowOverheadBytes = 16;
constexpr int64_t LogicalRowBytes(size_t key_bytes, size_t value_bytes) {
  return static_cast<int64_t>(key_bytes + value_bytes) + kRowOverheadBytes;
}
// The logical size excludes kLocal, and the few rows of `meta`, which change with every commit.
constexpr bool CountsForSize(Bucket bucket) {
  return bucket != Bucket::kMeta && bucket != Bucket::kLocal;
}
// The size reported for an empty store, about that of etcd's empty bbolt file.
inline constexpr int64_t kEmptyStoreBytes = 20480;

// Returns the RocksDB key: the bucket's tag followed by `key`.
std::string BackendKey(Bucket bucket, std::string_view key);

}  // namespace kvorum::mvcc
