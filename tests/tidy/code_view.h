#pragma once
// Views of a source file for line-based checks: the original text, and a copy with everything but
// the code blanked out. Offsets and line numbers are the same in both.

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

namespace kvorum::tidy {

struct SourceFile {
  std::string path;  // relative to the root, with '/'
  std::string text;
};

// A rule violation. `line` starts at 1, and is 0 for a finding about the whole file.
struct Finding {
  std::string path;
  size_t line;
  std::string what;
};

using Findings = std::vector<Finding>;

// Formats each finding as a line "path:line: what".
std::string ToString(const Findings& findings);

// Returns `text` with comments and the contents of string and character literals replaced by
// spaces. Newlines are kept, even inside comments and raw strings.
std::string CodeView(std::string_view text);

// Returns `text` with everything but the comments replaced by spaces.
std::string CommentView(std::string_view text);

// Returns the 1-based number of the line that contains `offset`.
size_t LineOf(std::string_view text, size_t offset);

// Returns the lines of `text` without their newlines.
std::vector<std::string_view> Lines(std::string_view text);

// Returns true if `word` occurs at `offset` and is not part of a longer identifier.
bool IsWordAt(std::string_view text, size_t offset, std::string_view word);

// Returns the offsets of all occurrences of `word` as a whole identifier.
std::vector<size_t> FindWord(std::string_view text, std::string_view word);

bool IsIdentifierChar(char c);
bool IsBlank(char c);

}  // namespace kvorum::tidy
