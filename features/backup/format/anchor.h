#pragma once
// Anchors tell histories apart whose entries have equal indexes and terms, such as those of a
// cluster and its clone. The anchor of an index is the last entry at or before it that holds a
// request. Segments and base snapshots record the anchor of the state that they continue or hold.

#include <cstdint>
#include <optional>
#include <string_view>

#include "base/raft_entry.h"
#include "base/status.h"
#include "features/backup/format/keys.h"
#include "features/backup/format/names.h"
#include "features/backup/store/object_store.h"

namespace kvorum::backup {

struct Anchor {
  Index index;
  uint64_t digest = 0;

  // The result does not depend on whether the entry's secrets were removed.
  static Anchor Of(const LogEntry& entry);
  // These convert from and to a serialized backuppb::Anchor.
  static std::optional<Anchor> Decode(std::string_view message);
  std::string Encode() const;
  friend bool operator==(const Anchor&, const Anchor&) = default;
};

// Returns nullopt if the base snapshot has no anchor, as those of earlier releases.
StatusOr<std::optional<Anchor>> ReadBaseAnchor(ObjectStore& store, const KeyRing& keys,
                                               std::string_view timeline, const BaseName& base);

}  // namespace kvorum::backup
