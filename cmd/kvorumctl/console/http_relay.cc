#include "cmd/kvorumctl/console/http_relay.h"

#include <absl/strings/ascii.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "base/strings.h"
#include "cmd/kvorumctl/console/limits.h"
#include "cmd/kvorumctl/console/routes.h"
#include "cmd/kvorumctl/console/translation.h"

namespace kvorum::ctl::console {
namespace {

http::Reply RelayedReply(StatusOr<http::Reply> received, const char* content_type) {
  if (!received.ok()) return ErrorReply(absl::UnavailableError(received.status().message()));
  http::Reply reply = JsonReply(received->status, std::move(received->body));
  for (auto& [name, value] : reply.headers) {
    if (name == "Content-Type") value = content_type;
  }
  return reply;
}

}  // namespace

StatusOr<std::shared_ptr<tls::Context>> NewClientTlsContext(const ClientOptions& options) {
  const dial::Options& service = options.service;
  tls::Options tls = {.cert_file = service.cert_file,
                      .key_file = service.key_file,
                      .trusted_ca_file = service.trusted_ca_file,
                      .skip_server_verification = service.skip_verification};
  if (!service.server_name.empty() && !service.skip_verification) {
    tls.allowed_hostnames = {service.server_name};
  }
  return tls::Context::New(std::move(tls));
}

HttpRelay::HttpRelay(const std::shared_ptr<http::IoLoop>& loop, const ClientOptions& options,
                     std::shared_ptr<tls::Context> tls)
    : loop_(loop),
      timeout_(options.service.request_timeout),
      max_response_bytes_(MaxResponseBytes(options)),
      client_(loop, {.dial_timeout = options.service.dial_timeout,
                     .io_timeout = timeout_,
                     .dial = {.tls = std::move(tls),
                              .handshake_timeout = options.service.dial_timeout}}) {}

void HttpRelay::Get(const std::string& endpoint, const http::Request& request,
                    Cancellation* cancellation, const Done& done) {
  const StatusOr<Url> url = http::ParseEndpointUrl(endpoint);
  if (!url.ok()) return done(ErrorReply(absl::UnavailableError(url.status().message())));
  StatusOr<http::Client::Call> call = CallOf(*url, request);
  if (!call.ok()) return done(ErrorReply(call.status()));

  const auto hook = std::make_shared<std::optional<Cancellation::Hook>>();
  const auto pending = client_.Send(
      *url, *std::move(call),
      [hook, done, type = PlainRouteContentType(request.path)](StatusOr<http::Reply> got) {
        hook->reset();
        done(RelayedReply(std::move(got), type));
      });
  // Closing is posted, because it may complete the request and thereby destroy the hook.
  hook->emplace(cancellation, [loop = loop_, pending] {
    loop->Post([pending] {
      if (const auto closable = pending.lock()) closable->Close();
    });
  });
}

StatusOr<http::Client::Call> HttpRelay::CallOf(const Url& url, const http::Request& request) const {
  ASSIGN_OR_RETURN(const CallHeaders headers, ReadCallHeaders(request));
  if (!std::ranges::all_of(request.query, [](char c) { return absl::ascii_isgraph(c); })) {
    return absl::InvalidArgumentError("the query has an invalid character");
  }
  const std::string target = StrCat(request.path, request.query.empty() ? "" : "?", request.query);
  return http::Client::Call{.request = std::make_shared<const std::string>(
                                http::RequestHead("GET", target, http::HostHeader(url), {}, {})),
                            .response_timeout = headers.timeout.value_or(timeout_),
                            .max_body_bytes = max_response_bytes_};
}

}  // namespace kvorum::ctl::console
