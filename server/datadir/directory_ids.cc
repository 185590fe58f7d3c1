#include "server/datadir/directory_ids.h"

#include <sstream>

#include "base/crc32c.h"
#include "base/strings.h"
#include "server/datadir/core_files.h"
#include "server/datadir/state_file.h"

namespace kvorum::server {

std::string EncodeDirectoryIds(const DirectoryIds& ids) {
  std::string text = "kvorum directory IDs 1\n";
  for (const auto& [member, directory] : ids) {
    StrAppend(&text, HexId(member), " ", HexId(directory.value()), "\n");
  }
  return StrCat(text, HexId(Crc32c(0, text)), "\n");
}

std::optional<DirectoryIds> ParseDirectoryIds(const std::string& text) {
  DirectoryIds ids;
  std::istringstream lines(text);
  std::string title;
  std::getline(lines, title);
  for (uint64_t member = 0, directory = 0; lines >> std::hex >> member >> directory;) {
    ids[MemberId(member)] = peer::DirectoryId(directory);
  }
  if (EncodeDirectoryIds(ids) != text) return std::nullopt;
  return ids;
}

Status EnsureDirectoryId(Env& env, const std::string& member_dir, MemberId self, bool is_new_wal,
                         bool is_restored, Random& random) {
  const StateFile file(env, member_dir, kDirectoryIdsFile);
  ASSIGN_OR_RETURN(const std::optional<DirectoryIds> ids, file.Read(ParseDirectoryIds));
  // Peers are recorded only under a leader, so a file with peers belongs to an earlier WAL.
  if (!is_new_wal && ids && ids->size() == 1 && ids->contains(self)) return absl::OkStatus();
  // The second bit is set, so that the ID differs from kNoDirectoryId.
  const peer::DirectoryId id((random.Next() | 3) - (is_restored ? 0 : 1));
  return file.Write(EncodeDirectoryIds({{self, id}}));
}

}  // namespace kvorum::server
