#include "cmd/cli/output.h"

#include <algorithm>

#include "base/strings.h"
#include "cmd/cli/table.h"

namespace kvorum::cli {
namespace {

constexpr std::string_view kFormats[] = {"simple", "fields", "json", "protobuf", "table"};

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
    TableRow titles;
    TableRow cells;
    for (const Report::Column& column : report.columns) {
      titles.push_back(column.title);
      cells.push_back(column.text);
    }
    text = TableText(titles, {cells});
  }
  *context.out << text;
  return {};
}

}  // namespace kvorum::cli
