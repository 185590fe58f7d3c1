#include "api/http/gateway/metadata.h"

#include <absl/strings/ascii.h>
#include <absl/strings/match.h>

#include <algorithm>
#include <optional>
#include <string>

#include "api/rpc/authenticator.h"
#include "base/clock.h"
#include "net/http/rpc_mapping.h"
#include "net/protojson/json_values.h"

namespace kvorum::api {
namespace {

using grpc::StatusCode;

constexpr char kMetadataPrefix[] = "grpc-metadata-";
constexpr char kBinary[] = "-bin";

grpc::Status Invalid(const std::string& text) {
  return grpc::Status(StatusCode::INVALID_ARGUMENT, text);
}

// Returns false for keys that are invalid in gRPC metadata or are reserved.
bool IsSendableKey(const std::string& key) {
  static constexpr std::string_view kReserved[] = {"content-type", "user-agent", "te",
                                                   "host",         "connection", kForwardedFor};
  const bool legal = std::all_of(key.begin(), key.end(), [](unsigned char c) {
    return absl::ascii_islower(c) || absl::ascii_isdigit(c) || c == '-' || c == '_' || c == '.';
  });
  return legal && !key.empty() && !absl::StartsWith(key, "grpc-") &&
         std::find(std::begin(kReserved), std::end(kReserved), key) == std::end(kReserved);
}

bool IsSendableText(const std::string& value) {
  return std::all_of(value.begin(), value.end(),
                     [](unsigned char c) { return absl::ascii_isprint(c); });
}

// Returns Go's canonical form of a header name, such as "Grpc-Metadata-X-Bin".
std::string Canonical(std::string name) {
  bool upper = true;
  for (char& c : name) {
    c = upper ? absl::ascii_toupper(static_cast<unsigned char>(c))
              : absl::ascii_tolower(static_cast<unsigned char>(c));
    upper = c == '-';
  }
  return name;
}

grpc::Status AddPair(const std::string& name, const std::string& value, CallContext* context) {
  const std::string key = absl::AsciiStrToLower(name).substr(sizeof(kMetadataPrefix) - 1);
  if (!IsSendableKey(key)) return grpc::Status::OK;
  if (absl::EndsWith(key, kBinary)) {
    size_t bad = 0;
    const auto decoded = protojson::DecodeBase64(value, /*url=*/false, value.size() % 4 == 0, &bad);
    if (!decoded) {
      return Invalid("invalid binary header " + Canonical(name) +
                     ": illegal base64 data at input byte " + std::to_string(bad));
    }
    context->Add(key, *decoded);
  } else if (IsSendableText(value)) {
    context->Add(key, value);
  }
  return grpc::Status::OK;
}

// A timeout of 0 sets no deadline. Timeouts are capped at one year.
grpc::Status SetTimeout(const std::string& text, CallContext* context) {
  constexpr Duration kLongest = std::chrono::hours(24 * 365);
  const std::optional<Duration> timeout = http::ParseTimeoutHeader(text, kLongest);
  if (!timeout) return Invalid("invalid grpc-timeout: " + text);
  if (*timeout == Duration::zero()) return grpc::Status::OK;
  context->deadline = SystemClock().Now() + std::max(*timeout, Duration::zero());
  return grpc::Status::OK;
}

}  // namespace

grpc::Status AddMetadata(const http::Request& request, CallContext* context) {
  const std::string* const timeout = request.Header("grpc-timeout");
  if (timeout != nullptr && !timeout->empty()) {
    if (grpc::Status set = SetTimeout(*timeout, context); !set.ok()) return set;
  }
  context->SetGatewayClient(request.remote_address, request.client_name);
  if (!request.remote_host.empty()) context->Add(kForwardedFor, request.remote_host);
  for (const auto& [name, value] : request.headers) {
    if (absl::EqualsIgnoreCase(name, "authorization") && IsSendableText(value)) {
      context->Add("authorization", value);
    } else if (absl::StartsWithIgnoreCase(name, kMetadataPrefix)) {
      if (grpc::Status added = AddPair(name, value, context); !added.ok()) return added;
    }
  }
  return grpc::Status::OK;
}

}  // namespace kvorum::api
