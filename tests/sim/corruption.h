#pragma once
// Corrupts the files of a member that is down, and restores them as an operator would from a copy.
//
// A member must either refuse a corrupt file or run without losing anything. It cannot tell damage
// after the last sync mark of the WAL from a torn write (wal/format.md), so that part is spared.

#include <cstdint>
#include <optional>
#include <string>

#include "base/files/env.h"
#include "tests/sim/draw.h"

namespace kvorum::sim {

struct FileDamage {
  std::string path;
  uint64_t offset = 0;
  std::string preceding;  // The bytes before `offset`, which tell a new file of that name apart.
  std::string original;
  std::string damaged;
};

// Flips a bit or zeroes a sector in a WAL segment, a snapshot file or a backend file under
// `member_dir`. Returns nullopt if the chosen file has nothing to corrupt.
std::optional<FileDamage> CorruptFile(Env& env, const std::string& member_dir, Draw& draw);

// Restores the original bytes, unless the member has since replaced or removed the file.
void RestoreFile(Env& env, const FileDamage& damage);

}  // namespace kvorum::sim
