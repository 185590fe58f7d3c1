#include "api/transport/grpc_headers.h"

#include <absl/strings/ascii.h>
#include <absl/strings/escaping.h>
#include <absl/strings/match.h>
#include <absl/strings/numbers.h>
#include <absl/strings/str_split.h>
#include <nghttp2/nghttp2.h>

#include <algorithm>

#include "base/go/go_quote.h"
#include "base/strings.h"
#include "net/http/rpc_mapping.h"

namespace kvorum::api {
namespace {

constexpr size_t kLongestTimeout = 9;

bool IsPlain(char c) { return c >= ' ' && c <= '~' && c != '%'; }

constexpr uint8_t kMethodBit = 1;
constexpr uint8_t kSchemeBit = 2;
constexpr uint8_t kPathBit = 4;
constexpr uint8_t kAuthorityBit = 8;

// Returns 0 if `name` is not a pseudo-header of requests.
uint8_t PseudoHeaderBit(std::string_view name) {
  if (name == ":method") return kMethodBit;
  if (name == ":scheme") return kSchemeBit;
  if (name == ":path") return kPathBit;
  return name == CallContext::kAuthority ? kAuthorityBit : 0;
}

bool IsConnectionSpecific(std::string_view name, std::string_view value) {
  if (name == "te") return !absl::EqualsIgnoreCase(ToAbsl(value), "trailers");
  return name == "connection" || name == "keep-alive" || name == "proxy-connection" ||
         name == "transfer-encoding" || name == "upgrade";
}

const uint8_t* OctetsOf(std::string_view text) {
  return reinterpret_cast<const uint8_t*>(text.data());
}

}  // namespace

bool IsGrpcContentType(std::string_view type) {
  constexpr std::string_view kGrpc = "application/grpc";
  if (!type.starts_with(kGrpc)) return false;
  const std::string_view rest = type.substr(kGrpc.size());
  return rest.empty() || rest.front() == '+' || rest.front() == ';';
}

std::optional<Duration> ParseGrpcTimeout(std::string_view text, std::string* error) {
  if (text.size() < 2 || text.size() > kLongestTimeout) {
    const char* const how = text.size() < 2 ? "short" : "long";
    *error = StrCat("transport: timeout string is too ", how, ": ", GoQuote(text));
    return std::nullopt;
  }
  const std::optional<Duration> unit = http::GrpcTimeoutUnit(text.back());
  if (!unit) {
    *error = StrCat("transport: timeout unit is not recognized: ", GoQuote(text));
    return std::nullopt;
  }
  const std::string_view digits = text.substr(0, text.size() - 1);
  int64_t count = 0;
  if (!std::all_of(digits.begin(), digits.end(), absl::ascii_isdigit) ||
      !absl::SimpleAtoi(ToAbsl(digits), &count)) {
    *error = StrCat("strconv.ParseUint: parsing ", GoQuote(digits), ": invalid syntax");
    return std::nullopt;
  }
  return std::min(count, kLongestWait / *unit) * *unit;
}

std::string EncodeGrpcMessage(std::string_view text) {
  if (std::all_of(text.begin(), text.end(), IsPlain)) return std::string(text);
  constexpr char kDigits[] = "0123456789ABCDEF";
  std::string encoded;
  for (const char c : text) {
    if (IsPlain(c)) {
      encoded += c;
    } else {
      encoded += '%';
      encoded += kDigits[static_cast<uint8_t>(c) >> 4];
      encoded += kDigits[static_cast<uint8_t>(c) & 15];
    }
  }
  return encoded;
}

bool IsBase64(std::string_view text) {
  std::string ignored;
  for (const absl::string_view value : absl::StrSplit(ToAbsl(text), ',')) {
    if (!absl::Base64Unescape(value, &ignored)) return false;
  }
  return true;
}

bool RespondsWithGzip(const CallContext& call) {
  if (call.encoding != "gzip") return false;
  bool has_header = false;
  bool listed = false;
  call.ForEach([&](std::string_view name, std::string_view value) {
    if (name != "grpc-accept-encoding") return;
    has_header = true;
    for (const absl::string_view encoding : absl::StrSplit(ToAbsl(value), ',')) {
      if (absl::StripAsciiWhitespace(encoding) == "gzip") listed = true;
    }
  });
  return listed || !has_header;
}

void HeaderValidator::Add(std::string_view name, std::string_view value) {
  if (nghttp2_check_header_value(OctetsOf(value), value.size()) == 0) malformed_ = true;
  if (!name.starts_with(':')) {
    has_regular_field_ = true;
    if (nghttp2_check_header_name(OctetsOf(name), name.size()) == 0 ||
        IsConnectionSpecific(name, value)) {
      malformed_ = true;
    }
    return;
  }
  const uint8_t bit = PseudoHeaderBit(name);
  if (bit == 0 || (pseudo_headers_ & bit) != 0 || has_regular_field_) malformed_ = true;
  if (value.empty() && bit != kAuthorityBit) malformed_ = true;
  if (bit == kMethodBit) is_connect_ = value == "CONNECT";
  pseudo_headers_ |= bit;
}

bool HeaderValidator::IsValidRequest() const {
  if (malformed_) return false;
  if (is_connect_) return pseudo_headers_ == (kMethodBit | kAuthorityBit);
  return (pseudo_headers_ & ~kAuthorityBit) == (kMethodBit | kSchemeBit | kPathBit);
}

bool HeaderValidator::has_authority() const { return (pseudo_headers_ & kAuthorityBit) != 0; }

}  // namespace kvorum::api
