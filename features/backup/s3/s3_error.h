#pragma once
// Converts S3 error responses to a Status that says what to change.

#include <string>
#include <string_view>

#include "base/status.h"
#include "net/http/message.h"

namespace kvorum::backup {

// Returns the error of a failed response. The code is NotFound only for a missing object, Aborted
// for a missing multipart upload, OutOfRange for an unsatisfiable range, and Unavailable if a retry
// may succeed. `session_token` is removed from the message, since a server may echo it.
Status S3ResponseError(const http::Reply& reply, std::string_view session_token);

// Quotes text from a server for a message, and limits its length.
std::string QuoteServerText(std::string_view text);

}  // namespace kvorum::backup
