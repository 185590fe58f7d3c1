#include "server/versions/snap_db_plan.h"

#include <algorithm>

namespace kvorum::server {
namespace {

// Less garbage than this is not worth a rewrite.
constexpr uint64_t kMinGarbageBytes = 512 << 10;

}  // namespace

SnapDbPlan PlanSnapDb(const SnapDbFacts& facts) {
  using enum SnapDbPlan::Action;
  const auto [used, live, compacted] = facts.appendable.value_or(SnapDbFacts::Appendable());
  const bool rewrite_fits = !facts.failed && facts.spare_bytes >= live + live / 32;
  // After a failure, a snapshot waits only for an append, which fails as quickly as it succeeds.
  const bool urgent = facts.failed ? facts.snapshot && facts.appendable
                                   : facts.snapshot || facts.compaction_waits || !facts.file;
  // As in etcd, a defragmentation removes the compacted values from the file.
  if (facts.defragmented && facts.due && !urgent && rewrite_fits) return {.action = kRewrite};
  // A snapshot does not rely on a file that an earlier process wrote or adopted.
  const bool current = facts.snapshot ? facts.appendable && facts.file >= facts.snapshot
                                      : facts.file >= facts.applied;
  if (current) return {.action = kUpToDate};
  if (!urgent && !facts.due) return {.action = kWait};
  if (!facts.file || !facts.appendable) return {.action = kRewrite};

  // The garbage must not take the space that its removal needs, now or after a compaction.
  const auto surplus = [&](uint64_t bytes) {
    return facts.spare_bytes - std::min(facts.spare_bytes, bytes + bytes / 8);
  };
  if (!rewrite_fits) {
    // If no rewrite can fit, a fresh file with garbage is better than a stale one.
    if (facts.spare_bytes < compacted + compacted / 32) return {.action = kAppend};
    return {.action = kAppend, .bytes_max = used + surplus(compacted)};
  }
  if (!urgent && used >= 2 * live + kMinGarbageBytes) return {.action = kRewrite};
  // The lower bounds keep a file that is just under a limit from being rewritten every time.
  uint64_t bytes_max = std::max(used + surplus(live), live + live / 16 + kMinGarbageBytes);
  if (facts.quota_bytes && live < *facts.quota_bytes) {
    bytes_max =
        std::min(bytes_max, live + std::max((*facts.quota_bytes - live) / 8 * 7, live / 32));
  }
  return {.action = used < bytes_max ? kAppend : kRewrite, .bytes_max = bytes_max};
}

}  // namespace kvorum::server
