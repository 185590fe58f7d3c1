#pragma once
// Translates between the page's HTTP requests and RPCs, in the formats of the JSON gateway. The
// functions are pure.

#include <google/protobuf/message.h>

#include <memory>
#include <optional>
#include <string>

#include "base/clock.h"
#include "base/status.h"
#include "cmd/kvorumctl/console/routes.h"
#include "net/http/message.h"
#include "net/tls/inspect/expiry.h"

namespace kvorum::ctl::console {

struct CallHeaders {
  std::string token;                // Authorization: the token of a login in the browser, or "".
  std::optional<Duration> timeout;  // Grpc-Timeout, unless it is 0. It is at most a day.
  bool require_leader = false;      // Grpc-Metadata-Hasleader.
};

// Returns InvalidArgument for a malformed token or timeout.
StatusOr<CallHeaders> ReadCallHeaders(const http::Request& request);

// Returns the request that `json` describes. An empty body means {}, and unknown fields are
// ignored. Returns InvalidArgument for malformed JSON, and for a watch without a create_request.
StatusOr<std::unique_ptr<google::protobuf::Message>> ParseRpcRequest(const RpcRoute& route,
                                                                     const std::string& json);

// Returns a response of the proxy itself, with the console's security headers.
http::Reply JsonReply(int status, std::string json);
// Returns {"code":...,"message":...} with the gateway's HTTP status, or 502 for a failed
// connection.
http::Reply ErrorReply(const Status& error);
// Returns the last line of a stream that has failed: {"error":{...}}.
std::string ErrorLine(const Status& error);

// Returns the value of X-Console-Certificate: base64 of a kvorumpb.Certificate in JSON.
StatusOr<std::string> CertificateHeader(const tls::Validity& served);

}  // namespace kvorum::ctl::console
