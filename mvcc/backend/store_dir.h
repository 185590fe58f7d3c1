#pragma once
// Which directory holds the state, and whose state it is.
//
//   member/STORE        one line, the name of the current one: "store-0\n"
//   member/store-<n>/   a RocksDB directory; n is 0 at birth, the snapshot's index afterwards
//
// A new store (birth, received snapshot, import) is built and flushed in a directory of its own and
// becomes current by the rename of STORE and a sync of member/. So a crash at any point leaves
// either the old store or the new one; directories that STORE does not name are leftovers. Where
// there is no room for both, the old one is disowned before the new one is built: the caller has
// what to build it from.
//
// Only directories named exactly store-<n> are ever removed. A store may be a symbolic link to
// another volume; removing such a store removes the link and keeps its target.

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "base/env.h"
#include "base/status.h"
#include "base/types.h"
#include "mvcc/backend/backend.h"

namespace kvorum::mvcc {

// Whose state this is; carried in the store, compared with the WAL's metadata.
struct StoreIdentity {
  ClusterId cluster;
  MemberId member;
  friend bool operator==(const StoreIdentity&, const StoreIdentity&) = default;
};

struct StoreDirOptions {
  Env* env = nullptr;
  std::string member_dir;
  StoreIdentity identity;
  BackendOptions backend;  // env, directory and create are set by the calls below
};

// Returns the path of store-<n>.
std::string StoreDirPath(const std::string& member_dir, uint64_t n);
// Returns the directory that STORE names, which need not exist. NotFound if there is no STORE,
// DataLoss if its content is not a store's name.
StatusOr<std::string> CurrentStoreDir(Env& env, const std::string& member_dir);
// Returns the names of all store-<n> entries, current or not.
StatusOr<std::vector<std::string>> ListStoreDirs(Env& env, const std::string& member_dir);

// Opens the current store. FailedPrecondition when it belongs to another cluster or member,
// DataLoss when its directory does not exist.
StatusOr<std::unique_ptr<Backend>> OpenStoreDir(const StoreDirOptions& options);
// Checks that the current store can be opened, without writing to the disk.
Status VerifyStoreDir(StoreDirOptions options);

// Makes an empty store in member/store-<n>, with identity rows, flushed but not yet current. An
// existing directory of that name is moved to store-<n>.orphaned if it may hold applied entries,
// as after the loss of STORE, and is removed otherwise.
StatusOr<std::unique_ptr<Backend>> CreateStoreDir(const StoreDirOptions& options, uint64_t n);
// Makes store-<n>, flushed before by the caller, the current one. Durable on return.
Status PublishStoreDir(Env& env, const std::string& member_dir, uint64_t n);
// Removes store-<n>, which must neither be open nor the current one; OK if there is none.
Status RemoveStoreDir(Env& env, const std::string& member_dir, uint64_t n);
// Removes the store at `path`, under the same conditions.
Status RemoveStoreTree(Env& env, const std::string& path);
// No store is the current one any more. Durable on return; only then may its directory go.
Status DisownStoreDir(Env& env, const std::string& member_dir);
// Removes every store-<n> that STORE does not name: all if there is no STORE, none if STORE names a
// missing directory. REQUIRES: the caller has verified the current store, or the file that the next
// store is built from.
Status RemoveStaleStoreDirs(Env& env, const std::string& member_dir);

}  // namespace kvorum::mvcc
