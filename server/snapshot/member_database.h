#pragma once
// MemberDatabases tracks the snapshots that clients are streaming from this member
// (Server::NewDatabaseExport). Each snapshot keeps its store, and so the store's files, alive until
// the client finishes. If those files must be removed (server/etcdserver/store_exchange.h), the
// snapshots are cancelled.
//
// Thread-safe. Follows etcd server/storage/backend/backend.go (Snapshot).

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <functional>
#include <memory>
#include <set>
#include <string>

#include "base/status.h"
#include "mvcc/store/store.h"
#include "server/server.h"

namespace kvorum::server {

class MemberDatabase;

class MemberDatabases {
 public:
  // `on_fault` converts a failed read into the error that the caller receives.
  explicit MemberDatabases(std::function<Error(const Status&)> on_fault)
      : on_fault_(std::move(on_fault)) {}

  // Returns an export of `store`, which must not outlive this object. If `store` is null, the
  // export's methods return kRebuilding.
  std::unique_ptr<DatabaseExport> New(std::shared_ptr<mvcc::Store> store,
                                      std::string storage_version);
  // Makes all open exports release their stores and return kRebuilding from now on. Waits for any
  // chunk that is being read.
  void EndAll();

 private:
  friend class MemberDatabase;

  const std::function<Error(const Status&)> on_fault_;
  absl::Mutex mutex_;
  std::set<MemberDatabase*> open_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace kvorum::server
