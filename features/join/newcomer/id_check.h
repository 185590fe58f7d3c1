#pragma once
// The checks that precede the use of a member ID with an empty Raft log.
//
// member/JOIN, a WAL without entries and even the memory of a waiting process may be an old copy,
// or a copy from another host. The ID in them may then have voted and acknowledged entries since.
// Only the peers can show that it has not. Both functions are pure.

#include <optional>
#include <string>
#include <vector>

#include "features/join/newcomer/decision.h"
#include "server/member.h"

namespace kvorum::join {

// Returns the evidence in `members` that this member must not use its ID, or nullopt if there is
// none. The result continues a sentence whose subject is the ID.
std::optional<std::string> FindIdConflict(const View& view,
                                          const std::vector<server::MemberInfo>& members);

// Returns the voters among `members` whose state is unknown, if they could have committed entries
// together with this member's ID. Otherwise every quorum includes a peer that has responded, and
// the result is empty.
std::vector<server::MemberInfo> MissingWitnesses(const View& view,
                                                 const std::vector<server::MemberInfo>& members);

}  // namespace kvorum::join
