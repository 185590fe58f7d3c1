// The functions of segment.h that inspect the request in an entry (proto/raft_internal.proto).

#include <optional>
#include <utility>

#include "features/backup/format/segment.h"
#include "features/backup/format/wire.h"

namespace kvorum::backup {
namespace {

// The ID in InternalRaftRequest, RequestHeader, raftpb.ConfChange and a v2 request.
constexpr uint64_t kIdTag = wire::Tag(1, wire::kVarint);
// Fields of InternalRaftRequest.
constexpr uint64_t kRequestHeaderTag = wire::Tag(100, wire::kBytes);
constexpr uint64_t kAuthenticateTag = wire::Tag(1012, wire::kBytes);
constexpr uint64_t kUserAddTag = wire::Tag(1100, wire::kBytes);
constexpr uint64_t kChangePasswordTag = wire::Tag(1103, wire::kBytes);
// The clear-text password in AuthUserAddRequest and AuthUserChangePasswordRequest. kvorum stores
// only the hash, so the field has no effect (ReadPassword in server/auth/auth_changes.cc).
constexpr uint64_t kPasswordTag = wire::Tag(2, wire::kBytes);

bool MayHoldSecret(const wire::Field& field) {
  return field.tag == kAuthenticateTag || field.tag == kUserAddTag ||
         field.tag == kChangePasswordTag;
}

// Returns the value of `request` without its secrets, or nullopt if it is malformed.
std::optional<std::string> StripRequest(const wire::Field& request) {
  std::string kept;
  // A login changes no stored state. With only its token removed, it would create the guessable
  // token ".INDEX". Without a user name it fails instead.
  if (request.tag == kAuthenticateTag) return kept;
  const bool valid = wire::ForEachField(request.bytes, [&](const wire::Field& field) {
    if (field.tag != kPasswordTag) kept.append(field.encoded);
  });
  return valid ? std::optional(std::move(kept)) : std::nullopt;
}

}  // namespace

LogEntry WithoutSecrets(const LogEntry& entry) {
  if (entry.type != EntryType::kNormal) return entry;
  std::string stripped;
  std::string_view rest = entry.data.view();  // The bytes that `stripped` does not cover yet.
  // No member can apply a malformed entry, so the scan may stop at a malformed field.
  (void)wire::ForEachField(rest, [&](const wire::Field& field) {
    if (!MayHoldSecret(field)) return;
    const std::optional<std::string> kept = StripRequest(field);
    if (!kept || kept->size() == field.bytes.size()) return;
    const size_t offset = field.encoded.data() - rest.data();
    stripped.append(rest.substr(0, offset));
    rest.remove_prefix(offset + field.encoded.size());
    AppendVarint(&stripped, field.tag);
    AppendVarint(&stripped, kept->size());
    stripped.append(*kept);
  });
  if (stripped.empty()) return entry;
  stripped.append(rest);
  return {entry.type, entry.term, entry.index, SharedBytes(std::move(stripped))};
}

uint64_t RequestIdOf(const LogEntry& entry) {
  if (entry.type == EntryType::kConfChangeV2) return 0;
  uint64_t id = 0;
  uint64_t header_id = 0;
  const bool valid = wire::ForEachField(entry.data.view(), [&](const wire::Field& field) {
    if (field.tag == kIdTag) id = field.number;
    if (field.tag != kRequestHeaderTag || entry.type != EntryType::kNormal) return;
    (void)wire::ForEachField(field.bytes, [&](const wire::Field& inner) {
      if (inner.tag == kIdTag) header_id = inner.number;
    });
  });
  if (!valid) return 0;
  return id != 0 ? id : header_id;
}

}  // namespace kvorum::backup
