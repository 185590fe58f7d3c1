#pragma once
// ChangeFilter selects the changes of a key or a prefix, and of a user, from a line of the log.

#include <string>
#include <string_view>
#include <vector>

#include "proto/audit.pb.h"

namespace kvorum::audit {

class ChangeFilter {
 public:
  // `request` must outlive this object.
  explicit ChangeFilter(const kvorumpb::AuditSearchRequest& request);

  struct Selection {
    kvorumpb::AuditChange client;  // The user, certificate, address and method of all operations.
    std::vector<kvorumpb::AuditChange> operations;  // At most one for a single key.
  };
  // REQUIRES: `line` is a record of the type "change".
  Selection Select(std::string_view line) const;
  // Returns true if a requested key can begin with one of `prefixes`.
  bool Overlaps(const std::vector<std::string>& prefixes) const;

 private:
  bool MayMatch(std::string_view line) const;

  const kvorumpb::AuditSearchRequest& request_;
  // A line can match only if it contains one text of each list that is not empty.
  std::vector<std::string> key_patterns_;
  std::vector<std::string> user_patterns_;
};

// Returns the --audit-log-exclude-prefixes in a record of the type "start". The record does not
// escape commas, so a prefix with a comma is returned in parts, which cover more keys.
std::vector<std::string> ExcludedPrefixesOf(std::string_view line);

}  // namespace kvorum::audit
