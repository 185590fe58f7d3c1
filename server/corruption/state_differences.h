#pragma once
// StateDifferences remembers how this member's state differs from each peer's, and reports the
// differences as ConditionType::kStateDiverged and in the server log.
//
// A difference lasts until a later comparison finds the two equal or the peer leaves the cluster.
// A peer that is merely down or restarting therefore stays reported.
//
// Not thread-safe.

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/types.h"
#include "server/conditions.h"
#include "server/member.h"

namespace kvorum::server {

class StateDifferences {
 public:
  struct Difference {
    uint64_t position = 0;  // The Raft index or revision at which the members were compared.
    std::string evidence;   // A phrase for operators, such as "keys at Raft index 34".
    std::set<MemberId> outvoted = {};  // Those of the two that differ from a majority.
  };

  // `conditions` must outlive this object.
  StateDifferences(MemberId self, Conditions* conditions) : self_(self), conditions_(*conditions) {}

  // Records a difference in `aspect`. The first evidence is kept, and so are the outvoted members
  // unless `difference` names some.
  void Add(MemberId peer, std::string_view aspect, Difference difference);
  // Removes the difference in `aspect`, unless it was last seen after `position`.
  void Resolve(MemberId peer, std::string_view aspect, uint64_t position = UINT64_MAX);
  bool Has(MemberId peer) const { return by_peer_.contains(peer); }
  // Drops the differences from peers that are not in `members`, then raises or clears the condition
  // and logs what has changed.
  void Publish(const std::vector<MemberInfo>& members);

 private:
  const MemberId self_;
  Conditions& conditions_;
  // No inner map is empty.
  std::map<MemberId, std::map<std::string, Difference, std::less<>>> by_peer_;
  std::string published_;  // The detail of the raised condition, or empty.
};

}  // namespace kvorum::server
