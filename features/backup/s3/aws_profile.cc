#include "features/backup/s3/aws_profile.h"

#include <absl/strings/ascii.h>
#include <absl/strings/str_replace.h>
#include <absl/strings/str_split.h>
#include <absl/strings/strip.h>

#include "base/strings.h"
#include "base/utf8.h"

namespace kvorum::backup {
namespace {

// Returns the text in UTF-8, without byte order marks and with plain spaces for no-break spaces.
// PowerShell writes UTF-16, and text that is copied from a web page has no-break spaces.
std::string NormalizeProfileText(std::string_view text) {
  const bool little_endian = text.starts_with("\xFF\xFE");
  std::string converted;
  if (little_endian || text.starts_with("\xFE\xFF")) {
    for (size_t i = 0; i + 1 < text.size(); i += 2) {
      const uint32_t first = static_cast<unsigned char>(text[i]);
      const uint32_t second = static_cast<unsigned char>(text[i + 1]);
      AppendRune(little_endian ? second << 8 | first : first << 8 | second, &converted);
    }
    text = converted;
  }
  return absl::StrReplaceAll(ToAbsl(text), {{"\xEF\xBB\xBF", ""}, {"\xC2\xA0", " "}});
}

// Returns a value without its quotes and without a comment that follows white space.
std::string ProfileValue(absl::string_view text) {
  text = absl::StripAsciiWhitespace(text);
  if (!text.empty() && (text[0] == '"' || text[0] == '\'')) {
    const size_t end = text.find(text[0], 1);
    if (end != text.npos) return std::string(text.substr(1, end - 1));
  }
  for (const char* const comment : {" #", "\t#", " ;", "\t;"}) {
    text = text.substr(0, text.find(comment));
  }
  return std::string(absl::StripAsciiWhitespace(text));
}

// Returns true if the section with the header `header` belongs to the profile `name`.
bool IsSectionOf(absl::string_view header, AwsFile file, const std::string& name) {
  header = absl::StripAsciiWhitespace(header);
  if (file == AwsFile::kCredentials) return header == name;
  if (absl::ConsumePrefix(&header, "profile ") || absl::ConsumePrefix(&header, "profile\t")) {
    return ProfileValue(header) == name;
  }
  return header == name && name == "default";
}

}  // namespace

std::optional<AwsProfile> ParseAwsProfile(std::string_view text, AwsFile file,
                                          const std::string& name) {
  constexpr size_t kNone = absl::string_view::npos;
  const std::string normalized = NormalizeProfileText(text);
  AwsProfile profile;
  bool found = false;
  bool selected = false;
  // A setting without a value, such as "s3 =", owns the following lines that are indented further.
  size_t parent_indent = kNone;
  for (absl::string_view line : absl::StrSplit(normalized, absl::ByAnyChar("\r\n"))) {
    const size_t indent = line.find_first_not_of(" \t");
    line = absl::StripAsciiWhitespace(line);
    if (line.empty() || line[0] == '#' || line[0] == ';') continue;
    if (absl::ConsumePrefix(&line, "[")) {
      selected = IsSectionOf(line.substr(0, line.find(']')), file, name);
      found |= selected;
      parent_indent = kNone;
      continue;
    }
    const size_t separator = line.find_first_of("=:");
    if (!selected || separator == kNone || indent > parent_indent) continue;
    const std::string key =
        absl::AsciiStrToLower(absl::StripAsciiWhitespace(line.substr(0, separator)));
    const absl::string_view value = absl::StripAsciiWhitespace(line.substr(separator + 1));
    parent_indent = value.empty() ? indent : kNone;
    profile[key] = key == "credential_process" ? std::string(value) : ProfileValue(value);
  }
  if (!found) return std::nullopt;
  return profile;
}

}  // namespace kvorum::backup
