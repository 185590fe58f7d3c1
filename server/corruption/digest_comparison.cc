#include "server/corruption/digest_comparison.h"

#include <functional>
#include <map>
#include <set>

namespace kvorum::server {
namespace {

using NewestFirst = std::set<Index, std::greater<>>;

void AddIndexes(const peer::DigestReport& report, NewestFirst* indexes) {
  for (const peer::DigestCheckpoint& checkpoint : report.checkpoints) {
    indexes->insert(checkpoint.index);
  }
}

}  // namespace

std::optional<PartValues> NewestCommon(const peer::DigestReport& first,
                                       const peer::DigestReport& second, peer::DigestPart part) {
  // Terms are known between checkpoints too, so the lagging member's checkpoints decide.
  const peer::DigestReport& lagging = first.applied() < second.applied() ? first : second;
  for (auto it = lagging.checkpoints.rbegin(); it != lagging.checkpoints.rend(); ++it) {
    const std::optional<uint64_t> of_first = first.At(it->index, part);
    const std::optional<uint64_t> of_second = second.At(it->index, part);
    if (of_first && of_second) return PartValues{it->index, *of_first, *of_second};
  }
  return std::nullopt;
}

bool Differ(const peer::DigestReport& first, const peer::DigestReport& second) {
  for (size_t i = 0; i < peer::kDigestParts; ++i) {
    const auto values = NewestCommon(first, second, static_cast<peer::DigestPart>(i));
    if (values && values->first != values->second) return true;
  }
  return false;
}

bool AreEqualSince(const peer::DigestReport& first, const peer::DigestReport& second, Index index) {
  for (size_t i = 0; i < peer::kDigestParts; ++i) {
    const auto values = NewestCommon(first, second, static_cast<peer::DigestPart>(i));
    if (!values || values->index < index || values->first != values->second) return false;
  }
  return true;
}

bool IsOutvoted(const peer::DigestReport& member, std::span<const peer::DigestReport* const> voters,
                size_t quorum, peer::DigestPart part) {
  NewestFirst indexes;
  AddIndexes(member, &indexes);
  for (const peer::DigestReport* const voter : voters) AddIndexes(*voter, &indexes);
  for (const Index index : indexes) {
    const std::optional<uint64_t> own = member.At(index, part);
    if (!own) continue;
    std::map<uint64_t, size_t> votes;
    for (const peer::DigestReport* const voter : voters) {
      const std::optional<uint64_t> value = voter->At(index, part);
      if (value && ++votes[*value] >= quorum) return *value != *own;
    }
  }
  return false;
}

}  // namespace kvorum::server
