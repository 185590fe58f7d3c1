#include "cmd/kvorum/flags/syntax/stray_text.h"

#include <filesystem>
#include <string>
#include <system_error>

#include "base/go/go_quote.h"
#include "base/strings.h"

namespace kvorum::flags {
namespace {

Status CheckNewDirectory(std::string_view flag, const std::string& path) {
  std::filesystem::path directory;
  for (const std::filesystem::path& part : std::filesystem::path(path)) {
    directory /= part;
    std::string_view name = part.native();
    // The default data directory is the value of --name with this suffix.
    constexpr std::string_view kSuffix = ".etcd";
    if (name.ends_with(kSuffix)) name.remove_suffix(kSuffix.size());
    const std::string_view stray = DescribeStrayText(name);
    std::error_code unknown;  // If the directory cannot be examined, it cannot be created either.
    if (stray.empty() || std::filesystem::exists(directory, unknown) || unknown) continue;
    return absl::InvalidArgumentError(StrCat(
        "refusing to create ", GoQuote(directory.native()), " for --", flag, ", because its name ",
        stray,
        ". Correct the setting, and put any comment on a line of its own. If the name is intended, "
        "create the directory first"));
  }
  return absl::OkStatus();
}

}  // namespace

std::string_view DescribeStrayText(std::string_view value) {
  if (value.contains('#')) return "contains #, which may begin a comment";
  for (const std::string_view comment : {" ;", "\t;", "; "}) {
    if (value.contains(comment)) return "contains ;, which may begin a comment";
  }
  if (value.contains('\r')) return "contains a carriage return";
  // An unclosed quote makes systemd append the following lines.
  if (value.contains('\n')) return "contains a line break";
  // The last four are the no-break, zero-width and ideographic spaces of pasted text.
  for (const std::string_view space : {" ", "\t", "\u00a0", "\u202f", "\u200b", "\u3000"}) {
    if (value.ends_with(space)) return "ends with whitespace";
  }
  return "";
}

Status CheckNewDirectoryNames(const server::Config& config) {
  RETURN_IF_ERROR(CheckNewDirectory("data-dir", config.data_dir));
  return CheckNewDirectory("wal-dir", config.wal_dir);
}

}  // namespace kvorum::flags
