#include "features/backup/format/anchor.h"

#include <cstring>

#include "base/sha256.h"
#include "base/strings.h"
#include "features/backup/format/envelope.h"
#include "features/backup/format/segment.h"
#include "features/backup/format/wire.h"

namespace kvorum::backup {
namespace {

constexpr uint64_t kAnchorIndexTag = wire::Tag(1, wire::kVarint);
constexpr uint64_t kAnchorDigestTag = wire::Tag(2, wire::kVarint);
constexpr uint64_t kMaxAnchorBytes = 64 << 10;

}  // namespace

Anchor Anchor::Of(const LogEntry& entry) {
  std::string prefix;
  AppendVarint(&prefix, entry.term.value());
  AppendVarint(&prefix, static_cast<uint64_t>(entry.type));
  Sha256 sum;
  sum.Update(prefix);
  sum.Update(WithoutSecrets(entry).data.view());
  Anchor anchor{.index = entry.index};
  std::memcpy(&anchor.digest, sum.Finish().data(), sizeof(anchor.digest));
  return anchor;
}

std::optional<Anchor> Anchor::Decode(std::string_view message) {
  Anchor anchor;
  const bool valid = wire::ForEachField(message, [&](const wire::Field& field) {
    if (field.tag == kAnchorIndexTag) anchor.index = Index(field.number);
    if (field.tag == kAnchorDigestTag) anchor.digest = field.number;
  });
  return valid && anchor.index != Index(0) ? std::optional(anchor) : std::nullopt;
}

std::string Anchor::Encode() const {
  std::string message;
  wire::AppendNonZero(&message, kAnchorIndexTag, index.value());
  wire::AppendNonZero(&message, kAnchorDigestTag, digest);
  return message;
}

StatusOr<std::optional<Anchor>> ReadBaseAnchor(ObjectStore& store, const KeyRing& keys,
                                               std::string_view timeline, const BaseName& base) {
  const std::string path = base.AnchorPath(timeline);
  const StatusOr<std::string> bytes = ReadObject(store, keys, path, kMaxAnchorBytes);
  if (absl::IsNotFound(bytes.status())) return std::nullopt;
  RETURN_IF_ERROR(bytes.status());
  const std::optional<Anchor> anchor = Anchor::Decode(*bytes);
  if (!anchor) return absl::DataLossError(StrCat("backup object ", path, " is not an anchor"));
  return anchor;
}

}  // namespace kvorum::backup
