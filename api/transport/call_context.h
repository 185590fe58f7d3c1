#pragma once
// CallContext holds what is known of an RPC before its first message: metadata, deadline and
// client.

#include <absl/container/inlined_vector.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "base/clock.h"
#include "base/types.h"
#include "net/tls/session/session.h"

namespace kvorum::api {

// Describes the client side of a connection.
struct ClientIdentity {
  std::string remote_address;     // As Go prints it: "127.0.0.1:1234", or "@" for a Unix socket.
  tls::PeerIdentity certificate;  // empty without TLS
  bool is_gateway = false;        // True if the JSON gateway makes the call for its client.
  // The local address that the client connected to. Empty on a Unix socket.
  std::string server_ip;
  uint16_t server_port = 0;
  // The member that the client is connected to, if that member has forwarded the RPC.
  std::optional<MemberId> forwarded_by;
};

class CallContext {
 public:
  // An HTTP/2 pseudo-header that is looked up like metadata.
  static constexpr std::string_view kAuthority = ":authority";

  void Add(std::string_view key, std::string_view value) {
    fields_.push_back({.key_bytes = key.size(), .value_bytes = value.size()});
    text_.append(key).append(value);
  }
  // Returns the first value of `key`, as etcd does, or nullopt if there is none.
  std::optional<std::string_view> Find(std::string_view key) const {
    std::string_view rest = text_;
    for (const Field& field : fields_) {
      if (rest.substr(0, field.key_bytes) == key) {
        return rest.substr(field.key_bytes, field.value_bytes);
      }
      rest.remove_prefix(field.key_bytes + field.value_bytes);
    }
    return std::nullopt;
  }
  template <typename Function>  // void(std::string_view key, std::string_view value)
  void ForEach(Function function) const {
    std::string_view rest = text_;
    for (const Field& field : fields_) {
      function(rest.substr(0, field.key_bytes), rest.substr(field.key_bytes, field.value_bytes));
      rest.remove_prefix(field.key_bytes + field.value_bytes);
    }
  }

  // Sets the HTTP client of a gateway call, whose `client` is shared with other connections.
  void SetGatewayClient(const std::string& address, const std::string& certificate_name) {
    gateway_client_ =
        std::make_shared<const GatewayClient>(GatewayClient{address, certificate_name});
  }
  // Returns the client's "ip:port", or "@" on a Unix socket. No request header can change it.
  std::string_view client_address() const {
    return gateway_client_ != nullptr ? gateway_client_->address : client->remote_address;
  }
  // Returns the CommonName of the client's certificate, or "" if it has no verified certificate.
  std::string_view certificate_name() const {
    if (gateway_client_ != nullptr) return gateway_client_->certificate_name;
    return client->certificate.verified ? client->certificate.common_name : std::string_view();
  }

  TimePoint deadline = TimePoint::max();
  std::string encoding;  // The grpc-encoding of compressed messages, such as "gzip".
  std::shared_ptr<const ClientIdentity> client;
  // The user that Authenticator has last identified, or "". It is for reports, not for permission
  // checks. Only the RPC's handler may access it.
  mutable std::string user;

 private:
  struct Field {
    size_t key_bytes;
    size_t value_bytes;
  };
  struct GatewayClient {
    std::string address;
    std::string certificate_name;
  };

  std::string text_;  // All keys and values, concatenated.
  absl::InlinedVector<Field, 8> fields_;
  std::shared_ptr<const GatewayClient> gateway_client_;
};

}  // namespace kvorum::api
