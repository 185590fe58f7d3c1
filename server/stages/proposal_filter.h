#pragma once
// ProposalFilter is the leader's side of SentProposals. It announces that this leader accepts
// batches of writes that are bound to its term, and admits each batch at most once, however often
// it arrives. It uses fields of Raft's messages that etcd and earlier releases ignore:
//
//   kApp, kHeartbeat  `reject_hint` is the recipient's generation, which is never 0. This
//                     announcement holds for the whole term and for no other, because a leader that
//                     restarts, possibly as another release, needs a new term to lead again.
//   kProp             With a term, it is a bound batch. `index` is its ID, and `reject_hint` the
//                     generation that the follower knew when it first sent the batch.
//   kReadIndex        With a term, it is a loss query. `context` lists IDs of batches, and `index`
//                     numbers the query.
//   kReadIndexResp    With `reject`, it is a loss report. `context` lists those IDs that have not
//                     arrived, and `index` is the query's. It is not a kProp, on which a follower
//                     that has since been rolled back to etcd would panic.
//
// The filter remembers a follower's batches of the current and the previous generation, and refuses
// older ones, which then time out. Only the follower's own batches advance its generation, so the
// generation that it knows stays valid during a pause of any length.
//
// Used only by the raft loop.

#include <absl/container/flat_hash_set.h>

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "raft/raft.h"

namespace kvorum::server {

class ProposalFilter {
 public:
  // The number of batches in a generation, which then uses about 1.2 MB.
  static constexpr size_t kGenerationBatches = 100'000;

  explicit ProposalFilter(size_t generation_batches = kGenerationBatches)
      : generation_batches_(generation_batches) {}

  // Returns the generation that `message` announces, or 0.
  static uint64_t Announced(const raft::Message& message);
  static bool IsLossQuery(const raft::Message& message);
  static bool IsLossReport(const raft::Message& message);
  // Returns the IDs in a loss query or report.
  static std::vector<uint64_t> BatchesIn(const raft::Message& message);

  // Adds the announcement to an outgoing append or heartbeat.
  void Announce(raft::Message& message) const;
  // Returns false if `message` is a bound batch that must be dropped. It counts as received even if
  // Raft then drops it, so that followers do not keep sending it to an overloaded leader.
  bool Admits(const raft::RawNode& node, const raft::Message& message);
  // Returns the response to a loss query, or nullopt if there is nothing to report.
  std::optional<raft::Message> ReportLosses(const raft::RawNode& node, const raft::Message& query);

 private:
  struct Sender {
    void BeginGeneration() { received[++generation % 2] = absl::flat_hash_set<uint64_t>(); }

    uint64_t generation = 1;
    std::array<absl::flat_hash_set<uint64_t>, 2> received;  // IDs, by their generation's parity.
  };

  // Returns true if `node` leads `term`. The first call for a term forgets all earlier batches.
  bool Leads(const raft::RawNode& node, Term term);
  Sender& SenderOf(const raft::RawNode& node, MemberId id);

  const size_t generation_batches_;
  Term term_;
  std::map<MemberId, Sender> senders_;
};

}  // namespace kvorum::server
