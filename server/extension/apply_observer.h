#pragma once
// An ApplyObserver follows the apply stage. Each method runs on that stage directly after its
// event, even during a WAL replay. It must not block or change the replicated state.

#include <vector>

#include "base/types.h"
#include "proto/raft.pb.h"
#include "proto/raft_internal.pb.h"
#include "server/errors.h"

namespace kvorum::server {

struct ApplyResult;

class ApplyObserver {
 public:
  virtual ~ApplyObserver() = default;

  // A request or a membership change was applied or rejected.
  virtual void OnRequest(const etcdserverpb::InternalRaftRequest&, const ApplyResult&) {}
  virtual void OnConfChange(const raftpb::ConfChange&, Error) {}
  // The entries up to this index are visible to reads.
  virtual void OnBatch(Index) {}
  // The entry at this index is the first of its term.
  virtual void OnTermChanged(Index, Term, bool /*leads*/) {}
  // This member leads, and has applied all entries of earlier terms.
  virtual void OnElected() {}
  // A snapshot from the leader has replaced the store.
  virtual void OnSnapshot(Index, Term) {}
  // The first proposal of this process was applied, so none of an earlier process can follow.
  virtual void OnCaughtUp() {}
};

class ApplyObservers {
 public:
  // REQUIRES: the apply stage has not run yet.
  void Add(ApplyObserver* observer) { observers_.push_back(observer); }

  // Calls `event` on each observer, in the order in which they were added.
  template <typename Event, typename... Args>
  void Notify(Event event, const Args&... args) const {
    for (ApplyObserver* const observer : observers_) (observer->*event)(args...);
  }

 private:
  std::vector<ApplyObserver*> observers_;
};

}  // namespace kvorum::server
