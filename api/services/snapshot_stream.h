#pragma once
// SnapshotStream serves one Maintenance.Snapshot RPC. It sends the member's state as a bbolt file,
// followed by the file's SHA-256 as the last message.
//
// The file is generated one batch of messages ahead of the client. At most two batches are in
// memory, and HTTP/2 flow control provides the backpressure. Disk work runs on pool threads, and
// the rest on the stream's event loop. A disconnect or an expired deadline is noticed between
// planning steps and at each message.
//
// Follows etcd server/etcdserver/api/v3rpc/maintenance.go (Snapshot).

#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "api/rpc/authenticator.h"
#include "api/rpc/call.h"
#include "base/clock.h"
#include "base/sha256.h"
#include "server/server.h"

namespace kvorum::api {

inline constexpr size_t kSnapshotChunkBytes = 32 << 10;  // Payload of one message.
inline constexpr size_t kSnapshotBatchBytes = 16 * kSnapshotChunkBytes;

// Returns the interval between "taking too long" warnings for a transfer of `bytes`.
Duration SnapshotTimeout(uint64_t bytes);

class SnapshotStream {
 public:
  // The arguments must outlive this object.
  SnapshotStream(server::Server* server, const Authenticator* authenticator, StreamCall* call)
      : server_(*server), authenticator_(*authenticator), call_(*call), loop_(call->loop()) {}
  SnapshotStream(const SnapshotStream&) = delete;

  // Sends the snapshot and returns the stream's final status. Call it only once.
  Task<grpc::Status> Run();

 private:
  struct Batch {
    server::Error error = server::Error::kOk;
    std::vector<ByteBuffer> messages;
    bool last = false;  // True for the file's final batch.
  };

  Task<server::Error> OnLowPriorityPool(std::function<server::Error()> work);
  Task<server::Error> OpenFile();
  // Returns an error if `user`, who began the transfer, has lost the root role or the password.
  server::Error CheckUser(const server::AuthInfo& user) const;
  Task<server::Error> PlanFile();
  Task<server::Error> SendFile();
  Task<server::Error> SendBatches();
  Task<void> CloseFile();
  Detached StartBatch();
  server::Error FillBatch();
  ByteBuffer Message(Slice blob) const;
  Detached WarnWhileSlow();

  server::Server& server_;
  const Authenticator& authenticator_;
  StreamCall& call_;
  EventLoop& loop_;
  std::unique_ptr<server::DatabaseExport> file_;
  uint64_t total_bytes_ = 0;
  TimePoint began_;  // Start of the transfer.

  // State of the batch being generated. The pool thread owns it until batch_ready_ is set.
  uint64_t read_bytes_ = 0;
  Sha256 sum_;
  Batch batch_;
  std::optional<Signal> batch_ready_;

  Timer stall_timer_;
  bool transfer_over_ = false;
  Signal warner_over_;
};

}  // namespace kvorum::api
