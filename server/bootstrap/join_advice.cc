#include "server/bootstrap/join_advice.h"

#include <absl/strings/ascii.h>
#include <absl/strings/str_join.h>

#include <algorithm>

#include "base/strings.h"
#include "server/membership/same_machine.h"

namespace kvorum::server {
namespace {

bool IsUnstarted(const MemberInfo& member) { return member.client_urls.empty(); }

bool IsPlainName(const std::string& name) {
  return !name.empty() && std::ranges::all_of(name, [](char c) {
    return absl::ascii_isalnum(c) || c == '-' || c == '_' || c == '.';
  });
}

// A joining member pairs the others by their URLs. Their IDs can therefore replace names that are
// missing or repeated, or that the flag or a shell would misread.
std::string ListFlag(const std::string& name, const std::vector<std::string>& urls,
                     const std::vector<MemberInfo>& existing, const MemberInfo* self) {
  InitialCluster list = {{name, urls}};
  for (const MemberInfo& member : existing) {
    if (&member == self) continue;
    const bool usable = IsPlainName(member.name) && !list.contains(member.name);
    list[usable ? member.name : HexId(member.id)] = member.peer_urls;
  }
  return "start this member with this list, in ETCD_INITIAL_CLUSTER if that is set, or else as "
         "--initial-cluster=" +
         TextOf(list);
}

// Closer matches come first, because the names of two members can share an address.
const MemberInfo* FindByUrls(const std::vector<MemberInfo>& members,
                             const std::vector<std::string>& urls, const PlanDeps& deps) {
  for (const UrlMatch match :
       {UrlMatch::kWithoutLookup, UrlMatch::kFirstAddress, UrlMatch::kAnyAddress}) {
    for (const MemberInfo& member : members) {
      const Status same = CheckSameUrls(member.peer_urls, urls, match, deps.resolve, *deps.clock,
                                        deps.clock->Now());
      if (same.ok()) return &member;
    }
  }
  return nullptr;
}

}  // namespace

std::string JoinAdvice(const Config& config, const InitialCluster& listed,
                       const std::vector<MemberInfo>& existing, const PlanDeps& deps) {
  const std::string& name = config.name;
  std::vector<std::string> urls = config.initial_advertise_peer_urls;
  const MemberInfo* self = FindByUrls(existing, urls, deps);
  // A joining member does not need to advertise its URLs, and their default is a loopback address.
  if ((self == nullptr || !IsUnstarted(*self)) && listed.contains(name) &&
      OnlyOnSameMachine(urls) &&
      (!OnlyOnSameMachine(listed.at(name)) || FindByUrls(existing, listed.at(name), deps))) {
    urls = listed.at(name);
    self = FindByUrls(existing, urls, deps);
  }
  if (self != nullptr && IsUnstarted(*self)) return ListFlag(name, self->peer_urls, existing, self);

  const std::string url_text = absl::StrJoin(urls, ",");
  const std::string add =
      StrCat("`etcdctl member add ", name, " --learner --peer-urls=", url_text, "`");
  if (self != nullptr) {
    return StrCat("member ", HexId(self->id), " has already run at ", url_text,
                  ", so check that its volumes are mounted. If its data is lost, run "
                  "`etcdctl member remove ",
                  HexId(self->id), "` and ", add, ", and then ",
                  ListFlag(name, urls, existing, self));
  }
  const std::string unknown = StrCat("no member has the peer URLs ", url_text, ". ");
  const auto unstarted = std::ranges::find_if(existing, IsUnstarted);
  if (unstarted == existing.end()) {
    return StrCat(unknown, "Run ", add, ", and then ", ListFlag(name, urls, existing, nullptr));
  }
  return StrCat(unknown, "Add this member, unless it was added by mistake at ",
                absl::StrJoin(unstarted->peer_urls, ","),
                ". In that case, run `etcdctl member update ", HexId(unstarted->id),
                " --peer-urls=", url_text, "`, and then ",
                ListFlag(name, urls, existing, &*unstarted));
}

}  // namespace kvorum::server
