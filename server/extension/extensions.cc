#include "server/extension/extensions.h"

#include <algorithm>

#include "base/check.h"

namespace kvorum::server {

void Extensions::SetGate(ProposalGate* gate) {
  CHECK(gate_ == nullptr) << "the member already has a proposal gate";
  gate_ = gate;
}

void Extensions::Start() {
  for (const auto& extension : owned_) extension->Start();
}

bool Extensions::Step() {
  bool any = false;
  for (const auto& extension : owned_) any |= extension->Step();
  return any;
}

void Extensions::Stop() {
  for (auto last = owned_.rbegin(); last != owned_.rend(); ++last) (*last)->Stop();
}

void Extensions::CollectMetrics(metrics::Samples* samples) const {
  for (const auto& extension : owned_) extension->CollectMetrics(samples);
}

void Extensions::Describe(kvorumpb::DescribeResponse* response) const {
  for (const auto& extension : owned_) extension->Describe(response);
}

Index Extensions::FirstNeededEntry() const {
  Index first(UINT64_MAX);
  for (const auto& extension : owned_) first = std::min(first, extension->FirstNeededEntry());
  return first;
}

void Extensions::ProbeDisks(Duration max_age, std::vector<Condition>* suspected) const {
  for (const auto& extension : owned_) extension->ProbeDisks(max_age, suspected);
}

void Extensions::OnTransferRequested(MemberId target, Term term) const {
  for (const auto& extension : owned_) extension->OnTransferRequested(target, term);
}

int64_t Extensions::RankSuccessor(const PeerFacts& voter) const {
  int64_t rank = 0;
  for (const auto& extension : owned_) rank += extension->RankSuccessor(voter);
  return rank;
}

void Extensions::AddToReport(peer::Report* report) const {
  for (const auto& extension : owned_) extension->AddToReport(report);
}

void Extensions::OnPeerViewStep() const {
  for (const auto& extension : owned_) extension->OnPeerViewStep();
}

void Extensions::Clear() {
  observers_ = {};
  gate_ = nullptr;
  while (!owned_.empty()) owned_.pop_back();
}

}  // namespace kvorum::server
