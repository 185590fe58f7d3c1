#pragma once
// Maps an RPC path to its service and method.

#include <absl/container/flat_hash_map.h>

#include <cstddef>
#include <string>
#include <string_view>

#include "base/strings.h"

namespace kvorum::api {

class Service;

struct Route {
  Service* service = nullptr;
  size_t method = 0;  // Index in the service's table of unary or stream methods.
  bool is_stream = false;
};

class Routes {
 public:
  void Add(const std::string& path, const Route& route) { routes_.emplace(path, route); }
  // Looks up a path such as "/etcdserverpb.KV/Put". Returns null for an unknown method.
  const Route* Find(std::string_view path) const {
    const auto it = routes_.find(ToAbsl(path));
    return it == routes_.end() ? nullptr : &it->second;
  }

 private:
  absl::flat_hash_map<std::string, Route> routes_;
};

}  // namespace kvorum::api
