#pragma once
// RangeReader reads one Range in chunks that all reflect the revision of the first chunk.
//
// Only requests in key order without revision filters are chunked, which covers typical large range
// reads. Any other request is read as a single chunk. Later puts are invisible, because the
// revision is fixed. If that revision is compacted between chunks, Next returns kCompacted. The
// reader pins nothing in the store between chunks.
//
// Next blocks, so call it on the read pool. Not thread-safe.

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>

#include "base/clock.h"
#include "proto/rpc.pb.h"
#include "server/server.h"

namespace kvorum::server {

// Returns true if the request returns records in ascending key order, without filters or
// count_only.
bool IsPlainList(const etcdserverpb::RangeRequest& request);

class RangeReader {
 public:
  enum class Form {
    kWhole,
    kChunks,  // Chunked, and counted as one range in the metrics.
    kStream,  // Chunked, and each chunk counts as a range, like etcd's stream messages.
  };

  // `request` must be valid, and must not be count_only if it is chunked. `server` must outlive
  // this object.
  RangeReader(Server* server, etcdserverpb::RangeRequest request, Form form);
  RangeReader(const RangeReader&) = delete;
  ~RangeReader();

  // Reads the next chunk, of at most `max_rows` (at least 1) records if the read is chunked.
  // `chunk->more` is set if further records exist, even beyond the request's limit. REQUIRES:
  // !done().
  Error Next(int64_t max_rows, RangeResult* chunk);
  // Lets idle threads of the read pool read the next few chunks, of `max_rows` records each. Next
  // then returns those, whatever its own limit. It never waits for a thread that is busy elsewhere.
  // REQUIRES: Next has succeeded.
  void ReadAhead(int64_t max_rows);

  // Returns the size of the rows that are still to be read, or of at most `max_rows` of them if
  // that is positive and the read is chunked. See read_size.h for `max_keys`.
  std::optional<mvcc::RangeSize> Measure(int64_t max_rows, int64_t max_keys) const;

  Form form() const { return form_; }
  // Returns true if the range is exhausted or the request's limit is reached.
  bool done() const { return done_; }
  // Returns the number of records read so far.
  int64_t rows() const { return rows_; }
  // Returns `more`, `count` and the header's revision for the whole range. REQUIRES: done().
  etcdserverpb::RangeResponse Summary() const;

 private:
  struct Part;

  Error Read(int64_t max_rows, RangeResult* chunk);
  Error ReadChunk(int64_t max_rows, RangeResult* chunk);
  Error TakePart(RangeResult* chunk);
  void ResumeAfter(const RangeResult& chunk);
  bool limited() const { return limit_ > 0; }

  Server& server_;
  etcdserverpb::RangeRequest request_;  // The request for the next chunk.
  const Form form_;
  const int64_t limit_;
  bool started_ = false;
  bool done_ = false;
  int64_t rows_ = 0;
  int64_t count_ = 0;
  bool more_ = false;
  Revision revision_;
  std::optional<Duration> reading_;          // Total read time; unset before the first chunk.
  std::deque<std::shared_ptr<Part>> ahead_;  // The chunks that follow, in order.
  std::shared_ptr<int> tasks_;               // Each task in the read pool holds a reference.
};

}  // namespace kvorum::server
