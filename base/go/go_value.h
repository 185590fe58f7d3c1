#pragma once
// Parses values as Go's flag and strconv packages do, with the same error messages. Operators and
// scripts rely on forms such as 0x10, 1_000 and T, and on the message "parse error".

#include <cstdint>
#include <string>
#include <string_view>

#include "base/go/go_quote.h"  // callers quote what they could not parse
#include "base/status.h"

namespace kvorum {

// Accepts 1, t, T, TRUE, true, True and their opposites. Otherwise returns InvalidArgument "parse
// error".
StatusOr<bool> ParseGoBool(std::string_view text);

// These accept a base prefix (0x, 0o, 0b, 0) and underscores between digits. They return
// InvalidArgument "parse error" or OutOfRange "value out of range".
StatusOr<int64_t> ParseGoInt(std::string_view text);
StatusOr<uint64_t> ParseGoUint(std::string_view text);

// Like ParseGoUint, but with strconv's messages: `strconv.ParseUint: parsing "-1": invalid syntax`.
StatusOr<uint32_t> ParseGoUint32(std::string_view text);

}  // namespace kvorum
