#pragma once
// Pure functions that compare the digest reports of members.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>

#include "base/types.h"
#include "server/peer/digest_report.h"

namespace kvorum::server {

// The values that two members had for one part directly after the same Raft entry.
struct PartValues {
  Index index;
  uint64_t first = 0;
  uint64_t second = 0;
};

// Returns the values of `part` at the newest index for which both reports have one, or nullopt if
// there is no such index.
std::optional<PartValues> NewestCommon(const peer::DigestReport& first,
                                       const peer::DigestReport& second, peer::DigestPart part);

// Returns true if the newest common values of any part differ.
bool Differ(const peer::DigestReport& first, const peer::DigestReport& second);
// Returns true if every part is known and equal, at `index` or later.
bool AreEqualSince(const peer::DigestReport& first, const peer::DigestReport& second, Index index);

// Returns true if `quorum` of the `voters` agree on a value of `part` that `member` does not have.
// It considers the newest index at which `member` has a value and such a majority exists. Votes at
// different indexes never add up, because a lagging member may not have reached the difference.
bool IsOutvoted(const peer::DigestReport& member, std::span<const peer::DigestReport* const> voters,
                size_t quorum, peer::DigestPart part);

}  // namespace kvorum::server
