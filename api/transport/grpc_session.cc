#include "api/transport/grpc_session.h"

#include <nghttp2/nghttp2.h>

#include <algorithm>
#include <bit>
#include <iterator>
#include <limits>
#include <utility>

#include "api/transport/grpc_headers.h"
#include "api/transport/http2_frames.h"
#include "api/wire/errors.h"
#include "api/wire/response_budget.h"
#include "api/wire/wire.h"
#include "base/check.h"
#include "base/go/go_quote.h"
#include "base/strings.h"

namespace kvorum::api {

using grpc::StatusCode;

namespace {

constexpr size_t kFieldOverheadBytes = 32;  // as RFC 9113 counts them
constexpr size_t kSettingsInFrame = 32;
constexpr size_t kContinuations = kMaxHeaderListBytes >> 14;  // Frames of the default size.
constexpr size_t kMaxQueuedAcks = 1000;                       // Queued ACKs of pings and settings.
// The window for all streams together. Each stream is also bounded by its own window.
constexpr int32_t kConnectionWindowBytes = 1 << 30;
constexpr size_t kFirstStreamWindowBytes = NGHTTP2_INITIAL_WINDOW_SIZE;
constexpr size_t kMaxStreamWindowBytes = 16 << 20;  // as in grpc-go
// Messages up to the size of a frame bypass the memory limit, however they are split.
constexpr size_t kSmallMessageBytes = 16 << 10;
// Limit on RST_STREAM frames for rejected streams that wait for the client to read.
constexpr size_t kMaxQueuedRejections = 10000;
// Maximum number of streams per connection that are reset for protocol violations.
constexpr int kFaults = 100;
// The least that a stream is charged to the budget of calls. It covers headers up to this size.
constexpr size_t kStreamCostBytes = 4 << 10;
constexpr int kMaxPingStrikes = 2;
constexpr Duration kPingIntervalWithoutCalls = std::chrono::hours(2);
constexpr uint8_t kPrefixBytes = 5;

constexpr int kBadRequest = 400;
constexpr int kMethodNotAllowed = 405;
constexpr int kUnsupportedMediaType = 415;

// `name` must have static storage duration, and so must `value` unless `copied` is set.
nghttp2_nv Field(std::string_view name, std::string_view value, bool copied = false) {
  nghttp2_nv field = {};
  field.name = reinterpret_cast<uint8_t*>(const_cast<char*>(name.data()));
  field.namelen = name.size();
  field.value = reinterpret_cast<uint8_t*>(const_cast<char*>(value.data()));
  field.valuelen = value.size();
  field.flags = copied ? NGHTTP2_NV_FLAG_NO_COPY_NAME
                       : NGHTTP2_NV_FLAG_NO_COPY_NAME | NGHTTP2_NV_FLAG_NO_COPY_VALUE;
  return field;
}

const nghttp2_nv kContentType = Field("content-type", "application/grpc");

// Builds the fields that every response starts with.
absl::InlinedVector<nghttp2_nv, 5> ResponseHeaders(const CallContext& call) {
  absl::InlinedVector<nghttp2_nv, 5> fields = {Field(":status", "200"), kContentType};
  if (!call.encoding.empty()) {
    fields.push_back(Field("grpc-accept-encoding", "identity,deflate,gzip"));
  }
  return fields;
}

void AppendBigEndian(size_t number, int bytes, std::string* out) {
  while (bytes-- > 0) *out += static_cast<char>(number >> (8 * bytes));
}

// Returns a SETTINGS frame that advertises the limit on concurrent streams; 0 means unlimited.
std::string ServerPreface(uint32_t max_concurrent_streams) {
  std::string payload;
  if (max_concurrent_streams > 0) {
    AppendBigEndian(NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS, 2, &payload);
    AppendBigEndian(max_concurrent_streams, 4, &payload);
  }
  std::string frame;
  AppendBigEndian(payload.size(), 3, &frame);
  AppendBigEndian(NGHTTP2_SETTINGS, 1, &frame);
  AppendBigEndian(0, 5, &frame);  // flags and stream ID
  return frame + payload;
}

nghttp2_nv StatusField(StatusCode code) {
  static constexpr std::string_view kNumbers[] = {"0", "1",  "2",  "3",  "4",  "5",  "6",  "7", "8",
                                                  "9", "10", "11", "12", "13", "14", "15", "16"};
  const auto number = static_cast<size_t>(code);
  return Field("grpc-status", kNumbers[number < std::size(kNumbers) ? number : 2]);
}

GrpcStream* StreamOf(nghttp2_session* session, int32_t id) {
  return static_cast<GrpcStream*>(nghttp2_session_get_stream_user_data(session, id));
}

// Returns whether a complete HEADERS frame is a valid start or end of a request (RFC 9113, 8.1).
bool IsWellFormed(const nghttp2_frame* frame, const HeaderValidator& fields) {
  if (IsRequestHeaders(frame)) return fields.IsValidRequest();
  return EndsStream(frame) && fields.IsValidTrailers();
}

// Clients cancel calls all the time, so resets are not counted: a call that has not begun costs
// next to nothing. HeaderValidator replaces nghttp2's checks of HTTP messages, which reject the
// authority that older etcd clients send: "#initially=[127.0.0.1:2379]".
nghttp2_option* NewOptions() {
  nghttp2_option* options = nullptr;
  CHECK(nghttp2_option_new(&options) == 0);
  nghttp2_option_set_no_auto_window_update(options, 1);
  nghttp2_option_set_no_auto_ping_ack(options, 1);
  nghttp2_option_set_no_closed_streams(options, 1);
  nghttp2_option_set_no_http_messaging(options, 1);
  nghttp2_option_set_max_outbound_ack(options, kMaxQueuedAcks);
  nghttp2_option_set_max_settings(options, kSettingsInFrame);
  nghttp2_option_set_max_continuations(options, kContinuations);
  nghttp2_option_set_stream_reset_rate_limit(options, std::numeric_limits<uint64_t>::max(), 1);
  return options;
}

}  // namespace

// nghttp2's callbacks, which return 0 to continue. A stream without user data is closed.
struct GrpcSession::Callbacks {
  static GrpcSession& Self(void* self) { return *static_cast<GrpcSession*>(self); }

