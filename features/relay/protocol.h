#pragma once
// The messages that members exchange for one relayed request. See docs/design/relay.md.
//
//   relaying member                               answering member
//     POST kAnnouncePath, with an Envelope   ->
//                                            <-   POST kFetchPath, with the same ticket
//     200, with the Forwarded request        ->   (serves the request)
//                                            <-   200 to the announcement, with the Outcome
//
// Both requests have no body. All decoders accept any input.

#include <grpcpp/support/status.h>

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "base/clock.h"
#include "base/types.h"
#include "net/http/message.h"
#include "proto/relay.pb.h"

namespace kvorum::relay {

inline constexpr char kPathPrefix[] = "/kvorum/relay/";
inline constexpr char kAnnouncePath[] = "/kvorum/relay/announce";
inline constexpr char kFetchPath[] = "/kvorum/relay/fetch";

inline constexpr size_t kTicketBytes = 16;
inline constexpr size_t kMaxRequestBytes = 256 << 10;
inline constexpr size_t kMaxResponseBytes = 4 << 20;
// The limit for all fields of a Caller together, which must fit in the headers of a response.
inline constexpr size_t kMaxCallerBytes = 32 << 10;
inline constexpr Duration kMaxTimeout = std::chrono::minutes(3);

// Addresses one request between two members. Anyone can forge it, except for a valid ticket.
struct Envelope {
  ClusterId cluster;
  MemberId from;
  MemberId to;
  std::string ticket;  // kTicketBytes random bytes, valid for one fetch.
};

// The client of the relaying member.
struct Caller {
  std::string address;
  std::optional<std::string> token;
  // The CommonName of the client's verified certificate, or "".
  std::string certificate_name;
  // Set if the relaying member accepts that name as the user, and the client has sent no token.
  bool is_certificate_user = false;

  size_t bytes() const { return address.size() + certificate_name.size() + token_bytes(); }
  size_t token_bytes() const { return token ? token->size() : 0; }
};

struct Forwarded {
  kvorumpb::RelayRequest request;
  Caller caller;
  Duration timeout{};
};

struct Outcome {
  grpc::Status status;
  std::string response;  // The serialized response of the relayed method.
};

// Returns an error of the relay itself, as opposed to one of the relayed method.
grpc::Status RelayError(grpc::StatusCode code, std::string_view text);

http::Headers EncodeEnvelope(const Envelope& envelope);
std::optional<Envelope> DecodeEnvelope(const http::Request& request);

// REQUIRES: the request and its caller are within the limits above.
http::Reply EncodeForwarded(const Forwarded& forwarded);
std::optional<Forwarded> DecodeForwarded(const http::Reply& reply);

// Replaces a response of more than kMaxResponseBytes by an error.
http::Reply EncodeOutcome(Outcome outcome);
std::optional<Outcome> DecodeOutcome(http::Reply reply);

// Returns the response to a request that is not served. `reason` is a constant text, which the
// other member can show to its client.
http::Reply Refusal(int http_status, std::string_view reason);
// Returns the reason of a Refusal, or else names the status of any other response.
std::string ReasonOf(const http::Reply& reply);

// Returns true if `reply` has the header with which etcd and kvorum name `cluster`.
bool NamesCluster(const http::Reply& reply, ClusterId cluster);

}  // namespace kvorum::relay
