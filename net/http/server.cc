#include "net/http/server.h"

#include <algorithm>
#include <utility>

#include "net/http/server_connection.h"

namespace kvorum::http {

Server::Server(Handle handle, const ServerOptions& options)
    : state_(new ServerState{.options = options, .handle = std::move(handle)}) {}

void Server::Serve(tls::Stream stream, std::string_view read) {
  const auto connection = std::make_shared<ServerConnection>(std::move(stream), state_);
  Add(connection);
  connection->Start(read);
}

// Removes expired entries whenever the list has doubled, for amortized O(1) cost.
void Server::Add(const std::shared_ptr<ServedConnection>& connection) {
  if (connections_.size() >= sweep_at_) {
    std::erase_if(connections_, [](const auto& one) { return one.expired(); });
    sweep_at_ = std::max(kFirstSweep, 2 * connections_.size());
  }
  connections_.push_back(connection);
}

void Server::EndWhenIdle() {
  for (const auto& one : connections_) {
    if (const auto connection = one.lock()) connection->EndWhenIdle();
  }
}

void Server::WhenIdle(std::function<void()> idle) {
  state_->on_idle = std::move(idle);
  if (state_->exchanges == 0) std::exchange(state_->on_idle, nullptr)();
}

void Server::WhenClosed(std::function<void()> closed) {
  state_->on_closed = std::move(closed);
  if (state_->open_sockets == 0) std::exchange(state_->on_closed, nullptr)();
}

void Server::CloseAll() {
  for (const auto& one : connections_) {
    if (const auto connection = one.lock()) connection->Close();
  }
  if (state_->on_closed) std::exchange(state_->on_closed, nullptr)();
}

}  // namespace kvorum::http
