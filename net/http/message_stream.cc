#include "net/http/message_stream.h"

#include <absl/strings/ascii.h>

#include <boost/asio/error.hpp>
#include <boost/beast/core/error.hpp>
#include <boost/beast/http/error.hpp>

namespace kvorum::http {

namespace asio = boost::asio;
namespace beast = boost::beast;

Status ConnectionStatus(boost::system::error_code error, const tls::Session* session) {
  if (!error) return absl::OkStatus();
  if (error == beast::error::timeout) return absl::DeadlineExceededError("i/o timeout");
  if (error == asio::error::operation_aborted) {
    return absl::CancelledError("use of closed network connection");
  }
  if (session != nullptr && !session->error().empty()) {
    return absl::UnavailableError(session->error());
  }
  if (error == asio::error::eof || error == beast::http::error::end_of_stream ||
      error == beast::http::error::partial_message) {
    return absl::UnavailableError("unexpected EOF");
  }
  std::string text = error.message();
  if (!text.empty()) text[0] = absl::ascii_tolower(static_cast<unsigned char>(text[0]));
  return absl::UnavailableError(text);
}

}  // namespace kvorum::http
