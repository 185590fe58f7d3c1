#pragma once
// The text of log lines, in the formats of zap's JSON and console encoders:
//
//   {"level":"info","ts":"2026-11-21T00:05:55.000042Z","caller":"main/main.cc:12","msg":"m","n":1}
//   2026-11-21T00:05:55.000042Z<TAB>info<TAB>main/main.cc:12<TAB>m<TAB>{"n": 1}
//
// spdlog messages have no fields, so a line is built in two steps. The caller renders the message
// and the fields into a payload, and the sink's formatter adds the header.
//
// Peer and client URLs may contain passwords, and appear in many messages, fields and errors. The
// credentials of every URL in a payload are therefore masked here (base/url_credentials.h).

#include <absl/functional/function_ref.h>

#include <span>
#include <string>
#include <string_view>

#include "base/clock.h"
#include "base/log/log.h"

namespace kvorum::log {

enum class LineFormat { kJson, kConsole };

// The part of a line that precedes the payload.
struct LineHeader {
  Level level = Level::kInfo;
  WallTime time;
  std::string_view logger = {};
  std::string_view caller;
};

// Renders the payload of a line.
std::string FormatPayload(LineFormat format, std::string_view msg, Fields fields);

// Appends a stack trace, as a field in the JSON format and as additional lines in the console
// format. `describe` returns the line for one frame.
void AppendStack(LineFormat format, std::span<void* const> stack,
                 absl::FunctionRef<std::string(void*)> describe, std::string* payload);

// Returns the complete line, including its newline. `payload` must have the same format.
std::string FormatLine(LineFormat format, const LineHeader& header, std::string_view payload);

// Returns `fields` in the console format, such as {"n": 1, "list": ["a", "b"]}, or an empty string
// if there are none.
std::string FormatFields(Fields fields);

}  // namespace kvorum::log
