#pragma once
// JwtTokens issues JSON Web Tokens that carry the user name and the auth revision at login. Any
// member with the key can verify them, so a login needs no Raft entry. This class cannot revoke a
// token; AuthStore rejects outdated tokens by their revision.
//
// Verifying a signature costs more than the rest of a request, so valid tokens are cached.
//
// Thread-safe. Follows etcd server/auth/jwt.go and options.go.

#include <absl/base/thread_annotations.h>

#include <cstddef>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "base/clock.h"
#include "base/status.h"
#include "base/threads/sharded_mutex.h"
#include "server/auth/jwt_format.h"
#include "server/auth/jwt_key.h"
#include "server/auth/lru_map.h"
#include "server/auth/token_provider.h"

namespace kvorum::server {

class JwtTokens : public TokenProvider {
 public:
  // Longer tokens are rejected without being parsed.
  static constexpr size_t kTokenBytesMax = 16 << 10;
  // The cache holds at most 32 MB, because tokens over 2 KiB are not cached.
  static constexpr size_t kRememberedMax = 16'384;
  static constexpr size_t kRememberedBytesMax = 2 << 10;

  // The options are sign-method, priv-key and pub-key (file names), and ttl (a Go duration, 5m by
  // default). For invalid options, returns InvalidArgument with etcd's text and logs the details.
  // `clock` must outlive the provider.
  static StatusOr<std::unique_ptr<TokenProvider>> New(
      const std::map<std::string, std::string>& options, const Clock* clock);

  Error Assign(const AuthInfo& user, std::string_view prefix, Index index,
               std::string* token) override;
  // Returns the user with the revision stored in the token. Logs why a token is rejected.
  std::optional<AuthInfo> Find(std::string_view token, uint64_t revision) override;

 private:
  struct Good {
    AuthInfo user;
    std::optional<WallTime> end;
  };

  JwtTokens(std::unique_ptr<JwtKey> key, Duration ttl, const Clock* clock)
      : key_(std::move(key)), ttl_(ttl), clock_(clock) {}

  StatusOr<JwtText> Check(std::string_view token, WallTime now) const;
  std::optional<AuthInfo> Recall(std::string_view token, WallTime now);
  void Remember(std::string_view token, const JwtText& parsed);

  const std::unique_ptr<JwtKey> key_;
  const Duration ttl_;
  const Clock* const clock_;

  ShardedMutex mutex_;
  LruMap<Good> good_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace kvorum::server
