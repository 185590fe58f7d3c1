#pragma once
// JsonScanner incrementally finds the boundaries of consecutive JSON values and checks their
// syntax.
//
// It checks the grammar of RFC 8259, except for UTF-8 in strings. The error texts are those of Go's
// encoding/json, which etcd's gateway uses to split a body. The scanner stores no text. Nesting
// costs one byte per level, up to kJsonMaxNesting.
//
// Follows Go's encoding/json (scanner, Decoder). Not thread-safe.

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

namespace kvorum::protojson {

inline constexpr size_t kJsonMaxNesting = 10000;

class JsonScanner {
 public:
  enum class State {
    kMore,   // the value is not complete yet, or has not begun
    kValue,  // complete
    kError,
  };

  // Scans `bytes` until a value is complete. Sets `*used` to the number of bytes that belong to the
  // value or the whitespace before it. After kValue, the next call starts the next value.
  State Feed(std::string_view bytes, size_t* used);
  // Call this at the end of the input. Returns kValue if that completes a value, kMore if only
  // whitespace remained, and otherwise kError.
  State End();
  // Valid after kError, which is permanent.
  const std::string& error() const { return error_; }

 private:
  enum class Step {
    kValue,         // expecting a value
    kValueOrClose,  // after '['
    kKey,           // after ',' in an object
    kKeyOrClose,    // after '{'
    kAfterValue,
    kString,
    kEscape,
    kHex,  // of \u, hex_left_ digits to come
    kLiteral,
    kMinus,
    kZero,
    kDigits,
    kPoint,
    kFraction,
    kExponent,
    kExponentSign,
    kExponentDigits,
  };
  enum class In : char { kKey, kObjectValue, kArray };
  enum class Verdict { kUsed, kUsedAndDone, kDoneBefore, kError };

  void Begin();
  Verdict Scan(unsigned char c);
  Verdict ScanValue(unsigned char c);
  Verdict ScanKey(unsigned char c);
  Verdict ScanAfterValue(unsigned char c);
  Verdict ScanString(unsigned char c);
  Verdict ScanLiteral(unsigned char c);
  Verdict ScanNumber(unsigned char c);
  Verdict Open(unsigned char c, In in, Step step);
  Verdict Close();
  Verdict Go(Step step);
  Verdict Fail(unsigned char c, std::string_view where);

  Step step_ = Step::kValue;
  bool begun_ = false;
  std::vector<In> stack_;
  int hex_left_ = 0;
  std::string_view literal_;  // "true", "false" or "null"
  size_t literal_at_ = 0;
  std::string error_;
};

}  // namespace kvorum::protojson
