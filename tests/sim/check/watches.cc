// Implements CheckWatches.

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "base/strings.h"
#include "proto/rpc.pb.h"
#include "tests/sim/check/history_checks.h"
#include "tests/sim/check/ledger.h"

namespace kvorum::sim {
namespace {

template <typename... Chunks>
Status WatchError(const Chunks&... chunks) {
  return absl::InternalError(StrCat(chunks...));
}

// Follows the responses of one watch.
class WatchCursor {
 public:
  WatchCursor(const etcdserverpb::WatchCreateRequest& request, const Ledger& ledger)
      : request_(request), ledger_(ledger) {}

  Status Receive(const etcdserverpb::WatchResponse& response, Moment at) {
    const int64_t header = response.header().revision();
    if (header > ledger_.RevisionAt(at)) return WatchError("no member had applied that revision");
    if (response.created()) {
      if (std::exchange(created_, true)) return WatchError("the watch was created twice");
      cancelled_ = response.canceled();
      next_ = request_.start_revision() != 0 ? request_.start_revision() : header + 1;
      return absl::OkStatus();
    }
    if (!created_ || cancelled_) {
      // A progress notification for the whole stream does not cover such a watch.
      return response.events().empty() ? absl::OkStatus() : WatchError("the watch is not active");
    }
    if (response.canceled()) return Cancel(response.compact_revision(), at);
    if (response.events().empty()) return Progress(header, at);
    received_.insert(received_.end(), response.events().begin(), response.events().end());
    return response.fragment() ? absl::OkStatus() : Deliver(std::exchange(received_, {}), at);
  }

 private:
  bool Wants(const mvccpb::Event& event) const {
    const auto filter = event.type() == mvccpb::Event::PUT
                            ? etcdserverpb::WatchCreateRequest::NOPUT
                            : etcdserverpb::WatchCreateRequest::NODELETE;
    return mvcc::KeyRange{request_.key(), request_.range_end()}.Contains(event.kv().key()) &&
           std::count(request_.filters().begin(), request_.filters().end(), filter) == 0;
  }

  // Nested transactions can change a key twice in one revision. As in etcd, a compaction at that
  // revision keeps only the last change. `event` is an element of the ledger.
  bool MayBeCompacted(const mvccpb::Event& event, Moment at) const {
    const int64_t revision = event.kv().mod_revision();
    const auto supersedes = [&](const mvccpb::Event& other) {
      return &other > &event && other.kv().key() == event.kv().key();
    };
    return revision <= ledger_.CompactedAt(at) &&
           std::ranges::any_of(ledger_.events(revision), supersedes);
  }

  // Returns the events that are due up to revision `last`, and advances past them.
  std::vector<mvccpb::Event> TakeDue(int64_t last, const std::vector<mvccpb::Event>& received,
                                     Moment at) {
    std::vector<mvccpb::Event> due;
    for (; next_ <= std::min(last, ledger_.last_revision()); ++next_) {
      if (next_ <= Ledger::kFirstRevision) continue;
      for (const mvccpb::Event& event : ledger_.events(next_)) {
        if (!Wants(event)) continue;
        const bool arrived = due.size() < received.size() && Equal(received[due.size()], event);
        if (arrived || !MayBeCompacted(event, at)) due.push_back(event);
      }
    }
    return due;
  }

  Status Deliver(const std::vector<mvccpb::Event>& events, Moment at) {
    const int64_t first = next_;
    const std::vector<mvccpb::Event> due = TakeDue(events.back().kv().mod_revision(), events, at);
    const auto [got, wanted] =
        std::mismatch(events.begin(), events.end(), due.begin(), due.end(),
                      [](const mvccpb::Event& a, const mvccpb::Event& b) { return Equal(a, b); });
    if (got != events.end() || wanted != due.end()) {
      return WatchError("from revision ", first, " on, it expects ",
                        wanted == due.end() ? "no more events" : Describe(*wanted), " but gets ",
                        got == events.end() ? "no more events" : Describe(*got));
    }
    for (const mvccpb::Event& event : events) RETURN_IF_ERROR(CheckPrevious(event, at));
    return absl::OkStatus();
  }

  Status CheckPrevious(const mvccpb::Event& event, Moment at) const {
    const int64_t before = event.kv().mod_revision() - 1;
    const bool wanted = request_.prev_kv() && event.kv().version() != 1;
    const mvccpb::KeyValue* const previous =
        wanted ? ledger_.Find(event.kv().key(), before) : nullptr;
    const bool correct = event.has_prev_kv()
                             ? previous != nullptr && Equal(*previous, event.prev_kv())
                             : previous == nullptr || before < ledger_.CompactedAt(at);
    return correct ? absl::OkStatus() : WatchError("prev_kv is wrong in ", Describe(event));
  }

  Status Progress(int64_t revision, Moment at) {
    const std::vector<mvccpb::Event> due = TakeDue(revision, {}, at);
    if (due.empty()) return absl::OkStatus();
    return WatchError("the progress notification is ahead of ", Describe(due.front()));
  }

  Status Cancel(int64_t compacted, Moment at) {
    cancelled_ = true;
    if (compacted == 0 || (next_ < compacted && compacted <= ledger_.CompactedAt(at))) {
      return absl::OkStatus();
    }
    return WatchError("it needs only the revisions from ", next_,
                      " on, and the last compaction is at ", ledger_.CompactedAt(at));
  }

  const etcdserverpb::WatchCreateRequest& request_;
  const Ledger& ledger_;
  bool created_ = false;
  bool cancelled_ = false;
  int64_t next_ = 0;                     // The first revision that the watch has not passed.
  std::vector<mvccpb::Event> received_;  // The fragments of the current response.
};

}  // namespace

Violations CheckWatches(const History& history, const Ledger& ledger) {
  Violations found;
  for (const Operation& operation : history.operations()) {
    const auto* const request = operation.request_as<etcdserverpb::WatchCreateRequest>();
    if (request == nullptr) continue;
    WatchCursor cursor(*request, ledger);
    for (const auto& [at, message] : operation.stream) {
      const Status status =
          cursor.Receive(dynamic_cast<const etcdserverpb::WatchResponse&>(*message), at);
      if (status.ok()) continue;
      found.push_back({"watch", StrCat(Describe(operation), "\nreceived at ", Describe(at), " ",
                                       Describe(*message), "\n", status.message())});
      break;
    }
  }
  return found;
}

}  // namespace kvorum::sim
