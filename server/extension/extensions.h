#pragma once
// Extensions holds everything that features have attached to one member.
//
// Add, Observe and SetGate must precede the member's start or first step. Afterwards the set is
// constant, so any thread may read it.

#include <memory>
#include <utility>
#include <vector>

#include "server/extension/apply_observer.h"
#include "server/extension/extension.h"
#include "server/extension/proposal_gate.h"

namespace kvorum::server {

class Extensions {
 public:
  // Returns the extension, which lives as long as the member.
  template <typename T>
  T& Add(std::unique_ptr<T> extension) {
    T& added = *extension;
    owned_.push_back(std::move(extension));
    return added;
  }
  // These take an extension or a part of one. A member has at most one gate.
  void Observe(ApplyObserver* observer) { observers_.Add(observer); }
  void SetGate(ProposalGate* gate);

  const ApplyObservers& observers() const { return observers_; }
  ProposalGate* gate() const { return gate_; }  // May be null.

  // These call the same method of each extension.
  void Start();
  bool Step();
  void Stop();
  void CollectMetrics(metrics::Samples* samples) const;
  void Describe(kvorumpb::DescribeResponse* response) const;
  Index FirstNeededEntry() const;  // Returns the minimum.
  void ProbeDisks(Duration max_age, std::vector<Condition>* suspected) const;
  void OnTransferRequested(MemberId target, Term term) const;
  int64_t RankSuccessor(const PeerFacts& voter) const;  // Returns the sum.
  void AddToReport(peer::Report* report) const;
  void OnPeerViewStep() const;

  // Destroys the extensions, the last one first. REQUIRES: no stage runs.
  void Clear();

 private:
  std::vector<std::unique_ptr<Extension>> owned_;
  ApplyObservers observers_;
  ProposalGate* gate_ = nullptr;
};

}  // namespace kvorum::server
