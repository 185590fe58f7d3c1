#include "features/backup/s3/blocking_client.h"

#include <optional>
#include <utility>

#include "base/go/go_duration.h"
#include "base/start_thread.h"
#include "base/strings.h"
#include "net/http/client/proxy_selector.h"
#include "net/tls/session/context.h"

namespace kvorum::backup {
namespace {

constexpr Duration kStoreDialTimeout = std::chrono::seconds(10);

StatusOr<std::shared_ptr<tls::Context>> LoadCaBundle(const std::string& ca_file) {
  ASSIGN_OR_RETURN(auto context, tls::Context::New({.trusted_ca_file = ca_file}));
  RETURN_IF_ERROR(context->ForClient().status());
  return context;
}

}  // namespace

StatusOr<std::unique_ptr<BlockingClient>> BlockingClient::New(Url url,
                                                              const ConnectionOptions& options,
                                                              Cancellation& cancellation) {
  http::Client::Options http_options = {.dial_timeout = kStoreDialTimeout,
                                        .io_timeout = options.stall_timeout};
  if (options.resolver != nullptr) http_options.dial.resolver = options.resolver;
  if (url.is_secure()) {
    StatusOr<std::shared_ptr<tls::Context>> context = LoadCaBundle(options.ca_file);
    if (!context.ok()) {
      return absl::FailedPreconditionError(
          StrCat("loading the CA bundle for S3: ", context.status().message()));
    }
    http_options.dial.tls = *std::move(context);
  }
  std::string advice;
  const http::Proxy* const proxy =
      options.proxy_rules == nullptr ? nullptr : options.proxy_rules->ProxyFor(url);
  if (proxy != nullptr && options.use_proxy) {
    http_options.dial.proxies =
        std::make_shared<http::ProxySelector>(*options.proxy_rules, /*enabled=*/true);
  } else if (proxy != nullptr) {
    advice = StrCat(" (", proxy->variable, " is ignored without --use-proxy-environment)");
  }
  ASSIGN_OR_RETURN(const std::shared_ptr<http::IoLoop> loop, http::IoLoop::New());
  std::unique_ptr<BlockingClient> client(new BlockingClient(
      std::move(url), loop, std::move(http_options), std::move(advice), cancellation));
  ASSIGN_OR_RETURN(client->thread_, StartThread("backup-s3", [loop] { loop->Run(); }));
  return client;
}

BlockingClient::BlockingClient(Url url, std::shared_ptr<http::IoLoop> loop,
                               http::Client::Options options, std::string advice,
                               Cancellation& cancellation)
    : url_(std::move(url)),
      advice_(std::move(advice)),
      cancellation_(cancellation),
      loop_(std::move(loop)),
      client_(loop_, std::move(options)) {}

BlockingClient::~BlockingClient() {
  if (!thread_.joinable()) return;
  loop_->Finish();
  thread_.join();
}

StatusOr<http::Reply> BlockingClient::Send(http::Client::Call call, Duration timeout,
                                           bool is_cleanup) {
  struct Pending {
    std::weak_ptr<http::Closable> handle;        // Used only on the loop's thread.
    std::optional<StatusOr<http::Reply>> reply;  // Guarded by the lock of cancellation_.
  };
  if (!is_cleanup) RETURN_IF_ERROR(cancellation_.status());
  const TimePoint deadline = SystemClock().Now() + timeout;
  const auto pending = std::make_shared<Pending>();
  loop_->Post([this, pending, call = std::move(call)] {
    pending->handle = client_.Send(url_, call, [this, pending](StatusOr<http::Reply> reply) {
      cancellation_.Update([&] { pending->reply = std::move(reply); });
    });
  });

  std::optional<StatusOr<http::Reply>> result;
  cancellation_.Await(deadline, /*cancellable=*/!is_cleanup, [&] {
    result.swap(pending->reply);
    return result.has_value();
  });
  if (!result) {
    loop_->Post([pending] {
      if (const auto handle = pending->handle.lock()) handle->Close();
    });
    RETURN_IF_ERROR(cancellation_.status());
    return absl::DeadlineExceededError(
        StrCat("no complete response within ", FormatGoDuration(timeout), advice_));
  }
  if (result->ok()) return *std::move(result);
  return Status(result->status().code(), StrCat(result->status().message(), advice_));
}

}  // namespace kvorum::backup
