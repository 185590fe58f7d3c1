#pragma once
// Formats requests for the server log in the style of Go's protobuf library: `key:"a"
// value_size:3`. Values are replaced by their sizes and passwords are omitted. Follows etcd
// api/etcdserverpb/raft_internal_stringer.go.

#include <google/protobuf/message.h>

#include <string>

#include "proto/raft_internal.pb.h"

namespace kvorum::server {

// Longer text is truncated to this size and followed by "...".
inline constexpr size_t kMaxRequestTextBytes = 16 << 10;

// Formats a client request, such as a PutRequest, TxnRequest or RangeRequest.
std::string RequestText(const google::protobuf::Message& request);

// Formats the request in a Raft entry, including its header.
std::string EntryText(const etcdserverpb::InternalRaftRequest& entry);

}  // namespace kvorum::server
