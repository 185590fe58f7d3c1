#include "features/relay/member_environment.h"

#include <algorithm>
#include <utility>

#include "api/async/task.h"
#include "api/wire/wire.h"
#include "features/relay/methods.h"
#include "net/http/url.h"
#include "server/auth/auth_store.h"

namespace kvorum::relay {
namespace {

// Longer than kMaxTimeout, so that the timers of Sender and Receiver expire first.
constexpr Duration kIoTimeout = 2 * kMaxTimeout;

// The object behind a Handle.
template <typename Result>
struct Running {
  Running() = default;
  Running(const Running&) = delete;
  ~Running() {
    if (cancel) cancel();
  }

  std::function<void(Result)> done;
  std::function<void()> cancel;
};

// Returns a function that any thread may call. It passes its argument to the operation's callback
// on the thread of `io`, unless the operation has been cancelled by then.
template <typename Result>
std::function<void(Result)> CompletionOf(const std::shared_ptr<Running<Result>>& running,
                                         std::shared_ptr<http::IoLoop> io) {
  return [weak = std::weak_ptr(running), io = std::move(io)](Result result) {
    io->Post([weak, result = std::move(result)]() mutable {
      const std::shared_ptr<Running<Result>> alive = weak.lock();
      if (alive == nullptr) return;
      alive->cancel = nullptr;
      alive->done(std::move(result));
    });
  };
}

http::Client::Options ClientOptions(const MemberEnvironment::Options& options,
                                    size_t max_connections) {
  return {.dial_timeout = options.dial_timeout,
          .io_timeout = kIoTimeout,
          .dial = options.dial,
          .max_connections = max_connections};
}

void DescribeCall(const Forwarded& forwarded, MemberId relayed_by, api::CallContext* context) {
  const Caller& caller = forwarded.caller;
  auto client = std::make_shared<api::ClientIdentity>();
  client->remote_address = caller.address;
  client->forwarded_by = relayed_by;
  if (caller.is_certificate_user) {
    client->certificate.verified = true;
    client->certificate.common_name = caller.certificate_name;
  }
  context->client = std::move(client);
  context->SetGatewayClient(caller.address, caller.certificate_name);
  context->deadline = SystemClock().Now() + forwarded.timeout;
  if (caller.token) context->Add("token", *caller.token);
  if (forwarded.request.require_leader()) context->Add("hasleader", "true");
}

api::Detached RunLocalCall(api::EventLoop* loop, api::LocalCaller* services,
                           std::shared_ptr<api::LocalCall> call, std::string path,
                           std::function<void(Outcome)> done) {
  const api::EventLoop::Hold hold(loop);
  co_await loop->Switch();
  services->Begin(call, std::move(path));
  api::ByteBuffer response;
  bool more = co_await api::Operation([&](api::Tag* tag) { return call->Receive(&response, tag); });
  api::ByteBuffer ignored;
  while (more)
    more = co_await api::Operation([&](api::Tag* tag) { return call->Receive(&ignored, tag); });
  done({.status = call->status(), .response = response.ToString()});
}

// The loop runs posted work in order, so the call has begun by then.
api::Detached CancelLocalCall(api::EventLoop* loop, std::shared_ptr<api::LocalCall> call) {
  const api::EventLoop::Hold hold(loop);
  co_await loop->Switch();
  call->Cancel();
}

}  // namespace

MemberEnvironment::MemberEnvironment(const Options& options)
    : options_(options),
      announcements_(options.io, ClientOptions(options, /*max_connections=*/0)),
      fetches_(options.io, ClientOptions(options, http::kBaseConnections)) {}

std::optional<std::vector<std::string>> MemberEnvironment::PeerUrls(MemberId id) {
  std::vector<server::MemberInfo> members = options_.server->Members();
  const auto member = std::ranges::find(members, id, &server::MemberInfo::id);
  if (member == members.end()) return std::nullopt;
  return options_.url_order->InDialOrder(std::move(member->peer_urls));
}

bool MemberEnvironment::auth_enabled() const { return options_.server->auth().enabled(); }

bool IsMutuallyVerified(const tls::Options& tls, const http::Request& announcement,
                        const std::string& url) {
  const bool verifies_clients = tls.client_cert_auth || !tls.trusted_ca_file.empty();
  const bool dials_with_tls = url.starts_with("https://") || url.starts_with("unixs://");
  return announcement.secure && verifies_clients && dials_with_tls && !tls.skip_server_verification;
}

bool MemberEnvironment::IsVerified(const http::Request& announcement,
                                   const std::string& url) const {
  return options_.dial.tls != nullptr &&
         IsMutuallyVerified(options_.dial.tls->options(), announcement, url);
}

// Each of the two members may have to connect first.
Duration MemberEnvironment::fetch_timeout() const {
  return 2 * options_.dial_timeout + std::chrono::seconds(1);
}

Handle MemberEnvironment::After(Duration delay, std::function<void()> work) {
  auto timer = std::make_shared<http::Timer>(options_.io.get());
  timer->After(delay, std::move(work));
  return timer;
}

Handle MemberEnvironment::Send(const PeerRequest& request,
                               std::function<void(StatusOr<http::Reply>)> done) {
  auto running = std::make_shared<Running<StatusOr<http::Reply>>>();
  running->done = std::move(done);
  const auto complete = CompletionOf(running, options_.io);
  const StatusOr<Url> url = http::ParseEndpointUrl(request.url);
  if (!url.ok()) {
    complete(url.status());
    return running;
  }
  const bool is_fetch = request.path == kFetchPath;
  const http::Client::Call call = {
      .request = std::make_shared<const std::string>(http::RequestHead(
          request.method, request.path, http::HostHeader(*url), request.headers, {})),
      .response_timeout = kIoTimeout,
      .max_body_bytes = is_fetch ? kMaxRequestBytes : kMaxResponseBytes};
  running->cancel = [sent = (is_fetch ? fetches_ : announcements_).Send(*url, call, complete)] {
    if (const auto pending = sent.lock()) pending->Close();
  };
  return running;
}

Handle MemberEnvironment::Serve(const Forwarded& forwarded, MemberId relayed_by,
                                std::function<void(Outcome)> done) {
  auto running = std::make_shared<Running<Outcome>>();
  running->done = std::move(done);
  const auto complete = CompletionOf(running, options_.io);
  const char* const path = MethodOf(forwarded.request);
  if (path == nullptr) {
    complete({.status = RelayError(grpc::StatusCode::UNIMPLEMENTED,
                                   "the member's release does not serve this request")});
    return running;
  }
  const auto call = std::make_shared<api::LocalCall>(options_.loop);
  DescribeCall(forwarded, relayed_by, call->mutable_context());
  call->SetOnlyRequest(api::Encode(InnerRequest(forwarded.request)));
  RunLocalCall(options_.loop, options_.services, call, path, complete);
  running->cancel = [loop = options_.loop, call] { CancelLocalCall(loop, call); };
  return running;
}

}  // namespace kvorum::relay
