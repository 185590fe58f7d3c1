#pragma once
// ResponseCompressor: gzip compression of gRPC responses, off the event loops.
//
// Small messages are compressed inline. Larger ones are compressed on a dedicated pool, one chunk
// per task, so that a long range read delays neither other clients' responses nor the read pool.
//
// Thread-safe. It must outlive the coroutines that use it.

#include <cstddef>

#include "api/async/task.h"
#include "api/transport/server_stream.h"
#include "api/wire/byte_buffer.h"
#include "base/threads/worker_pool.h"

namespace kvorum::api {

class ResponseCompressor {
 public:
  // Largest message that is compressed inline.
  static constexpr size_t kInlineBytes = 4 << 10;

  ResponseCompressor();

  // Compresses a small message in place. Returns false, and does nothing, for a larger one.
  static bool CompressIfSmall(ByteBuffer* message);

  // Returns the message to send, and resumes on any thread. The message stays uncompressed, which
  // gRPC permits, if it is empty, too large for its compressed length to be sure to fit, or the
  // pool is full. The result is empty if `stream` is cancelled meanwhile.
  //
  // The result keeps the slices of a large `message` alive until their compressed form has been
  // sent, so they remain charged to the response budget.
  Task<ByteBuffer> Compress(ByteBuffer message, const ServerStream& stream);

 private:
  WorkerPool pool_;
};

}  // namespace kvorum::api
