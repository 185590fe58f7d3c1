#include "server/corruption/digest_checker.h"

#include <algorithm>
#include <string>
#include <string_view>

#include "base/metrics/metrics.h"
#include "base/strings.h"
#include "server/corruption/conclusive_hash.h"
#include "server/corruption/digest_comparison.h"

namespace kvorum::server {
namespace {

// The aspects of StateDifferences besides the parts of a digest.
constexpr std::string_view kIndexAhead = "index ahead";
constexpr std::string_view kRevisionAhead = "revision ahead";
constexpr std::string_view kCompactionHash = "compaction hash";

metrics::Counter& DigestComparisons(const std::string& result) {
  return metrics::Default().AddCounter(
      "kvorum_digest_comparisons_total",
      "Comparisons of this member's state digest with a peer's, by result.", {{"result", result}});
}
metrics::Counter& equal_digests_total = DigestComparisons("equal");
metrics::Counter& different_digests_total = DigestComparisons("different");
metrics::Counter& incomplete_digests_total = DigestComparisons("incomplete");

// Only revisions and terms mean something to operators; the other values are hashes.
std::string EvidenceOf(peer::DigestPart part, const PartValues& values) {
  using Part = peer::DigestPart;
  std::string text(peer::NameOf(part));
  if (part == Part::kRevision || part == Part::kCompactRevision || part == Part::kTerm) {
    StrAppend(&text, " ", values.second, " instead of ", values.first);
  }
  return StrCat(text, " at Raft index ", values.index.value());
}

Revision RevisionOf(const peer::DigestReport& report) {
  const std::optional<uint64_t> revision = report.At(report.applied(), peer::DigestPart::kRevision);
  return Revision(static_cast<int64_t>(revision.value_or(0)));
}

}  // namespace

TimePoint DigestChecker::Step(TimePoint now) {
  if (!round_at_) {
    round_at_ = now + deps_.interval;
    hashes_at_ = now + deps_.hash_interval;
  }
  if (!running_) {
    if (now < *round_at_) return *round_at_;
    running_ = true;
    Begin(now);
  }
  Round round;
  {
    absl::MutexLock lock(&mutex_);
    if (round_.pending > 0) return TimePoint::max();  // OnResponse will wake the job.
    round = std::exchange(round_, {});
  }
  running_ = false;
  End(round);
  round_at_ = now + deps_.interval;
  return *round_at_;
}

// ---- Requests -----------------------------------------------------------------------------------

void DigestChecker::Begin(TimePoint now) {
  std::optional<mvcc::CompactionHash> own_hash;
  if (now >= hashes_at_) {
    hashes_at_ = now + deps_.hash_interval;
    own_hash = deps_.compaction_hash();
    absl::MutexLock lock(&mutex_);
    round_.own_hash = own_hash;
  }
  for (const MemberInfo& member : deps_.members()) {
    const MemberId id = member.id;
    if (id == deps_.self) continue;
    ExpectResponse();
    deps_.query_digest(member, [this, id](peer::Response<peer::DigestReport> response) {
      OnResponse([&](Round& round) {
        if (response.error == Error::kUnimplemented) round.without_digest.insert(id);
        // After a change of addresses, another member may respond at the URL.
        if (response.error != Error::kOk || response.value.member != id) return;
        round.reports[id] = std::move(response.value);
      });
    });
    if (!own_hash || !without_digest_.contains(id)) continue;
    if (std::exchange(costly_hashes_[id], own_hash->revision) == own_hash->revision) continue;
    ExpectResponse();
    deps_.query_hash(member, own_hash->revision,
                     [this, id](const peer::Response<peer::HashKvResult>& response) {
                       OnResponse([&](Round& round) {
                         if (response.error == Error::kOk) round.hashes[id] = response.value;
                       });
                     });
  }
  if (!IsAnyPeerAhead()) return;
  ExpectResponse();
  deps_.catch_up([this](Error error) {
    OnResponse([error](Round& round) { round.caught_up = error == Error::kOk; });
  });
}

void DigestChecker::ExpectResponse() {
  absl::MutexLock lock(&mutex_);
  ++round_.pending;
}

void DigestChecker::OnResponse(const std::function<void(Round&)>& record) {
  {
    absl::MutexLock lock(&mutex_);
    record(round_);
    if (--round_.pending > 0) return;
  }
  RunSoon();
}

bool DigestChecker::IsAnyPeerAhead() const {
  for (const auto& [id, index] : peer_indexes_) {
    if (index > deps_.committed()) return true;
  }
  for (const auto& [id, revision] : peer_revisions_) {
    if (revision > RevisionOf(deps_.own_report())) return true;
  }
  return false;
}

// ---- Comparing the responses --------------------------------------------------------------------

void DigestChecker::End(const Round& round) {
  const std::vector<MemberInfo> members = deps_.members();
  Voters voters;
  for (const MemberInfo& member : members) {
    if (!member.is_learner) voters.ids.insert(member.id);
  }
  const peer::DigestReport own = deps_.own_report();
  UpdateQuarantine(round, own, voters);
  std::set<MemberId> agreeing = CompareDigests(round, own, voters);
  CompareHashes(round, voters, &agreeing);
  ComparePositions(round, voters, agreeing);
  differences_.Publish(members);

  without_digest_ = round.without_digest;
  std::erase_if(costly_hashes_, [&members](const auto& entry) {
    return std::ranges::find(members, entry.first, &MemberInfo::id) == members.end();
  });
  peer_indexes_.clear();
  peer_revisions_.clear();
  for (const auto& [id, report] : round.reports) peer_indexes_[id] = report.applied();
  for (const auto& [id, hash] : round.hashes) peer_revisions_[id] = Revision(hash.revision);
}

std::set<MemberId> DigestChecker::CompareDigests(const Round& round, const peer::DigestReport& own,
                                                 const Voters& voters) {
  std::vector<const peer::DigestReport*> votes;
  if (voters.ids.contains(deps_.self)) votes.push_back(&own);
  for (const auto& [id, report] : round.reports) {
    if (voters.ids.contains(id)) votes.push_back(&report);
  }
  std::set<MemberId> agreeing = {deps_.self};
  for (const auto& [id, report] : round.reports) {
    size_t equal = 0;
    bool differs = false;
    for (size_t i = 0; i < peer::kDigestParts; ++i) {
      const auto part = static_cast<peer::DigestPart>(i);
      const std::optional<PartValues> values = NewestCommon(own, report, part);
      if (!values) continue;
      if (values->first == values->second) {
        ++equal;
        differences_.Resolve(id, peer::NameOf(part), values->index.value());
        continue;
      }
      differs = true;
      StateDifferences::Difference difference{values->index.value(), EvidenceOf(part, *values)};
      for (const peer::DigestReport* const one : {&own, &report}) {
        if (IsOutvoted(*one, votes, voters.quorum(), part)) difference.outvoted.insert(one->member);
      }
      differences_.Add(id, peer::NameOf(part), std::move(difference));
    }
    if (equal < peer::kDigestParts) {
      (differs ? different_digests_total : incomplete_digests_total).Add();
      continue;
    }
    equal_digests_total.Add();
    // The peer may have been upgraded since these were found.
    differences_.Resolve(id, kCompactionHash);
    differences_.Resolve(id, kRevisionAhead);
    if (!differences_.Has(id)) agreeing.insert(id);
  }
  return agreeing;
}

void DigestChecker::CompareHashes(const Round& round, const Voters& voters,
                                  std::set<MemberId>* agreeing) {
  if (!round.own_hash) return;
  const mvcc::CompactionHash& own = *round.own_hash;
  const auto position = static_cast<uint64_t>(own.revision.value());
  std::vector<MemberId> differing;
  for (const auto& [id, hash] : round.hashes) {
    // A peer that has restarted or is still compacting hashes other records.
    if (Revision(hash.compact_revision) != own.compacted) continue;
    costly_hashes_.erase(id);
    if (!IsConclusive(own)) continue;
    if (hash.hash == own.hash) {
      differences_.Resolve(id, kCompactionHash, position);
      agreeing->insert(id);
    } else {
      differing.push_back(id);
    }
  }
  for (const MemberId id : differing) {
    differences_.Add(id, kCompactionHash,
                     {position, StrCat("hash of the compaction at revision ", position),
                      Outvote(id, voters, *agreeing)});
  }
}

// The positions are those of the previous round, so the linearizable read began after them.
void DigestChecker::ComparePositions(const Round& round, const Voters& voters,
                                     const std::set<MemberId>& agreeing) {
  const Index committed = deps_.committed();
  const peer::DigestReport own = deps_.own_report();
  const Index reached = std::max(committed, own.applied());
  for (const auto& [id, index] : peer_indexes_) {
    if (index <= reached) {
      differences_.Resolve(id, kIndexAhead);
    } else if (round.caught_up) {
      // The read covers every member's commits, even those that preceded the leader's.
      differences_.Add(id, kIndexAhead,
                       {index.value(),
                        StrCat("applied Raft index ", index.value(),
                               " although the cluster had committed only ", reached.value()),
                        {id}});
    }
  }
  for (const auto& [id, revision] : peer_revisions_) {
    if (revision <= RevisionOf(own)) {
      differences_.Resolve(id, kRevisionAhead);
    } else if (round.caught_up && own.applied() >= committed) {
      differences_.Add(
          id, kRevisionAhead,
          {static_cast<uint64_t>(revision.value()),
           StrCat("revision ", revision.value(), " instead of ", RevisionOf(own).value()),
           Outvote(id, voters, agreeing)});
    }
  }
}

std::set<MemberId> DigestChecker::FindMajority(const Round& round, const peer::DigestReport& own,
                                               const Voters& voters) const {
  const bool ahead = deps_.is_ahead();
  std::vector<const peer::DigestReport*> opposed;
  for (const auto& [id, report] : round.reports) {
    if (!voters.ids.contains(id)) continue;
    if (Differ(own, report) || (ahead && report.applied() < own.applied()))
      opposed.push_back(&report);
  }
  // Majorities for single parts do not suffice, because each member could lose one of those votes.
  for (const peer::DigestReport* const first : opposed) {
    std::vector<const peer::DigestReport*> group = opposed;
    std::erase_if(group, [first](const auto* other) { return Differ(*first, *other); });
    bool outvoted = ahead && group.size() >= voters.quorum();
    for (size_t i = 0; i < peer::kDigestParts && !outvoted; ++i) {
      outvoted = IsOutvoted(own, group, voters.quorum(), static_cast<peer::DigestPart>(i));
    }
    if (!outvoted) continue;
    std::set<MemberId> majority;
    for (const peer::DigestReport* const report : group) majority.insert(report->member);
    return majority;
  }
  return {};
}

void DigestChecker::UpdateQuarantine(const Round& round, const peer::DigestReport& own,
                                     const Voters& voters) {
  Quarantine& quarantine = *deps_.quarantine;
  if (std::set<MemberId> majority = FindMajority(round, own, voters); !majority.empty()) {
    // After a second bootstrap or a missed restore, the majority belongs to another cluster. This
    // member is already separated from it, and must be able to lead when its own peers return.
    if (deps_.conditions->HasAny(ConditionType::kDirectoryChanged)) return;
    return quarantine.SetOutvoted(std::move(majority), own.applied());
  }
  // A peer that is down, lags or lacks a part of its digest proves nothing, and keeps its vote.
  const Quarantine::Proof proof = quarantine.proof();
  for (const auto& [id, report] : round.reports) {
    if (!proof.outvoted_by.contains(id)) continue;
    const bool splits = std::ranges::any_of(round.reports, [&](const auto& other) {
      return proof.outvoted_by.contains(other.first) && Differ(report, other.second);
    });
    if (splits || AreEqualSince(own, report, proof.outvoted_at)) quarantine.WithdrawVote(id);
  }
}

std::set<MemberId> DigestChecker::Outvote(MemberId peer, const Voters& voters,
                                          const std::set<MemberId>& agreeing) {
  size_t votes = 0;
  for (const MemberId id : agreeing) votes += voters.ids.count(id);
  if (votes < voters.quorum()) return {};
  return {peer};
}

}  // namespace kvorum::server
