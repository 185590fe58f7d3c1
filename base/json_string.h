#pragma once
// Quotes text as a JSON string. etcd uses three Go libraries for this, each with its own escapes,
// and kvorum's output matches each of them byte for byte.

#include <string>
#include <string_view>
#include <vector>

namespace kvorum {

// Every dialect escapes quotes, backslashes and control characters, and replaces each byte of
// invalid UTF-8 with U+FFFD.
enum class JsonDialect {
  kGo,        // encoding/json, for stored records: also escapes <, >, &, U+2028 and U+2029.
  kZap,       // zap, for the server log: has no short escapes for backspace and form feed.
  kProtobuf,  // protojson, for the HTTP gateway: writes U+FFFD without an escape.
};

// Appends `text` to `*out` as a quoted JSON string.
void AppendJsonString(std::string* out, std::string_view text, JsonDialect dialect);

// Returns `text` as a quoted JSON string in the dialect kGo.
std::string GoJsonString(std::string_view text);
// Returns a JSON array of such strings.
std::string GoJsonArray(const std::vector<std::string>& texts);

}  // namespace kvorum
