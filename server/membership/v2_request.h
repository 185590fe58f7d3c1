#pragma once
// Decodes the Raft entries of etcd's v2 API. etcd up to 3.5 writes them for v2 keys, users and
// roles, and also to publish member attributes and the cluster version.
//
// Follows etcd api/etcdserverpb/etcdserver.proto (Request), in release 3.5.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace kvorum::server {

struct V2Request {
  uint64_t id = 0;
  std::string method;  // PUT, POST, DELETE, QGET (a quorum read) or SYNC (expires keys).
  std::string path;
  std::string value;
  bool directory = false;
  bool recursive = false;
  bool conditional = false;   // True if it depends on the previous value, index or existence.
  int64_t expiration_ns = 0;  // Unix time at which a written key expires, or 0 for never.
  int64_t time_ns = 0;        // The Unix time of a SYNC.
};

// Returns the v2 request in a normal entry, or nullopt if the entry has none. Call this before
// parsing the entry as an InternalRaftRequest: a v2 request without a path also parses as a put.
std::optional<V2Request> ParseV2Request(std::string_view entry);

}  // namespace kvorum::server
