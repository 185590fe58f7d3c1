#include "server/calls/range_reader.h"

#include <algorithm>
#include <atomic>
#include <limits>
#include <utility>

#include "base/check.h"
#include "base/threads/notification.h"
#include "mvcc/key_value_view.h"
#include "server/apply/range.h"
#include "server/metrics.h"

namespace kvorum::server {

using etcdserverpb::RangeRequest;

namespace {

constexpr int64_t kMaxPartsAhead = 4;

std::string KeyAfterChunk(const RangeResult& chunk) {
  const auto last = mvcc::KeyValueView::Parse(chunk.kvs.back().bytes.view());
  CHECK(last.has_value()) << "invalid KeyValue record in the backend";
  return std::string(last->key) + '\0';
}

}  // namespace

// A chunk whose keys are known. The first thread that claims it reads its records.
struct RangeReader::Part {
  void Read(Server& server) {
    if (claimed.exchange(true)) return;
    error = server.RangeChunk(request, /*with_count=*/false, &result);
    finished.Notify();
  }

  RangeRequest request;
  int64_t end_row = 0;  // The number of records in this chunk and all earlier ones.
  bool more = false;
  std::atomic<bool> claimed = false;
  Notification finished;
  Error error = Error::kOk;
  RangeResult result;
};

bool IsPlainList(const RangeRequest& request) {
  const bool by_key = request.sort_target() == RangeRequest::KEY;
  return !request.count_only() && by_key && request.sort_order() != RangeRequest::DESCEND &&
         request.min_mod_revision() == 0 && request.max_mod_revision() == 0 &&
         request.min_create_revision() == 0 && request.max_create_revision() == 0;
}

RangeReader::RangeReader(Server* server, RangeRequest request, Form form)
    : server_(*server),
      request_(std::move(request)),
      form_(form),
      limit_(std::max<int64_t>(request_.limit(), 0)) {}

RangeReader::~RangeReader() {
  for (const std::shared_ptr<Part>& part : ahead_) part->claimed = true;
  if (form_ == Form::kChunks && reading_) CountRange(done_, *reading_);
  // In etcd the count of a stream that ends at its limit is a range, too.
  if (form_ == Form::kStream && done_ && more_) CountRange(true, Duration(0));
}

Error RangeReader::Next(int64_t max_rows, RangeResult* chunk) {
  CHECK(!done_) << "read past the end of a range";
  if (const Error error = Read(max_rows, chunk); error != Error::kOk) return error;
  if (!std::exchange(started_, true)) {
    revision_ = chunk->revision;
    count_ = chunk->count;
  }
  rows_ += static_cast<int64_t>(chunk->kvs.size());
  more_ = chunk->more;
  done_ = form_ == Form::kWhole || !more_ || (limited() && rows_ == limit_);
  if (!done_) ResumeAfter(*chunk);
  return Error::kOk;
}

std::optional<mvcc::RangeSize> RangeReader::Measure(int64_t max_rows, int64_t max_keys) const {
  mvcc::RangeOptions options = StoreOptionsOf(request_);
  if (form_ != Form::kWhole) {
    options.limit = limited() ? limit_ - rows_ : 0;
    if (max_rows > 0 && (options.limit == 0 || max_rows < options.limit)) options.limit = max_rows;
    options.uncounted = started_ || !limited();
  }
  return server_.MeasureRange({.key = request_.key(), .end = request_.range_end()}, options,
                              max_keys);
}

// With a limit, the count is computed with the first chunk, where it is cheapest. Without one, it
// is the number of records read.
Error RangeReader::Read(int64_t max_rows, RangeResult* chunk) {
  if (form_ == Form::kWhole) return server_.Range(request_, chunk);
  const TimePoint begin = SystemClock().Now();
  const Error error = ahead_.empty() ? ReadChunk(max_rows, chunk) : TakePart(chunk);
  const Duration took = SystemClock().Now() - begin;
  reading_ = reading_.value_or(Duration(0)) + took;
  if (form_ == Form::kStream) CountRange(error == Error::kOk, took);
  return error;
}

Error RangeReader::ReadChunk(int64_t max_rows, RangeResult* chunk) {
  const int64_t left = limited() ? limit_ - rows_ : std::numeric_limits<int64_t>::max();
  request_.set_limit(std::min(max_rows, left));
  return server_.RangeChunk(request_, limited() && !started_, chunk);
}

// The index alone tells where each chunk ends.
void RangeReader::ReadAhead(int64_t max_rows) {
  if (tasks_ == nullptr) tasks_ = std::make_shared<int>();
  while (!done_ && std::ssize(ahead_) < kMaxPartsAhead) {
    const Part* const last = ahead_.empty() ? nullptr : ahead_.back().get();
    if (last != nullptr && (!last->more || last->end_row == limit_)) return;
    const int64_t first_row = last != nullptr ? last->end_row : rows_;
    const auto part = std::make_shared<Part>();
    RangeRequest& request = part->request = request_;
    if (last != nullptr) request.set_key(last->request.range_end());
    request.set_limit(limited() ? std::min(max_rows, limit_ - first_row) : max_rows);
    request.set_keys_only(true);
    RangeResult keys;
    // Next reports a lasting error when it reaches this chunk.
    if (server_.RangeChunk(request, false, &keys) != Error::kOk || keys.kvs.empty()) return;
    request.set_keys_only(request_.keys_only());
    request.set_range_end(KeyAfterChunk(keys));
    request.clear_limit();
    part->end_row = first_row + std::ssize(keys.kvs);
    part->more = keys.more;
    ahead_.push_back(part);
    if (tasks_.use_count() > kMaxPartsAhead) continue;  // They must not fill a busy pool's queue.
    (void)server_.RunOnReadPool([&server = server_, part, task = tasks_] { part->Read(server); });
  }
}

Error RangeReader::TakePart(RangeResult* chunk) {
  const std::shared_ptr<Part> first = ahead_.front();
  for (const std::shared_ptr<Part>& part : ahead_) {
    if (first->finished.WaitFor(Duration(0))) break;
    part->Read(server_);
  }
  first->finished.Wait();
  ahead_.pop_front();
  *chunk = std::move(first->result);
  chunk->more = first->more;
  return first->error;
}

void RangeReader::ResumeAfter(const RangeResult& chunk) {
  request_.set_key(KeyAfterChunk(chunk));
  if (request_.revision() <= 0) request_.set_revision(revision_.value());
}

etcdserverpb::RangeResponse RangeReader::Summary() const {
  etcdserverpb::RangeResponse summary;
  summary.mutable_header()->set_revision(revision_.value());
  summary.set_more(more_);
  summary.set_count(form_ == Form::kWhole || limited() ? count_ : rows_);
  return summary;
}

}  // namespace kvorum::server