  static int OnBeginHeaders(nghttp2_session* nghttp2, const nghttp2_frame* frame, void* self) {
    GrpcSession& session = Self(self);
    session.head_ = RequestHeaders();
    if (!IsRequestHeaders(frame)) return 0;
    const int32_t id = frame->hd.stream_id;
    const uint32_t limit = session.options_.max_concurrent_streams;
    if (id > session.last_stream_ || (limit > 0 && session.open_streams_ >= limit) ||
        !session.options_.calls->TakeShare(kStreamCostBytes, session.call_budget_bytes())) {
      session.RejectStream(id, NGHTTP2_REFUSED_STREAM);
      return 0;
    }
    if (session.http_ != nullptr) session.http_->OnHeadersBegin();
    std::shared_ptr<GrpcStream> stream = session.events_.NewStream();
    stream->id_ = id;
    stream->cost_ = kStreamCostBytes;
    stream->calls_ = session.options_.calls;
    nghttp2_session_set_stream_user_data(nghttp2, id, stream.get());
    session.streams_.push_back(*stream);
    GrpcStream& added = *stream;
    added.self_ = std::move(stream);
    ++session.open_streams_;
    return 0;
  }
  static int OnField(nghttp2_session* nghttp2, const nghttp2_frame* frame, const uint8_t* name,
                     size_t name_size, const uint8_t* value, size_t value_size, uint8_t,
                     void* self) {
    GrpcStream* const stream = StreamOf(nghttp2, frame->hd.stream_id);
    if (stream == nullptr) return 0;
    Self(self).head_.validator.Add(ViewOf(name, name_size), ViewOf(value, value_size));
    if (!IsRequestHeaders(frame)) return 0;  // Trailers are only validated.
    const bool continues =
        Self(self).AddField(stream, ViewOf(name, name_size), ViewOf(value, value_size));
    return continues ? 0 : NGHTTP2_ERR_CALLBACK_FAILURE;
  }
  static int OnFrame(nghttp2_session* nghttp2, const nghttp2_frame* frame, void* self) {
    GrpcSession& session = Self(self);
    if (frame->hd.type == NGHTTP2_SETTINGS) session.preface_received_ = true;
    if (frame->hd.type == NGHTTP2_PING && (frame->hd.flags & NGHTTP2_FLAG_ACK) == 0) {
      session.ReceivePing(frame->ping.opaque_data);
    }
    if (AcknowledgesShutdownPing(frame)) session.GoAway();
    if (frame->hd.stream_id == 0) return 0;
    GrpcStream* const stream = StreamOf(nghttp2, frame->hd.stream_id);
    if (stream == nullptr) return 0;
    if (IsRequestHeaders(frame) && !session.ChargeHeaders(stream)) {
      session.RejectStream(stream->id_, NGHTTP2_REFUSED_STREAM);
      session.Close(stream);  // frees the headers, even if the client does not read the reset
      return 0;
    }
    if (frame->hd.type == NGHTTP2_HEADERS && !IsWellFormed(frame, session.head_.validator)) {
      stream->ignores_rest_ = true;
      session.RejectStream(frame->hd.stream_id, NGHTTP2_PROTOCOL_ERROR);
      return 0;
    }
    if (IsRequestHeaders(frame)) session.FinishHeaders(stream);
    if (EndsStream(frame)) session.HalfClose(stream);
    return 0;
  }
  static int OnData(nghttp2_session* nghttp2, uint8_t, int32_t id, const uint8_t* bytes,
                    size_t size, void* self) {
    GrpcStream* const stream = StreamOf(nghttp2, id);
    if (stream == nullptr || !stream->is_http_) nghttp2_session_consume_connection(nghttp2, size);
    if (stream != nullptr) Self(self).ReceiveData(stream, ViewOf(bytes, size));
    return 0;
  }
  static int OnClose(nghttp2_session* nghttp2, int32_t id, uint32_t, void* self) {
    if (GrpcStream* const stream = StreamOf(nghttp2, id)) Self(self).Close(stream);
    return 0;
  }
  static int OnSent(nghttp2_session* nghttp2, const nghttp2_frame* frame, void* self) {
    GrpcSession& session = Self(self);
    if (ReportsProtocolError(frame) && ++session.faults_ > kFaults) {
      session.End("the client repeatedly violates the HTTP/2 protocol", NGHTTP2_ENHANCE_YOUR_CALM);
      return 0;
    }
    if (frame->hd.type == NGHTTP2_HEADERS || frame->hd.type == NGHTTP2_DATA) {
      session.sent_since_ping_ = true;
    }
    const GrpcStream* const ended =
        EndsStream(frame) ? StreamOf(nghttp2, frame->hd.stream_id) : nullptr;
    const bool drains = ended && ended->is_http_ && session.http_->OnResponseEnd(ended->id_);
    if (!drains) StopReadingAfter(frame, nghttp2);
    PingAfterShutdownNotice(frame, nghttp2);
    return 0;
  }
  // Returns the size of the next DATA frame. WriteData then appends its payload.
  static ssize_t SizeData(nghttp2_session* nghttp2, int32_t id, uint8_t*, size_t max_bytes,
                          uint32_t* flags, nghttp2_data_source*, void* self) {
    GrpcStream* const found = StreamOf(nghttp2, id);
    if (found == nullptr) return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
    GrpcStream& stream = *found;
    const size_t size = std::min(max_bytes, stream.outgoing_bytes_);
    if (size == 0) {
      stream.deferred_ = true;
      return NGHTTP2_ERR_DEFERRED;
    }
    *flags |= NGHTTP2_DATA_FLAG_NO_COPY;
    if (stream.has_status_ && size == stream.outgoing_bytes_) {
      *flags |= NGHTTP2_DATA_FLAG_EOF | NGHTTP2_DATA_FLAG_NO_END_STREAM;
      Self(self).SubmitTrailers(&stream);
    }
    return static_cast<ssize_t>(size);
  }
  static int WriteData(nghttp2_session* nghttp2, nghttp2_frame* frame, const uint8_t* head,
                       size_t size, nghttp2_data_source*, void* self) {
    constexpr size_t kFrameHeaderBytes = 9;
    GrpcSession& session = Self(self);
    session.out_->Append(ViewOf(head, kFrameHeaderBytes));
    session.TakeOutgoing(StreamOf(nghttp2, frame->hd.stream_id), size);
    return 0;
  }
  static nghttp2_session_callbacks* New() {
    nghttp2_session_callbacks* callbacks = nullptr;
    CHECK(nghttp2_session_callbacks_new(&callbacks) == 0);
    nghttp2_session_callbacks_set_on_begin_headers_callback(callbacks, OnBeginHeaders);
    nghttp2_session_callbacks_set_on_header_callback(callbacks, OnField);
    nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks, OnFrame);
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, OnData);
    nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, OnClose);
    nghttp2_session_callbacks_set_on_frame_send_callback(callbacks, OnSent);
    nghttp2_session_callbacks_set_on_frame_not_send_callback(callbacks, ResetUnsentHeaders);
    nghttp2_session_callbacks_set_send_data_callback(callbacks, WriteData);
    return callbacks;
  }
};

