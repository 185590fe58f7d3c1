#pragma once
// The interfaces for a snapshot in the checkpoint format, in which one kvorum member sends the
// files of its backend to another. checkpoint_format.md describes the requests.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "base/status.h"
#include "raft/types.h"

namespace kvorum::server::peer {

struct CheckpointOffer {
  struct File {
    std::string name;
    uint64_t bytes = 0;
    uint64_t offset = 0;  // The first byte that is sent. The recipient has the earlier ones.
  };

  raft::Message message;  // Of type kSnap, with a snapshot.
  // Identifies the sender's open backend. Within one origin, the name of an SST file determines its
  // contents.
  uint64_t origin = 0;
  std::vector<File> files;
};

// Supplies an outgoing checkpoint. All calls come from one thread and may block. Both methods
// return Aborted if the recipient could no longer use the snapshot.
class CheckpointSource {
 public:
  virtual ~CheckpointSource() = default;
  // Takes the checkpoint. Called at most once, when the recipient is known to accept the format.
  virtual StatusOr<CheckpointOffer> Open() = 0;
  // Returns between 1 and `max_bytes` bytes of the offer's file number `file`. REQUIRES: `offset`
  // is less than its size.
  virtual StatusOr<std::string> Read(size_t file, uint64_t offset, size_t max_bytes) = 0;
};

struct CheckpointResult {
  enum class Kind {
    kSent,
    kFailed,       // Nothing was gained, for a reason that would affect a bbolt file too.
    kInterrupted,  // The recipient may have kept a part, or this member is no longer the leader.
    kNoSpace,      // The recipient lacks disk space.
    kUnsupported,  // The recipient is etcd or an earlier release.
    kUnreadable,   // This member could not take or read the checkpoint.
    kRejected,     // The recipient could not store or verify the checkpoint.
  };
  Kind kind = Kind::kFailed;
  Status error = absl::OkStatus();
  uint64_t total_bytes = 0;  // The size of the checkpoint, if one was taken.
  uint64_t sent_bytes = 0;
};
using CheckpointDone = std::function<void(const CheckpointResult&)>;

}  // namespace kvorum::server::peer
