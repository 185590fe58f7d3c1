#include "utl/cli/output.h"

#include <absl/strings/ascii.h>

#include <algorithm>

#include "base/strings.h"

namespace kvorum::utl {
namespace {

constexpr std::string_view kFormats[] = {"simple", "fields", "json", "protobuf", "table"};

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
  const size_t blanks = width - text.size();
  return StrCat(std::string(blanks / 2, ' '), text, std::string(blanks - blanks / 2, ' '));
}

std::string LineText(const Report& report) {
  std::string line;
  for (const Report::Column& column : report.columns) {
    StrAppend(&line, line.empty() ? "" : ", ", column.text);
  }
  return line + "\n";
}

std::string FieldsText(const Report& report) {
  std::string text;
  for (const Report::Column& column : report.columns) {
    StrAppend(&text, "\"", column.field, "\" : ", column.field_text, "\n");
  }
  return text;
}

}  // namespace

std::string TableText(const std::vector<std::pair<std::string, std::string>>& columns) {
  std::vector<size_t> widths;
  std::string titles = "│";
  std::string cells = "│";
  for (const auto& [title, cell] : columns) {
    const size_t width = std::max(title.size(), cell.size());
    StrAppend(&titles, " ", Centred(absl::AsciiStrToUpper(title), width), " │");
    StrAppend(&cells, " ", std::string(width - cell.size(), ' '), cell, " │");
    widths.push_back(width);
  }
  return StrCat(Rule(widths, "┌", "┬", "┐"), titles, "\n", Rule(widths, "├", "┼", "┤"), cells, "\n",
                Rule(widths, "└", "┴", "┘"));
}

Ending CheckFormat(std::string_view format) {
  if (std::ranges::find(kFormats, format) != std::end(kFormats)) return {};
  return {.code = kExitBadFeature, .error = "unsupported output format"};
}

Ending Print(const Report& report, std::string_view format, const CommandContext& context) {
  if (format == "protobuf") {
    return {.code = kExitBadFeature, .error = "protobuf not supported as output format"};
  }
  std::string text;
  if (format == "simple") {
    text = LineText(report);
  } else if (format == "fields") {
    text = FieldsText(report);
  } else if (format == "json") {
    text = report.json + "\n";
  } else {
    std::vector<std::pair<std::string, std::string>> columns;
    for (const Report::Column& column : report.columns) {
      columns.emplace_back(column.title, column.text);
    }
    text = TableText(columns);
  }
  *context.out << text;
  return {};
}

}  // namespace kvorum::utl
