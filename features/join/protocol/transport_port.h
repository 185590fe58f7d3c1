#pragma once
// TransportPort is the JoinPort of the real peer transport.

#include <memory>
#include <string>
#include <vector>

#include "features/join/protocol/join_port.h"
#include "features/join/protocol/join_route.h"
#include "server/peer/transport/transport.h"

namespace kvorum::join {

class TransportPort final : public JoinPort {
 public:
  // `transport` must outlive this object, and must not serve yet.
  explicit TransportPort(server::peer::Transport* transport);

  void ServeJoins(Handlers handlers) override;
  void SendJoinRequest(const std::string& url, const std::string& address, std::string request,
                       Duration timeout, Done done) override;
  void FetchSpace(const std::string& url, Duration timeout, const Done& done) override {
    transport_.Fetch({url}, server::peer::Topic::kSpace, timeout, done);
  }
  std::vector<std::string> InDialOrder(const std::vector<std::string>& urls) const override {
    return transport_.InDialOrder(urls);
  }

 private:
  server::peer::Transport& transport_;
  // Shared with the transport, which may outlive this object.
  const std::shared_ptr<JoinRoute> route_ = std::make_shared<JoinRoute>();
};

}  // namespace kvorum::join
