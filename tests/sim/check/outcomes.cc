#include "tests/sim/check/outcomes.h"

#include <algorithm>
#include <iterator>

#include "base/strings.h"
#include "proto/rpc.pb.h"

namespace kvorum::sim {

// "Database space exceeded" is indeterminate: as in etcd, the write over the quota is applied.
bool WasRejected(const Operation& operation) {
  switch (operation.status.code()) {
    case absl::StatusCode::kInvalidArgument:
    case absl::StatusCode::kNotFound:
    case absl::StatusCode::kOutOfRange:
    case absl::StatusCode::kFailedPrecondition:
    case absl::StatusCode::kPermissionDenied:
    case absl::StatusCode::kUnauthenticated:
      return true;
    default:
      return FailedWith(operation, "too many requests") ||
             FailedWith(operation, "disk has stalled");
  }
}

bool FailedWith(const Operation& operation, std::string_view text) {
  return ToStd(operation.status.message()).find(text) != std::string_view::npos;
}

bool MayPrecede(const Operation& operation, Moment moment) {
  return operation.begin < moment && !WasRejected(operation);
}

int64_t HeaderRevision(const google::protobuf::Message& response) {
  const auto* const field = response.GetDescriptor()->FindFieldByName("header");
  if (field == nullptr) return 0;
  const auto& header = response.GetReflection()->GetMessage(response, field);
  return dynamic_cast<const etcdserverpb::ResponseHeader&>(header).revision();
}

SeenRevisions::SeenRevisions(const History& history, std::optional<MemberId> member) : records_(1) {
  std::vector<Sighting> all;
  for (const Operation& operation : history.operations()) {
    if (member && operation.caller.member != *member) continue;
    for (const Operation::Received& received : operation.stream) {
      all.push_back({received.at, HeaderRevision(*received.message), &operation});
    }
    if (operation.succeeded()) {
      all.push_back({operation.end, HeaderRevision(*operation.response), &operation});
    }
  }
  std::sort(all.begin(), all.end(),
            [](const Sighting& a, const Sighting& b) { return a.at < b.at; });
  for (const Sighting& sighting : all) {
    if (sighting.revision > records_.back().revision) records_.push_back(sighting);
  }
}

const SeenRevisions::Sighting& SeenRevisions::Before(Moment moment) const {
  return *std::prev(std::partition_point(records_.begin() + 1, records_.end(),
                                         [&](const Sighting& s) { return s.at < moment; }));
}

}  // namespace kvorum::sim
