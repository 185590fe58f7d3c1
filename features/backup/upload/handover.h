#pragma once
// Handover carries what a member knows of its backup to the members that will replace it. A new
// member cannot learn that from a target that is down or not mounted, so it travels in the members'
// reports to each other. etcd reports nothing.
//
// Thread-safe.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <map>
#include <string>

#include "base/clock.h"
#include "server/health/peer_facts.h"

namespace kvorum::backup {

class Handover {
 public:
  struct Details {
    std::string key_id;  // The key that the backup requires, or "".
    Duration age{0};     // See BackupStatus::age.
  };
  using Timelines = std::map<std::string, Details>;
  struct Heard {
    Timelines timelines;      // Those that the peers use.
    bool incomplete = false;  // Whether the report of a connected peer is missing.
  };

  // Sets what this member reports. `timeline` is empty if it has none.
  void SetOwn(const std::string& timeline, const std::string& key_id);
  void AddToReport(Duration age, server::peer::Report* report) const;

  void Hear(const server::PeerMap& peers);
  Heard heard() const;
  // Returns true if this member has a timeline, and a peer has another.
  bool TimelinesDiffer() const;

 private:
  mutable absl::Mutex mutex_;
  std::string timeline_ ABSL_GUARDED_BY(mutex_);
  std::string key_id_ ABSL_GUARDED_BY(mutex_);
  Heard heard_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace kvorum::backup
