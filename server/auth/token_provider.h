#pragma once
// TokenProvider issues and verifies the tokens that identify a user after a password login.
//
// --auth-token selects one of two kinds, or no tokens at all:
//   simple  Random letters and the login's Raft index. Every member stores the token when it
//           applies that entry, and drops it --auth-token-ttl after its last use or on a restart.
//   jwt     A signed token with the user name and auth revision. Any member with the key can
//           verify it, so the login needs no Raft entry.
//
// Thread-safe. Follows etcd server/auth/store.go (TokenProvider, NewTokenProvider).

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

// The user of a request, and the auth revision at which the user was authenticated. An empty name
// with revision 0 means unauthenticated.
struct AuthInfo {
  std::string username;
  uint64_t revision = 0;
};

class TokenProvider {
 public:
  // Creates the provider for an --auth-token value, such as "simple" or
  // "jwt,sign-method=RS256,priv-key=FILE". Returns InvalidArgument with etcd's text for invalid
  // options or keys. `clock` must outlive the provider.
  static StatusOr<std::unique_ptr<TokenProvider>> New(const std::string& options,
                                                      Duration simple_token_ttl,
                                                      const Clock* clock);
  virtual ~TokenProvider() = default;

  // Returns true if a login must go through Raft, so that all members learn its token.
  virtual bool is_replicated() const { return false; }
  // Returns the random part of a replicated token, which the login entry carries.
  virtual std::string NewPrefix() { return ""; }
  // Issues a token for a user whose password is verified. `prefix` and `index` come from the login
  // entry and are used only for replicated tokens. Signing may take a millisecond.
  virtual Error Assign(const AuthInfo& user, std::string_view prefix, Index index,
                       std::string* token) = 0;

  // Returns the index that must be applied before Find can know the token, or 0 if there is none.
  virtual Index EntryOf(std::string_view /*token*/) const { return Index(0); }
  // Returns the token's user, or nullopt if it is invalid. `revision` is the current auth revision.
  virtual std::optional<AuthInfo> Find(std::string_view token, uint64_t revision) = 0;

  // Revokes a user's tokens, if the provider can. Called on deletion or a password change.
  virtual void InvalidateUser(std::string_view /*username*/) {}
  // Called when authentication is disabled, and when a starting member has replayed the log.
  virtual void InvalidateAll() {}
};

// Returns the token's identifier for the server log: the first 12 hex digits of its SHA-256.
std::string TokenFingerprint(std::string_view token);

}  // namespace kvorum::server
