#include "tests/tidy/links.h"

#include <algorithm>
#include <cctype>
#include <filesystem>
#include <map>
#include <optional>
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

using AnchorsByPage = std::map<std::string, std::set<std::string>>;

AnchorsByPage AnchorsOfAll(const std::vector<SourceFile>& pages) {
  AnchorsByPage anchors;
  for (const SourceFile& page : pages) anchors[page.path] = AnchorsOf(page);
  return anchors;
}

struct Reference {
  size_t line;
  std::string path;  // Relative to the root.
  std::optional<std::string> anchor;
};

std::string Resolve(const std::string& page, const std::string& link) {
  const std::filesystem::path folder = std::filesystem::path(page).parent_path();
  return (folder / link).lexically_normal().generic_string();
}

// Returns the relative links of a page, including those of images.
std::vector<Reference> LinksOf(const SourceFile& page) {
  std::vector<Reference> links;
  std::string text = page.text;
  TakeCode(&text);
  for (size_t at = 0; (at = text.find("](", at)) != std::string::npos; ++at) {
    const std::string link = text.substr(at + 2, text.find(')', at) - at - 2);
    if (link.find(':') != std::string::npos) continue;  // https:, mailto:
    const size_t hash = link.find('#');
    const std::string path = hash == 0 ? page.path : Resolve(page.path, link.substr(0, hash));
    links.push_back({LineOf(text, at), path, std::nullopt});
    if (hash != std::string::npos) links.back().anchor = link.substr(hash + 1);
  }
  return links;
}

bool IsAnchorChar(char c) { return IsIdentifierChar(c) || c == '-'; }
bool IsPathChar(char c) { return IsAnchorChar(c) || c == '.' || c == '/'; }

// Returns the paths in `text` that end in ".md", except the targets of Markdown links.
std::vector<Reference> PagePathsIn(const std::string& text) {
  constexpr std::string_view kExtension = ".md";
  constexpr std::string_view kInstalledRoot = "share/doc/kvorum/";
  std::vector<Reference> references;
  for (size_t at = 0; (at = text.find(kExtension, at)) != std::string::npos; ++at) {
    const size_t end = at + kExtension.size();
    if (IsIdentifierChar(text[end])) continue;
    size_t begin = at;
    while (begin > 0 && IsPathChar(text[begin - 1])) --begin;
    if (std::string_view(text).substr(0, begin).ends_with("](")) continue;
    std::string path = text.substr(begin, end - begin);
    if (const size_t root = path.find(kInstalledRoot); root != std::string::npos) {
      path.erase(0, root + kInstalledRoot.size());
    }
    references.push_back({LineOf(text, at), path, std::nullopt});
    if (text[end] != '#') continue;
    size_t anchor_end = end + 1;
    while (IsAnchorChar(text[anchor_end])) ++anchor_end;
    references.back().anchor = text.substr(end + 1, anchor_end - end - 1);
  }
  return references;
}

bool IsUnder(const std::vector<std::string>& folders, const std::string& path) {
  return std::any_of(folders.begin(), folders.end(),
                     [&](const std::string& folder) { return path.starts_with(folder + "/"); });
}

void CheckReference(const std::string& file, const Reference& reference, const Exists& exists,
                    const AnchorsByPage& anchors, Findings* findings) {
  if (!exists(reference.path)) {
    findings->push_back({file, reference.line, "no file " + reference.path});
    return;
  }
  if (!reference.anchor) return;
  const auto page = anchors.find(reference.path);
  if (page == anchors.end() || !page->second.contains(*reference.anchor)) {
    findings->push_back(
        {file, reference.line, "no heading for " + reference.path + "#" + *reference.anchor});
  }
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
  const AnchorsByPage anchors = AnchorsOfAll(pages);
  Findings findings;
  for (const SourceFile& page : pages) {
    for (const Reference& link : LinksOf(page)) {
      CheckReference(page.path, link, exists, anchors, &findings);
    }
  }
  return findings;
}

Findings CheckNamedPages(const std::vector<SourceFile>& files, const std::vector<SourceFile>& pages,
                         const std::vector<std::string>& folders) {
  const AnchorsByPage anchors = AnchorsOfAll(pages);
  const Exists is_page = [&](const std::string& path) { return anchors.contains(path); };
  Findings findings;
  for (const SourceFile& file : files) {
    for (const Reference& reference : PagePathsIn(file.text)) {
      if (!IsUnder(folders, reference.path) && !is_page(reference.path)) continue;
      CheckReference(file.path, reference, is_page, anchors, &findings);
    }
  }
  return findings;
}

Findings CheckPagesAreListed(const std::vector<SourceFile>& pages) {
  std::map<std::string, std::set<std::string>> targets;
  for (const SourceFile& page : pages) {
    for (const Reference& link : LinksOf(page)) targets[page.path].insert(link.path);
  }
  Findings findings;
  for (const SourceFile& page : pages) {
    if (!page.path.starts_with("docs/")) continue;
    const bool is_index = page.path.ends_with("/README.md");
    const std::string index = Resolve(page.path, is_index ? "../README.md" : "README.md");
    if (!targets[index].contains(page.path)) {
      findings.push_back({page.path, 0, index + " has no link to this page"});
    }
  }
  return findings;
}

Findings CheckNamedFiles(const SourceFile& page, const std::vector<std::string>& folders,
                         const Exists& exists) {
  Findings findings;
  std::string text = page.text;
  for (const Span& code : TakeCode(&text)) {
    if (!IsUnder(folders, code.text)) continue;
    if (code.text.find_first_of(" \n*{<") != std::string::npos) continue;
    if (!exists(code.text)) {
      findings.push_back({page.path, LineOf(page.text, code.offset), "no file " + code.text});
    }
  }
  return findings;
}

}  // namespace kvorum::tidy
