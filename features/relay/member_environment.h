#pragma once
// MemberEnvironment is the Environment of a running member. It has its own connections to the other
// members, and serves requests as in-process RPCs, which pass the ordinary interceptors.
//
// Threads: the thread of `Options::io`, but any thread may construct it.

#include <memory>
#include <string>

#include "api/async/event_loop.h"
#include "api/transport/local_call.h"
#include "features/relay/environment.h"
#include "net/http/client/client.h"
#include "net/http/io_loop.h"
#include "server/peer/link/url_picker.h"
#include "server/server.h"

namespace kvorum::relay {

class MemberEnvironment final : public Environment {
 public:
  // All pointers must stay valid while an operation has a handle.
  struct Options {
    server::Server* server = nullptr;
    std::shared_ptr<http::IoLoop> io;
    http::DialOptions dial;
    Duration dial_timeout{};
    server::peer::UrlOrder* url_order = nullptr;
    api::EventLoop* loop = nullptr;  // The event loop of `services`.
    api::LocalCaller* services = nullptr;
  };

  explicit MemberEnvironment(const Options& options);

  ClusterId cluster() const override { return options_.server->cluster_id(); }
  MemberId self() const override { return options_.server->member_id(); }
  std::optional<std::vector<std::string>> PeerUrls(MemberId id) override;
  void Prefer(MemberId /*id*/, const std::string& url) override { options_.url_order->Prefer(url); }
  bool auth_enabled() const override;
  bool IsVerified(const http::Request& announcement, const std::string& url) const override;
  Duration fetch_timeout() const override;

  Handle After(Duration delay, std::function<void()> work) override;
  Handle Send(const PeerRequest& request, std::function<void(StatusOr<http::Reply>)> done) override;
  Handle Serve(const Forwarded& forwarded, MemberId relayed_by,
               std::function<void(Outcome)> done) override;

 private:
  const Options options_;
  // Fetches have a small pool of their own. They never wait for a long request, and forged
  // announcements cannot use up another member's connections.
  http::Client announcements_;
  http::Client fetches_;
};

// Implements Environment::IsVerified for a member with these peer TLS settings.
bool IsMutuallyVerified(const tls::Options& tls, const http::Request& announcement,
                        const std::string& url);

}  // namespace kvorum::relay
