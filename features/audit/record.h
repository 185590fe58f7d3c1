#pragma once
// The records of the audit log and their JSON encoding, which docs/audit.md specifies.
//
// A Record has no place for a value, a password or a token. Client-chosen bytes are written only by
// AppendBytesField, so a line never contains a control character, and a pattern such as `,"type":`
// matches only a field, never the inside of a string.

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/clock.h"
#include "base/types.h"
#include "server/caller.h"
#include "server/errors.h"

namespace kvorum::audit {

// An operation on a key or a range. The views point into the request.
struct KeyOp {
  enum class Kind { kPut, kDelete, kRead };
  Kind kind = Kind::kRead;
  std::string_view key;
  std::string_view range_end;
  int64_t lease = 0;    // The lease of a put.
  int64_t deleted = 0;  // The number of keys that an applied range delete has removed.
};

// The keys and other objects that a request acts on.
struct Subject {
  std::string_view method;  // Used if the request has no caller.
  std::string fields;       // Encoded JSON fields, each with a leading comma.
  std::vector<KeyOp> ops;
};

struct Record {
  std::string_view type;
  const server::Caller* caller = nullptr;  // Null for the member's own requests.
  uint64_t request_id = 0;                 // Omitted if 0.
  Revision revision;
  std::string_view result;  // Omitted if empty.
  Subject subject;
};

// A period of which records may be missing.
struct Gap {
  // Widens this gap so that it also covers `other`.
  void Merge(const Gap& other);

  WallTime from = WallTime::max();
  WallTime to = WallTime::min();
  Revision first_revision{INT64_MAX};
  Revision last_revision{0};  // 0 if unknown.
  uint64_t records = 0;       // 0 if unknown.
};

// Gaps by their reason, which is a string literal.
using Gaps = std::map<std::string_view, Gap>;

// A record continues on another line once its line has reached this size.
inline constexpr size_t kLineTargetBytes = 256 << 10;

struct RecordLine {
  std::string text;
  size_t next_op = 0;  // The record continues on another line if it has this operation.
};

// These return lines without their beginning, `{"time":"..."`, which the writer adds.
RecordLine EncodeLine(const Record& record, size_t first_op = 0);
std::string EncodeGap(std::string_view reason, const Gap& gap);

// Returns true for the ASCII characters that a JSON string contains verbatim.
inline bool NeedsNoEscape(char c) { return c >= ' ' && c <= '~' && c != '"' && c != '\\'; }
// Appends `,"NAME":"BYTES"` if `bytes` is printable UTF-8, and otherwise `,"NAME_base64":"..."`.
void AppendBytesField(std::string* out, std::string_view name, std::string_view bytes);
// Like AppendBytesField, for at most kMaxNameBytes. A longer name gets `,"NAME_truncated":true`.
void AppendNameField(std::string* out, std::string_view name, std::string_view bytes);
inline constexpr size_t kMaxNameBytes = 1024;
// Appends the lease ID in etcdctl's notation.
void AppendLeaseField(std::string* out, int64_t lease);

// Returns the time in RFC 3339 format, in UTC and with microseconds.
std::string FormatRecordTime(WallTime time);

// The errors with which a request is denied, and their names in the field "result".
struct Denial {
  server::Error error;
  std::string_view result;
};
inline constexpr Denial kDenials[] = {{server::Error::kPermissionDenied, "permission denied"},
                                      {server::Error::kUserEmpty, "no user"},
                                      {server::Error::kInvalidAuthToken, "invalid token"},
                                      {server::Error::kAuthOldRevision, "stale credentials"},
                                      {server::Error::kAuthFailed, "login failed"},
                                      {server::Error::kNoPasswordUser, "login failed"}};

}  // namespace kvorum::audit
