#include "server/membership/initial_cluster.h"

#include <absl/strings/str_join.h>
#include <absl/strings/str_split.h>

#include <algorithm>
#include <set>

#include "base/go/urls.h"
#include "base/strings.h"

namespace kvorum::server {

StatusOr<InitialCluster> ParseInitialCluster(std::string_view text) {
  InitialCluster cluster;
  for (const absl::string_view chunk : absl::StrSplit(ToAbsl(text), ',', absl::SkipEmpty())) {
    const std::pair<std::string, std::string> name_and_url =
        absl::StrSplit(chunk, absl::MaxSplits('=', 1));
    cluster[name_and_url.first].push_back(name_and_url.second);
  }
  for (auto& [name, urls] : cluster) {
    ASSIGN_OR_RETURN(const auto parsed, ParseUrlList(urls));
    urls = UrlTexts(parsed);
  }
  return cluster;
}

std::string TextOf(const InitialCluster& cluster) {
  std::vector<std::string> pairs;
  for (const auto& [name, urls] : cluster) {
    for (const std::string& url : urls) pairs.push_back(StrCat(name, "=", url));
  }
  std::sort(pairs.begin(), pairs.end());
  return absl::StrJoin(pairs, ",");
}

StatusOr<std::vector<MemberInfo>> MembersOf(const InitialCluster& cluster, std::string_view token) {
  std::vector<MemberInfo> members;
  std::set<std::string> urls_seen;
  for (const auto& [name, urls] : cluster) {
    for (const std::string& url : urls) {
      if (!urls_seen.insert(url).second) {
        return absl::InvalidArgumentError(
            StrCat("initial cluster ", TextOf(cluster), " has duplicate url"));
      }
    }
    members.push_back({.id = ComputeMemberId(urls, token), .name = name, .peer_urls = urls});
  }
  std::sort(members.begin(), members.end(),
            [](const MemberInfo& a, const MemberInfo& b) { return a.id < b.id; });
  for (size_t i = 1; i < members.size(); ++i) {
    if (members[i - 1].id == members[i].id) {
      return absl::InvalidArgumentError(
          StrCat("two members in --initial-cluster have the same ID ", HexId(members[i].id)));
    }
  }
  return members;
}

}  // namespace kvorum::server
