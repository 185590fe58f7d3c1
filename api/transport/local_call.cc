#include "api/transport/local_call.h"

#include <array>
#include <functional>
#include <utility>

namespace kvorum::api {
namespace {

// The budgets distinguish clients by the address of their identity. Hosts are hashed to a fixed set
// of equal identities, so that no state is kept per host.
std::shared_ptr<const ClientIdentity> GatewayIdentity(std::string_view remote_host) {
  using Identities = std::array<ClientIdentity, 256>;
  static const std::shared_ptr<const Identities> identities = [] {
    auto all = std::make_shared<Identities>();
    for (ClientIdentity& identity : *all) identity.is_gateway = true;
    return all;
  }();
  const size_t index = std::hash<std::string_view>()(remote_host) % identities->size();
  return {identities, &(*identities)[index]};
}

void Complete(EventLoop* loop, Tag** tag, bool ok) {
  if (*tag != nullptr) loop->Post(std::exchange(*tag, nullptr), ok);
}

}  // namespace

LocalCall::LocalCall(EventLoop* caller, std::string_view remote_host) : caller_(caller) {
  context_.client = GatewayIdentity(remote_host);
}

// ---- The caller ---------------------------------------------------------------------------------

void LocalCall::SetOnlyRequest(ByteBuffer message) {
  absl::MutexLock lock(&mutex_);
  request_.message = std::move(message);
  half_closed_ = true;
}

ByteBuffer LocalCall::TakeOnlyRequest() {
  absl::MutexLock lock(&mutex_);
  return request_.message ? *std::exchange(request_.message, std::nullopt) : ByteBuffer();
}

Progress LocalCall::Send(ByteBuffer message, Tag* tag) {
  absl::MutexLock lock(&mutex_);
  if (status_) return Progress::kFailed;
  if (request_.receiver != nullptr) {
    *read_into_ = ReceivedMessage();
    read_into_->bytes = std::move(message);
    Complete(loop_, &request_.receiver, true);
    return Progress::kDone;
  }
  request_.message = std::move(message);
  request_.sender = tag;
  return Progress::kPending;
}

void LocalCall::HalfClose() {
  absl::MutexLock lock(&mutex_);
  half_closed_ = true;
  Complete(loop_, &request_.receiver, false);
}

Progress LocalCall::Receive(ByteBuffer* message, Tag* tag) {
  absl::MutexLock lock(&mutex_);
  if (response_.message) {
    *message = *std::exchange(response_.message, std::nullopt);
    Complete(loop_, &response_.sender, true);
    return Progress::kDone;
  }
  if (status_) return Progress::kFailed;
  receive_into_ = message;
  response_.receiver = tag;
  return Progress::kPending;
}

grpc::Status LocalCall::status() const {
  absl::MutexLock lock(&mutex_);
  return status_.value_or(grpc::Status::OK);
}

void LocalCall::Cancel() {
  absl::MutexLock lock(&mutex_);
  if (status_) return;
  cancelled_ = true;
  End({grpc::StatusCode::CANCELLED, "context canceled"});
}

// ---- The service --------------------------------------------------------------------------------

Progress LocalCall::Read(ReceivedMessage* message, Tag* tag) {
  absl::MutexLock lock(&mutex_);
  if (request_.message) {
    *message = ReceivedMessage();
    message->bytes = *std::exchange(request_.message, std::nullopt);
    Complete(caller_, &request_.sender, true);
    return Progress::kDone;
  }
  if (half_closed_ || status_) return Progress::kFailed;
  read_into_ = message;
  request_.receiver = tag;
  return Progress::kPending;
}

Progress LocalCall::Write(ByteBuffer message, bool /*more_follows*/, Tag* tag) {
  absl::MutexLock lock(&mutex_);
  if (status_) return Progress::kFailed;
  if (response_.receiver != nullptr) {
    *receive_into_ = std::move(message);
    Complete(caller_, &response_.receiver, true);
    return Progress::kDone;
  }
  response_.message = std::move(message);
  response_.sender = tag;
  return Progress::kPending;
}

void LocalCall::Finish(const grpc::Status& status) {
  absl::MutexLock lock(&mutex_);
  if (!status_) End(status);
}

void LocalCall::Respond(ByteBuffer message) {
  absl::MutexLock lock(&mutex_);
  if (status_) return;
  if (response_.receiver != nullptr) {
    *receive_into_ = std::move(message);
    Complete(caller_, &response_.receiver, true);
  } else {
    response_.message = std::move(message);
  }
  End(grpc::Status::OK);
}

void LocalCall::NotifyWhenOver(Tag* tag) {
  absl::MutexLock lock(&mutex_);
  on_over_ = tag;
  if (status_) Complete(loop_, &on_over_, true);
}

bool LocalCall::cancelled() const {
  absl::MutexLock lock(&mutex_);
  return cancelled_;
}

// A response that is already written can still be received, unless the RPC was cancelled.
void LocalCall::End(const grpc::Status& status) {
  status_ = status;
  if (cancelled_) response_.message.reset();
  request_.message.reset();
  Complete(loop_, &request_.receiver, false);
  Complete(caller_, &request_.sender, false);
  Complete(caller_, &response_.receiver, false);
  Complete(loop_, &response_.sender, false);
  Complete(loop_, &on_over_, true);
}

}  // namespace kvorum::api