GrpcStream::~GrpcStream() {
  if (calls_ != nullptr) calls_->GiveBack(cost_);
}

GrpcSession::GrpcSession(const Options* options, GrpcEvents* events, HttpStreams* http)
    : options_(*options),
      events_(*events),
      http_(http),
      messages_(options->messages, 2 * options->max_message_bytes),
      last_stream_(kAnyStream),
      stream_window_bytes_(kFirstStreamWindowBytes),
      preface_(ServerPreface(options->max_concurrent_streams)) {
  nghttp2_session_callbacks* const callbacks = Callbacks::New();
  nghttp2_option* const library_options = NewOptions();
  CHECK(nghttp2_session_server_new2(&session_, callbacks, this, library_options) == 0);
  nghttp2_option_del(library_options);
  nghttp2_session_callbacks_del(callbacks);
  // nghttp2 closes the connection of a client that exceeds an acknowledged stream limit, whereas
  // RFC 9113, 5.1.2 refuses only the stream. So nghttp2 never learns the limit: preface_ replaces
  // its first SETTINGS frame.
  const uint8_t* discarded = nullptr;
  CHECK(nghttp2_submit_settings(session_, NGHTTP2_FLAG_NONE, nullptr, 0) == 0);
  CHECK(nghttp2_session_mem_send(session_, &discarded) > 0);
  nghttp2_session_set_local_window_size(
      session_, NGHTTP2_FLAG_NONE, 0,
      http != nullptr ? kHttpConnectionWindowBytes : kConnectionWindowBytes);
}

