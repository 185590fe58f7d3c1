#include <algorithm>
#include <string>
#include <string_view>

#include "tests/tidy/rules.h"

namespace kvorum::tidy {
namespace {

bool EndsSentence(char c) { return c == '.' || c == '?' || c == '!'; }

// Returns the text of all comments at its original offsets. Code, literals and comment markers are
// blanked out.
std::string Words(const SourceFile& file) {
  std::string words;
  if (file.path.ends_with("CMakeLists.txt")) {
    bool in_comment = false;
    for (const char c : file.text) {
      in_comment = c != '\n' && (in_comment || c == '#');
      words += c == '\n' || (in_comment && c != '#') ? c : ' ';
    }
    return words;
  }
  words = CommentView(file.text);
  std::replace_if(words.begin(), words.end(), [](char c) { return c == '/' || c == '*'; }, ' ');
  return words;
}

// Returns true if a sentence begins at `at`: in a new comment, paragraph, list item or column, or
// after the end of another sentence.
bool BeginsSentence(const SourceFile& file, std::string_view words, size_t at) {
  size_t before = at;
  while (before > 0 && IsBlank(words[before - 1])) --before;
  if (before == 0) return true;
  const std::string_view gap = words.substr(before, at - before);
  const char last = words[before - 1];
  if (gap.empty()) return false;
  if (EndsSentence(last) || last == ':' || last == ';' || last == '-') return true;
  const auto newlines = std::count(gap.begin(), gap.end(), '\n');
  if (newlines == 0) return gap.size() > 1;
  // After a single newline the comment continues, unless it trails code on its own line.
  const size_t line = file.text.rfind('\n', at) + 1;
  const size_t first = file.text.find_first_not_of(" \t", line);
  return newlines > 1 || std::string_view("/*#").find(file.text[first]) == std::string_view::npos;
}

// Returns true if the sentence at `at` ends with a question mark within its paragraph.
bool IsQuestion(std::string_view words, size_t at) {
  bool line_is_blank = false;
  for (size_t i = at; i < words.size(); ++i) {
    if (EndsSentence(words[i]) && (i + 1 == words.size() || IsBlank(words[i + 1]))) {
      return words[i] == '?';
    }
    if (words[i] == '\n' && line_is_blank) return false;
    line_is_blank = words[i] == '\n' || (line_is_blank && IsBlank(words[i]));
  }
  return false;
}

}  // namespace

Findings CheckSubjects(const SourceFile& file) {
  Findings found;
  const std::string words = Words(file);
  for (const std::string_view word : {"Who", "What"}) {
    for (const size_t at : FindWord(words, word)) {
      if (!BeginsSentence(file, words, at) || IsQuestion(words, at)) continue;
      found.push_back({file.path, LineOf(words, at), std::string(word) + " asks nothing here"});
    }
  }
  return found;
}

}  // namespace kvorum::tidy
