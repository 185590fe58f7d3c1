#pragma once
// Reads the metadata of a Kubernetes object as kube-apiserver stores it.

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace kvorum::ctl::restore {

struct ObjectMetadata {
  std::string uid;
  std::vector<std::string> owner_uids;
  bool has_controller = false;  // True if an owner reference has `controller: true`.
  std::string deletion_time;    // In RFC 3339 format. Empty unless the object is terminating.
};

// Parses Protobuf, JSON or CBOR. Returns nullopt if `value` is encrypted, malformed or has no UID.
std::optional<ObjectMetadata> ReadObjectMetadata(std::string_view value);

}  // namespace kvorum::ctl::restore
