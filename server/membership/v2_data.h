#pragma once
// V2Data tracks which v2 keys, users and roles exist in a cluster of etcd 3.5 or older. kvorum does
// not store them, so it must not take over a cluster that has any.
//
// Only paths are kept, so the outcome of a conditional request is unknown. The counts are exact for
// a v2 store (v2_store.h), and an upper bound after requests. Deleting a directory recursively
// always removes everything under it.
//
// Threads: a value type without locking. Follows etcd 3.5 server/etcdserver/apply_v2.go.

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "server/membership/v2_request.h"

namespace kvorum::server {

inline constexpr std::string_view kV2DataRemedy =
    "kvorum does not serve the v2 API. Move its clients to the v3 API, then delete the v2 data "
    "with `ETCDCTL_API=2 etcdctl rm --recursive`, `user remove` and `role remove`, which need etcd "
    "to run with --enable-v2";

class V2Data {
 public:
  struct Counts {
    size_t keys = 0;
    size_t users = 0;
    size_t roles = 0;

    friend bool operator==(const Counts&, const Counts&) = default;
  };

  // Adds the leaf at `path`, such as "/1/service/leader". Ignores paths that are not user data.
  void Add(const std::string& path, int64_t expiration_ns = 0);
  void Apply(const V2Request& request);

  bool empty() const { return expirations_.empty(); }
  Counts counts() const;
  // Returns the counts as text, such as "3 v2 keys, 1 v2 user and 0 v2 roles".
  std::string Describe() const;

 private:
  void Delete(const V2Request& request);

  // Maps each path to its expiration as Unix time in nanoseconds, or to INT64_MAX.
  std::map<std::string, int64_t> expirations_;
};

}  // namespace kvorum::server
