#include "api/services/range_calls.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "api/rpc/await_server.h"
#include "base/serialize.h"

namespace kvorum::api {

using etcdserverpb::RangeRequest;
using etcdserverpb::RangeResponse;
using server::Error;

namespace {

// Chunk size of a unary range read. It is small relative to a large response, yet large enough to
// read records that are not stored in key order at the cost of a scan.
constexpr size_t kChunkBytes = 16 << 20;
// Contiguous records do not need a large chunk, and a small one stays in the CPU cache.
constexpr size_t kOrderedChunkBytes = 1 << 20;
// Records of this size share a block with few others, so a large chunk saves nothing. If they are
// scattered, each costs a lookup, and several threads read small chunks at once.
constexpr size_t kLargeRecordBytes = 4 << 10;
constexpr size_t kParallelChunkBytes = 2 << 20;
constexpr int64_t kFirstReadRows = 256;
constexpr int64_t kMaxReadRows = 32 << 10;
constexpr int64_t kReadGrowth = 4;
// Record limit of a stream's first message.
constexpr int64_t kFirstChunkRows = 10;

grpc::Status Unimplemented(const char* text) {
  return grpc::Status(grpc::StatusCode::UNIMPLEMENTED, text);
}

// Returns true if nearly all records have consecutive revisions, and so are adjacent on disk.
bool LieTogether(const std::vector<mvcc::Row>& rows) {
  constexpr size_t kRunRows = 32;  // A few SST blocks.
  size_t jumps = 0;
  for (size_t i = 1; i < rows.size(); ++i) {
    const int64_t step = rows[i].revision.main - rows[i - 1].revision.main;
    if (step != 0 && step != 1) ++jumps;
  }
  return jumps * kRunRows <= rows.size();
}

int64_t NextReadRows(const std::vector<mvcc::Row>& chunk, size_t bytes) {
  const int64_t rows = std::ssize(chunk);
  const size_t target = LieTogether(chunk) ? kOrderedChunkBytes : kChunkBytes;
  if (bytes < target / kReadGrowth) return std::min(rows * kReadGrowth, kMaxReadRows);
  return bytes > 2 * target ? std::max<int64_t>(rows / kReadGrowth, 1) : rows;
}

// The size that etcd compares with the target: the message of a read with the live revision,
// `more`, and as count the rows fetched, which is one more than those sent if there are more.
size_t ChunkBytes(const server::RangeResult& chunk) {
  RangeResponse head;
  head.mutable_header()->set_revision(chunk.revision.value());
  head.set_more(chunk.more);
  head.set_count(static_cast<int64_t>(chunk.kvs.size()) + (chunk.more ? 1 : 0));
  return head.ByteSizeLong() + RowBytes(chunk.kvs);
}

}  // namespace

grpc::Status CheckRangeStream(const RangeRequest& request) {
  const bool natural =
      request.sort_order() == RangeRequest::NONE ||
      (request.sort_order() == RangeRequest::ASCEND && request.sort_target() == RangeRequest::KEY);
  if (!natural) return Unimplemented("RangeStream does not support custom sort orders");
  if (request.min_mod_revision() != 0 || request.max_mod_revision() != 0 ||
      request.min_create_revision() != 0 || request.max_create_revision() != 0) {
    return Unimplemented("RangeStream does not support revision filters");
  }
  return grpc::Status::OK;
}

int64_t NextChunkRows(int64_t rows, size_t bytes, size_t target_bytes) {
  if (bytes < target_bytes / 2) return rows * 2;
  return bytes > target_bytes * 2 ? std::max<int64_t>(rows / 2, 1) : rows;
}

void RangeCalls::FillHeader(RangeResponse* response) const {
  interceptors_.FillHeaderWithoutRevision(response->mutable_header());
}

// Returns the fields other than the records, which only the last chunk carries.
RangeResponse RangeCalls::RestOf(const server::RangeReader& list) const {
  RangeResponse rest;
  if (!list.done()) return rest;
  rest = list.Summary();
  FillHeader(&rest);
  return rest;
}

// `reservation` is null for a response of at most kUnreservedBytes.
Reply RangeCalls::EncodeResult(server::RangeResult result,
                               ResponseBudget::Reservation* reservation) const {
  RangeResponse rest;
  rest.mutable_header()->set_revision(result.revision.value());
  rest.set_more(result.more);
  rest.set_count(result.count);
  FillHeader(&rest);
  Reply reply;
  reply.rows = std::ssize(result.kvs);
  reply.count = result.count;
  if (reservation == nullptr) {
    reply.bytes = EncodeRangeResponse(rest, result.kvs);
    return reply;
  }
  RangeEncoder encoder(reservation);
  encoder.Add(std::move(result.kvs));
  reply.bytes = encoder.RangeResponse(rest);
  if (reply.bytes.size() > kMaxProtobufBytes) return CheckSendSize(reply.bytes.size());
  reply.charged = true;
  return reply;
}

Task<Reply> RangeCalls::Range(UnaryCall& call, const RangeRequest& request) {
  server::RangeResult result;
  const std::optional<Error> error = server_.RangeInMemory(request, &result);
  if (error && *error != Error::kOk) co_return *error;
  if (error && RowBytes(result.kvs) <= size_t{kUnreservedBytes}) {
    co_return EncodeResult(std::move(result), nullptr);
  }
  if (error) {
    std::optional<Reply> cached = co_await EncodeCachedRows(call, &result);
    if (cached) co_return *std::move(cached);
    result.kvs.clear();  // A request must not pin rows while it waits.
  }
  if (!error && server_.RefusesDiskReads()) co_return Error::kDiskStalled;
  const bool plain = server::IsPlainList(request);
  const auto form = plain ? server::RangeReader::Form::kChunks : server::RangeReader::Form::kWhole;
  Reply reply = co_await RangeOnPool(call, request, form);
  // A compaction overtook the chunked read. A read of the current revision must not fail that way,
  // so it is repeated in one chunk.
  const bool overtaken = plain && request.revision() <= 0 &&
                         reply.status.error_code() == grpc::StatusCode::OUT_OF_RANGE;
  if (!overtaken) co_return reply;
  co_return co_await RangeOnPool(call, request, server::RangeReader::Form::kWhole);
}

// Returns nullopt if the budget has no memory for the rows now.
Task<std::optional<Reply>> RangeCalls::EncodeCachedRows(UnaryCall& call,
                                                        server::RangeResult* result) {
  mvcc::RangeSize size;
  size.rows = std::ssize(result->kvs);
  for (const mvcc::Row& row : result->kvs) size.bytes += static_cast<int64_t>(row.bytes.size());
  Admission admission(&server_, &budgets_, &call);
  if (!admission.TryReserve(size)) co_return std::nullopt;
  // Encoding a short read copies at most kSmallResponseBytes, because a large row is shared.
  if (!admission.is_short()) {
    const Error entered = co_await admission.EnterPool();
    if (entered != Error::kOk) co_return Reply(entered);
  }
  co_return EncodeResult(std::move(*result), &admission.reservation());
}

Task<Reply> RangeCalls::RangeOnPool(UnaryCall& call, const RangeRequest& request,
                                    server::RangeReader::Form form) {
  server::RangeReader list(&server_, request, form);
  Admission admission(&server_, &budgets_, &call);
  const Admission::Measure measure = [&list](int64_t keys) { return list.Measure(0, keys); };
  const auto encoding = form == server::RangeReader::Form::kChunks ? Admission::Encoding::kChunks
                                                                   : Admission::Encoding::kWhole;
  const Error admitted = co_await admission.Admit(measure, encoding);
  if (admitted != Error::kOk) co_return admitted;
  RangeEncoder encoder(&admission.reservation());
  int64_t rows = kFirstReadRows;
  while (!list.done()) {
    server::RangeResult chunk;
    const Error error = list.Next(rows, &chunk);
    if (error != Error::kOk) co_return error;
    const size_t bytes = RowBytes(chunk.kvs);
    if (bytes + encoder.row_bytes() > kMaxProtobufBytes) {
      co_return CheckSendSize(bytes + encoder.row_bytes());
    }
    rows = NextReadRows(chunk.kvs, bytes);
    if (bytes > chunk.kvs.size() * kLargeRecordBytes && !LieTogether(chunk.kvs)) {
      list.ReadAhead(static_cast<int64_t>(kParallelChunkBytes * chunk.kvs.size() / bytes) + 1);
    }
    encoder.Add(std::move(chunk.kvs));
  }
  const RangeResponse rest = RestOf(list);
  Reply reply = encoder.RangeResponse(rest);
  reply.charged = true;
  reply.rows = list.rows();
  reply.count = rest.count();
  co_return reply;
}

// Produces a stream's messages, reading one ahead of the message being sent. It runs on the event
// loop, except for the reads.
class RangeCalls::ChunkReader {
 public:
  ChunkReader(RangeCalls* calls, StreamCall* call, const RangeRequest& request)
      : calls_(*calls),
        call_(*call),
        loop_(call->loop()),
        list_(&calls->server_, request, FormOf(request)),
        target_bytes_(calls->server_.config().max_request_bytes) {}
  ChunkReader(const ChunkReader&) = delete;

