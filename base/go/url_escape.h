#pragma once
// Percent-encoding of the parts of a URL, with the rules and error texts of Go's net/url. Member
// IDs are hashes of URLs as Go prints them, so the rules must match exactly.

#include <string>
#include <string_view>

#include "base/status.h"

namespace kvorum {

enum class UrlPart { kUserinfo, kHost, kZone, kPath, kFragment };

// Decodes `text`. Returns InvalidArgument for an escape or a character that `part` does not allow.
StatusOr<std::string> UnescapeUrlPart(std::string_view text, UrlPart part);

// Encodes the bytes that cannot appear literally in `part`.
std::string EscapeUrlPart(std::string_view decoded, UrlPart part);

// Returns `written`, a path or a fragment, if it is a valid encoding. Otherwise encodes `decoded`.
std::string ReescapeUrlPart(std::string_view written, std::string_view decoded, UrlPart part);

}  // namespace kvorum
