#include "features/relay/relay.h"

#include <utility>

#include "api/wire/errors.h"
#include "features/relay/relay_service.h"
#include "server/peer/transport/routes.h"

namespace kvorum::relay {
namespace {

http::Reply NotServing() { return Refusal(503, "it is starting, waiting to join or stopping"); }

}  // namespace

// The handler can outlive this object, but its posted work then no longer runs.
Relay::Relay(server::peer::Transport* transport) : transport_(*transport) {
  transport->Mount(kPathPrefix,
                   [this, io = io_.shared_loop()](const std::shared_ptr<http::Exchange>& exchange) {
                     if (!io->Post([this, exchange] { Dispatch(exchange); }))
                       exchange->Respond(NotServing());
                   });
}

void Relay::Register(api::Registry& registry) {
  const api::ServiceContext& context = registry.context;
  io_.loop().PostAndWait([&] {
    environment_.emplace(MemberEnvironment::Options{.server = context.server,
                                                    .io = io_.shared_loop(),
                                                    .dial = transport_.dial_options(),
                                                    .dial_timeout = transport_.dial_timeout(),
                                                    .url_order = &transport_,
                                                    .loop = &context.shared_loop->loop,
                                                    .services = registry.local_caller});
    sender_.emplace(&*environment_);
  });
  registry.Add(std::make_unique<RelayService>(context, this));
}

void Relay::Start() {
  io_.loop().PostAndWait([this] { receiver_.emplace(&environment_.value()); });
}

void Relay::Stop() {
  io_.loop().PostAndWait([this] {
    if (sender_) sender_->CancelAll(api::ToStatus(server::Error::kStopped));
    if (receiver_) receiver_->CancelAll();
    sender_.reset();
    receiver_.reset();
    environment_.reset();
  });
  io_.Stop();
}

uint64_t Relay::Send(Forwarded forwarded, Sender::Done done) {
  const uint64_t id = next_id_++;
  const auto stopped = [done] { done({.status = api::ToStatus(server::Error::kStopped)}); };
  const bool posted = io_.loop().Post(
      [this, id, stopped, forwarded = std::move(forwarded), done = std::move(done)]() mutable {
        sender_ ? sender_->Send(id, std::move(forwarded), std::move(done)) : stopped();
      });
  if (!posted) stopped();
  return id;
}

void Relay::Cancel(uint64_t id) {
  io_.loop().Post([this, id] {
    if (sender_) sender_->Cancel(id, api::ToStatus(server::Error::kContextCanceled));
  });
}

void Relay::Dispatch(const std::shared_ptr<http::Exchange>& exchange) {
  const http::Request& request = exchange->request();
  if (request.path != kAnnouncePath && request.path != kFetchPath) {
    return exchange->Respond(http::TextReply(404, "404 page not found"));
  }
  if (!server::peer::AllowMethod(exchange, "POST")) return;
  if (request.path == kFetchPath) {
    return exchange->Respond(sender_ ? sender_->ServeFetch(request) : NotServing());
  }
  if (!receiver_) return exchange->Respond(NotServing());
  const uint64_t id = next_id_++;
  exchange->OnGone([this, id, io = io_.shared_loop()] {
    io->Post([this, id] {
      if (receiver_) receiver_->Cancel(id);
    });
  });
  receiver_->Serve(id, &request,
                   [exchange](http::Reply reply) { exchange->Respond(std::move(reply)); });
}

}  // namespace kvorum::relay
