#pragma once
// SimpleTokens issues replicated tokens. A token is 16 random letters, a dot, and the index of the
// entry before the login entry. Each member derives it independently, so the format must match
// etcd's.
//
//   uzIdkuLsvVrxXtyv.42
//
// A token expires after being unused for the TTL. Members receive different requests, so the expiry
// differs between members, and a client logs in again if one has dropped its token. There is no
// background thread; logins and lookups evict expired tokens.
//
// Thread-safe. Follows etcd server/auth/simple_token.go.

#include <absl/base/thread_annotations.h>

#include <atomic>
#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "base/clock.h"
#include "base/threads/sharded_mutex.h"
#include "server/auth/lru_map.h"
#include "server/auth/token_provider.h"

namespace kvorum::server {

class SimpleTokens : public TokenProvider {
 public:
  // About 50 MB. Beyond this, a token that has not been used recently is evicted.
  static constexpr size_t kTokensMax = 250'000;

  // `ttl` must be positive and counts from the last use. `clock` must outlive this object.
  SimpleTokens(Duration ttl, const Clock* clock);

  bool is_replicated() const override { return true; }
  std::string NewPrefix() override;
  Error Assign(const AuthInfo& user, std::string_view prefix, Index index,
               std::string* token) override;

  Index EntryOf(std::string_view token) const override;
  // Returns the user with the current `revision`, and restarts the token's TTL.
  std::optional<AuthInfo> Find(std::string_view token, uint64_t revision) override;

  void InvalidateUser(std::string_view username) override;
  void InvalidateAll() override;

 private:
  // The number of tokens per user. Each name, which may be long, is stored only once.
  using Users = std::map<std::string, size_t, std::less<>>;
  struct Token {
    Token(Users::iterator owner, TimePoint now) : user(owner), last_use(now) {}
    Token(Token&& other) noexcept : user(other.user), last_use(other.last_use.load()) {}

    Users::iterator user;
    std::atomic<TimePoint> last_use;  // Find updates it under the reader lock.
  };
  using Tokens = LruMap<Token>;

  bool IsOver(const Token& token, TimePoint now) const {
    return now - token.last_use.load() > ttl_;
  }
  void SweepIfDue(TimePoint now);
  // Visits up to `limit` of the oldest tokens, and drops those that have expired.
  void DropIdle(TimePoint now, int limit) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  Tokens::iterator Drop(Tokens::iterator token) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const Duration ttl_;
  const Clock* const clock_;

  std::atomic<TimePoint> next_sweep_ = TimePoint::min();

  ShardedMutex mutex_;
  Users users_ ABSL_GUARDED_BY(mutex_);
  Tokens tokens_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace kvorum::server
