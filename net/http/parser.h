#pragma once
// The HTTP/1.1 parser for all ports, and the error responses for invalid request headers.
//
// Beast stores header fields and trailers in a container that throws for a field of 64 KiB, on
// threads that expect an error_code. This parser stores the fields itself, so one field may use the
// whole header limit. Trailers are unused and are dropped.
//
// The texts and rules are those of Go's net/http server, which etcd uses.

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include <boost/beast/core/error.hpp>
#include <boost/beast/core/string.hpp>
#include <boost/beast/http/buffer_body.hpp>
#include <boost/beast/http/error.hpp>
#include <boost/beast/http/parser.hpp>

#include "net/http/message.h"

namespace kvorum::http {

template <bool is_request>
class Parser final
    : public boost::beast::http::parser<is_request, boost::beast::http::buffer_body> {
 public:
  // `head_bytes` limits both the first line and the total size of the header fields. Exceeding it
  // yields the error header_limit. The parser does not limit bodies.
  explicit Parser(uint32_t head_bytes) : bytes_left_(head_bytes) {
    this->header_limit(head_bytes);
    this->body_limit(boost::none);
  }

  // Returns the parsed header fields. The message returned by get() does not contain them.
  const Headers& headers() const { return headers_; }
  Headers TakeHeaders() { return std::move(headers_); }

 private:
  static constexpr size_t kPunctuationBytes = 4;  // A colon, a space and CRLF.

  // Beast's limit does not count fields that were parsed from earlier reads, so without this check
  // the headers would be unbounded.
  void on_field_impl(boost::beast::http::field, boost::beast::string_view name,
                     boost::beast::string_view value, boost::beast::error_code& error) override {
    if (this->is_header_done()) return;  // a trailer
    const size_t bytes = name.size() + value.size() + kPunctuationBytes;
    if (bytes > bytes_left_) {
      error = boost::beast::http::error::header_limit;
      return;
    }
    bytes_left_ -= bytes;
    headers_.emplace_back(name, value);
  }

  size_t bytes_left_;
  Headers headers_;
};

using RequestParser = Parser</*is_request=*/true>;

// Returns the raw error response if the request headers, which `parser` read with result `error`,
// must be rejected. The caller then closes the connection after sending it. Returns "" if the
// headers are valid or the client has disconnected. `unread` starts with the bytes that the parser
// did not consume.
std::string RefusalOf(boost::beast::error_code error, const RequestParser& parser,
                      std::string_view unread);
// Returns a raw 400 response, for errors found outside the parser.
std::string BadRequest();

}  // namespace kvorum::http
