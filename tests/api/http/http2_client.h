#pragma once
// An HTTP/2 client over any byte transport, built on nghttp2's client session.

#include <gtest/gtest.h>
#include <nghttp2/nghttp2.h>

#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

namespace kvorum::api {

class Http2Client {
 public:
  struct Response {
    std::map<std::string, std::string> headers;  // The headers of the final response.
    std::vector<std::string> informational;      // The status of each 1xx response.
    std::string body;
    bool closed = false;
    uint32_t error_code = 0;
  };
  using Headers = std::vector<std::pair<std::string, std::string>>;

  // `read` must block until data is available, and return "" at the end of the stream.
  Http2Client(std::function<void(const std::string&)> send, std::function<std::string()> read)
      : send_(std::move(send)), read_(std::move(read)) {
    nghttp2_session_callbacks* callbacks = nullptr;
    nghttp2_session_callbacks_new(&callbacks);
    nghttp2_session_callbacks_set_on_header_callback(callbacks, OnHeader);
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, OnData);
    nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, OnClose);
    nghttp2_option* options = nullptr;
    nghttp2_option_new(&options);
    nghttp2_option_set_max_send_header_block_length(options, 1 << 20);
    nghttp2_session_client_new2(&session_, callbacks, this, options);
    nghttp2_option_del(options);
    nghttp2_session_callbacks_del(callbacks);
    nghttp2_submit_settings(session_, NGHTTP2_FLAG_NONE, nullptr, 0);
  }
  ~Http2Client() { nghttp2_session_del(session_); }
  Http2Client(const Http2Client&) = delete;

  // Queues a request without sending it. If `open` is true, SendMore continues the body.
  int32_t Submit(const std::string& method, const std::string& path, const std::string& body = "",
                 const Headers& more = {}, bool open = false) {
    Headers lines = {
        {":method", method}, {":scheme", "https"}, {":authority", "x"}, {":path", path}};
    lines.insert(lines.end(), more.begin(), more.end());
    std::vector<nghttp2_nv> block;
    for (auto& [name, value] : lines) {
      block.push_back({reinterpret_cast<uint8_t*>(name.data()),
                       reinterpret_cast<uint8_t*>(value.data()), name.size(), value.size(),
                       NGHTTP2_NV_FLAG_NONE});
    }
    nghttp2_data_provider provider = {};
    provider.source.ptr = this;
    provider.read_callback = ReadBody;
    const bool has_body = open || !body.empty();
    const int32_t stream = nghttp2_submit_request(session_, nullptr, block.data(), block.size(),
                                                  has_body ? &provider : nullptr, nullptr);
    bodies_[stream] = {body, open};
    return stream;
  }
  void SendMore(int32_t stream, const std::string& body, bool open) {
    bodies_[stream].first += body;
    bodies_[stream].second = open;
    nghttp2_session_resume_data(session_, stream);
    Flush();
  }
  void Reset(int32_t stream) {
    nghttp2_submit_rst_stream(session_, NGHTTP2_FLAG_NONE, stream, NGHTTP2_CANCEL);
  }
  // Returns the bytes that are ready to be sent.
  std::string TakeOutput() {
    std::string out;
    const uint8_t* bytes = nullptr;
    for (ssize_t n = 0; (n = nghttp2_session_mem_send(session_, &bytes)) > 0;) {
      out.append(reinterpret_cast<const char*>(bytes), static_cast<size_t>(n));
    }
    return out;
  }
  void Flush() {
    const std::string out = TakeOutput();
    if (!out.empty()) send_(out);
  }
  // Exchanges frames until `done` returns true. Returns false if the connection closes first.
  bool RunUntil(const std::function<bool()>& done) {
    Flush();
    while (!done()) {
      const std::string bytes = read_();
      if (bytes.empty()) return false;
      if (nghttp2_session_mem_recv(session_, reinterpret_cast<const uint8_t*>(bytes.data()),
                                   bytes.size()) < 0) {
        return false;
      }
      Flush();
    }
    return true;
  }
  const Response& Await(int32_t stream) {
    EXPECT_TRUE(RunUntil([&] { return responses_[stream].closed; })) << "the connection has ended";
    return responses_[stream];
  }
  const Response& Ask(const std::string& method, const std::string& path,
                      const std::string& body = "", const Headers& more = {}) {
    return Await(Submit(method, path, body, more));
  }
  Response& response(int32_t stream) { return responses_[stream]; }
  nghttp2_session* session() { return session_; }

 private:
  static Http2Client& Of(void* self) { return *static_cast<Http2Client*>(self); }
  static int OnHeader(nghttp2_session*, const nghttp2_frame* frame, const uint8_t* name,
                      size_t name_size, const uint8_t* value, size_t value_size, uint8_t,
                      void* self) {
    Response& response = Of(self).responses_[frame->hd.stream_id];
    const std::string key(reinterpret_cast<const char*>(name), name_size);
    const std::string text(reinterpret_cast<const char*>(value), value_size);
    if (key == ":status" && text.starts_with('1')) {
      response.informational.push_back(text);
    } else {
      response.headers[key] = text;
    }
    return 0;
  }
  static int OnData(nghttp2_session*, uint8_t, int32_t stream, const uint8_t* bytes, size_t size,
                    void* self) {
    Of(self).responses_[stream].body.append(reinterpret_cast<const char*>(bytes), size);
    return 0;
  }
  static int OnClose(nghttp2_session*, int32_t stream, uint32_t error_code, void* self) {
    Of(self).responses_[stream].closed = true;
    Of(self).responses_[stream].error_code = error_code;
    return 0;
  }
  static ssize_t ReadBody(nghttp2_session*, int32_t stream, uint8_t* into, size_t size,
                          uint32_t* flags, nghttp2_data_source* source, void*) {
    auto& [body, open] = Of(source->ptr).bodies_[stream];
    const size_t n = std::min(size, body.size());
    std::copy_n(body.data(), n, into);
    body.erase(0, n);
    if (body.empty() && !open) *flags |= NGHTTP2_DATA_FLAG_EOF;
    if (n == 0 && open) return NGHTTP2_ERR_DEFERRED;
    return static_cast<ssize_t>(n);
  }

  const std::function<void(const std::string&)> send_;
  const std::function<std::string()> read_;
  nghttp2_session* session_ = nullptr;
  std::map<int32_t, Response> responses_;
  std::map<int32_t, std::pair<std::string, bool>> bodies_;
};

}  // namespace kvorum::api
