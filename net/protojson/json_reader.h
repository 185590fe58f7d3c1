#pragma once
// JsonReader tokenizes one JSON value whose syntax JsonScanner has validated.
//
// Only strings can still be invalid, through bad UTF-8 or unpaired surrogates. Errors include the
// line and column, like those of Go's protojson, which this follows
// (google.golang.org/protobuf/internal/encoding/json). Not thread-safe.

#include <cstddef>
#include <string>
#include <string_view>

namespace kvorum::protojson {

struct JsonToken {
  enum class Kind { kEnd, kNull, kBool, kNumber, kString, kName, kOpen, kClose, kList, kListEnd };
  Kind kind = Kind::kEnd;
  size_t at = 0;         // offset in the value
  std::string_view raw;  // The source text. For a name, without the colon.
  std::string text;      // The unescaped text of a string or name.
};

class JsonReader {
 public:
  // `value` must outlive the reader and its tokens.
  explicit JsonReader(std::string_view value) : value_(value) { SkipFiller(); }

  // Reads the next token. Returns false if a string is malformed; see error().
  bool Read(JsonToken* token);
  // Returns the kind of the next token, with kString for both names and strings.
  JsonToken::Kind Peek() const;
  // Formats an offset like "(line 1:2)". Columns count characters, not bytes.
  std::string Position(size_t at) const;
  const std::string& error() const { return error_; }

 private:
  void SkipFiller();
  void Take(JsonToken::Kind kind, size_t size, JsonToken* token);
  bool ReadString(JsonToken* token);
  bool ReadEscape(size_t* at, std::string* text);
  bool ReadUnicode(size_t* at, std::string* text);
  bool Fail(const std::string& what);

  const std::string_view value_;
  size_t at_ = 0;
  std::string error_;
};

}  // namespace kvorum::protojson
