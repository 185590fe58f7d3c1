#pragma once
// MemberInfo describes one cluster member. This file also has its JSON encoding, which is used in
// the `members` bucket and in configuration changes, and the derivation of member and cluster IDs.
//
// The JSON matches Go's: fields have a fixed order, empty fields are omitted, `<`, `>` and `&` are
// escaped, and IDs are plain numbers even beyond 2^53.
// Follows etcd server/etcdserver/api/membership/member.go, cluster.go.

#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/clock.h"
#include "base/status.h"
#include "base/types.h"

namespace kvorum::server {

struct MemberInfo {
  MemberId id;
  std::string name;  // Empty until the member has published its attributes.
  std::vector<std::string> peer_urls;
  std::vector<std::string> client_urls;
  bool is_learner = false;

  friend bool operator==(const MemberInfo&, const MemberInfo&) = default;
};

// Returns the value for the `members` bucket, which is also the context of a ConfChange that adds
// or updates a member.
std::string EncodeMemberJson(const MemberInfo& member);

// The context of a ConfChange: a member, and whether the change promotes a learner.
struct ConfChangeContext {
  MemberInfo member;
  bool is_promote = false;
};
std::string EncodePromoteContext(MemberId id);

// Both parsers accept the output of older and newer releases: they ignore unknown fields and leave
// missing ones empty. They return InvalidArgument for malformed input.
StatusOr<MemberInfo> ParseMemberJson(std::string_view json);
StatusOr<ConfChangeContext> ParseConfChangeContext(std::string_view json);

// Hashes the sorted peer URLs, the cluster token and, for a member added at run time, the time of
// the addition.
MemberId ComputeMemberId(std::vector<std::string> peer_urls, std::string_view cluster_token,
                         std::optional<WallTime> added_at = std::nullopt);
// Hashes the IDs of the initial members, which may be given in any order.
ClusterId ComputeClusterId(std::vector<MemberId> members);

}  // namespace kvorum::server
