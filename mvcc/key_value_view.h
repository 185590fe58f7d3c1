#pragma once
// Reading and writing canonical KeyValue bytes without a protobuf object.
//
// The canonical encoding is mvccpb.KeyValue in the field order key, create_revision, mod_revision,
// version, value, lease, with zero fields omitted. A tombstone's row has only the key. The `key`
// bucket stores these bytes, the hashes cover them, and Range and watch responses include them
// without decoding, so they must be identical on every member and identical to etcd's.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "base/types.h"
#include "mvcc/revision.h"

namespace kvorum::mvcc {

// The fields of one KeyValue. The views point into the bytes it was parsed from (or that the caller
// holds) and live as long as those.
struct KeyValueView {
  std::string_view key;
  Revision create_revision;
  Revision mod_revision;
  int64_t version = 0;
  std::string_view value;
  LeaseId lease;

  // Returns nullopt if `bytes` is not a KeyValue. Skips unknown fields. Takes about 20 ns.
  static std::optional<KeyValueView> Parse(std::string_view bytes);

  // Returns the canonical encoding.
  std::string Encode() const;
};

}  // namespace kvorum::mvcc
