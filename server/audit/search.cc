#include "server/audit/search.h"

#include <absl/strings/escaping.h>
#include <absl/strings/numbers.h>
#include <absl/strings/str_split.h>

#include <algorithm>
#include <utility>

#include <nlohmann/json.hpp>

#include "base/strings.h"
#include "base/utf8.h"
#include "mvcc/mvcc.h"
#include "server/audit/record.h"
#include "server/audit/reverse_reader.h"

namespace kvorum::server::audit {
namespace {

using kvorumpb::AuditChange;

constexpr int64_t kMaxChanges = 1000;
constexpr int kMaxGaps = 1000;
constexpr size_t kMaxResponseBytes = 1 << 20;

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

int64_t UnixMicros(std::string_view line, std::string_view name) {
  return PeekTime(line, name).value_or(WallTime()).time_since_epoch() /
         std::chrono::microseconds(1);
}

StatusOr<LogPosition> ParseCursor(const std::string& cursor) {
  LogPosition position;
  if (cursor.empty()) return position;
  const std::pair<std::string, std::string> parts = absl::StrSplit(cursor, absl::MaxSplits(':', 1));
  if (!absl::SimpleAtoi(parts.first, &position.file) ||
      !absl::SimpleAtoi(parts.second, &position.offset)) {
    return absl::InvalidArgumentError("invalid cursor");
  }
  return position;
}

// Returns how `op` of `record` has changed `key`, or nullopt if it has not.
std::optional<AuditChange> ChangeOf(const nlohmann::json& record, const nlohmann::json& op,
                                    std::string_view key) {
  const std::string begin = BytesField(op, "key");
  const std::string end = BytesField(op, "range_end");
  if (!mvcc::KeyRange{.key = begin, .end = end}.Contains(key)) return std::nullopt;
  AuditChange change;
  change.set_user(BytesField(record, "user"));
  change.set_certificate_name(BytesField(record, "certificate"));
  change.set_address(TextField(record, "address"));
  change.set_method(TextField(record, "method"));
  if (TextField(op, "op") == "put") {
    change.set_kind(AuditChange::PUT);
    change.set_lease(LeaseField(op));
  } else if (record.contains("lease")) {
    const bool expired = change.method() == "LeaseExpire";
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

// Builds one response from lines that arrive newest first.
class KeySearch {
 public:
  KeySearch(const kvorumpb::AuditSearchRequest& request, kvorumpb::AuditSearchResponse* response)
      : request_(request),
        limit_(request.limit() > 0 ? std::min(request.limit(), kMaxChanges) : kMaxChanges),
        max_revision_(request.max_revision() > 0 ? request.max_revision() : INT64_MAX),
        response_(*response) {
    AppendBytesField(&key_field_, "key", request.key());
  }

  // Returns false if this line and all older ones precede the requested revisions.
  bool Visit(std::string_view line) {
    if (!IsIntact(line)) return true;
    const std::string_view type = PeekText(line, "type");
    if (type == "gap") AddGap(line);
    if (type == "gap" || type == "backup") return true;  // These lack the current revision.
    const int64_t revision = PeekNumber(line, "revision");
    oldest_revision_ = revision;
    if (type != "change") return true;
    if (revision < request_.min_revision()) return false;
    // Parsing is much slower than these searches.
    if (revision <= max_revision_ && (line.find(key_field_) != std::string_view::npos ||
                                      line.find(R"(,"deleted":)") != std::string_view::npos)) {
      AddChange(line, revision);
    }
    return true;
  }

  // Reports the revisions before the oldest record as a gap. Each member's log begins at a
  // different revision, so a client would otherwise take the union of the logs as complete.
  void VisitBeginning() {
    // Without a record, the end is unknown: the files were removed, or could never be written.
    if (oldest_revision_ != 0 && oldest_revision_ < std::max<int64_t>(request_.min_revision(), 2)) {
      return;
    }
    kvorumpb::AuditGap* const gap = response_.add_gaps();
    gap->set_reason("before the log");
    gap->set_first_revision(1);
    gap->set_last_revision(oldest_revision_);
  }

  bool full() const {
    return response_.changes_size() >= limit_ || response_.gaps_size() >= kMaxGaps ||
           bytes_ >= kMaxResponseBytes;
  }

 private:
  void AddChange(std::string_view line, int64_t revision) {
    const auto record = nlohmann::json::parse(line, nullptr, /*allow_exceptions=*/false);
    const auto ops = record.find("keys");
    if (ops == record.end() || !ops->is_array()) return;
    // Of several deletes in one txn, the first has removed the key.
    std::optional<AuditChange> found;
    for (const nlohmann::json& op : *ops) {
      std::optional<AuditChange> change = ChangeOf(record, op, request_.key());
      if (change &&
          (!found || found->kind() == AuditChange::PUT || change->kind() == AuditChange::PUT)) {
        found = std::move(change);
      }
    }
    if (!found) return;
    found->set_revision(revision);
    found->set_time_unix_micros(UnixMicros(line, "time"));
    bytes_ += found->ByteSizeLong();
    *response_.add_changes() = *std::move(found);
  }

  void AddGap(std::string_view line) {
    if (!IsUtf8(line)) return;
    kvorumpb::AuditGap gap;
    gap.set_reason(std::string(PeekText(line, "reason")));
    gap.set_from_unix_micros(UnixMicros(line, "from"));
    gap.set_to_unix_micros(UnixMicros(line, "to"));
    gap.set_first_revision(PeekNumber(line, "first_revision"));
    gap.set_last_revision(PeekNumber(line, "last_revision"));
    // A startup gap is written twice, the second time with its end.
    if (gap.reason() == "crash" || gap.reason() == "restart") {
      if (std::exchange(startup_micros_, gap.to_unix_micros()) == gap.to_unix_micros()) return;
    }
    if (gap.first_revision() > max_revision_) return;
    if (gap.last_revision() != 0 && gap.last_revision() < request_.min_revision()) return;
    bytes_ += gap.ByteSizeLong();
    *response_.add_gaps() = std::move(gap);
  }

  const kvorumpb::AuditSearchRequest& request_;
  const int64_t limit_;
  const int64_t max_revision_;
  kvorumpb::AuditSearchResponse& response_;
  std::string key_field_;
  size_t bytes_ = 0;
  int64_t oldest_revision_ = 0;
  int64_t startup_micros_ = -1;  // The end of the last startup gap seen.
};

}  // namespace

Status SearchFiles(Env& env, const std::string& path, const kvorumpb::AuditSearchRequest& request,
                   const std::function<bool()>& expired, kvorumpb::AuditSearchResponse* response) {
  ASSIGN_OR_RETURN(const LogPosition end, ParseCursor(request.cursor()));
  ASSIGN_OR_RETURN(ReverseReader reader, ReverseReader::Open(env, path, end));
  KeySearch search(request, response);
  for (bool first = true;; first = false) {
    const LogPosition position = reader.position();
    ASSIGN_OR_RETURN(const std::string_view line, reader.Next());
    if (line.empty()) break;
    if (!first && (search.full() || expired())) {
      response->set_next_cursor(StrCat(position.file, ":", position.offset));
      return absl::OkStatus();
    }
    if (!search.Visit(line)) return absl::OkStatus();
  }
  search.VisitBeginning();
  return absl::OkStatus();
}

}  // namespace kvorum::server::audit
