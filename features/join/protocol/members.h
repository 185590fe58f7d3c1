#pragma once
// Member IDs and predicates that the joiner and the leader share.
//
// A member draws its own ID at random. The ID also says whether the leader may promote the member:
// the top 24 bits of a promotable ID are a checksum of the other 40. Every leader can therefore
// tell such a learner from one added with `member add`, without any replicated record.

#include <cstddef>
#include <string>
#include <vector>

#include "base/random.h"
#include "base/types.h"
#include "server/member.h"

namespace kvorum::join {

MemberId NewMemberId(Random& random, bool promotable);
bool IsPromotable(MemberId id);

// Returns true for a learner that only an operator may promote.
inline bool IsPermanentLearner(const server::MemberInfo& member) {
  return member.is_learner && !IsPromotable(member.id);
}
inline bool AwaitsPromotion(const server::MemberInfo& member) {
  return member.is_learner && IsPromotable(member.id);
}
// Returns true for a permanent learner at exactly `urls` that has not published its name yet.
bool IsReservedFor(const server::MemberInfo& member, const std::vector<std::string>& urls);

bool ShareUrl(const std::vector<std::string>& a, const std::vector<std::string>& b);
// Returns null if there is no such member.
const server::MemberInfo* FindMember(const std::vector<server::MemberInfo>& members, MemberId id);
// Returns the member's name and ID, for messages.
std::string Describe(const server::MemberInfo& member);

inline size_t Quorum(size_t voters) { return voters / 2 + 1; }

}  // namespace kvorum::join
