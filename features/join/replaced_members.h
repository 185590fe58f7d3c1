#pragma once
// ReplacedMembers lists the members that --auto-join-replace-after has removed. A removed member
// learns from this list whether it may join again, or whether an operator has removed it.
//
// The list is not replicated state. A member adds an ID when it applies a removal that has the
// context kReplacedContext, and a joiner starts with the lists of its peers. A member that skips
// such an entry with a snapshot lacks the ID, so a removed member consults all voters.
//
// The list is stored in member/REPLACED, in format 1: the line "kvorum replaced members 1", one
// line for each ID in hex, oldest first, and the line "crc=" with the CRC-32C of the others in hex.
//
// Thread-safe. Step runs on the `maintenance` thread.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <cstddef>
#include <string>
#include <vector>

#include "base/files/env.h"
#include "server/datadir/data_paths.h"
#include "server/datadir/state_file.h"
#include "server/extension/apply_observer.h"
#include "server/extension/extension.h"
#include "server/stages/job_stage.h"

namespace kvorum::join {

// etcd and earlier releases ignore the context of a removal.
inline constexpr char kReplacedContext[] = "replaced";

class ReplacedMembers final : public server::Extension,
                              public server::ApplyObserver,
                              public server::Job {
 public:
  // Older IDs are forgotten. This is also the limit of a list in messages.h.
  static constexpr size_t kMaxIds = 128;

  // Reads the file, and starts empty if it is missing or damaged. `env` must outlive this object.
  ReplacedMembers(Env* env, const server::DataPaths& paths);

  // Appends the IDs that are not in the list yet. The next Step or Stop saves them.
  void Add(const std::vector<MemberId>& ids);
  std::vector<MemberId> ids() const;

  void OnConfChange(const raftpb::ConfChange& change, server::Error error) override;
  using Extension::Step;
  TimePoint Step(TimePoint now) override;
  void Stop() override { Save(); }
  // Writes the list if it has changed. Logs a failure, and then returns false.
  bool Save();

 private:
  server::StateFile file_;
  std::vector<MemberId> saved_;  // Used only by Save.
  mutable absl::Mutex mutex_;
  std::vector<MemberId> ids_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace kvorum::join
