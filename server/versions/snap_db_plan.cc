#include "server/versions/snap_db_plan.h"

#include <algorithm>

namespace kvorum::server {
namespace {

// Less garbage than this is not worth a rewrite.
constexpr uint64_t kMinGarbageBytes = 512 << 10;

}  // namespace

SnapDbPlan PlanSnapDb(const SnapDbFacts& facts) {
  using enum SnapDbPlan::Action;
  // A snapshot does not rely on a file that an earlier process wrote or adopted.
  const bool current = facts.snapshot ? facts.appendable && facts.file >= facts.snapshot
                                      : facts.file >= facts.applied;
  if (current) return {.action = kUpToDate};
  // After a failure, a snapshot waits only for an append, which fails as quickly as it succeeds.
  const bool urgent = facts.failed ? facts.snapshot && facts.appendable
                                   : facts.snapshot || facts.compaction_waits || !facts.file;
  if (!urgent && !facts.due) return {.action = kWait};
  if (!facts.file || !facts.appendable) return {.action = kRewrite};

  const auto [used, live] = *facts.appendable;
  // A fresh file with garbage is better than a rewrite that fails.
  if (facts.failed || facts.spare_bytes < live + live / 8) return {.action = kAppend};
  // On a crowded disk, the garbage must not take the space that its removal needs.
  const uint64_t allowed = facts.spare_bytes < live + live / 4 ? live / 16 : live;
  if (!urgent && used >= live + allowed + kMinGarbageBytes) return {.action = kRewrite};
  if (!facts.quota_bytes || live >= *facts.quota_bytes) return {.action = kAppend};
  // The lower bound keeps a database just under its quota from being rewritten every time.
  const uint64_t bytes_max = live + std::max((*facts.quota_bytes - live) / 8 * 7, live / 32);
  return {.action = used < bytes_max ? kAppend : kRewrite, .bytes_max = bytes_max};
}

}  // namespace kvorum::server
