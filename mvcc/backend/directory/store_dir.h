#pragma once
// Manages the RocksDB directories of a member: which one is current, and which member owns it.
//
//   member/STORE        one line with the name of the current directory: "store-0\n"
//   member/store-<n>/   a RocksDB directory; n is 0 at bootstrap, later the snapshot's index
//
// A new store (at bootstrap, from a received snapshot or from an import) is built and flushed in
// its own directory. It becomes current when STORE is replaced by a rename and member/ is synced. A
// crash at any point therefore leaves either the old store or the new one, and directories that
// STORE does not name are leftovers. If the disk cannot hold both, the old store is disowned before
// the new one is built; the caller must already have the file to build it from.
//
// Only directories named exactly store-<n> are ever removed. A store may be a symbolic link to
// another volume; removing such a store removes the link and keeps its target.

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/files/env.h"
#include "base/status.h"
#include "base/types.h"
#include "mvcc/backend/backend.h"

namespace kvorum::mvcc {

// The owner of a store. It is saved in the store and compared with the WAL's metadata.
struct StoreIdentity {
  ClusterId cluster;
  MemberId member;
  friend bool operator==(const StoreIdentity&, const StoreIdentity&) = default;
};

struct StoreDirOptions {
  Env* env = nullptr;
  std::string member_dir;
  StoreIdentity identity;
  BackendOptions backend;  // The functions below set env, directory and create.
};

// Returns true only for names of the form store-<n>.
bool IsStoreDirName(std::string_view name);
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

// Creates and flushes an empty store with its identity in member/store-<n>, but does not make it
// current. An existing directory of that name is moved to store-<n>.orphaned if it may hold applied
// entries, as after the loss of STORE, and is removed otherwise.
StatusOr<std::unique_ptr<Backend>> CreateStoreDir(const StoreDirOptions& options, uint64_t n);
// Durably makes store-<n> the current store. The caller must have flushed it.
Status PublishStoreDir(Env& env, const std::string& member_dir, uint64_t n);
// Removes store-<n>, which must be neither open nor current. Returns OK if it does not exist.
Status RemoveStoreDir(Env& env, const std::string& member_dir, uint64_t n);
// Removes the store at `path`, under the same conditions.
Status RemoveStoreTree(Env& env, const std::string& path);
// Durably moves the store at `path` to store-<n>.orphaned, under the same conditions.
Status KeepOrphanedStore(Env& env, const std::string& path);
// Durably removes STORE, so that no store is current. Only then may the old directory be removed.
Status DisownStoreDir(Env& env, const std::string& member_dir);
// Removes every store-<n> that STORE does not name: all if there is no STORE, none if STORE names a
// missing directory. REQUIRES: the caller has verified the current store, or the file that the next
// store is built from.
Status RemoveStaleStoreDirs(Env& env, const std::string& member_dir);

}  // namespace kvorum::mvcc
