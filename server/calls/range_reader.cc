#include "server/calls/range_reader.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "base/check.h"
#include "mvcc/key_value_view.h"
#include "server/apply/range.h"
#include "server/metrics.h"

namespace kvorum::server {

using etcdserverpb::RangeRequest;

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
  const Error error = ReadChunk(max_rows, chunk);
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

void RangeReader::ResumeAfter(const RangeResult& chunk) {
  const auto last = mvcc::KeyValueView::Parse(chunk.kvs.back().bytes.view());
  CHECK(last.has_value()) << "invalid KeyValue record in the backend";
  request_.set_key(std::string(last->key) + '\0');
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
