#include "api/rpc/call.h"

#include "api/rpc/response_compressor.h"
#include "base/serialize.h"

namespace kvorum::api {

StreamCall::StreamCall(EventLoop* loop, std::shared_ptr<ServerStream> stream,
                       size_t max_request_bytes)
    : context(stream->context()),
      loop_(loop),
      stream_(std::move(stream)),
      max_request_bytes_(max_request_bytes) {
  stream_->Bind(loop);
  stream_->NotifyWhenOver(&done_);
}

// Failed reads are counted too, as in etcd. The last read of a stream always fails.
void StreamCall::OnRead(bool ok, ByteBuffer* bytes) {
  if (ok) Expand(context.encoding, max_request_bytes_, &received_);
  if (counts != nullptr) counts->OnReceived(ok ? received_.bytes.size() : 0);
  if (ok) *bytes = std::move(received_.bytes);
  received_request_ |= ok;
  closed_without_request_ = !received_request_ && !finished_ && !stream_->cancelled();
}

Progress StreamCall::StartWrite(ByteBuffer message, bool more_follows, Tag* tag) {
  if (message.size() > kMaxProtobufBytes) {
    Stop(CheckSendSize(message.size()));
    return Progress::kFailed;
  }
  if (compressor == nullptr || ResponseCompressor::CompressIfSmall(&message)) {
    return stream_->Write(std::move(message), more_follows, tag);
  }
  CompressAndWrite(std::move(message), more_follows, tag);
  return Progress::kPending;
}

// The handler waits for `tag`, which keeps this object alive.
Detached StreamCall::CompressAndWrite(ByteBuffer message, bool more_follows, Tag* tag) {
  const EventLoop::Hold hold(loop_);
  ByteBuffer compressed = co_await compressor->Compress(std::move(message), *stream_);
  co_await loop_->Switch();
  const Progress progress =
      finished_ ? Progress::kFailed : stream_->Write(std::move(compressed), more_follows, tag);
  if (progress != Progress::kPending) tag->Complete(progress == Progress::kDone);
}

void StreamCall::Finish(const grpc::Status& status) {
  if (std::exchange(finished_, true)) return;
  stream_->Finish(status);
}

void StreamCall::Stop(server::Error error) { Stop(ToStatus(error)); }

void StreamCall::Stop(grpc::Status status) {
  if (stopped_ || finished_) return;
  stopped_ = true;
  stop_status_ = std::move(status);
  Finish(stop_status_);
}

Detached StreamCall::StopAtDeadline() {
  const EventLoop::Hold hold(loop_);
  if (deadline() != TimePoint::max()) {
    // An RPC that has already expired stops before its handler can read a request.
    bool passed = SystemClock().Now() >= deadline();
    if (!passed) passed = co_await TimerAwaiter(&deadline_, loop_, deadline());
    if (passed) Stop(server::Error::kDeadlineExceeded);
  }
  deadline_over_.Set();  // May destroy *this.
}

Task<void> StreamCall::End(grpc::Status status) {
  Finish(FinalStatus(status));
  co_await Done();
  deadline_.Cancel();
  co_await deadline_over_.Wait();
}

}  // namespace kvorum::api
