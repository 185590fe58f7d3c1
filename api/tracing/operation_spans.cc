#include "api/tracing/operation_spans.h"

#include <string_view>
#include <utility>

namespace kvorum::api {
namespace {

using etcdserverpb::RequestOp;
using Operations = google::protobuf::RepeatedPtrField<RequestOp>;

std::string_view OperationKeyOf(const RequestOp& operation) {
  switch (operation.request_case()) {
    case RequestOp::kRequestPut:
      return operation.request_put().key();
    case RequestOp::kRequestRange:
      return operation.request_range().key();
    case RequestOp::kRequestDeleteRange:
      return operation.request_delete_range().key();
    default:
      return "";
  }
}

// Returns the first non-empty text.
template <typename Messages, typename Function>
std::string_view FirstText(const Messages& messages, Function text_of) {
  for (const auto& message : messages) {
    if (const std::string_view text = text_of(message); !text.empty()) return text;
  }
  return "";
}

std::string_view OperationTypeOf(const RequestOp& operation) {
  switch (operation.request_case()) {
    case RequestOp::kRequestPut:
      return "put";
    case RequestOp::kRequestRange:
      return "range";
    case RequestOp::kRequestDeleteRange:
      return "delete_range";
    case RequestOp::kRequestTxn:
      return "txn";
    default:
      return "";
  }
}

// Returns the lease of the first put, or -1 if there is no put.
int64_t FirstLease(const Operations& operations) {
  for (const RequestOp& operation : operations) {
    if (operation.has_request_put()) return operation.request_put().lease();
  }
  return -1;
}

OpenSpan OpenRangeAs(const char* name, CallTrace* trace,
                     const etcdserverpb::RangeRequest& request) {
  OpenSpan span(trace, name);
  if (!span) return span;
  span.Set("range_begin", request.key());
  span.Set("range_end", request.range_end());
  span.Set("rev", request.revision());
  span.Set("limit", request.limit());
  span.SetFlag("count_only", request.count_only());
  return span;
}

OpenSpan OpenWrite(CallTrace* trace, const etcdserverpb::InternalRaftRequest& request) {
  if (request.has_txn()) return OpenTxn(trace, request.txn(), /*read_only=*/false);
  if (request.has_put()) {
    OpenSpan span(trace, "put");
    span.Set("key", request.put().key());
    return span;
  }
  if (request.has_delete_range()) {
    OpenSpan span(trace, "delete_range");
    span.Set("range_begin", request.delete_range().key());
    span.Set("range_end", request.delete_range().range_end());
    return span;
  }
  if (request.has_compaction()) {
    OpenSpan span(trace, "compact");
    span.SetFlag("is_physical", request.compaction().physical());
    span.Set("rev", request.compaction().revision());
    return span;
  }
  if (request.has_lease_grant()) {
    OpenSpan span(trace, "lease_grant");
    span.Set("id", request.lease_grant().id());
    span.Set("ttl", request.lease_grant().ttl());
    return span;
  }
  if (request.has_lease_revoke()) {
    OpenSpan span(trace, "lease_revoke");
    span.Set("id", request.lease_revoke().id());
    return span;
  }
  return OpenSpan(nullptr, "");
}

}  // namespace

OpenSpan OpenRange(CallTrace* trace, const etcdserverpb::RangeRequest& request) {
  OpenSpan span = OpenRangeAs("range", trace, request);
  if (span) span.SetFlag("keys_only", request.keys_only());
  return span;
}

OpenSpan OpenRangeStream(CallTrace* trace, const etcdserverpb::RangeRequest& request) {
  return OpenRangeAs("range_streaming", trace, request);
}

OpenSpan OpenTxn(CallTrace* trace, const etcdserverpb::TxnRequest& request, bool read_only) {
  OpenSpan span(trace, "txn");
  if (!span) return span;
  span.Set("compare_first_key",
           FirstText(request.compare(),
                     [](const auto& compare) -> std::string_view { return compare.key(); }));
  span.Set("success_first_key", FirstText(request.success(), OperationKeyOf));
  span.Set("success_first_type", FirstText(request.success(), OperationTypeOf));
  span.Set("success_first_lease", FirstLease(request.success()));
  span.Set("compare_len", int64_t{request.compare_size()});
  span.Set("success_len", int64_t{request.success_size()});
  span.Set("failure_len", int64_t{request.failure_size()});
  span.SetFlag("read_only", read_only);
  return span;
}

OpenSpan OpenLeaseRenewal(CallTrace* trace, int64_t lease) {
  OpenSpan span(trace, "lease_renew");
  if (span) span.Set("id", lease);
  return span;
}

// ---- Writes -------------------------------------------------------------------------------------

std::unique_ptr<WriteSpan> WriteSpan::Open(CallTrace* trace,
                                           const etcdserverpb::InternalRaftRequest& request) {
  return trace == nullptr ? nullptr : std::make_unique<WriteSpan>(trace, request);
}

WriteSpan::WriteSpan(CallTrace* trace, const etcdserverpb::InternalRaftRequest& request)
    : trace_(trace), span_(OpenWrite(trace, request)) {}

WriteSpan::~WriteSpan() {
  // The other members can commit an entry before this member has synced it.
  const bool early = times.committed != TimePoint() &&
                     (times.synced == TimePoint() || times.committed < times.synced);
  const TimePoint write_begun = early ? TimePoint() : times.write_begun;
  const struct {
    const char* name;
    TimePoint begin;
    TimePoint end;
  } stages[] = {{"queue", times.waits, times.logged},
                {"raft append", times.logged, write_begun},
                {"sync", write_begun, times.synced},
                {"quorum", early ? times.logged : times.synced, times.committed},
                {"apply", times.apply_begun, times.apply_ended},
                {"commit", times.apply_ended, times.done}};
  for (const auto& [name, begin, end] : stages) {
    if (begin == TimePoint() || end == TimePoint()) continue;
    trace_->Add(
        {.name = name, .id = NewSpanId(), .parent = span_.id(), .begin = begin, .end = end});
  }
}

// ---- Watches ------------------------------------------------------------------------------------

void WatchSpans::OnCreate(const etcdserverpb::WatchCreateRequest& request) {
  if (trace_ == nullptr) return;
  constexpr std::string_view kZero("\0", 1);  // As a key, the first key. As a range end, unbounded.
  OpenSpan span(trace_, "watch");
  span.Set("key", request.key().empty() ? kZero : request.key());
  span.Set("range_end", request.range_end() == kZero ? "" : request.range_end());
  span.Set("start_rev", request.start_revision());
  span.SetFlag("progress_notify", request.progress_notify());
  span.SetFlag("prev_kv", request.prev_kv());
  span.SetFlag("fragment", request.fragment());
  unanswered_.push_back(std::move(span));
}

void WatchSpans::OnResponse(const mvcc::WatchResponse& response) {
  if (trace_ == nullptr) return;
  if (response.created && !unanswered_.empty()) {
    if (!response.canceled) watches_.emplace(response.watch_id, std::move(unanswered_.front()));
    unanswered_.pop_front();
  } else if (response.canceled) {
    watches_.erase(response.watch_id);
  }
}

}  // namespace kvorum::api
