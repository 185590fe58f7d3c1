#pragma once
// Query describes the changes that `kvorumctl history` lists.

#include <cstdint>
#include <string>

namespace kvorum::ctl::history {

struct Query {
  std::string key;
  bool prefix = false;  // If set, the query covers all keys that begin with `key`.
  // Inclusive bounds on the time. 0 means unbounded.
  int64_t since_unix_micros = 0;
  int64_t until_unix_micros = 0;
  std::string user;  // If not empty, the user or the certificate name of the changes.

  // Returns true if only audit logs can show which changes match.
  bool needs_audit() const {
    return since_unix_micros != 0 || until_unix_micros != 0 || !user.empty();
  }
};

}  // namespace kvorum::ctl::history
