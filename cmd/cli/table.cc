#include "cmd/cli/table.h"

#include <absl/strings/ascii.h>

#include <algorithm>
#include <string_view>

#include "base/strings.h"
#include "cmd/cli/display_width.h"

namespace kvorum::cli {
namespace {

std::string Repeat(std::string_view chunk, size_t n) {
  std::string text;
  for (size_t i = 0; i < n; ++i) text += chunk;
  return text;
}

// Returns a horizontal border of the table.
std::string Rule(const std::vector<size_t>& widths, std::string_view begin,
                 std::string_view between, std::string_view end) {
  std::string line(begin);
  for (size_t i = 0; i < widths.size(); ++i) {
    if (i > 0) line += between;
    line += Repeat("─", widths[i] + 2);
  }
  return StrCat(line, end, "\n");
}

std::string Centred(const std::string& text, size_t width) {
  const size_t blanks = width - DisplayWidth(text);
  return StrCat(std::string(blanks / 2, ' '), text, std::string(blanks - blanks / 2, ' '));
}

}  // namespace

std::string TableText(const TableRow& titles, const std::vector<TableRow>& rows,
                      size_t left_aligned_columns) {
  std::vector<size_t> widths;
  std::string header;
  for (size_t i = 0; i < titles.size(); ++i) {
    size_t width = DisplayWidth(titles[i]);
    for (const TableRow& row : rows) width = std::max(width, DisplayWidth(row[i]));
    StrAppend(&header, "│ ", Centred(absl::AsciiStrToUpper(titles[i]), width), " ");
    widths.push_back(width);
  }
  std::string text =
      StrCat(Rule(widths, "┌", "┬", "┐"), header, "│\n", Rule(widths, "├", "┼", "┤"));
  for (const TableRow& row : rows) {
    for (size_t i = 0; i < widths.size(); ++i) {
      const std::string padding(widths[i] - DisplayWidth(row[i]), ' ');
      StrAppend(&text, "│ ", i < left_aligned_columns ? row[i] + padding : padding + row[i], " ");
    }
    text += "│\n";
  }
  return text + Rule(widths, "└", "┴", "┘");
}

}  // namespace kvorum::cli
