#include "server/apply/digest_recorder.h"

#include <algorithm>
#include <vector>

#include "base/mix.h"

namespace kvorum::server {
namespace {

// Returns the first known entry of each of the last terms up to `applied`.
std::deque<raft::EntryId> TermsUpTo(const raft::Storage& log, Index applied) {
  std::deque<raft::EntryId> terms;
  for (Index last = applied; terms.size() < DigestRecorder::kMaxTerms;) {
    const std::optional<Term> term = log.TermAt(last);
    if (!term) break;
    Index first = log.FirstIndex() - 1;
    while (first < last) {
      const Index middle = first + (last - first) / 2;
      if (log.TermAt(middle) == term) {
        last = middle;
      } else {
        first = middle + 1;
      }
    }
    terms.push_front({.term = *term, .index = first});
    if (first == Index(0)) break;
    last = first - 1;
  }
  return terms;
}

// Covers what Raft's configuration is derived from.
uint64_t DigestOfMembers(const Membership& membership) {
  uint64_t sum = 0;
  for (const MemberInfo& member : membership.Members()) {
    sum += Mix(member.id.value(), member.is_learner);
  }
  return sum;
}

}  // namespace

void DigestRecorder::Level::Add(const peer::DigestCheckpoint& checkpoint) {
  if (checkpoints[newest].index != checkpoint.index) newest = (newest + 1) % kPerLevel;
  checkpoints[newest] = checkpoint;
}

DigestRecorder::DigestRecorder(ReplicatedState& state, const raft::Storage& log)
    : state_(state), terms_(TermsUpTo(log, state.store()->opened_at().index)) {
  if (!terms_.empty()) term_ = terms_.back().term;
  OnCommitted(state.store()->opened_at().index);
}

void DigestRecorder::OnApplied(const LogEntry& entry) {
  if (entry.type != EntryType::kNormal) members_digest_.reset();
  if (entry.term != term_) {
    term_ = entry.term;
    absl::MutexLock lock(&mutex_);
    terms_.push_back({.term = entry.term, .index = entry.index});
    if (terms_.size() > kMaxTerms) terms_.pop_front();
  }
  if (entry.index.value() % kFirstStride != 0) return;
  const peer::DigestCheckpoint checkpoint = Capture(entry.index);
  absl::MutexLock lock(&mutex_);
  uint64_t stride = kFirstStride;
  for (size_t i = 1; i < kLevels && entry.index.value() % stride == 0; ++i, stride *= kPerLevel) {
    levels_[i].Add(checkpoint);
  }
}

void DigestRecorder::OnCommitted(Index index) {
  if (index == Index(0)) return;
  const peer::DigestCheckpoint checkpoint = Capture(index);
  absl::MutexLock lock(&mutex_);
  levels_[0].Add(checkpoint);
}

// The older checkpoints describe a state that this member no longer has.
void DigestRecorder::OnSnapshot(raft::EntryId last) {
  term_ = last.term;
  members_digest_.reset();
  absl::MutexLock lock(&mutex_);
  levels_ = {};
  terms_ = {last};
}

peer::DigestCheckpoint DigestRecorder::Capture(Index index) {
  if (!members_digest_) members_digest_ = DigestOfMembers(state_.membership());
  const mvcc::KeyDigest keys = state_.store()->Digest();

  using Part = peer::DigestPart;
  peer::DigestCheckpoint checkpoint{.index = index};
  checkpoint[Part::kRevision] = keys.revision.value();
  checkpoint[Part::kCompactRevision] = keys.compacted.value();
  checkpoint[Part::kKeys] = keys.keys;
  checkpoint[Part::kValues] = keys.values;
  checkpoint[Part::kHistory] = keys.history;
  checkpoint[Part::kLeases] = state_.lessor().digest();
  checkpoint[Part::kAuth] = state_.auth().Digest();
  checkpoint[Part::kMembers] = members_digest_;
  return checkpoint;
}

peer::DigestReport DigestRecorder::Report() const {
  peer::DigestReport report{.member = state_.membership().self()};
  std::vector<peer::DigestCheckpoint>& all = report.checkpoints;
  all.reserve(kLevels * kPerLevel);
  {
    absl::MutexLock lock(&mutex_);
    for (const Level& level : levels_) {
      all.insert(all.end(), level.checkpoints.begin(), level.checkpoints.end());
    }
    report.terms.assign(terms_.begin(), terms_.end());
  }
  const auto index = &peer::DigestCheckpoint::index;
  std::erase_if(all, [](const auto& checkpoint) { return checkpoint.index == Index(0); });
  // If two checkpoints have the same index, the one of level 0 is newer, so it is kept.
  std::ranges::stable_sort(all, {}, index);
  const auto same_index = [](const auto& a, const auto& b) { return a.index == b.index; };
  all.erase(std::unique(all.begin(), all.end(), same_index), all.end());
  return report;
}

}  // namespace kvorum::server
