#pragma once
// Sessions decides which browsers may use the proxy, since every user of the host can connect to a
// loopback port. The printed link holds a one-time token, which a page exchanges for the secret of
// a session. Both have 256 random bits, so wrong guesses need no limit and have no effect.
//
// Not thread-safe.

#include <cstddef>
#include <list>
#include <optional>
#include <string>
#include <string_view>

namespace kvorum::ctl::console {

class Sessions {
 public:
  // A further session closes the one that has been unused for the longest time.
  static constexpr size_t kMaxSessions = 64;

  Sessions();

  // Returns the token that opens the next session.
  const std::string& token() const { return token_; }

  // Returns the secret of a new session and replaces token(), or nullopt if `token` is wrong.
  std::optional<std::string> Open(std::string_view token);
  // Returns true if `secret` belongs to a session, which then counts as recently used.
  bool Use(std::string_view secret);
  // Closes the session of `secret`, if there is one.
  void End(std::string_view secret);

 private:
  std::list<std::string>::iterator Find(std::string_view secret);

  std::string token_;
  std::list<std::string> secrets_;  // The most recently used first.
};

}  // namespace kvorum::ctl::console
