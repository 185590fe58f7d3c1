#include "base/files/copy_file.h"

#include <algorithm>
#include <vector>

#include "base/files/durable_dirs.h"

namespace kvorum {
namespace {

constexpr uint64_t kChunkBytes = 1 << 20;

}  // namespace

Status CopyFile(Env& env, File& from, uint64_t size, const std::string& to) {
  ASSIGN_OR_RETURN(const auto copy, env.Open(to, OpenMode::kTruncate));
  std::vector<char> buffer(std::min(size, kChunkBytes));
  uint64_t offset = 0;
  while (offset < size) {
    const std::span<char> chunk(buffer.data(), std::min<uint64_t>(buffer.size(), size - offset));
    ASSIGN_OR_RETURN(const size_t n, from.ReadAt(offset, chunk));
    if (n == 0) break;
    const std::string_view bytes(buffer.data(), n);
    if (bytes.find_first_not_of('\0') != std::string_view::npos) {
      RETURN_IF_ERROR(copy->WriteAt(offset, bytes));
    }
    offset += n;
  }
  RETURN_IF_ERROR(copy->Truncate(offset));
  return copy->Sync();
}

Status CopyWholeFile(Env& env, const std::string& from, const std::string& to) {
  ASSIGN_OR_RETURN(const auto file, env.Open(from, OpenMode::kRead));
  ASSIGN_OR_RETURN(const uint64_t size, file->Size());
  return CopyFile(env, *file, size, to);
}

Status LinkOrCopyFile(Env& env, const std::string& from, const std::string& to) {
  if (env.Link(from, to).ok()) return absl::OkStatus();
  return CopyWholeFile(env, from, to);
}

Status MoveFile(Env& env, const std::string& from, const std::string& to) {
  // A rename across directories can lose the file if only the source directory reaches the disk.
  const std::string tmp = to + ".tmp";
  // A leftover may be a hard link to `from`, which a copy would truncate.
  if (const Status removed = env.RemoveFile(tmp); !absl::IsNotFound(removed)) {
    RETURN_IF_ERROR(removed);
  }
  if (const Status copied = LinkOrCopyFile(env, from, tmp); !copied.ok()) {
    env.RemoveFile(tmp).IgnoreError();
    return copied;
  }
  RETURN_IF_ERROR(env.Rename(tmp, to));
  RETURN_IF_ERROR(env.SyncDir(ParentDir(to)));
  return env.RemoveFile(from);
}

}  // namespace kvorum
