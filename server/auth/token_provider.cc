#include "server/auth/token_provider.h"

#include <absl/strings/str_split.h>

#include <map>
#include <vector>

#include "base/log/log.h"
#include "base/sha256.h"
#include "server/auth/jwt_tokens.h"
#include "server/auth/simple_tokens.h"

namespace kvorum::server {
namespace {

constexpr size_t kFingerprintDigits = 12;

Status InvalidOptions() { return absl::InvalidArgumentError("auth: invalid auth options"); }

// Issues no tokens, so users can authenticate only with client certificates.
class NoTokens : public TokenProvider {
 public:
  Error Assign(const AuthInfo&, std::string_view, Index, std::string*) override {
    return Error::kAuthFailed;
  }
  std::optional<AuthInfo> Find(std::string_view, uint64_t) override { return std::nullopt; }
};

struct ParsedOptions {
  std::string kind;
  std::map<std::string, std::string> values;
};

// Parses "kind,name=value,name=value". As in etcd, a value that contains '=' is invalid.
StatusOr<ParsedOptions> ParseOptions(const std::string& text) {
  const std::vector<std::string> chunks = absl::StrSplit(text, ',');
  ParsedOptions options{.kind = chunks.front()};
  for (size_t i = 1; i < chunks.size(); ++i) {
    const std::vector<std::string> pair = absl::StrSplit(chunks[i], '=');
    if (pair.size() != 2) {
      LOG_ERROR("invalid token option", {"option", text});
      return InvalidOptions();
    }
    if (!options.values.emplace(pair[0], pair[1]).second) {
      LOG_ERROR("invalid token option", {"option", text}, {"duplicate-parameter", pair[0]});
      return InvalidOptions();
    }
  }
  return options;
}

}  // namespace

StatusOr<std::unique_ptr<TokenProvider>> TokenProvider::New(const std::string& options,
                                                            Duration simple_token_ttl,
                                                            const Clock* clock) {
  ASSIGN_OR_RETURN(const ParsedOptions parsed, ParseOptions(options));
  if (parsed.kind == "simple") return std::make_unique<SimpleTokens>(simple_token_ttl, clock);
  if (parsed.kind.empty()) return std::make_unique<NoTokens>();
  if (parsed.kind == "jwt") return JwtTokens::New(parsed.values, clock);
  LOG_WARN("unknown token type", {"type", parsed.kind}, {"error", InvalidOptions()});
  return InvalidOptions();
}

std::string TokenFingerprint(std::string_view token) {
  return HexSha256(token).substr(0, kFingerprintDigits);
}

}  // namespace kvorum::server
