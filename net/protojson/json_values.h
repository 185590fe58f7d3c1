#pragma once
// Parses scalars from JSON numbers and strings as protojson does, which accepts more than the C++
// protobuf library. The functions are pure. Follows google.golang.org/protobuf/encoding/protojson.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace kvorum::protojson {

// Parse a JSON number whose value is an integer in range, in any notation ("1e3", "50.0"). Return
// nullopt for empty input or any other number.
std::optional<int64_t> IntegerOf(std::string_view number);
std::optional<uint64_t> UnsignedOf(std::string_view number);

// Returns the number at the start of `text`. Anything may follow it, after a character that cannot
// be part of a number. Returns an empty view if there is no number, or `text` starts or ends with
// whitespace.
std::string_view NumberIn(std::string_view text);

// Decodes base64 in the standard or URL alphabet, with or without padding. Ignores line breaks and
// leftover bits in the last character. On failure, returns nullopt and sets `*bad` to the offset.
std::optional<std::string> DecodeBase64(std::string_view text, bool url, bool padded, size_t* bad);
// Decodes the value of a bytes field, detecting its base64 alphabet and padding.
std::optional<std::string> BytesOf(std::string_view text);

}  // namespace kvorum::protojson
