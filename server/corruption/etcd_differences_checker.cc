#include "server/corruption/etcd_differences_checker.h"

#include <algorithm>
#include <utility>

#include "base/log/log.h"

namespace kvorum::server {

void EtcdDifferencesChecker::Arm() {
  if (!armed_.exchange(true)) RunSoon();
}

TimePoint EtcdDifferencesChecker::Step(TimePoint now) {
  constexpr BackoffPolicy kIntervals = {.min = kFirstInterval, .max = kMaxInterval};
  if (checking_.load()) return TimePoint::max();
  if (armed_.exchange(false)) {
    interval_.Reset();
    check_at_ = std::min(check_at_, now + interval_.Next(kIntervals));
  }
  if (!interval_.active()) return TimePoint::max();
  const bool check_has_ended = check_at_ == TimePoint::max();
  if (check_has_ended) check_at_ = now + interval_.Next(kIntervals);
  if (now < check_at_) return check_at_;
  check_at_ = TimePoint::max();
  checking_.store(true);
  // Peers hash their own latest revision: one that rejected a write never reaches ours.
  deps_.peers->Query(
      Revision(0), [this](std::vector<PeerHash> responses) { OnPeerHashes(std::move(responses)); });
  return TimePoint::max();
}

void EtcdDifferencesChecker::OnPeerHashes(std::vector<PeerHash> responses) {
  std::erase_if(responses, [](const PeerHash& peer) { return !peer.hash; });
  if (responses.empty()) return EndCheck();
  const auto compare = [this, responses = std::move(responses)] {
    if (std::ranges::any_of(responses,
                            [this](const PeerHash& peer) { return DiffersFrom(peer); })) {
      deps_.raise_corrupt();
    }
    EndCheck();
  };
  deps_.catch_up([this, compare](Error error) {
    if (error != Error::kOk || !deps_.run_on_pool(compare)) EndCheck();
  });
}

bool EtcdDifferencesChecker::DiffersFrom(const PeerHash& peer) const {
  // Early releases of etcd 3.5 do not report the revision of the hash.
  const Revision revision = peer.hash->revision > Revision(0) ? peer.hash->revision : peer.current;
  etcdserverpb::HashKVResponse own;
  const Error error = deps_.hash(revision, &own);
  // If no key exists at the revision, etcd's hash also covers compacted revisions, so it depends on
  // the progress of a compaction. Identical members can then have different hashes.
  const bool other_hash = error == Error::kOk &&
                          Revision(own.compact_revision()) == peer.hash->compacted &&
                          own.hash() != peer.hash->hash && deps_.has_keys(revision);
  if (!other_hash && error != Error::kFutureRevision) return false;
  LOG_ERROR("keys differ from a peer's after an entry that etcd applies differently",
            {"remote-peer-id", HexId(peer.id)}, {"revision", revision.value()},
            {"advice", "see \"Mixed clusters\" in docs/compatibility.md"});
  return true;
}

void EtcdDifferencesChecker::EndCheck() {
  ++checks_;
  checking_.store(false);
  RunSoon();
}

}  // namespace kvorum::server