GrpcSession::~GrpcSession() {
  CHECK(streams_.empty()) << "RPCs are still in progress";
  nghttp2_session_del(session_);
}

// ---- In -----------------------------------------------------------------------------------------

bool GrpcSession::Receive(std::string_view bytes) {
  const ssize_t n = nghttp2_session_mem_recv(
      session_, reinterpret_cast<const uint8_t*>(bytes.data()), bytes.size());
  return n >= 0 && end_reason_.empty() && nghttp2_session_want_read(session_) != 0;
}

// Returns false if the connection must be closed.
bool GrpcSession::AddField(GrpcStream* stream, std::string_view name, std::string_view value) {
  const size_t size = name.size() + value.size() + kFieldOverheadBytes;
  head_.bytes += size;
  if (++head_.fields > kMaxHeaderFields || head_.bytes > kMaxHeaderListBytes) {
    End(head_.fields > kMaxHeaderFields ? "a request has too many header fields"
                                        : "the request headers are too large",
        NGHTTP2_ENHANCE_YOUR_CALM);
    return false;
  }
  if (http_ != nullptr) http_->OnHeader(name, value);
  CallContext& call = stream->head_;
  if (name.starts_with(':')) {
    if (name == ":path") head_.path = value;
    if (name == ":method") head_.method = value;
    if (name == CallContext::kAuthority) call.Add(name, value);
  } else if (name == "content-type") {
    head_.content_type = value;
  } else if (name == "grpc-timeout") {
    std::string error;
    if (const std::optional<Duration> timeout = ParseGrpcTimeout(value, &error)) {
      call.deadline = SystemClock().Now() + *timeout;
    } else {
      head_.error = {StatusCode::INTERNAL, "malformed grpc-timeout: " + error};
    }
  } else if (name == "host") {
    head_.host = value;
    ++head_.hosts;
  } else if (name == "grpc-encoding") {
    call.encoding = value;
  } else if (name.ends_with("-bin") && !IsBase64(value)) {
    head_.error = {StatusCode::INTERNAL, StrCat("malformed binary metadata ", GoQuote(value),
                                                " in header ", GoQuote(name))};
  } else if (name != "te") {
    call.Add(name, value);
  }
  return true;
}

// Charges large headers to the budget of calls. Returns false if the budget cannot hold them.
bool GrpcSession::ChargeHeaders(GrpcStream* stream) {
  if (head_.bytes <= kStreamCostBytes) return true;
  const size_t bytes = head_.bytes - kStreamCostBytes;
  if (!options_.calls->TakeShare(bytes, call_budget_bytes())) return false;
  stream->cost_ += bytes;
  stream->header_charge_ = bytes;
  header_charges_ += bytes;
  return true;
}

