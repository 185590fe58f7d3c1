#include "api/http/http2_exchange.h"

#include <absl/strings/ascii.h>
#include <nghttp2/nghttp2.h>

#include <algorithm>
#include <cstring>
#include <utility>
#include <vector>

#include <boost/asio/dispatch.hpp>
#include <boost/asio/post.hpp>

#include "base/check.h"

namespace kvorum::api {
namespace {

// The highest charge for one response, so that a large download cannot exhaust the connection's
// budget. The gateway limits the total size of its large responses.
constexpr size_t kMaxResponseCharge = 256 << 10;
// Responses up to this size, such as those of puts and keepalives, are sent even above the budget.
constexpr size_t kSmallHttp2ResponseBytes = 1 << 10;

// nghttp2 copies the name and the value when the field is submitted.
nghttp2_nv HeaderField(std::string_view name, std::string_view value) {
  nghttp2_nv field = {};
  field.name = reinterpret_cast<uint8_t*>(const_cast<char*>(name.data()));
  field.namelen = name.size();
  field.value = reinterpret_cast<uint8_t*>(const_cast<char*>(value.data()));
  field.valuelen = value.size();
  return field;
}

}  // namespace

// ---- The connection's side ----------------------------------------------------------------------

Http2Exchange::Http2Exchange(std::shared_ptr<Http2Requests> requests, int32_t stream,
                             http::Request request, size_t charged)
    : requests_(std::move(requests)),
      stream_(stream),
      request_(std::move(request)),
      expects_continue_(http::ExpectsContinue(request_)),
      charged_(charged) {}

Http2Exchange::~Http2Exchange() { CHECK(ended_) << "the HTTP exchange was not finished"; }

bool Http2Exchange::AddBody(std::string_view bytes) {
  if (!requests_->budget().Take(bytes.size())) return false;
  absl::MutexLock lock(&mutex_);
  body_ += bytes;
  Wake();
  return true;
}

void Http2Exchange::EndBody() {
  absl::MutexLock lock(&mutex_);
  body_end_ = true;
  Wake();
}

void Http2Exchange::Close() {
  absl::MutexLock lock(&mutex_);
  closed_ = true;
  Wake();
}

ssize_t Http2Exchange::TakeOutput(uint8_t* into, size_t size, uint32_t* flags) {
  absl::MutexLock lock(&mutex_);
  const size_t n = std::min(size, output_.size() - output_at_);
  std::memcpy(into, output_.data() + output_at_, n);
  output_at_ += n;
  if (output_at_ < output_.size()) return static_cast<ssize_t>(n);
  if (output_end_) {
    *flags |= NGHTTP2_DATA_FLAG_EOF;
  } else if (n == 0) {
    return NGHTTP2_ERR_DEFERRED;
  } else {
    Wake();
  }
  std::string().swap(output_);
  output_at_ = 0;
  return static_cast<ssize_t>(n);
}

bool Http2Exchange::closed() const {
  absl::MutexLock lock(&mutex_);
  return closed_;
}

void Http2Exchange::Wake() {
  if (std::exchange(poll_posted_, true)) return;
  boost::asio::post(requests_->executor(), [self = shared_from_this()] {
    {
      absl::MutexLock lock(&self->mutex_);
      self->poll_posted_ = false;
    }
    self->Poll();
  });
}

// ---- The handler's side -------------------------------------------------------------------------

void Http2Exchange::OnLoop(std::function<void()> work) {
  boost::asio::dispatch(requests_->executor(),
                        [self = shared_from_this(), work = std::move(work)] { work(); });
}

void Http2Exchange::Poll() {
  DeliverBody();
  bool closed = false;
  bool framed = false;
  {
    absl::MutexLock lock(&mutex_);
    closed = closed_;
    framed = output_.empty();
  }
  if (on_sent_ && (framed || closed)) {
    std::exchange(on_sent_, nullptr)(closed ? absl::UnavailableError("http2: stream closed")
                                            : absl::OkStatus());
  }
  if (!closed) return;
  if (!ended_ && on_gone_) std::exchange(on_gone_, nullptr)();
  if (ended_) Finish();
}

void Http2Exchange::ReadBody(std::function<void(http::BodyChunk)> done) {
  OnLoop([this, done = std::move(done)]() mutable {
    CHECK(!on_chunk_) << "a read is already pending";
    on_chunk_ = std::move(done);
    if (std::exchange(expects_continue_, false) && !headers_sent_) {
      requests_->WithSession(stream_, [this](nghttp2_session* session) {
        const nghttp2_nv status = HeaderField(":status", "100");
        nghttp2_submit_headers(session, NGHTTP2_FLAG_NONE, stream_, nullptr, &status, 1, nullptr);
      });
    }
    DeliverBody();
  });
}

void Http2Exchange::DeliverBody() {
  using State = http::BodyChunk::State;
  if (!on_chunk_) return;
  http::BodyChunk chunk;
  if (!ended_) {
    absl::MutexLock lock(&mutex_);
    if (body_.empty() && !body_end_ && !closed_) return;
    chunk.bytes = body_.substr(0, http::kChunkBytes);
    body_.erase(0, chunk.bytes.size());
    chunk.state = State::kMore;
    if (body_.empty()) {
      body_.shrink_to_fit();
      if (body_end_ || closed_) chunk.state = body_end_ ? State::kEnd : State::kBroken;
    }
  }
  requests_->budget().GiveBack(chunk.bytes.size());
  if (!chunk.bytes.empty()) {
    requests_->WithSession(
        stream_, [&](nghttp2_session*) { requests_->OnBodyRead(stream_, chunk.bytes.size()); });
  }
  std::exchange(on_chunk_, nullptr)(std::move(chunk));
}

void Http2Exchange::OnGone(std::function<void()> gone) {
  OnLoop([this, gone = std::move(gone)]() mutable {
    on_gone_ = std::move(gone);
    Poll();
  });
}

void Http2Exchange::AddHeaders(const http::Headers& headers) {
  common_headers_.insert(common_headers_.end(), headers.begin(), headers.end());
}

void Http2Exchange::Respond(http::Reply reply) {
  OnLoop([this, reply = std::move(reply)]() mutable {
    const size_t charge = std::min(reply.body.size(), kMaxResponseCharge);
    if (charge <= kSmallHttp2ResponseBytes) {
      requests_->budget().Add(charge);
      charged_ += charge;
    } else if (requests_->budget().Take(charge)) {
      charged_ += charge;
    } else {
      // Status 429 would tell the client that the request was not executed.
      reply = http::TextReply(503,
                              "the request was executed, but its response was discarded because "
                              "the connection has too many unread responses");
    }
    status_ = reply.status;
    headers_ = std::move(reply.headers);
    // The length in a 304 response would have to be that of the cached body.
    if (status_ != 304) headers_.emplace_back("Content-Length", std::to_string(reply.body.size()));
    charge_ = std::move(reply.charge);
    Send(std::move(reply.body), /*last=*/true);
  });
}

void Http2Exchange::StartResponse(int status, http::Headers headers) {
  OnLoop([this, status, headers = std::move(headers)]() mutable {
    status_ = status;
    headers_ = std::move(headers);
  });
}

void Http2Exchange::Write(std::string bytes, std::function<void(Status)> done) {
  OnLoop([this, bytes = std::move(bytes), done = std::move(done)]() mutable {
    CHECK(!on_sent_) << "a write is already pending";
    on_sent_ = std::move(done);
    Send(std::move(bytes), /*last=*/false);
  });
}

void Http2Exchange::End() {
  OnLoop([this] {
    // A response that is cut short must not look complete. Other streams are not affected.
    if (on_sent_) {
      requests_->WithSession(
          stream_, [this](nghttp2_session*) { requests_->Reset(stream_, NGHTTP2_CANCEL); });
    }
    Send("", /*last=*/true);
  });
}

void Http2Exchange::Send(std::string bytes, bool last) {
  CHECK(!ended_) << "the HTTP exchange is already finished";
  ended_ = last;
  if (last) on_gone_ = nullptr;
  if (request_.method == "HEAD") bytes.clear();
  const bool has_body = !last || !bytes.empty();
  {
    absl::MutexLock lock(&mutex_);
    if (!bytes.empty()) output_ = std::move(bytes);
    output_end_ = last;
    Wake();
  }
  requests_->WithSession(stream_, [&](nghttp2_session* session) {
    if (std::exchange(headers_sent_, true)) {
      nghttp2_session_resume_data(session, stream_);
    } else {
      requests_->OnResponseBegin(stream_);
      SubmitHeaders(session, has_body);
    }
  });
}

void Http2Exchange::SubmitHeaders(nghttp2_session* session, bool has_body) {
  http::Headers all = {{":status", std::to_string(status_)}};
  all.insert(all.end(), common_headers_.begin(), common_headers_.end());
  all.insert(all.end(), headers_.begin(), headers_.end());
  all.emplace_back("Date", http::DateNow());
  std::vector<nghttp2_nv> fields;
  for (auto& [name, value] : all) {
    absl::AsciiStrToLower(&name);
    if (name == "connection") continue;  // It would make an HTTP/2 response malformed.
    value = http::OneLine(std::move(value));
    fields.push_back(HeaderField(name, value));
  }
  nghttp2_data_provider body = {};
  body.source.ptr = requests_.get();
  body.read_callback = [](nghttp2_session*, int32_t stream, uint8_t* into, size_t size,
                          uint32_t* flags, nghttp2_data_source* source, void*) -> ssize_t {
    Http2Exchange* const exchange = static_cast<Http2Requests*>(source->ptr)->Find(stream);
    if (exchange == nullptr) return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
    return exchange->TakeOutput(into, size, flags);
  };
  nghttp2_submit_response(session, stream_, fields.data(), fields.size(),
                          has_body ? &body : nullptr);
}

void Http2Exchange::Finish() {
  if (std::exchange(finished_, true)) return;
  {
    absl::MutexLock lock(&mutex_);
    requests_->budget().GiveBack(charged_ + body_.size());
    std::string().swap(body_);
    std::string().swap(output_);
  }
  charge_ = nullptr;
  requests_->server().EndExchange();
}

}  // namespace kvorum::api
