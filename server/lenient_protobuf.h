#pragma once
// Decodes protobuf messages that an etcd member may have written.
//
// etcd copies the unknown fields of a client's request into the Raft log byte for byte, and Go's
// decoder accepts encodings that the C++ decoder rejects: lengths and tags padded beyond five
// bytes, field numbers of 2^29 or more inside a group, and deeper nesting. Up to 3.6, it also
// accepts strings that are not UTF-8.

#include <google/protobuf/message.h>

#include <string_view>

namespace kvorum::server {

// Parses an entry's data or a stored record. If only Go can decode its unknown fields, all unknown
// fields are dropped. Returns false if `data` is not a message of this type.
bool ParseLeniently(std::string_view data, google::protobuf::Message* message);

// Returns true if the number of a field in the encoded message `data` matches. Decodes no value.
bool HasField(std::string_view data, bool (*matches)(int number));

}  // namespace kvorum::server
