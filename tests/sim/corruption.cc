#include "tests/sim/corruption.h"

#include <cstring>
#include <string_view>
#include <vector>

#include "base/check.h"

namespace kvorum::sim {
namespace {

constexpr uint64_t kDamagedSectorBytes = 512;
constexpr uint64_t kFrameWordBytes = 8;
// The first frame of a segment holds the key of its sync marks, which are void without it.
constexpr uint64_t kFirstFrameBytes = 32;

uint64_t WordAt(std::string_view bytes, uint64_t offset) {
  uint64_t word = 0;
  std::memcpy(&word, bytes.data() + offset, sizeof(word));
  return word;
}

// Returns the offset of the last valid sync mark in a WAL segment, or 0. This does not use wal/, so
// that a bug there cannot move the limit.
uint64_t LastSyncMark(std::string_view segment) {
  constexpr std::string_view kChecksumRecord = "\x08\x04";
  constexpr std::string_view kMarkTag = "\xc1\x3e";
  uint64_t key = 0;
  uint64_t last = 0;
  for (uint64_t offset = 0; offset + kFrameWordBytes <= segment.size();) {
    const uint64_t word = WordAt(segment, offset);
    const uint64_t length = word & ((uint64_t{1} << 56) - 1);
    const uint64_t begin = offset + kFrameWordBytes;
    if (length == 0 || length > segment.size() - begin) break;
    const std::string_view record = segment.substr(begin, length);
    if (record.starts_with(kChecksumRecord) && length > kFrameWordBytes &&
        record.substr(0, length - kFrameWordBytes).ends_with(kMarkTag)) {
      const uint64_t field = WordAt(record, length - kFrameWordBytes);
      if (offset == 0) key = field;
      if (key == (field ^ offset)) last = offset;
    }
    offset = begin + length + (word >> 56 & 7);
  }
  return last;
}

// Returns the paths in `dir` whose names contain `part`, in order.
std::vector<std::string> PathsWith(Env& env, const std::string& dir, std::string_view part) {
  std::vector<std::string> paths;
  for (const std::string& name : env.List(dir).value_or(std::vector<std::string>())) {
    if (name.find(part) != std::string::npos) paths.push_back(JoinPath(dir, name));
  }
  return paths;
}

// Prefers the newest file of a kind, which a start is most likely to need.
std::optional<std::string> PickVictim(Env& env, const std::string& member_dir, Draw& draw) {
  std::vector<std::string> paths;
  if (draw.OneIn(4)) {
    paths = PathsWith(env, JoinPath(member_dir, "snap"), ".snap");
  } else if (draw.OneIn(4)) {
    const std::vector<std::string> stores = PathsWith(env, member_dir, "store-");
    if (!stores.empty()) paths = PathsWith(env, draw.OneOf(stores), ".sst");
  } else {
    paths = PathsWith(env, JoinPath(member_dir, "wal"), ".wal");
  }
  if (paths.empty()) return std::nullopt;
  return draw.OneIn(4) ? draw.OneOf(paths) : paths.back();
}

void OverwriteDurably(Env& env, const std::string& path, uint64_t offset, std::string_view bytes) {
  const StatusOr<std::unique_ptr<File>> file = env.Open(path, OpenMode::kReadWrite);
  CHECK_OK(file.status());
  CHECK_OK((*file)->WriteAt(offset, bytes));
  CHECK_OK((*file)->Sync());
}

}  // namespace

std::optional<FileDamage> CorruptFile(Env& env, const std::string& member_dir, Draw& draw) {
  const std::optional<std::string> path = PickVictim(env, member_dir, draw);
  if (!path) return std::nullopt;
  const std::string bytes = env.ReadFile(*path).value();
  const bool is_wal = path->ends_with(".wal");
  const uint64_t begin = is_wal ? kFirstFrameBytes : 0;
  const uint64_t end = is_wal ? LastSyncMark(bytes) : bytes.size();
  if (end <= begin) return std::nullopt;

  FileDamage damage{.path = *path, .offset = begin + draw.Below(end - begin)};
  const uint64_t sector = damage.offset - damage.offset % kDamagedSectorBytes;
  if (draw.OneIn(2) && sector >= begin && sector + kDamagedSectorBytes <= end) {
    damage.offset = sector;
    damage.damaged.assign(kDamagedSectorBytes, '\0');
  } else {
    damage.damaged.assign(1, static_cast<char>(bytes[damage.offset] ^ (1 << draw.Below(8))));
  }
  damage.preceding = bytes.substr(0, damage.offset);
  damage.original = bytes.substr(damage.offset, damage.damaged.size());
  OverwriteDurably(env, damage.path, damage.offset, damage.damaged);
  return damage;
}

void RestoreFile(Env& env, const FileDamage& damage) {
  const StatusOr<std::string> bytes = env.ReadFile(damage.path);
  if (!bytes.ok() || !bytes->starts_with(damage.preceding + damage.damaged)) return;
  OverwriteDurably(env, damage.path, damage.offset, damage.original);
}

}  // namespace kvorum::sim
