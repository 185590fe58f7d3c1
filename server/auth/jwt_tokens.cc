#include "server/auth/jwt_tokens.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/go/go_duration.h"
#include "base/log/log.h"
#include "base/utf8.h"
#include "net/tls/files/files.h"

namespace kvorum::server {
namespace {

constexpr Duration kDefaultTtl = std::chrono::minutes(5);
// Expiry times are truncated to seconds, so a shorter TTL could expire immediately.
constexpr Duration kTtlMin = std::chrono::seconds(1);

struct JwtOptions {
  const JwtMethod* method = nullptr;
  std::string private_key;
  std::string public_key;
  Duration ttl = kDefaultTtl;
};

StatusOr<JwtOptions> ReadOptions(std::map<std::string, std::string> given) {
  const auto take = [&given](const char* name) {
    const auto node = given.extract(name);
    return node.empty() ? std::string() : node.mapped();
  };
  JwtOptions options;
  if (const std::string ttl = take("ttl"); !ttl.empty()) {
    ASSIGN_OR_RETURN(options.ttl, ParseGoDuration(ttl));
    if (options.ttl < kTtlMin) return absl::InvalidArgumentError("ttl is shorter than 1s: " + ttl);
    options.ttl = std::min(options.ttl, kLongestWait);
  }
  if (const std::string file = take("pub-key"); !file.empty()) {
    ASSIGN_OR_RETURN(options.public_key, tls::ReadWholeFile(file));
  }
  if (const std::string file = take("priv-key"); !file.empty()) {
    ASSIGN_OR_RETURN(options.private_key, tls::ReadWholeFile(file));
  }
  options.method = JwtKey::FindMethod(take("sign-method"));
  if (options.method == nullptr) {
    return absl::InvalidArgumentError("auth: invalid auth signature method");
  }
  if (!given.empty()) {
    std::vector<std::string> unknown;
    for (const auto& [name, value] : given) unknown.push_back(name);
    LOG_WARN("unknown JWT options", {"keys", unknown});
  }
  return options;
}

}  // namespace

StatusOr<std::unique_ptr<TokenProvider>> JwtTokens::New(
    const std::map<std::string, std::string>& options, const Clock* clock) {
  StatusOr<JwtOptions> read = ReadOptions(options);
  if (!read.ok()) {
    LOG_ERROR("problem loading JWT options", {"error", read.status()});
    return absl::InvalidArgumentError("auth: invalid auth options");
  }
  StatusOr<std::unique_ptr<JwtKey>> key =
      JwtKey::New(read->method, read->private_key, read->public_key);
  OPENSSL_cleanse(read->private_key.data(), read->private_key.size());
  if (!key.ok()) return key.status();
  return std::unique_ptr<TokenProvider>(new JwtTokens(*std::move(key), read->ttl, clock));
}

Error JwtTokens::Assign(const AuthInfo& user, std::string_view, Index, std::string* token) {
  if (!key_->can_sign()) return Error::kTokenVerifyOnly;
  if (!IsUtf8(user.username)) return Error::kAuthFailed;  // JSON requires UTF-8.
  const std::string text = JwtSignedPart(key_->algorithm(), user, clock_->WallNow() + ttl_);
  const StatusOr<std::string> signature = key_->Sign(text);
  if (!signature.ok()) {
    LOG_WARN("failed to sign a JWT token", {"user-name", user.username},
             {"error", signature.status()});
    return Error::kInternal;
  }
  *token = JwtWithSignature(text, *signature);
  return Error::kOk;
}

std::optional<AuthInfo> JwtTokens::Find(std::string_view token, uint64_t) {
  if (token.size() > kTokenBytesMax) {
    LOG_WARN("failed to parse a JWT token", {"error", "token is too long"}, {"size", token.size()});
    return std::nullopt;
  }
  const WallTime now = clock_->WallNow();
  if (std::optional<AuthInfo> user = Recall(token, now)) return user;
  StatusOr<JwtText> parsed = Check(token, now);
  if (!parsed.ok()) {
    LOG_WARN("failed to parse a JWT token", {"error", parsed.status()});
    return std::nullopt;
  }
  Remember(token, *parsed);
  return std::move(parsed->user);
}

// Verifies the signature last, because that is the most expensive check.
StatusOr<JwtText> JwtTokens::Check(std::string_view token, WallTime now) const {
  ASSIGN_OR_RETURN(JwtText parsed, ParseJwt(token));
  if (parsed.algorithm != key_->algorithm()) {
    return absl::InvalidArgumentError("token is unverifiable: invalid signing method");
  }
  if (parsed.end && now >= *parsed.end) {
    return absl::InvalidArgumentError("token has invalid claims: token is expired");
  }
  if (parsed.begin && now < *parsed.begin) {
    return absl::InvalidArgumentError("token has invalid claims: token is not valid yet");
  }
  if (!key_->Verify(parsed.signed_part, parsed.signature)) {
    return absl::InvalidArgumentError("token signature is invalid");
  }
  return parsed;
}

std::optional<AuthInfo> JwtTokens::Recall(std::string_view token, WallTime now) {
  ShardedReaderLock lock(&mutex_);
  const auto known = good_.Find(token);
  if (known == good_.end()) return std::nullopt;
  if (known->second.end && now >= *known->second.end) return std::nullopt;
  good_.Mark(known);
  return known->second.user;
}

void JwtTokens::Remember(std::string_view token, const JwtText& parsed) {
  if (token.size() > kRememberedBytesMax) return;
  ShardedWriterLock lock(&mutex_);
  if (good_.Find(token) != good_.end()) return;  // A concurrent call has cached it.
  if (good_.size() >= kRememberedMax) good_.Erase(good_.NextToEvict());
  good_.Insert(std::string(token), {.user = parsed.user, .end = parsed.end});
}

}  // namespace kvorum::server
