#include "tests/tidy/links.h"

#include <algorithm>
#include <cctype>
#include <filesystem>
#include <map>
#include <set>

namespace kvorum::tidy {
namespace {

struct Span {
  size_t offset;
  std::string text;
};

void Blank(std::string* text, size_t begin, size_t end) {
  for (size_t i = begin; i < end; ++i) {
    if ((*text)[i] != '\n') (*text)[i] = ' ';
  }
}

// Blanks out fenced blocks and `code` spans, and returns the spans. A span may continue on the next
// line, but not in the next paragraph.
std::vector<Span> TakeCode(std::string* text) {
  bool fenced = false;
  size_t begin = 0;
  while (begin < text->size()) {
    const size_t end = std::min(text->find('\n', begin), text->size());
    const bool fence = text->compare(begin, 3, "```") == 0;
    if (fence || fenced) Blank(text, begin, end);
    if (fence) fenced = !fenced;
    begin = end + 1;
  }
  std::vector<Span> spans;
  for (begin = 0; (begin = text->find('`', begin)) != std::string::npos; ++begin) {
    const size_t end = text->find('`', begin + 1);
    if (end == std::string::npos) break;
    if (text->find("\n\n", begin) < end) continue;
    spans.push_back({begin, text->substr(begin + 1, end - begin - 1)});
    Blank(text, begin, end + 1);
  }
  return spans;
}

std::set<std::string> AnchorsOf(const SourceFile& page) {
  std::set<std::string> anchors;
  std::map<std::string, int> seen;
  bool fenced = false;
  for (const std::string_view line : Lines(page.text)) {
    if (line.starts_with("```")) fenced = !fenced;
    const size_t hashes = line.find_first_not_of('#');
    if (fenced || hashes == 0 || hashes == std::string_view::npos || line[hashes] != ' ') continue;
    const std::string anchor = AnchorOf(line.substr(hashes + 1));
    const int before = seen[anchor]++;
    anchors.insert(before == 0 ? anchor : anchor + "-" + std::to_string(before));
  }
  return anchors;
}

std::string Resolve(const std::string& page, const std::string& link) {
  const std::filesystem::path folder = std::filesystem::path(page).parent_path();
  return (folder / link).lexically_normal().generic_string();
}

}  // namespace

std::string AnchorOf(std::string_view heading) {
  std::string anchor;
  for (const char c : heading) {
    const auto byte = static_cast<unsigned char>(c);
    if (c == ' ') {
      anchor += '-';
    } else if (std::isalnum(byte) != 0 || c == '-' || c == '_' || byte >= 0x80) {
      anchor += static_cast<char>(std::tolower(byte));
    }
  }
  return anchor;
}

Findings CheckLinks(const std::vector<SourceFile>& pages, const Exists& exists) {
  std::map<std::string, std::set<std::string>> anchors;
  for (const SourceFile& page : pages) anchors[page.path] = AnchorsOf(page);
  Findings findings;
  for (const SourceFile& page : pages) {
    std::string text = page.text;
    TakeCode(&text);
    for (size_t at = 0; (at = text.find("](", at)) != std::string::npos; ++at) {
      const std::string link = text.substr(at + 2, text.find(')', at) - at - 2);
      if (link.find(':') != std::string::npos) continue;  // https:, mailto:
      const size_t hash = std::min(link.find('#'), link.size());
      const std::string path = hash == 0 ? page.path : Resolve(page.path, link.substr(0, hash));
      if (!exists(path)) {
        findings.push_back({page.path, LineOf(text, at), "no file " + path});
      } else if (hash < link.size() && !anchors[path].contains(link.substr(hash + 1))) {
        findings.push_back({page.path, LineOf(text, at), "no heading for " + link});
      }
    }
  }
  return findings;
}

Findings CheckNamedFiles(const SourceFile& page, const std::vector<std::string>& folders,
                         const Exists& exists) {
  Findings findings;
  std::string text = page.text;
  for (const Span& code : TakeCode(&text)) {
    const bool in_tree = std::any_of(folders.begin(), folders.end(), [&](const std::string& name) {
      return code.text.starts_with(name + "/");
    });
    if (!in_tree || code.text.find_first_of(" \n*{<") != std::string::npos) continue;
    if (!exists(code.text)) {
      findings.push_back({page.path, LineOf(page.text, code.offset), "no file " + code.text});
    }
  }
  return findings;
}

}  // namespace kvorum::tidy
