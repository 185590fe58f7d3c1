#pragma once
// The signed kind of tokens: JSON Web Tokens with the user's name and the revision of users and
// roles at the login. Members that have the key agree on them without a word, so nothing is logged,
// and this class cannot revoke a token. AuthStore rejects outdated tokens by their revision.
//
// Checking a signature costs more than the rest of a call. So tokens that were found good are
// remembered until they end.
//
// Threads: any. Follows etcd server/auth/jwt.go and options.go.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <cstddef>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "base/clock.h"
#include "base/status.h"
#include "server/auth/jwt_format.h"
#include "server/auth/jwt_key.h"
#include "server/auth/lru_map.h"
#include "server/auth/token_provider.h"

namespace kvorum::server {

class JwtTokens : public TokenProvider {
 public:
  // A longer token is refused unread.
  static constexpr size_t kTokenBytesMax = 16 << 10;
  // At most 32 MB, as longer tokens than 2 KiB are checked each time.
  static constexpr size_t kRememberedMax = 16'384;
  static constexpr size_t kRememberedBytesMax = 2 << 10;

  // Options: sign-method; priv-key and pub-key, names of files; ttl, in Go's notation, 5m unless
  // given. InvalidArgument with etcd's text; the log then says more. `clock` must outlive this.
  static StatusOr<std::unique_ptr<TokenProvider>> New(
      const std::map<std::string, std::string>& options, const Clock* clock);

  Error Assign(const AuthInfo& user, std::string_view prefix, Index index,
               std::string* token) override;
  // With the revision that the token names. The log says why one is refused.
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

  absl::Mutex mutex_;
  LruMap<Good> good_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace kvorum::server
