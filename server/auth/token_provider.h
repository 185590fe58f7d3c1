#pragma once
// TokenProvider: by what a user stays known after it has shown its password.
//
// Two kinds, and one that knows no token at all, as --auth-token names them:
//   simple  random letters, then the login's place in the log. Every member notes the token when
//           it applies that entry, drops it --auth-token-ttl after its last use, and has forgotten
//           it after a restart.
//   jwt     signed, with the user's name and the revision in it. Each member that has the key can
//           read it, so nothing is logged.
//
// Threads: any. Follows etcd server/auth/store.go (TokenProvider, NewTokenProvider).

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "base/clock.h"
#include "base/status.h"
#include "base/types.h"
#include "server/errors.h"

namespace kvorum::server {

// The user that a request comes from, and the revision of users and roles when that was found out.
// No name and revision 0: nobody.
struct AuthInfo {
  std::string username;
  uint64_t revision = 0;
};

class TokenProvider {
 public:
  // By --auth-token, such as "simple" or "jwt,sign-method=RS256,priv-key=FILE". InvalidArgument,
  // with etcd's text, for options or keys that cannot be used. `clock` must outlive the provider.
  static StatusOr<std::unique_ptr<TokenProvider>> New(const std::string& options,
                                                      Duration simple_token_ttl,
                                                      const Clock* clock);
  virtual ~TokenProvider() = default;

  // True: a login has to be logged, so that all members know its token.
  virtual bool is_replicated() const { return false; }
  // The part of a replicated token that the login's entry carries.
  virtual std::string NewPrefix() { return ""; }
  // Makes the token of a user that has shown its password. `prefix` and `index`, of the login's
  // entry, matter to a replicated token only. Signing may take a millisecond.
  virtual Error Assign(const AuthInfo& user, std::string_view prefix, Index index,
                       std::string* token) = 0;

  // The entry that has to be applied here before Find can know the token; 0 if none has to.
  virtual Index EntryOf(std::string_view /*token*/) const { return Index(0); }
  // Whose token it is; nothing: nobody's. `revision`: the present one of users and roles.
  virtual std::optional<AuthInfo> Find(std::string_view token, uint64_t revision) = 0;

  // The user was deleted or has a new password: its tokens are void, as far as that can be done.
  virtual void InvalidateUser(std::string_view /*username*/) {}
  // Called when authentication is disabled, and when a starting member has replayed the log.
  virtual void InvalidateAll() {}
};

// How a log names a token: the first 12 hexadecimal digits of its SHA-256.
std::string TokenFingerprint(std::string_view token);

}  // namespace kvorum::server
