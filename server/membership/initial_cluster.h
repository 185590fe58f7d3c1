#pragma once
// Parses `--initial-cluster`, which has the form "name=url,name=url,...". A name may occur several
// times. Follows etcd client/pkg/types/urlsmap.go.

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "server/member.h"

namespace kvorum::server {

// Maps each member name to its peer URLs, sorted and normalized by ParseUrlList.
using InitialCluster = std::map<std::string, std::vector<std::string>>;

// Returns InvalidArgument, with the message of ParseUrlList, if any URL is invalid.
StatusOr<InitialCluster> ParseInitialCluster(std::string_view text);
// Formats the cluster as "name=url,name=url", sorted.
std::string TextOf(const InitialCluster& cluster);

// Returns the members, sorted by ID. Each ID is derived from the member's URLs and `token`. Returns
// InvalidArgument if two members get the same ID or a URL occurs twice.
StatusOr<std::vector<MemberInfo>> MembersOf(const InitialCluster& cluster, std::string_view token);

}  // namespace kvorum::server
