#pragma once
// SnapshotSenders uploads snapshots to other members, as a bbolt file or as a checkpoint. Each
// upload has its own thread, on which its source may block, and at most kMaxOutgoingSnapshots run
// at a time. The outcome of each upload, even a cancelled one, is reported once, unless the
// transport stops.
//
// Thread-safe. Follows etcd rafthttp/snapshot_sender.go.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <atomic>
#include <cstdint>
#include <functional>
#include <list>
#include <memory>
#include <thread>

#include "raft/types.h"
#include "server/peer/checkpoint.h"
#include "server/peer/handler.h"
#include "server/peer/link/peer_context.h"
#include "server/peer/link/peer_status.h"
#include "server/peer/link/url_picker.h"
#include "server/peer/snapshots/http_upload.h"
#include "server/peer/snapshots/send_rate.h"

namespace kvorum::server::peer {

class SnapshotSenders {
 public:
  // `bytes_per_second` limits all uploads together; 0 is unlimited.
  SnapshotSenders(const PeerContext* context, uint64_t bytes_per_second)
      : context_(context), rate_(bytes_per_second) {}
  ~SnapshotSenders();  // Calls Stop().

  struct Recipient {
    MemberId id;
    std::shared_ptr<UrlPicker> picker;
    std::shared_ptr<PeerStatus> status;
  };
  // These start an upload. They return false, and report nothing, if too many are running, no
  // thread is available, or Stop was called.
  //
  // The outcome goes to Handler::OnSnapshotSent.
  bool StartBbolt(const Recipient& to, raft::Message message,
                  std::unique_ptr<SnapshotSource> source);
  // The outcome goes to `done`, after `source` has been destroyed.
  bool StartCheckpoint(const Recipient& to, std::unique_ptr<CheckpointSource> source,
                       CheckpointDone done);
  // Cancels the uploads to `peer` without waiting for them.
  void Cancel(MemberId peer);
  // Cancels all uploads and joins their threads, which waits for any call of a source in progress.
  void Stop();

 private:
  struct Task {
    MemberId to;
    std::unique_ptr<HttpUpload> channel;
    std::atomic<bool> done = false;
    std::thread thread;
  };
  bool Start(const Recipient& to, std::function<void(HttpUpload&)> upload);
  void JoinFinished() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const PeerContext* const context_;
  SendRate rate_;
  absl::Mutex mutex_;
  bool stopped_ ABSL_GUARDED_BY(mutex_) = false;
  std::list<Task> tasks_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace kvorum::server::peer
