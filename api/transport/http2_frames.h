#pragma once
// Helpers for nghttp2's frames, used by grpc_session.h.

#include <nghttp2/nghttp2.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <string_view>

namespace kvorum::api {

inline std::string_view ViewOf(const uint8_t* bytes, size_t size) {
  return {reinterpret_cast<const char*>(bytes), size};
}

inline bool IsRequestHeaders(const nghttp2_frame* frame) {
  return frame->hd.type == NGHTTP2_HEADERS && frame->headers.cat == NGHTTP2_HCAT_REQUEST;
}

inline bool EndsStream(const nghttp2_frame* frame) {
  const bool can = frame->hd.type == NGHTTP2_HEADERS || frame->hd.type == NGHTTP2_DATA;
  return can && (frame->hd.flags & NGHTTP2_FLAG_END_STREAM) != 0;
}

// Returns true if `frame` resets a stream for a protocol violation by the client.
inline bool ReportsProtocolError(const nghttp2_frame* frame) {
  if (frame->hd.type != NGHTTP2_RST_STREAM) return false;
  const uint32_t code = frame->rst_stream.error_code;
  return code == NGHTTP2_PROTOCOL_ERROR || code == NGHTTP2_FLOW_CONTROL_ERROR ||
         code == NGHTTP2_STREAM_CLOSED;
}

// If `sent` finishes a response while the request is still open, resets the stream with NO_ERROR.
inline void StopReadingAfter(const nghttp2_frame* sent, nghttp2_session* session) {
  const int32_t id = sent->hd.stream_id;
  if (EndsStream(sent) && nghttp2_session_get_stream_remote_close(session, id) == 0) {
    nghttp2_submit_rst_stream(session, NGHTTP2_FLAG_NONE, id, NGHTTP2_NO_ERROR);
  }
}

inline constexpr int32_t kAnyStream = std::numeric_limits<int32_t>::max();

// Submits a GOAWAY that refuses all later streams, which the client retries on another connection.
// No such stream may start, even before the frame is sent. `*last` is the last allowed stream ID,
// initially kAnyStream.
inline void SendGoAway(nghttp2_session* session, int32_t* last, uint32_t code = NGHTTP2_NO_ERROR,
                       std::string_view reason = {}) {
  *last = std::min(*last, nghttp2_session_get_last_proc_stream_id(session));
  nghttp2_submit_goaway(session, NGHTTP2_FLAG_NONE, *last, code,
                        reinterpret_cast<const uint8_t*>(reason.data()), reason.size());
}

// Payload of the PING between the two GOAWAY frames of a graceful shutdown (RFC 9113, 6.8).
inline constexpr std::string_view kShutdownPing = "shutdown";

// Submits that PING if `sent` is the first GOAWAY. If both were queued together, nghttp2 would send
// the PING first, and its acknowledgement would not show that the client has seen the GOAWAY.
inline void PingAfterShutdownNotice(const nghttp2_frame* sent, nghttp2_session* session) {
  if (sent->hd.type != NGHTTP2_GOAWAY || sent->goaway.last_stream_id != kAnyStream) return;
  nghttp2_submit_ping(session, NGHTTP2_FLAG_NONE,
                      reinterpret_cast<const uint8_t*>(kShutdownPing.data()));
}

inline bool AcknowledgesShutdownPing(const nghttp2_frame* frame) {
  return frame->hd.type == NGHTTP2_PING && (frame->hd.flags & NGHTTP2_FLAG_ACK) != 0 &&
         ViewOf(frame->ping.opaque_data, sizeof(frame->ping.opaque_data)) == kShutdownPing;
}

// nghttp2's callback for an unsent frame. Resets a stream whose headers were too large for the
// client.
inline int ResetUnsentHeaders(nghttp2_session* session, const nghttp2_frame* frame, int, void*) {
  if (frame->hd.type != NGHTTP2_HEADERS) return 0;
  // The client has reset the stream, and RFC 9113, 5.4.2 forbids a reset in response.
  if (nghttp2_session_find_stream(session, frame->hd.stream_id) == nullptr) return 0;
  nghttp2_submit_rst_stream(session, NGHTTP2_FLAG_NONE, frame->hd.stream_id,
                            NGHTTP2_INTERNAL_ERROR);
  return 0;
}

}  // namespace kvorum::api
