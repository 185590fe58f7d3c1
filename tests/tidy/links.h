#pragma once
// Checks the references in Markdown pages: relative links, their heading anchors, and source files
// named in `code` spans. Also checks the references to pages in other files, such as messages.

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "tests/tidy/code_view.h"

namespace kvorum::tidy {

// Returns true if the tree has a file or folder at this path, relative to the root.
using Exists = std::function<bool(const std::string& path)>;

// Checks relative links. `pages` must hold all pages, because links may refer to their headings.
Findings CheckLinks(const std::vector<SourceFile>& pages, const Exists& exists);

// Checks the pages that `files` name by their path from the root, such as "docs/a.md#heading" in a
// message, an alert or a comment. Such a path starts with one of `folders` or with the directory of
// the installed documentation, or is a page of the root. Markdown links are left to CheckLinks.
Findings CheckNamedPages(const std::vector<SourceFile>& files, const std::vector<SourceFile>& pages,
                         const std::vector<std::string>& folders);

// Checks that each page under docs/ has a link in the README.md of its folder. The README.md of a
// subfolder needs a link in that of its parent.
Findings CheckPagesAreListed(const std::vector<SourceFile>& pages);

// Checks that each code span that starts with one of `folders`, such as "raft/log.h", names an
// existing path. Spans with spaces or wildcards are ignored.
Findings CheckNamedFiles(const SourceFile& page, const std::vector<std::string>& folders,
                         const Exists& exists);

// Returns GitHub's anchor for a heading. For example, "On disk, `x`" becomes "on-disk-x".
std::string AnchorOf(std::string_view heading);

}  // namespace kvorum::tidy
