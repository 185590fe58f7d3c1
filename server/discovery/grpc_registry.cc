#include "server/discovery/grpc_registry.h"

#include <grpcpp/client_context.h>

#include <thread>
#include <utility>

#include "base/strings.h"
#include "net/dial/channels.h"
#include "net/dial/rpc_timeout.h"
#include "proto/rpc.grpc.pb.h"

namespace kvorum::server::discovery {
namespace {

using ChannelPtr = std::shared_ptr<grpc::Channel>;

// The interval between connectivity checks, and between attempts of one RPC.
constexpr std::chrono::milliseconds kPause(25);

// Returns the range end that covers all keys with `prefix`.
std::string EndOf(std::string prefix) {
  prefix.back() = static_cast<char>(prefix.back() + 1);
  return prefix;
}

RegistryRow RowOf(const mvccpb::KeyValue& kv) {
  return {.key = kv.key(), .value = kv.value(), .create_revision = kv.create_revision()};
}

class GrpcRegistry final : public Registry {
 public:
  GrpcRegistry(const dial::Options& options, std::vector<ChannelPtr> channels)
      : options_(options), channels_(std::move(channels)), auth_token_(options.auth_token) {}

  StatusOr<Listing> Get(const std::string& key) override { return Range(key, ""); }
  StatusOr<Listing> List(const std::string& prefix) override {
    return Range(prefix, EndOf(prefix));
  }

  Status Put(const std::string& key, const std::string& value) override {
    etcdserverpb::PutRequest request;
    request.set_key(key);
    request.set_value(value);
    return Query([&](const ChannelPtr& channel, grpc::ClientContext* context) {
      etcdserverpb::PutResponse response;
      return etcdserverpb::KV::NewStub(channel)->Put(context, request, &response);
    });
  }

  Status Watch(const std::string& prefix, int64_t revision,
               const std::function<bool(const RegistryRow&)>& on_row) override {
    etcdserverpb::WatchRequest request;
    auto* const create = request.mutable_create_request();
    create->set_key(prefix);
    create->set_range_end(EndOf(prefix));
    create->set_start_revision(revision);
    create->add_filters(etcdserverpb::WatchCreateRequest::NODELETE);
    const ChannelPtr channel = NextChannel();
    RETURN_IF_ERROR(LogIn(channel));
    grpc::ClientContext context;
    AddToken(&context);
    const auto stub = etcdserverpb::Watch::NewStub(channel);
    const auto stream = stub->Watch(&context);
    stream->Write(request);
    etcdserverpb::WatchResponse response;
    while (stream->Read(&response) && !response.canceled()) {
      for (const mvccpb::Event& event : response.events()) {
        if (on_row(RowOf(event.kv()))) continue;
        context.TryCancel();
        (void)stream->Finish();
        return absl::OkStatus();
      }
    }
    ForgetToken();  // The token may have expired.
    if (response.canceled()) {
      context.TryCancel();
      (void)stream->Finish();
      return absl::UnavailableError(StrCat("watch canceled: ", response.cancel_reason()));
    }
    return absl::UnavailableError(stream->Finish().error_message());
  }

 private:
  StatusOr<Listing> Range(const std::string& key, const std::string& end) {
    etcdserverpb::RangeRequest request;
    request.set_key(key);
    request.set_range_end(end);
    etcdserverpb::RangeResponse response;
    RETURN_IF_ERROR(Query([&](const ChannelPtr& channel, grpc::ClientContext* context) {
      return etcdserverpb::KV::NewStub(channel)->Range(context, request, &response);
    }));
    Listing listing;
    for (const mvccpb::KeyValue& kv : response.kvs()) listing.rows.push_back(RowOf(kv));
    listing.revision = response.header().revision();
    return listing;
  }

  // Runs `call` with a deadline and the auth token. If a connected endpoint becomes unavailable,
  // retries until the dial and request timeouts have elapsed, so `call` must be idempotent.
  template <typename Call>
  Status Query(Call call) {
    const TimePoint end =
        SystemClock().Now() + options_.dial_timeout + options_.request_timeout - kPause;
    for (;;) {
      const ChannelPtr channel = NextChannel();
      const bool was_up = IsUp(*channel);
      RETURN_IF_ERROR(LogIn(channel));
      grpc::ClientContext context;
      const dial::RpcTimeout timeout(channel.get(), &context, options_.request_timeout);
      AddToken(&context);
      const grpc::Status status = call(channel, &context);
      if (status.ok()) return absl::OkStatus();
      const bool broke_off = was_up && status.error_code() == grpc::StatusCode::UNAVAILABLE;
      if (!broke_off || SystemClock().Now() > end) {
        ForgetToken();
        return absl::UnavailableError(status.error_message());
      }
      std::this_thread::sleep_for(kPause);
    }
  }

  static bool IsUp(grpc::Channel& channel) {
    return channel.GetState(/*try_to_connect=*/true) == GRPC_CHANNEL_READY;
  }

  // Returns the next connected channel in round-robin order. If none connects within the dial
  // timeout, returns the next channel anyway, so that an RPC on it reports the cause.
  ChannelPtr NextChannel() {
    const TimePoint end = SystemClock().Now() + options_.dial_timeout;
    do {
      for (size_t i = 0; i < channels_.size(); ++i) {
        const ChannelPtr& channel = channels_[++turn_ % channels_.size()];
        if (IsUp(*channel)) return channel;
      }
      dial::PollConnections(kPause);
    } while (SystemClock().Now() < end);
    // gRPC's reconnect timers stall if the system clock is set back.
    for (const ChannelPtr& channel : channels_) {
      grpc::experimental::ChannelResetConnectionBackoff(channel.get());
    }
    return channels_[++turn_ % channels_.size()];
  }

  // Obtains an auth token if there is none yet. A service with authentication disabled needs none.
  Status LogIn(const ChannelPtr& channel) {
    if (!auth_token_.empty() || options_.user.empty() || options_.password.empty()) {
      return absl::OkStatus();
    }
    etcdserverpb::AuthenticateRequest request;
    request.set_name(options_.user);
    request.set_password(options_.password);
    etcdserverpb::AuthenticateResponse response;
    grpc::ClientContext context;
    const dial::RpcTimeout timeout(channel.get(), &context, options_.request_timeout);
    const grpc::Status status =
        etcdserverpb::Auth::NewStub(channel)->Authenticate(&context, request, &response);
    switch (status.error_code()) {
      case grpc::StatusCode::OK:
        auth_token_ = response.token();
        return absl::OkStatus();
      case grpc::StatusCode::FAILED_PRECONDITION:  // "authentication is not enabled"
        return absl::OkStatus();
      case grpc::StatusCode::INVALID_ARGUMENT:  // "authentication failed, ..."
        return absl::FailedPreconditionError(status.error_message());
      default:
        return absl::UnavailableError(status.error_message());
    }
  }

  void AddToken(grpc::ClientContext* context) const {
    if (!auth_token_.empty()) context->AddMetadata("token", auth_token_);
  }
  // Called after a failure, because tokens expire. A token from the options is kept.
  void ForgetToken() { auth_token_ = options_.auth_token; }

  const dial::Options options_;
  const std::vector<ChannelPtr> channels_;
  size_t turn_ = 0;  // The round-robin counter, used modulo the number of channels.
  std::string auth_token_;
};

}  // namespace

StatusOr<std::unique_ptr<Registry>> OpenRegistry(const dial::Options& options) {
  ASSIGN_OR_RETURN(auto channels, dial::OpenChannels(options));
  return std::make_unique<GrpcRegistry>(options, std::move(channels));
}

}  // namespace kvorum::server::discovery
