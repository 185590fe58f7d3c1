#pragma once
// CheckpointInbox receives checkpoints from the leader (server/peer/checkpoint_format.md).
//
// The files are written to `member/checkpoint.tmp/`, and each is verified and synced as soon as it
// is complete. They outlive a broken connection, so that a later offer with the same origin
// continues where the transfer stopped. There is one such directory, and the latest offer owns it.
// It is removed after an error, after kIdleSteps without progress, when the member stops, and at
// startup.
//
// A complete checkpoint is adopted, loaded once as a test, and durably renamed to
// `member/checkpoint-<index>/`. Only then may Raft see the message, because from then on the WAL
// can depend on that directory (server/bootstrap/received_snapshot.h). The member's own backend is
// never touched here.
//
// Thread-safe. All methods may block, and the mutex is held during file operations. Step does not
// wait for the mutex.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "base/clock.h"
#include "base/files/env.h"
#include "base/status.h"
#include "mvcc/backend/directory/store_dir.h"
#include "server/datadir/data_paths.h"
#include "server/peer/handler.h"
#include "server/stages/job_stage.h"

namespace kvorum::server {

class CheckpointInbox final : public Job {
 public:
  static constexpr Duration kStepInterval = std::chrono::seconds(10);
  // Unused files are removed after this many steps. A deadline could pass while the whole process
  // is suspended, just before Raft takes the snapshot.
  static constexpr int kIdleSteps = 60;

  struct Deps {
    Env* env = nullptr;  // It must outlive the inbox.
    DataPaths paths;
    mvcc::StoreIdentity identity;
    uint64_t reserve_bytes = 0;  // Free space to leave for the WAL.
    // These return the member's Raft term and commit index.
    std::function<Term()> term;
    std::function<Index()> committed;
  };
  explicit CheckpointInbox(Deps deps) : deps_(std::move(deps)) {}

  // See peer::Handler::BeginCheckpoint. Earlier receivers return Aborted from now on. The inbox
  // must outlive the calls of the receiver.
  StatusOr<peer::CheckpointReception> Begin(const peer::CheckpointOffer& offer);
  // Ends the current transfer and removes its files.
  void Abandon();

  TimePoint Step(TimePoint now) override;

 private:
  class Receiver;
  struct StoredFile {
    uint64_t bytes = 0;
    uint64_t received = 0;  // If it equals `bytes`, the file is verified and synced.
  };
  struct Refusal {
    uint64_t origin = 0;
    Index index;
    Status status;
  };

  Status Write(uint64_t transfer, std::string_view bytes);
  Status Commit(uint64_t transfer);

  Index index() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    return offer_.message.snapshot->metadata.index;
  }
  // Returns false if Raft will ignore the offer's snapshot, or if its directory already exists.
  bool NeedsFiles() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  Status CheckTerm(const peer::CheckpointOffer& offer) const;
  Status CheckCurrent(uint64_t transfer) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  Status CheckSpace(uint64_t bytes) const;
  // Removes the stored files that the offer cannot reuse, and checks that the rest will fit.
  Status Prepare(bool same_origin) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  Status Append(std::string_view bytes) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  Status Verify() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  Status Publish() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void RemoveStoredFiles() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void RemoveUnused() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const Deps deps_;
  const std::string dir_ = deps_.paths.partial_checkpoint();

  absl::Mutex mutex_;
  uint64_t transfer_ ABSL_GUARDED_BY(mutex_) = 0;  // The number of the receiver that may write.
  peer::CheckpointOffer offer_ ABSL_GUARDED_BY(mutex_);
  bool has_dir_ ABSL_GUARDED_BY(mutex_) = false;
  std::map<std::string, StoredFile> stored_ ABSL_GUARDED_BY(mutex_);  // By name.
  size_t next_file_ ABSL_GUARDED_BY(mutex_) = 0;        // The offer's earlier files are complete.
  std::unique_ptr<File> file_ ABSL_GUARDED_BY(mutex_);  // That file, if it is open.
  int idle_steps_ ABSL_GUARDED_BY(mutex_) = 0;
  // An error in the middle of a request, which the sender may not have read. It is the response to
  // the sender's next offer.
  std::optional<Refusal> refusal_ ABSL_GUARDED_BY(mutex_);
  // The complete checkpoints above the commit index, each with the number of steps since its
  // message was last passed to Raft.
  std::map<Index, int> published_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace kvorum::server
