#include "server/apply/trace_log.h"

#include <string>
#include <vector>

#include "base/go/go_duration.h"
#include "base/log/log.h"
#include "base/strings.h"
#include "server/apply/applier.h"
#include "server/apply/request_text.h"
#include "server/caller.h"

namespace kvorum::server {
namespace {

struct Described {
  std::string_view operation;  // Empty if the request is not traced.
  std::string detail;
};

Described Describe(const etcdserverpb::InternalRaftRequest& request,
                   const WaitList::SlowCall& call) {
  switch (KindOf(request)) {
    case RequestKind::kPut:
      return {"put", StrCat("{key:", request.put().key().substr(0, kMaxRequestTextBytes),
                            "; req_size:", request.put().ByteSizeLong(),
                            "; response_revision:", call.revision, "; }")};
    case RequestKind::kTxn:
      return {"transaction", StrCat("{read_only:false; number_of_response:", call.responses,
                                    "; response_revision:", call.revision, "; }")};
    case RequestKind::kCompaction:
      return {"compact", StrCat("{revision:", request.compaction().revision(),
                                "; response_revision:", call.revision, "; }")};
    default:
      return {};
  }
}

// Returns the steps that took longer than their share of the threshold.
std::vector<std::string> StepsOf(const WaitList::Result& result, const WaitList::SlowCall& call) {
  const std::pair<std::string_view, Duration> steps[] = {
      {"process raft request", result.begun - call.since},
      {"apply the request", result.ended - result.begun},
      {"commit to the backend", call.until - result.ended}};
  std::vector<std::string> long_ones;
  for (const auto& [name, took] : steps) {
    if (took <= WaitList::kSlow / (std::size(steps) + 1)) continue;
    long_ones.push_back(StrCat("'", name, "'  (duration: ", FormatGoDuration(took), ")"));
  }
  return long_ones;
}

void WriteLine(const WaitList::Result& result, const WaitList::SlowCall& call, WallTime end) {
  etcdserverpb::InternalRaftRequest request;
  if (!ParseLeniently(result.request.view(), &request)) return;
  const Described described = Describe(request, call);
  if (described.operation.empty()) return;
  const Duration took = call.until - call.since;
  const std::vector<std::string> steps = StepsOf(result, call);
  LOG_INFO("trace", {"trace_id", result.id & INT32_MAX}, {"operation", described.operation},
           {"detail", described.detail}, {"duration", took}, {"start", end - took}, {"end", end},
           {"steps", steps}, {"step_count", steps.size()}, {"user", request.header().username()},
           {"certificate", call.caller == nullptr ? "" : call.caller->certificate_name});
}

}  // namespace

void TraceLog::Write(std::span<const WaitList::Result> results,
                     std::span<const WaitList::SlowCall> calls, const Clock& clock) {
  if (!log::Enabled(log::Level::kInfo)) return;
  const WallTime now = clock.WallNow();
  for (const WaitList::SlowCall& call : calls) {
    if (call.until >= second_ends_) {
      second_ends_ = call.until + std::chrono::seconds(1);
      lines_ = 0;
    }
    if (++lines_ > kLinesPerSecond) return;
    WriteLine(results[call.result], call, now);
  }
}

}  // namespace kvorum::server
