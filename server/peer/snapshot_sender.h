#pragma once
// SnapshotSenders uploads snapshots to other members. Each upload has its own thread, on which its
// source may block, and at most kMaxOutgoingSnapshots run at a time. The outcome of each upload,
// even a cancelled one, is reported to the handler once, unless the transport stops.
//
// Thread-safe. Follows etcd rafthttp/snapshot_sender.go.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <atomic>
#include <list>
#include <memory>
#include <thread>

#include "net/http/io_loop.h"
#include "raft/types.h"
#include "server/peer/handler.h"
#include "server/peer/peer_context.h"
#include "server/peer/peer_status.h"
#include "server/peer/url_picker.h"

namespace kvorum::server::peer {

class SnapshotSenders {
 public:
  explicit SnapshotSenders(const PeerContext* context) : context_(context) {}
  ~SnapshotSenders();  // Calls Stop().

  struct Job {
    raft::Message message;
    std::unique_ptr<SnapshotSource> source;
    std::shared_ptr<UrlPicker> picker;
    std::shared_ptr<PeerStatus> status;
  };
  // Starts an upload. Returns false, without notifying the handler, if too many are running, no
  // file descriptor or thread is available, or Stop was called.
  bool Start(Job job);
  // Cancels the uploads to `peer` without waiting for them.
  void Cancel(MemberId peer);
  // Cancels all uploads and joins their threads, which waits for any SnapshotSource::Read in
  // progress.
  void Stop();

 private:
  struct Task {
    MemberId to;
    std::shared_ptr<http::IoLoop> loop;
    std::atomic<bool> done = false;
    std::thread thread;
  };
  void JoinFinished() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const PeerContext* const context_;
  absl::Mutex mutex_;
  bool stopped_ ABSL_GUARDED_BY(mutex_) = false;
  std::list<Task> tasks_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace kvorum::server::peer
