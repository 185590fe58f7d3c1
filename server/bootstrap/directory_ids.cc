#include "server/bootstrap/directory_ids.h"

#include <sstream>

#include "base/crc32c.h"
#include "base/files/replace_file.h"
#include "base/strings.h"

namespace kvorum::server {
namespace {

constexpr char kDirectoryIdsFile[] = "DIRECTORY-IDS";

std::string DirectoryIdsText(const DirectoryIds& ids) {
  std::string text = "kvorum directory IDs 1\n";
  for (const auto& [member, directory] : ids) {
    StrAppend(&text, HexId(member), " ", HexId(directory.value()), "\n");
  }
  return StrCat(text, HexId(Crc32c(0, text)), "\n");
}

}  // namespace

StatusOr<DirectoryIds> ReadDirectoryIds(Env& env, const std::string& member_dir) {
  const std::string path = JoinPath(member_dir, kDirectoryIdsFile);
  const StatusOr<std::string> text = env.ReadFile(path);
  DirectoryIds ids;
  if (absl::IsNotFound(text.status())) return ids;
  RETURN_IF_ERROR(text.status());
  std::istringstream lines(*text);
  std::string title;
  std::getline(lines, title);
  for (uint64_t member = 0, directory = 0; lines >> std::hex >> member >> directory;) {
    ids[MemberId(member)] = peer::DirectoryId(directory);
  }
  if (DirectoryIdsText(ids) != *text) return absl::DataLossError(StrCat(path, " is damaged"));
  return ids;
}

Status WriteDirectoryIds(Env& env, const std::string& member_dir, const DirectoryIds& ids) {
  return ReplaceFile(env, JoinPath(member_dir, kDirectoryIdsFile), DirectoryIdsText(ids));
}

Status CreateDirectoryId(Env& env, const std::string& member_dir, MemberId self, Random& random) {
  // The lowest bit is set, so that the ID differs from kNoDirectoryId.
  return WriteDirectoryIds(env, member_dir, {{self, peer::DirectoryId(random.Next() | 1)}});
}

}  // namespace kvorum::server
