#include "server/auth/jwt_format.h"

#include <absl/strings/escaping.h>

#include <cmath>
#include <limits>

#include <nlohmann/json.hpp>

#include "base/strings.h"

namespace kvorum::server {
namespace {

using Json = nlohmann::json;

constexpr std::string_view kBase64UrlDigits =
    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";

Status Malformed(std::string_view what) {
  return absl::InvalidArgumentError(StrCat("token is malformed: ", what));
}

std::string Encode(std::string_view bytes) { return absl::WebSafeBase64Escape(ToAbsl(bytes)); }

// Checks the alphabet first, because Abseil's decoder also accepts padding and whitespace.
StatusOr<std::string> Decode(std::string_view segment, std::string_view name) {
  std::string bytes;
  if (segment.find_first_not_of(kBase64UrlDigits) == std::string_view::npos &&
      absl::WebSafeBase64Unescape(ToAbsl(segment), &bytes)) {
    return bytes;
  }
  return Malformed(StrCat("could not base64 decode ", name));
}

StatusOr<Json> DecodeObject(std::string_view segment, std::string_view name) {
  ASSIGN_OR_RETURN(const std::string text, Decode(segment, name));
  Json object = Json::parse(text, nullptr, /*allow_exceptions=*/false);
  if (object.is_object()) return object;
  return Malformed(StrCat("could not JSON decode ", name));
}

// Returns JSON null if the member is missing.
const Json& Member(const Json& object, const char* name) {
  static const Json* const null = new Json();
  const auto it = object.find(name);
  return it == object.end() ? *null : *it;
}

StatusOr<std::optional<WallTime>> Time(const Json& claims, const char* name) {
  if (!claims.contains(name)) return std::nullopt;
  const Json& value = Member(claims, name);
  if (!value.is_number()) {
    return absl::InvalidArgumentError(
        StrCat("token has invalid claims: invalid type for claim: ", name, " is invalid"));
  }
  const double seconds = std::trunc(value.get<double>());
  if (value.get<double>() == 0) return std::nullopt;
  // Clamps times that are outside the clock's range.
  constexpr double kMax = std::chrono::duration_cast<std::chrono::seconds>(Duration::max()).count();
  if (std::abs(seconds) >= kMax) {
    return seconds < 0 ? WallTime::min() : WallTime::max();
  }
  return WallTime(std::chrono::seconds(static_cast<int64_t>(seconds)));
}

StatusOr<uint64_t> Revision(const Json& value) {
  if (value.is_number_unsigned()) return value.get<uint64_t>();
  const double number = value.is_number() ? value.get<double>() : -1;
  if (number < 0) {
    return absl::InvalidArgumentError("failed to obtain revision claims from jwt token");
  }
  constexpr double kBeyond = 18446744073709551616.0;  // 2^64
  return number < kBeyond ? static_cast<uint64_t>(number) : std::numeric_limits<uint64_t>::max();
}

}  // namespace

StatusOr<JwtText> ParseJwt(std::string_view token) {
  const size_t first = token.find('.');
  const size_t last = token.rfind('.');
  if (first == last || token.find('.', first + 1) != last) {
    return Malformed("token contains an invalid number of segments");
  }
  JwtText parsed;
  parsed.signed_part = token.substr(0, last);
  ASSIGN_OR_RETURN(const Json header, DecodeObject(token.substr(0, first), "header"));
  ASSIGN_OR_RETURN(const Json claims,
                   DecodeObject(token.substr(first + 1, last - first - 1), "claim"));
  ASSIGN_OR_RETURN(parsed.signature, Decode(token.substr(last + 1), "signature"));

  const Json& algorithm = Member(header, "alg");
  if (!algorithm.is_string()) {
    return absl::InvalidArgumentError("token is unverifiable: signing method (alg) is unspecified");
  }
  parsed.algorithm = algorithm.get<std::string>();
  if (header.contains("crit")) {
    return absl::InvalidArgumentError("token is unverifiable: unknown critical header");
  }

  const Json& username = Member(claims, "username");
  if (!username.is_string()) {
    return absl::InvalidArgumentError("failed to obtain user claims from jwt token");
  }
  parsed.user.username = username.get<std::string>();
  ASSIGN_OR_RETURN(parsed.user.revision, Revision(Member(claims, "revision")));
  ASSIGN_OR_RETURN(parsed.begin, Time(claims, "nbf"));
  ASSIGN_OR_RETURN(parsed.end, Time(claims, "exp"));
  return parsed;
}

std::string JwtSignedPart(std::string_view algorithm, const AuthInfo& user, WallTime end) {
  const Json header = {{"alg", algorithm}, {"typ", "JWT"}};
  const Json claims = {
      {"exp", std::chrono::floor<std::chrono::seconds>(end).time_since_epoch().count()},
      {"revision", user.revision},
      {"username", user.username}};
  return StrCat(Encode(header.dump()), ".", Encode(claims.dump()));
}

std::string JwtWithSignature(std::string_view signed_part, std::string_view signature) {
  return StrCat(signed_part, ".", Encode(signature));
}

}  // namespace kvorum::server
