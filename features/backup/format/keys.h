#pragma once
// KeyRing holds the keys of --backup-key-file. The first key encrypts, and all keys decrypt. An
// empty ring writes objects without encryption.

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

#include "base/files/env.h"
#include "base/status.h"

namespace kvorum::backup {

struct Key {
  std::string id;  // Derived from the secret, and safe to store and print.
  std::string secret;
};

struct KeyRing {
  std::vector<Key> keys;
  // By default, a ring with keys rejects an unencrypted object, which anybody could have written.
  bool accept_unencrypted = false;

  bool Has(std::string_view id) const { return std::ranges::contains(keys, id, &Key::id); }
  // Returns the ID of the key that encrypts, or "".
  std::string FirstId() const { return keys.empty() ? "" : keys.front().id; }

  // These fail if there is no key. Their errors never quote the text.
  static StatusOr<KeyRing> Parse(std::string_view text);
  static StatusOr<KeyRing> Load(Env& env, const std::string& path);
};

}  // namespace kvorum::backup
