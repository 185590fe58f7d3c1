#include "cmd/kvorumctl/top/sampler.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "cmd/kvorumctl/client/concurrently.h"

namespace kvorum::ctl::top {
namespace {

// The intervals between surveys while all members respond, and while one does not.
constexpr Duration kSurveyInterval = std::chrono::seconds(60);
constexpr Duration kReconnectInterval = std::chrono::seconds(5);

// A member that is running without reporting its activity is not lost.
bool IsLost(const MemberSample& sample) {
  return !sample.status.ok() && !absl::IsUnimplemented(sample.status) &&
         !absl::IsFailedPrecondition(sample.status);
}

}  // namespace

Status Sampler::Connect() {
  StatusOr<std::vector<MemberLink>> links = LinkMembers(client_);
  connected_at_ = SystemClock().Now();
  RETURN_IF_ERROR(links.status());
  links_ = *std::move(links);
  return absl::OkStatus();
}

std::vector<MemberSample> Sampler::Take(kvorumpb::ActivityRequest request) {
  request.set_limit(kMaxRows);
  const Duration interval = member_lost_ ? kReconnectInterval : kSurveyInterval;
  if (SystemClock().Now() - connected_at_ >= interval) Connect().IgnoreError();
  std::vector<MemberSample> samples = TakeOnce(request);
  if (std::ranges::any_of(samples, NeedsLogin, &MemberSample::status) && Connect().ok()) {
    samples = TakeOnce(request);
  }
  member_lost_ = std::ranges::any_of(samples, IsLost);
  return samples;
}

std::vector<MemberSample> Sampler::TakeOnce(const kvorumpb::ActivityRequest& request) const {
  CallOptions call = client_.NewCallOptions();
  call.deadline += std::chrono::milliseconds(request.duration_milliseconds());
  std::vector<MemberSample> samples(links_.size());
  RunConcurrently(links_.size(), [&](size_t i) {
    MemberSample& sample = samples[i];
    sample.id = links_[i].id;
    sample.name = links_[i].name;
    kvorumpb::ActivityResponse& response = sample.response;
    sample.status = links_[i].Call("/kvorumpb.Activity/Sample", request, &response, call);
    if (absl::IsUnimplemented(sample.status)) {
      sample.status =
          absl::UnimplementedError("etcd and older kvorum releases do not report their activity");
    }
    if (std::max(response.prefixes_size(), response.clients_size()) == kMaxRows) {
      response.set_approximate(true);
    }
  });
  return samples;
}

}  // namespace kvorum::ctl::top
