#include "features/join/protocol/members.h"

#include <algorithm>

#include "base/crc32c.h"
#include "base/strings.h"

namespace kvorum::join {
namespace {

// The low bits stay random, because they distinguish the members' request IDs.
constexpr int kRandomIdBits = 40;

uint64_t WithIdChecksum(uint64_t id) {
  const uint64_t low = id & ((uint64_t{1} << kRandomIdBits) - 1);
  return (uint64_t{Crc32c(0, StrCat("auto-join ", low))} << kRandomIdBits) | low;
}

}  // namespace

MemberId NewMemberId(Random& random, bool promotable) {
  while (true) {
    const MemberId id(promotable ? WithIdChecksum(random.Next()) : random.Next());
    if (id != MemberId(0) && IsPromotable(id) == promotable) return id;
  }
}

bool IsPromotable(MemberId id) { return id.value() == WithIdChecksum(id.value()); }

bool IsReservedFor(const server::MemberInfo& member, const std::vector<std::string>& urls) {
  return IsPermanentLearner(member) && member.name.empty() &&
         std::is_permutation(urls.begin(), urls.end(), member.peer_urls.begin(),
                             member.peer_urls.end());
}

bool ShareUrl(const std::vector<std::string>& a, const std::vector<std::string>& b) {
  return std::find_first_of(a.begin(), a.end(), b.begin(), b.end()) != a.end();
}

const server::MemberInfo* FindMember(const std::vector<server::MemberInfo>& members, MemberId id) {
  const auto found = std::ranges::find(members, id, &server::MemberInfo::id);
  return found == members.end() ? nullptr : &*found;
}

std::string Describe(const server::MemberInfo& member) {
  return StrCat("member ", HexId(member.id), member.name.empty() ? "" : " (" + member.name + ")");
}

}  // namespace kvorum::join
