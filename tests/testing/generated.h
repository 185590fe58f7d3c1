#pragma once
// Checks the generated parts of files in the source tree. With KVORUM_REWRITE_GENERATED=1, each
// check first updates its file. Test programs run in parallel, so only one may generate each file.

#include <gtest/gtest.h>

#include <algorithm>
#include <cstdlib>
#include <fstream>
#include <sstream>
#include <string>
#include <string_view>

namespace kvorum {

inline std::string ReadSource(const std::string& path) {
  std::ostringstream text;
  text << std::ifstream(path).rdbuf();
  return text.str();
}

inline void ExpectSource(const std::string& path, const std::string& want) {
  if (std::getenv("KVORUM_REWRITE_GENERATED") != nullptr) std::ofstream(path) << want;
  EXPECT_TRUE(ReadSource(path) == want) << "Update " << path << " with KVORUM_REWRITE_GENERATED=1";
}

// Checks the text between `marker` and the next empty line or the end of the file.
inline void ExpectGenerated(const std::string& path, const std::string& marker,
                            const std::string& want) {
  std::string text = ReadSource(path);
  ASSERT_NE(text.find(marker), std::string::npos) << path << " lacks " << marker;
  const size_t begin = text.find(marker) + marker.size();
  const size_t size = std::min(text.find("\n\n", begin), text.size() - 1) + 1 - begin;
  ExpectSource(path, text.replace(begin, size, want));
}

// Checks the text between `marker` and the end of the file.
inline void ExpectGeneratedToEnd(const std::string& path, const std::string& marker,
                                 const std::string& want) {
  const std::string text = ReadSource(path);
  ASSERT_NE(text.find(marker), std::string::npos) << path << " lacks " << marker;
  ExpectSource(path, text.substr(0, text.find(marker)) + marker + want);
}

// Converts a help text to a sentence in Markdown. A word becomes a code span if it is a flag or a
// path, or has a character that Markdown would interpret.
inline std::string HelpAsMarkdown(std::string_view help) {
  std::string text;
  std::istringstream words{std::string(help)};
  for (std::string word; words >> word;) {
    const size_t begin = word.starts_with('(') ? 1 : 0;
    const size_t end = word.ends_with("...") ? word.size() : word.find_last_not_of(".,;:)") + 1;
    if (word.find("--") == begin || word.starts_with('/') || word.find("://") != word.npos ||
        word.find_first_of("<*_$|=") != word.npos) {
      word.insert(end, 1, '`').insert(begin, 1, '`');
    }
    if (!text.empty()) text += ' ';
    text += word;
  }
  if (!text.ends_with('.')) text += '.';
  return text;
}

}  // namespace kvorum
