#pragma once
// Parsing and formatting of gRPC's HTTP/2 headers. The functions are pure.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "api/transport/call_context.h"
#include "base/clock.h"

namespace kvorum::api {

// Returns true for "application/grpc", optionally with a suffix such as "+proto".
bool IsGrpcContentType(std::string_view type);

// Parses a timeout such as "100m": up to eight digits and a unit. For invalid input, returns
// nullopt and sets `*error` to grpc-go's text.
std::optional<Duration> ParseGrpcTimeout(std::string_view text, std::string* error);

// Percent-encodes '%' and all bytes outside printable ASCII, for the grpc-message header.
std::string EncodeGrpcMessage(std::string_view text);

// Returns true if the value of a "-bin" header is valid base64. Several values may be joined by
// commas.
bool IsBase64(std::string_view text);

// Returns whether responses are compressed with gzip: the request uses gzip, and the client's
// grpc-accept-encoding header, if there is one, lists it.
bool RespondsWithGzip(const CallContext& call);

// Checks the fields of one header block against RFC 9113, sections 8.2 and 8.3. Like grpc-go, it
// accepts any :authority, and whitespace around values.
class HeaderValidator {
 public:
  void Add(std::string_view name, std::string_view value);

  bool IsValidRequest() const;
  bool IsValidTrailers() const { return !malformed_ && pseudo_headers_ == 0; }
  bool has_authority() const;

 private:
  uint8_t pseudo_headers_ = 0;  // a bit for each one seen
  bool has_regular_field_ = false;
  bool is_connect_ = false;
  bool malformed_ = false;
};

}  // namespace kvorum::api
