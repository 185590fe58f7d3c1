#include "features/health/doubts.h"

#include <algorithm>
#include <iterator>

namespace kvorum::health {
namespace {

// Bounds the size of a DescribeResponse.
constexpr size_t kMaxIneffectiveSettings = 8;

Doubts& ProcessDoubts() {
  static auto* const doubts = new Doubts;
  return *doubts;
}

}  // namespace

void SetProcessDoubts(const Doubts& doubts) {
  Doubts& kept = ProcessDoubts();
  kept.clear();
  std::copy_if(doubts.begin(), doubts.end(), std::back_inserter(kept),
               [](const Doubt& doubt) { return doubt.ineffective; });
  if (kept.size() > kMaxIneffectiveSettings) kept.resize(kMaxIneffectiveSettings);
}

const Doubts& IneffectiveSettings() { return ProcessDoubts(); }

}  // namespace kvorum::health