  // Starts reading the next message. REQUIRES: !done(). The caller must await Ready() before it
  // uses or destroys this object.
  Detached Start() {
    const EventLoop::Hold hold(&loop_);
    ready_.emplace();
    status_ = co_await AdmitAndRead();
    co_await loop_.Switch();
    ready_->Set();  // May destroy *this.
  }
  Signal::Awaiter Ready() { return ready_->Wait(); }

  // These refer to the message that is ready.
  const grpc::Status& status() const { return status_; }
  ByteBuffer Take() { return std::move(chunk_); }
  bool done() const { return list_.done(); }

 private:
  // A sort target without an order means ascending, which needs the whole range and so a single
  // message. etcd sorts each message separately and then sends some records twice.
  static server::RangeReader::Form FormOf(const RangeRequest& request) {
    return server::IsPlainList(request) ? server::RangeReader::Form::kStream
                                        : server::RangeReader::Form::kWhole;
  }
  // Reserves memory for the next message. A chunk shrinks until it fits or is a short read, instead
  // of waiting: the client's share may be held by streams that it reads only after this one.
  Task<Error> ReserveChunk(Admission& admission) {
    const Admission::Measure measure = [this](int64_t keys) { return list_.Measure(rows_, keys); };
    if (list_.form() != server::RangeReader::Form::kStream) {
      co_return co_await admission.Reserve(measure, Admission::Encoding::kWhole);
    }
    for (; rows_ > 1; rows_ /= 2) {
      const Error error =
          co_await admission.Reserve(measure, Admission::Encoding::kChunk, TimePoint::min());
      if (error != Error::kTooManyRequests) co_return error;
      admission.reservation().Release();
    }
    co_return co_await admission.Reserve(measure, Admission::Encoding::kChunk);
  }
  // Returns on any thread.
  Task<grpc::Status> AdmitAndRead() {
    if (calls_.server_.RefusesDiskReads()) co_return ToStatus(Error::kDiskStalled);
    Admission admission(&calls_.server_, &calls_.budgets_, &call_);
    Error error = co_await ReserveChunk(admission);
    if (error == Error::kOk) error = co_await admission.EnterPool();
    server::RangeResult chunk;
    if (error == Error::kOk) error = list_.Next(rows_, &chunk);
    if (error != Error::kOk) co_return ToStatus(error);
    const size_t bytes = RowBytes(chunk.kvs);
    if (bytes > kMaxProtobufBytes) co_return CheckSendSize(bytes);
    rows_ = NextChunkRows(rows_, ChunkBytes(chunk), target_bytes_);
    RangeEncoder encoder(&admission.reservation());
    encoder.Add(std::move(chunk.kvs));
    chunk_ = encoder.RangeStreamResponse(calls_.RestOf(list_));
    co_return grpc::Status::OK;
  }

  RangeCalls& calls_;
  StreamCall& call_;
  EventLoop& loop_;
  server::RangeReader list_;
  const size_t target_bytes_;
  int64_t rows_ = kFirstChunkRows;
  grpc::Status status_;
  ByteBuffer chunk_;
  std::optional<Signal> ready_;
};

Task<grpc::Status> RangeCalls::RangeStream(StreamCall& call, RangeRequest request,
                                           const std::function<Error()>& recheck) {
  ChunkReader reader(this, &call, request);
  reader.Start();
  for (;;) {
    co_await reader.Ready();
    if (!reader.status().ok()) co_return reader.status();
    if (const Error denied = recheck(); denied != Error::kOk) co_return ToStatus(denied);
    ByteBuffer chunk = reader.Take();
    const bool last = reader.done();
    call.observed.Notify(&RpcObserver::OnRangeDone, request.key(), chunk.size(), last);
    if (!last) reader.Start();
    const bool written = co_await call.Write(&chunk);
    if (written && !last) continue;
    if (!last) co_await reader.Ready();
    co_return written ? grpc::Status::OK : ToStatus(Error::kContextCanceled);
  }
}

}  // namespace kvorum::api
