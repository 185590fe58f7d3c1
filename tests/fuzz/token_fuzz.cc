// Fuzzes the parsers of simple and JWT auth tokens. JWTs are also tried with a valid signature, and
// built from JSON, because a fuzzer cannot get through base64.
#include <absl/strings/escaping.h>

#include <algorithm>
#include <memory>
#include <string>

#include "base/check.h"
#include "base/strings.h"
#include "server/auth/jwt_format.h"
#include "server/auth/jwt_key.h"
#include "server/auth/simple_tokens.h"
#include "tests/fuzz/target.h"
#include "tests/testing/manual_clock.h"

namespace kvorum::server::token_fuzz {
namespace {

constexpr char kMethod[] = "HS256";

std::string Signed(std::string_view signed_part) {
  static const JwtKey& key =
      *JwtKey::New(JwtKey::FindMethod(kMethod), "secret", "").value().release();
  const StatusOr<std::string> signature = key.Sign(signed_part);
  CHECK_OK(signature.status());
  CHECK(key.Verify(signed_part, *signature));
  return JwtWithSignature(signed_part, *signature);
}

void ReadSimple(std::string_view token) {
  ManualClock clock;
  SimpleTokens tokens(std::chrono::minutes(5), &clock);
  (void)tokens.EntryOf(token);
  CHECK(!tokens.Find(token, 1)) << "nobody has logged in";
}

void ReadJwt(std::string_view token) {
  const auto read = ParseJwt(token);
  if (!read.ok()) return;
  const std::string again = Signed(read->signed_part);
  CHECK(ParseJwt(again).value().user.username == read->user.username);
}

// The header is the first line, the claims are the rest.
std::string JwtOfJson(std::string_view json) {
  const size_t end = std::min(json.find('\n'), json.size());
  const auto encode = [](std::string_view part) { return absl::WebSafeBase64Escape(ToAbsl(part)); };
  const std::string claims = encode(json.substr(std::min(end + 1, json.size())));
  return JwtWithSignature(StrCat(encode(json.substr(0, end)), ".", claims), "signature");
}

}  // namespace

KVORUM_FUZZ(token, bytes) {
  ReadSimple(bytes);
  ReadJwt(bytes);
  ReadJwt(JwtOfJson(bytes));
}

}  // namespace kvorum::server::token_fuzz
