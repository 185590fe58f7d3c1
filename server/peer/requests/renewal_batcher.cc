#include "server/peer/requests/renewal_batcher.h"

#include <algorithm>

#include "server/peer/codec/renewal_codec.h"

namespace kvorum::server::peer {

void RenewalBatcher::Renew(const Urls& urls, LeaseId id, TimePoint deadline,
                           Completion<int64_t> done) {
  const Leaders::iterator leader = leaders_.try_emplace(urls).first;
  Leader& state = leader->second;
  if (state.renewals == kMaxBatchRenewals) return done({.error = Error::kTooManyRequests});
  ++state.renewals;
  state.queued.push_back({.id = id, .deadline = deadline, .done = std::move(done)});
  if (MaySendAtOnce(leader)) SendQueued(leader);
}

size_t RenewalBatcher::SetRoundTrip(const std::string& url, Duration round_trip) {
  const auto further = static_cast<size_t>(round_trip / kRoundTripPerBatch);
  return eager_batches_[url] = std::min(kEagerBatches + further, kMaxEagerBatches);
}

bool RenewalBatcher::MaySendAtOnce(Leaders::const_iterator leader) const {
  const size_t in_flight = leader->second.in_flight.size();
  return in_flight < kEagerBatches ||
         std::ranges::any_of(
             leader->first,
             [&](const std::string& url) {
               const auto limit = eager_batches_.find(url);
               return limit != eager_batches_.end() && in_flight < limit->second;
             });
}

// A batch lasts until its latest deadline, so that one client's short timeout does not fail others.
void RenewalBatcher::SendQueued(Leaders::iterator leader) {
  Leader& state = leader->second;
  if (state.queued.empty()) return;
  Batch renewals = std::exchange(state.queued, {});
  const TimePoint now = clock_->Now();
  if (now < state.single_until) {
    state.renewals -= renewals.size();
    for (Renewal& renewal : renewals) SendSingle(leader->first, std::move(renewal));
    return;
  }
  std::vector<LeaseId> ids;
  TimePoint latest = now;
  for (const Renewal& renewal : renewals) {
    ids.push_back(renewal.id);
    latest = std::max(latest, renewal.deadline);
  }
  const auto batch = state.in_flight.insert(state.in_flight.end(), std::move(renewals));
  senders_.batch(leader->first, std::move(ids), latest - now,
                 [this, leader, batch](const Response<Results>& response) {
                   OnResponse(leader, batch, response);
                 });
  ScheduleTick();
}

void RenewalBatcher::SendSingle(const Urls& urls, Renewal renewal) {
  senders_.single(urls, renewal.id, renewal.deadline - clock_->Now(), std::move(renewal.done));
}

void RenewalBatcher::OnResponse(Leaders::iterator leader, std::list<Batch>::iterator batch,
                                const Response<Results>& response) {
  Leader& state = leader->second;
  Batch renewals = std::move(*batch);
  state.in_flight.erase(batch);
  state.renewals -= renewals.size();
  if (response.error == Error::kOk && !response.value) {
    state.single_until = clock_->Now() + kProbeInterval;
  }
  for (size_t i = 0; i < renewals.size(); ++i) {
    Renewal& renewal = renewals[i];
    if (!renewal.done) continue;
    const int64_t result = response.value ? (*response.value)[i] : kRenewalPending;
    if (response.error != Error::kOk) {
      renewal.done({.error = response.error});
    } else if (result == kRenewalPending) {
      SendSingle(leader->first, std::move(renewal));
    } else if (result == kRenewalNotFound) {
      renewal.done({.error = Error::kLeaseNotFound});
    } else {
      renewal.done({.value = result});
    }
  }
  // If every completed batch were replaced, each tick would permanently add one, and the batches
  // would become ever smaller under constant load.
  if (MaySendAtOnce(leader)) SendQueued(leader);
}

void RenewalBatcher::Tick() {
  tick_scheduled_ = false;
  const TimePoint now = clock_->Now();
  for (auto leader = leaders_.begin(); leader != leaders_.end(); ++leader) {
    SendQueued(leader);
    for (Batch& batch : leader->second.in_flight) {
      ScheduleTick();
      for (Renewal& renewal : batch) {
        if (!renewal.done || now < renewal.deadline) continue;
        std::exchange(renewal.done, nullptr)({.error = Error::kTimeout});
      }
    }
  }
  std::erase_if(leaders_, [now](const auto& leader) {
    return leader.second.in_flight.empty() && leader.second.single_until <= now;
  });
}

void RenewalBatcher::ScheduleTick() {
  if (!std::exchange(tick_scheduled_, true)) timer_.After(kTick, [this] { Tick(); });
}

}  // namespace kvorum::server::peer