void GrpcSession::FinishHeaders(GrpcStream* stream) {
  stream->is_http_ = http_ != nullptr && http_->OnHeadersEnd(session_, stream->id_);
  if (stream->is_http_) return;
  if (!IsGrpcContentType(head_.content_type)) {
    RejectHeaders(stream, kUnsupportedMediaType,
                  {StatusCode::INVALID_ARGUMENT,
                   StrCat("invalid gRPC request content-type ", GoQuote(head_.content_type))});
    return;
  }
  if (head_.error.ok()) head_.error = ResolveAuthority(&stream->head_);
  if (!head_.error.ok()) {
    RejectHeaders(stream, kBadRequest, head_.error);
  } else if (head_.method != "POST") {
    RejectHeaders(stream, kMethodNotAllowed,
                  {StatusCode::INTERNAL, StrCat("Received a HEADERS frame with :method ",
                                                GoQuote(head_.method), " which should be POST")});
  } else {
    stream->began_ = true;
    events_.OnCall(stream, head_.path);
  }
}

// Uses the Host header if :authority is missing. Returns an error if the request has neither, or
// has several Host headers.
grpc::Status GrpcSession::ResolveAuthority(CallContext* call) const {
  const bool has_authority = head_.validator.has_authority();
  if (head_.hosts > 1) {
    return {StatusCode::INTERNAL, StrCat("num values of :authority: ", has_authority ? 1 : 0,
                                         ", num values of host: ", head_.hosts,
                                         ", both must only have 1 value as per HTTP/2 spec")};
  }
  if (has_authority) return grpc::Status::OK;
  if (head_.hosts == 0) return {StatusCode::INTERNAL, "no host or :authority header present"};
  call->Add(CallContext::kAuthority, head_.host);
  return grpc::Status::OK;
}

// Resets a stream. Each reset occupies memory until it is sent, so the connection is closed if the
// client keeps opening streams without reading.
void GrpcSession::RejectStream(int32_t id, uint32_t code) {
  nghttp2_submit_rst_stream(session_, NGHTTP2_FLAG_NONE, id, code);
  queued_rejections_ =
      std::min(queued_rejections_ + 1, nghttp2_session_get_outbound_queue_size(session_));
  if (queued_rejections_ > kMaxQueuedRejections) {
    End("the client keeps opening streams without reading their resets", NGHTTP2_ENHANCE_YOUR_CALM);
  }
}

// Responds with an error without raising any event for the stream.
void GrpcSession::RejectHeaders(GrpcStream* stream, int http_status, const grpc::Status& status) {
  stream->ignores_rest_ = true;
  const std::string number = std::to_string(http_status);
  const std::string text = EncodeGrpcMessage(status.error_message());
  const nghttp2_nv head[] = {Field(":status", number, /*copied=*/true), kContentType,
                             StatusField(status.error_code()),
                             Field("grpc-message", text, /*copied=*/true)};
  nghttp2_submit_response(session_, stream->id_, head, std::size(head), nullptr);
}

void GrpcSession::ReceiveData(GrpcStream* stream, std::string_view bytes) {
  if (stream->is_http_) return http_->OnBody(stream->id_, bytes);
  if (stream->backlog_.empty()) bytes.remove_prefix(DecodeMessages(stream, bytes, 0));
  if (bytes.empty()) return;
  const bool large = stream->backlog_.size() + bytes.size() > kFirstStreamWindowBytes;
  if ((large && options_.memory->Refuses()) || !messages_.Hold(bytes.size())) {
    RefuseMessage(stream, ToStatus(server::Error::kTooManyRequests));
    nghttp2_session_consume_stream(session_, stream->id_, bytes.size());
    DecodeBacklog(stream);  // discards it
    return;
  }
  stream->backlog_.Append(ToAbsl(bytes));
}

// Decodes `bytes` until the stream pauses, and returns the number of bytes decoded or discarded.
// `following` bytes of the stream have already been received after them.
size_t GrpcSession::DecodeMessages(GrpcStream* stream, std::string_view bytes, size_t following) {
  const size_t size = bytes.size();
  decoding_ = true;
  while (!bytes.empty() && !stream->ignores_rest_ && !stream->paused_) {
    if (stream->prefix_bytes_ < kPrefixBytes) {
      const size_t n = std::min<size_t>(kPrefixBytes - stream->prefix_bytes_, bytes.size());
      std::copy_n(bytes.begin(), n, stream->prefix_.begin() + stream->prefix_bytes_);
      stream->prefix_bytes_ += static_cast<uint8_t>(n);
      bytes.remove_prefix(n);
      if (stream->prefix_bytes_ < kPrefixBytes) break;
      if (!BeginMessage(stream, bytes.size() + following)) break;
    }
    const size_t n = std::min(stream->message_left_, bytes.size());
    stream->message_ += bytes.substr(0, n);
    stream->message_left_ -= n;
    bytes.remove_prefix(n);
    if (stream->message_left_ == 0) EndMessage(stream);
  }
  decoding_ = false;
  const size_t consumed = stream->ignores_rest_ ? size : size - bytes.size();
  nghttp2_session_consume_stream(session_, stream->id_, consumed);
  return consumed;
}

