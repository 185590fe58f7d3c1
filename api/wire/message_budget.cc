#include "api/wire/message_budget.h"

#include <algorithm>
#include <utility>

namespace kvorum::api {
namespace {

// Minimum amount reserved from the shared budget at a time.
constexpr size_t kShareBytes = 1 << 20;

}  // namespace

bool ConnectionMessages::Hold(size_t bytes) {
  const size_t beyond_own = std::max(held_ + bytes, own_bytes_) - own_bytes_;
  if (budget_.exhausted()) return false;
  if (beyond_own > taken_) {
    const size_t more = std::max(beyond_own - taken_, kShareBytes);
    if (!budget_.TakeShare(more, taken_)) return false;
    taken_ += more;
  }
  held_ += bytes;
  return true;
}

void ConnectionMessages::LetGo(size_t bytes) {
  if (bytes == 0) return;
  held_ -= bytes;
  const size_t beyond_own = std::max(held_, own_bytes_) - own_bytes_;
  if (taken_ < beyond_own + 2 * kShareBytes && (beyond_own > 0 || taken_ == 0)) return;
  budget_.GiveBack(std::exchange(taken_, beyond_own) - beyond_own);
}

}  // namespace kvorum::api
