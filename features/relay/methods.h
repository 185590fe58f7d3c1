#pragma once
// The fixed list of read-only methods that can be relayed.

#include <google/protobuf/message.h>

#include "proto/relay.pb.h"

namespace kvorum::relay {

// Returns the path of the method that serves `request`, or null if it has no known request.
const char* MethodOf(const kvorumpb::RelayRequest& request);

// These return the message inside `request`, and the corresponding one inside `*response`.
// REQUIRES: MethodOf(request) is not null.
const google::protobuf::Message& InnerRequest(const kvorumpb::RelayRequest& request);
google::protobuf::Message* InnerResponse(const kvorumpb::RelayRequest& request,
                                         kvorumpb::RelayResponse* response);

}  // namespace kvorum::relay