void GrpcSession::DecodeBacklog(GrpcStream* stream) {
  absl::Cord& backlog = stream->backlog_;
  while (!backlog.empty() && (stream->ignores_rest_ || !stream->paused_)) {
    const absl::string_view chunk = *backlog.chunk_begin();
    const size_t consumed =
        DecodeMessages(stream, {chunk.data(), chunk.size()}, backlog.size() - chunk.size());
    backlog.RemovePrefix(consumed);
    messages_.LetGo(consumed);
  }
  if (std::exchange(stream->half_close_pending_, false)) HalfClose(stream);
}

// Admits a message of which `received` bytes, or all, have arrived. Returns false if it is refused.
bool GrpcSession::BeginMessage(GrpcStream* stream, size_t received) {
  const std::array<uint8_t, 5>& prefix = stream->prefix_;
  const size_t size = size_t{prefix[1]} << 24 | size_t{prefix[2]} << 16 | size_t{prefix[3]} << 8 |
                      size_t{prefix[4]};
  if (prefix[0] > 1) {
    RefuseMessage(stream, {StatusCode::INTERNAL,
                           StrCat("grpc: received unexpected payload format ", int{prefix[0]})});
    return false;
  }
  if (size > options_.max_message_bytes) {
    RefuseMessage(stream, TooLarge(size, options_.max_message_bytes));
    return false;
  }
  stream->message_left_ = size;
  stream->message_.clear();
  if (size > received) {
    if ((size > kSmallMessageBytes && options_.memory->Refuses()) || !messages_.Hold(size)) {
      RefuseMessage(stream, ToStatus(server::Error::kTooManyRequests));
      return false;
    }
    stream->held_ = size;
    GrowStreamWindows(kPrefixBytes + size);
  }
  stream->message_.reserve(size);
  return true;
}

// Raises the window of all present and future streams to at least `bytes`. Windows never shrink.
void GrpcSession::GrowStreamWindows(size_t bytes) {
  bytes = std::min(bytes, kMaxStreamWindowBytes);
  if (bytes <= stream_window_bytes_) return;
  stream_window_bytes_ = std::bit_ceil(bytes);
  const nghttp2_settings_entry window = {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE,
                                         static_cast<uint32_t>(stream_window_bytes_)};
  nghttp2_submit_settings(session_, NGHTTP2_FLAG_NONE, &window, 1);
}

void GrpcSession::EndMessage(GrpcStream* stream) {
  messages_.LetGo(std::exchange(stream->held_, 0));
  stream->prefix_bytes_ = 0;
  ReceivedMessage message;
  message.bytes = ByteBuffer(std::exchange(stream->message_, std::string()));
  message.compressed = stream->prefix_[0] != 0;
  stream->paused_ = true;
  events_.OnMessage(stream, std::move(message));
}

void GrpcSession::RefuseMessage(GrpcStream* stream, grpc::Status why) {
  stream->ignores_rest_ = true;
  ReceivedMessage message;
  message.refusal = std::move(why);
  events_.OnMessage(stream, std::move(message));
}

void GrpcSession::HalfClose(GrpcStream* stream) {
  if (stream->is_http_) return http_->OnBodyEnd(stream->id_);
  if (!stream->began_) return;
  stream->half_close_pending_ = !stream->backlog_.empty();
  if (stream->half_close_pending_) return;
  if (stream->prefix_bytes_ > 0 && !stream->ignores_rest_) {
    RefuseMessage(stream, {StatusCode::INTERNAL, "unexpected EOF"});
  }
  events_.OnHalfClosed(stream);
}

void GrpcSession::ResumeReading(GrpcStream* stream) {
  if (stream->id_ == 0) return;
  stream->paused_ = false;
  if (!decoding_) DecodeBacklog(stream);
}

// ---- Out ----------------------------------------------------------------------------------------

void GrpcSession::Refuse(GrpcStream* stream) {
  stream->ignores_rest_ = true;
  DecodeBacklog(stream);  // discards it
  RejectStream(stream->id_, NGHTTP2_REFUSED_STREAM);
}

void GrpcSession::SendMessage(GrpcStream* stream, ByteBuffer message) {
  const size_t size = message.size();
  std::string prefix(1, message.compressed() ? '\1' : '\0');
  AppendBigEndian(size, 4, &prefix);
  stream->outgoing_.push_back(Slice(std::move(prefix)));
  stream->outgoing_bytes_ += kPrefixBytes + size;
  for (Slice& slice : message.TakeSlices()) {
    if (slice.size() > 0) stream->outgoing_.push_back(std::move(slice).Shared());
  }
  Respond(stream);
}

