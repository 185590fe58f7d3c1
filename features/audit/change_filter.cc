#include "features/audit/change_filter.h"

#include <absl/strings/escaping.h>
#include <absl/strings/numbers.h>
#include <absl/strings/str_split.h>

#include <algorithm>
#include <optional>
#include <utility>

#include <nlohmann/json.hpp>

#include "base/strings.h"
#include "features/audit/record.h"
#include "mvcc/mvcc.h"

namespace kvorum::audit {
namespace {

using kvorumpb::AuditChange;

std::string TextField(const nlohmann::json& object, const std::string& name) {
  const auto found = object.find(name);
  return found != object.end() && found->is_string() ? found->get<std::string>() : "";
}

// Reverses AppendBytesField.
std::string BytesField(const nlohmann::json& object, const std::string& name) {
  std::string bytes = TextField(object, name);
  if (bytes.empty()) absl::Base64Unescape(TextField(object, name + "_base64"), &bytes);
  return bytes;
}

int64_t LeaseField(const nlohmann::json& object) {
  uint64_t lease = 0;
  return absl::SimpleHexAtoi(TextField(object, "lease"), &lease) ? static_cast<int64_t>(lease) : 0;
}

// Returns how `op` of `record` has changed the requested keys, or nullopt if it has not.
std::optional<AuditChange> ChangeOf(const nlohmann::json& record, const nlohmann::json& op,
                                    const kvorumpb::AuditSearchRequest& request) {
  const std::string begin = BytesField(op, "key");
  const std::string end = BytesField(op, "range_end");
  if (!mvcc::KeyRange{.key = begin, .end = end}.Contains(request.key()) &&
      !(request.prefix() && begin.starts_with(request.key()))) {
    return std::nullopt;
  }
  AuditChange change;
  if (request.prefix() && end.empty()) change.set_key(begin);
  if (TextField(op, "op") == "put") {
    change.set_kind(AuditChange::PUT);
    change.set_lease(LeaseField(op));
  } else if (record.contains("lease")) {
    const bool expired = TextField(record, "method") == "LeaseExpire";
    change.set_kind(expired ? AuditChange::LEASE_EXPIRE : AuditChange::LEASE_REVOKE);
    change.set_lease(LeaseField(record));
  } else if (end.empty()) {
    change.set_kind(AuditChange::DELETE);
  } else {
    change.set_kind(AuditChange::DELETE_RANGE);
    change.set_range_key(begin);
    change.set_range_end(end);
  }
  return change;
}

std::string FieldPattern(std::string_view name, std::string_view bytes) {
  std::string pattern;
  AppendBytesField(&pattern, name, bytes);
  return pattern;
}

}  // namespace

ChangeFilter::ChangeFilter(const kvorumpb::AuditSearchRequest& request) : request_(request) {
  const std::string& key = request.key();
  key_patterns_.emplace_back(R"(,"deleted":)");
  if (request.prefix()) {
    const std::string verbatim(key.begin(),
                               std::find_if_not(key.begin(), key.end(), NeedsNoEscape));
    key_patterns_.push_back(StrCat(R"(,"key":")", verbatim));
    key_patterns_.emplace_back(R"(,"key_base64":)");
  } else {
    key_patterns_.push_back(FieldPattern("key", key));
  }
  if (request.user().empty()) return;
  const std::string name = request.user().substr(0, kMaxNameBytes);
  user_patterns_ = {FieldPattern("user", name), FieldPattern("certificate", name)};
}

// Parsing is much slower than these searches. They are exact for the user (record.h).
bool ChangeFilter::MayMatch(std::string_view line) const {
  const auto occurs = [line](const std::string& pattern) {
    return line.find(pattern) != std::string_view::npos;
  };
  return std::ranges::any_of(key_patterns_, occurs) &&
         (user_patterns_.empty() || std::ranges::any_of(user_patterns_, occurs));
}

ChangeFilter::Selection ChangeFilter::Select(std::string_view line) const {
  Selection selection;
  if (!MayMatch(line)) return selection;
  const auto record = nlohmann::json::parse(line, nullptr, /*allow_exceptions=*/false);
  const auto ops = record.find("keys");
  if (ops == record.end() || !ops->is_array()) return selection;
  std::vector<AuditChange>& found = selection.operations;
  for (const nlohmann::json& op : *ops) {
    std::optional<AuditChange> change = ChangeOf(record, op, request_);
    if (!change) continue;
    if (request_.prefix() || found.empty()) {
      found.push_back(*std::move(change));
    } else if (found[0].kind() == AuditChange::PUT || change->kind() == AuditChange::PUT) {
      // Otherwise the first of several deletes in one txn has removed the key.
      found[0] = *std::move(change);
    }
  }
  selection.client.set_user(BytesField(record, "user"));
  selection.client.set_certificate_name(BytesField(record, "certificate"));
  selection.client.set_address(TextField(record, "address"));
  selection.client.set_method(TextField(record, "method"));
  return selection;
}

bool ChangeFilter::Overlaps(const std::vector<std::string>& prefixes) const {
  const std::string& key = request_.key();
  return std::ranges::any_of(prefixes, [&](const std::string& prefix) {
    return key.starts_with(prefix) || (request_.prefix() && prefix.starts_with(key));
  });
}

std::vector<std::string> ExcludedPrefixesOf(std::string_view line) {
  const auto record = nlohmann::json::parse(line, nullptr, /*allow_exceptions=*/false);
  const std::string prefixes = BytesField(record, "exclude_prefixes");
  return absl::StrSplit(prefixes, ',', absl::SkipEmpty());
}

}  // namespace kvorum::audit
