#pragma once
// Prints a command's result in the format that --write-out selects.

#include <string>
#include <string_view>
#include <vector>

#include "cmd/cli/command.h"

namespace kvorum::cli {

// A result with one row, in the representations that the formats need.
struct Report {
  struct Column {
    std::string title;  // The column header in the table format.
    std::string text;   // The value in the table and simple formats.
    std::string field;  // The name in the fields format, whose value is field_text.
    std::string field_text;
  };
  std::vector<Column> columns;
  std::string json;  // The whole result as a JSON object.
};

// Returns an error result if `format` is not a known output format.
Ending CheckFormat(std::string_view format);
// Prints `report`. Returns an error result for "protobuf", which is known but unsupported.
// REQUIRES: CheckFormat accepts `format`.
Ending Print(const Report& report, std::string_view format, const CommandContext& context);

}  // namespace kvorum::cli