void GrpcSession::SendStatus(GrpcStream* stream, const grpc::Status& status) {
  stream->ignores_rest_ = true;
  stream->has_status_ = true;
  stream->status_ = status;
  DecodeBacklog(stream);  // discards it
  if (stream->outgoing_bytes_ > 0) {
    ChargeResponse(stream);  // SizeData submits the trailers with the last DATA frame.
  } else {
    SubmitTrailers(stream);
  }
}

// Submits the status as trailers, or as a Trailers-Only response if no message was sent. HEADERS
// frames are not flow controlled, so the status is sent even if the client's windows are closed.
void GrpcSession::SubmitTrailers(GrpcStream* stream) {
  absl::InlinedVector<nghttp2_nv, 5> fields;
  if (!stream->headers_sent_) fields = ResponseHeaders(stream->head_);
  fields.push_back(StatusField(stream->status_.error_code()));
  const std::string text = EncodeGrpcMessage(stream->status_.error_message());
  if (!text.empty()) fields.push_back(Field("grpc-message", text, /*copied=*/true));
  if (stream->headers_sent_) {
    nghttp2_submit_trailer(session_, stream->id_, fields.data(), fields.size());
  } else {
    nghttp2_submit_response(session_, stream->id_, fields.data(), fields.size(), nullptr);
  }
}

// Large responses are charged to the response budget where they are created.
void GrpcSession::ChargeResponse(GrpcStream* stream) {
  if (stream->outgoing_bytes_ > size_t{kUnchargedBytes}) return;
  stream->unread_ = stream->outgoing_bytes_;
  unread_ += stream->unread_;
  options_.calls->Add(stream->unread_);
  stream->cost_ += stream->unread_;
}

void GrpcSession::Respond(GrpcStream* stream) {
  if (std::exchange(stream->headers_sent_, true)) {
    if (std::exchange(stream->deferred_, false)) nghttp2_session_resume_data(session_, stream->id_);
    return;
  }
  absl::InlinedVector<nghttp2_nv, 5> head = ResponseHeaders(stream->head_);
  if (RespondsWithGzip(stream->head_)) head.push_back(Field("grpc-encoding", "gzip"));
  nghttp2_data_provider data = {};
  data.read_callback = Callbacks::SizeData;
  nghttp2_submit_response(session_, stream->id_, head.data(), head.size(), &data);
}

void GrpcSession::TakeOutgoing(GrpcStream* stream, size_t bytes) {
  stream->outgoing_bytes_ -= bytes;
  if (std::exchange(stream->sampled_, false)) framed_sampled_stream_ = true;
  while (bytes > 0) {
    Slice& slice = stream->outgoing_[stream->next_];
    const size_t n = std::min(bytes, slice.size() - stream->begin_);
    if (slice.size() < Slice::kLargeBytes) {
      out_->Append(slice.view().substr(stream->begin_, n));
    } else {
      out_->Append(slice.Part(stream->begin_, n));
    }
    stream->begin_ += n;
    bytes -= n;
    if (stream->begin_ < slice.size()) continue;
    slice = Slice();  // Releases the slice's memory once it has been sent.
    ++stream->next_;
    stream->begin_ = 0;
  }
  if (stream->outgoing_bytes_ > 0) return;
  stream->outgoing_.clear();
  stream->next_ = 0;
  events_.OnWritten(stream);
}

void GrpcSession::Frame(size_t max_bytes, OutputBuffer* out) {
  out_ = out;
  if (!preface_.empty()) out->Append(std::exchange(preface_, std::string()));
  while (out->size() < max_bytes) {
    const uint8_t* bytes = nullptr;
    const size_t before = out->size();
    const ssize_t n = nghttp2_session_mem_send(session_, &bytes);
    if (n > 0) out->Append(ViewOf(bytes, static_cast<size_t>(n)));
    if (out->size() == before) break;
  }
  out_ = nullptr;
}

size_t GrpcSession::call_budget_bytes() const {
  return open_streams_ * kStreamCostBytes + header_charges_ + unread_;
}

TransferSample GrpcSession::SampleTransfers() {
  TransferSample sample;
  sample.framed_waiting_response = std::exchange(framed_sampled_stream_, false);
  sample.request_budget_bytes = messages_.held();
  sample.call_budget_bytes = call_budget_bytes();
  for (GrpcStream& stream : streams_) {
    stream.sampled_ = stream.outgoing_bytes_ > 0;
    sample.unframed_bytes += stream.outgoing_bytes_;
    if (stream.held_ > 0) sample.missing_request_bytes += stream.message_left_;
  }
  return sample;
}

