#include "server/membership/v2_data.h"

#include <algorithm>
#include <limits>

#include "base/strings.h"

namespace kvorum::server {
namespace {

constexpr std::string_view kV2Keys = "/1/";
constexpr std::string_view kV2Users = "/2/users/";
constexpr std::string_view kV2Roles = "/2/roles/";

std::string CountOfV2(size_t count, std::string_view noun) {
  return StrCat(count, " v2 ", noun, count == 1 ? "" : "s");
}

}  // namespace

void V2Data::Add(const std::string& path, int64_t expiration_ns) {
  if (!path.starts_with(kV2Keys) && !path.starts_with(kV2Users) && !path.starts_with(kV2Roles)) {
    return;
  }
  if (expiration_ns == 0) expiration_ns = std::numeric_limits<int64_t>::max();
  int64_t& expiration = expirations_[path];
  expiration = std::max(expiration, expiration_ns);
}

void V2Data::Apply(const V2Request& request) {
  if (request.method == "DELETE") return Delete(request);
  if (request.method == "SYNC") {
    std::erase_if(expirations_, [&](const auto& leaf) { return leaf.second <= request.time_ns; });
    return;
  }
  if (request.directory) return;
  if (request.method == "PUT") {
    if (!request.conditional) expirations_.erase(request.path);
    Add(request.path, request.expiration_ns);
  } else if (request.method == "POST") {
    // etcd names these keys after an index of its store, so one path represents them all.
    Add(request.path + "/*", request.expiration_ns);
  }
}

void V2Data::Delete(const V2Request& request) {
  if (request.conditional) return;
  expirations_.erase(request.path);
  // etcd refuses to delete the root of the keys.
  if (!request.recursive || request.path.size() <= kV2Keys.size()) return;
  static_assert('/' + 1 == '0');
  expirations_.erase(expirations_.lower_bound(request.path + "/"),
                     expirations_.lower_bound(request.path + "0"));
}

V2Data::Counts V2Data::counts() const {
  Counts counts;
  for (const auto& [path, expiration] : expirations_) {
    if (path.starts_with(kV2Keys)) ++counts.keys;
    if (path.starts_with(kV2Users)) ++counts.users;
    if (path.starts_with(kV2Roles)) ++counts.roles;
  }
  return counts;
}

std::string V2Data::Describe() const {
  const Counts found = counts();
  return StrCat(CountOfV2(found.keys, "key"), ", ", CountOfV2(found.users, "user"), " and ",
                CountOfV2(found.roles, "role"));
}

}  // namespace kvorum::server
