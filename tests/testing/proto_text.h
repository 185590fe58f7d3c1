#pragma once
// Prints Protobuf messages reproducibly. Recent versions of DebugString add a random marker, and
// their output cannot be parsed.

#include <google/protobuf/message.h>
#include <google/protobuf/text_format.h>

#include <string>

namespace kvorum {

// Returns the message in text format, on one line.
inline std::string ProtoText(const google::protobuf::Message& message) {
  google::protobuf::TextFormat::Printer printer;
  printer.SetSingleLineMode(true);
  std::string text;
  if (!printer.PrintToString(message, &text)) return "<unprintable>";
  if (text.ends_with(' ')) text.pop_back();
  return text;
}

}  // namespace kvorum