bool GrpcSession::wants_to_send() const { return nghttp2_session_want_write(session_) != 0; }

bool GrpcSession::over() const {
  return nghttp2_session_want_read(session_) == 0 && nghttp2_session_want_write(session_) == 0;
}

// ---- The connection -----------------------------------------------------------------------------

void GrpcSession::ReceivePing(const uint8_t* payload) {
  AckPing();
  std::array<uint8_t, 8>& owed = owed_ping_.emplace();
  std::copy_n(payload, owed.size(), owed.begin());
  if (http_ == nullptr) CountPing();
}

bool GrpcSession::owes_bdp_ping() const {
  constexpr std::array<uint8_t, 8> kBdpPayload = {2, 4, 16, 16, 9, 14, 7, 7};
  return owed_ping_ == kBdpPayload;
}

void GrpcSession::AckPing() {
  if (!owed_ping_) return;
  if (nghttp2_submit_ping(session_, NGHTTP2_FLAG_ACK, owed_ping_->data()) != 0) {
    End("the client sends pings without reading their acknowledgements", NGHTTP2_ENHANCE_YOUR_CALM);
  }
  owed_ping_.reset();
}

// A client may ping once per keepalive_min_time while it has an RPC, and only rarely without one. A
// response in between resets the count, because some clients ping after each response.
void GrpcSession::CountPing() {
  const TimePoint now = SystemClock().Now();
  const TimePoint last = std::exchange(last_ping_, now);
  if (std::exchange(sent_since_ping_, false)) {
    ping_strikes_ = 0;
    return;
  }
  const Duration interval =
      open_streams_ == 0 ? kPingIntervalWithoutCalls : options_.keepalive_min_time;
  if (last == TimePoint::min() || now - last >= interval) return;
  if (++ping_strikes_ <= kMaxPingStrikes) return;
  constexpr std::string_view kReason = "too_many_pings";
  SendGoAway(session_, &last_stream_, NGHTTP2_ENHANCE_YOUR_CALM, kReason);
  end_reason_ = kReason;
}

void GrpcSession::End(std::string_view reason, uint32_t code) {
  end_reason_ = reason;
  nghttp2_session_terminate_session(session_, code);
}

void GrpcSession::SendPing() { nghttp2_submit_ping(session_, NGHTTP2_FLAG_NONE, nullptr); }

void GrpcSession::AnnounceShutdown() { nghttp2_submit_shutdown_notice(session_); }

void GrpcSession::GoAway() {
  if (accepts_calls()) SendGoAway(session_, &last_stream_);
}

bool GrpcSession::accepts_calls() const { return last_stream_ == kAnyStream; }

void GrpcSession::Close(GrpcStream* stream) {
  if (stream->is_http_) http_->OnClosed(stream->id_);
  messages_.LetGo(std::exchange(stream->held_, 0) + stream->backlog_.size());
  stream->backlog_.Clear();
  std::string().swap(stream->message_);
  unread_ -= std::exchange(stream->unread_, 0);
  header_charges_ -= std::exchange(stream->header_charge_, 0);
  nghttp2_session_set_stream_user_data(session_, stream->id_, nullptr);
  stream->id_ = 0;
  streams_.erase(streams_.iterator_to(*stream));
  --open_streams_;
  const std::shared_ptr<GrpcStream> self = std::move(stream->self_);
  if (stream->began_) events_.OnOver(stream);
}

void GrpcSession::CutOffSlowReaders() {
  for (auto it = streams_.begin(); it != streams_.end();) {
    GrpcStream& stream = *it++;
    if (!stream.has_status_) continue;
    nghttp2_submit_rst_stream(session_, NGHTTP2_FLAG_NONE, stream.id_, NGHTTP2_CANCEL);
    Close(&stream);
  }
}

bool GrpcSession::has_unfinished_calls() const {
  return std::ranges::any_of(streams_, [](const GrpcStream& s) { return !s.has_status_; });
}

void GrpcSession::AbandonUnfinishedCalls() {
  for (GrpcStream& stream : streams_) {
    if (!stream.has_status_ && std::exchange(stream.began_, false)) events_.OnOver(&stream);
  }
}

void GrpcSession::EndAll() {
  while (!streams_.empty()) Close(&streams_.front());
}

}  // namespace kvorum::api
