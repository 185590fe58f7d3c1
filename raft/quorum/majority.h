#pragma once
// Majority quorum calculations over a set of voters, independent of messages and terms.

#include <absl/functional/function_ref.h>

#include <cstdint>
#include <initializer_list>
#include <limits>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/types.h"

namespace kvorum::raft::quorum {

enum class VoteResult : uint8_t {
  kPending,  // The outstanding votes will decide the result.
  kLost,     // A majority can no longer be reached.
  kWon,
};

// The votes received so far. A voter that is absent has not responded.
using Votes = std::map<MemberId, bool>;
// Returns the index that a voter has acknowledged. nullopt counts as 0.
using AckedFn = absl::FunctionRef<std::optional<uint64_t>(MemberId)>;

// The committed index of an empty set, chosen so that the set never limits a joint configuration.
inline constexpr uint64_t kEverything = std::numeric_limits<uint64_t>::max();

// Returns the IDs in hexadecimal, for example "(1 2 3)".
template <typename Ids>
std::string IdsToString(const Ids& ids) {
  std::string out = "(";
  for (MemberId id : ids) {
    if (out.size() > 1) out += ' ';
    out += HexId(id);
  }
  return out + ")";
}

// A sorted set of voters. It is stored in a vector because it has fewer than ten elements.
class MajorityConfig {
 public:
  MajorityConfig() = default;
  MajorityConfig(std::initializer_list<MemberId> ids);

  bool Contains(MemberId id) const;
  void Insert(MemberId id);
  void Erase(MemberId id);
  void Clear() { ids_.clear(); }
  size_t size() const { return ids_.size(); }
  bool empty() const { return ids_.empty(); }
  // Returns the IDs in ascending order.
  const std::vector<MemberId>& ids() const { return ids_; }
  auto begin() const { return ids_.begin(); }
  auto end() const { return ids_.end(); }

  // Returns the highest index that a majority has acknowledged, or kEverything for an empty set.
  uint64_t CommittedIndex(AckedFn acked) const;
  // Tallies `votes`. Returns kWon for an empty set.
  VoteResult Result(const Votes& votes) const;

  std::string ToString() const { return IdsToString(ids_); }

  friend bool operator==(const MajorityConfig&, const MajorityConfig&) = default;

 private:
  std::vector<MemberId> ids_;
};

}  // namespace kvorum::raft::quorum
