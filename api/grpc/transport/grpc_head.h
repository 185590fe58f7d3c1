#pragma once
// The text forms of what gRPC puts into the heads of HTTP/2. Pure functions.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "api/grpc/call_context.h"
#include "base/clock.h"

namespace kvorum::api {

// "application/grpc", also with a suffix such as "+proto".
bool IsGrpcContentType(std::string_view type);

// Of a timeout: H, M, S, m, u or n.
std::optional<Duration> GrpcTimeoutUnit(char unit);

// "100m", up to eight digits and a unit of H M S m u n. Nothing, and the reason in Go's words, for
// another text.
std::optional<Duration> ParseGrpcTimeout(std::string_view text, std::string* error);

// A status's text as its header has it: what is no plain ASCII, and '%', as "%E4".
std::string EncodeGrpcMessage(std::string_view text);

// Whether the value of a header whose name ends in "-bin" is what it should be.
// Several values may be joined by commas.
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
