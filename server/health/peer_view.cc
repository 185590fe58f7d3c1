#include "server/health/peer_view.h"

#include <algorithm>
#include <atomic>

#include "base/log/log.h"
#include "base/utf8.h"

namespace kvorum::server {
namespace {

constexpr size_t kCommitSamples = 64;

}  // namespace

TimePoint PeerView::Step(TimePoint now) {
  const RaftState raft = deps_.raft();
  {
    absl::MutexLock lock(&mutex_);
    commits_.emplace_back(now, raft.commit);
    if (commits_.size() > kCommitSamples) commits_.pop_front();
  }
  const PeerMap peers = Current();
  for (const auto& [id, facts] : peers) {
    const bool is_needed = raft.leader == deps_.self ? !facts.is_learner : id == raft.leader;
    // A failing leader cannot wait for a report, and must know whether the fault still lasts.
    const bool has_fault =
        raft.leader == deps_.self && is_needed && facts.report && !facts.report->fault.empty();
    // Any failed request is repeated, so that its condition can end.
    if (is_needed || facts.has_been_polled) {
      Poll(id, has_fault ? deps_.election_timeout : Duration::max());
    }
  }
  deps_.on_step();
  if (peers.empty()) return now + deps_.election_timeout;
  // Only a leader needs exact lags.
  return now + deps_.election_timeout / (raft.leader == deps_.self ? kStepsPerTimeout : 2);
}

PeerMap PeerView::Current() {
  const Term term = deps_.raft().term;
  const TimePoint now = deps_.clock->Now();
  PeerMap peers;
  for (MemberInfo& member : deps_.members()) {
    if (member.id == deps_.self) continue;
    const peer::LinkState link = deps_.source ? deps_.source->LinkTo(member.id) : peer::LinkState();
    const Epoch epoch(term, link.active_since);
    absl::MutexLock lock(&mutex_);
    Entry& entry = entries_[member.id];
    // A proxy's 404 can arrive before the stream that shows the peer's release.
    if (entry.epoch != epoch || (entry.facts.lacks_reports && link.has_incarnation)) {
      ClearFailures(member.id, entry);
      entry.facts = {.priority = entry.facts.priority};
      entry.epoch = epoch;
    }
    entry.urls = std::move(member.peer_urls);
    PeerFacts& facts = peers[member.id] = entry.facts;
    facts.name = std::move(member.name);
    facts.is_learner = member.is_learner;
    facts.link = link;
    facts.report_age = now - entry.reported_at;
  }
  absl::MutexLock lock(&mutex_);
  for (auto& [id, entry] : entries_) {
    if (!peers.contains(id)) ClearFailures(id, entry);
  }
  std::erase_if(entries_, [&](const auto& entry) { return !peers.contains(entry.first); });
  return peers;
}

PeerMap PeerView::WithProgress(const raft::RawNode& node) {
  PeerMap peers = Current();
  for (auto& [id, facts] : peers) {
    facts.corrupt = deps_.is_corrupt(id);
    // The condition is raised before a new member starts, and outlasts that until the next sample.
    facts.link_down =
        !facts.connected() && deps_.conditions->Has(ConditionType::kPeerUnreachable, HexId(id));
  }
  const TimePoint now = deps_.clock->Now();
  absl::MutexLock lock(&mutex_);
  for (const auto& [id, progress] : node.GetStatus().progress) {
    if (!peers.contains(id)) continue;
    PeerFacts& facts = peers[id];
    facts.is_learner |= progress.is_learner();  // Raft learns of a promotion last.
    facts.responded = progress.recent_active() || progress.was_active();
    facts.match = progress.match();
    facts.log_lag = LagOf(facts.match, now);
  }
  return peers;
}

MemberId PeerView::Successor(const raft::RawNode& node, const SuccessorNeeds& needs) {
  PeerMap voters = VotersAmong(WithProgress(node));
  for (auto& [id, voter] : voters) {
    if (needs.at_once && voter.match < node.last_index()) voter.log_lag = Duration::max();
  }
  const std::vector<MemberId> best =
      BestSuccessors(voters, deps_.election_timeout, deps_.rank, needs.except);
  std::vector<MemberId> others;
  for (const MemberId id : node.config().voters.incoming) {
    if (std::ranges::find(best, id) == best.end()) others.push_back(id);
  }
  return node.BestTransferee(others);
}

Duration PeerView::LagOf(Index index, TimePoint at) const {
  const auto missing =
      std::ranges::find_if(commits_, [index](const auto& sample) { return sample.second > index; });
  if (missing == commits_.end()) return Duration::zero();
  return missing == commits_.begin() ? Duration::max() : at - missing->first;
}

void PeerView::Poll(MemberId id, Duration max_age) {
  const TimePoint now = deps_.clock->Now();
  {
    absl::MutexLock lock(&mutex_);
    const auto found = entries_.find(id);
    if (found == entries_.end()) return;
    const Entry& entry = found->second;
    if (entry.failures > 0) max_age = deps_.election_timeout;
    const bool is_due = !entry.facts.has_been_polled || now - entry.polled_at >= max_age;
    if (!is_due || entry.polling || entry.facts.lacks_reports) return;
  }
  // The timeout allows for a TLS handshake.
  RequestReport(id, std::chrono::seconds(1) + deps_.election_timeout, [] {});
}

void PeerView::RequestReport(MemberId id, Duration timeout, const std::function<void()>& done) {
  PeerSource::Urls urls;
  Epoch epoch;
  {
    absl::MutexLock lock(&mutex_);
    Entry& entry = entries_[id];
    epoch = entry.epoch;
    if (epoch.second && !entry.urls.empty()) {
      entry.polling = true;
      urls = entry.urls;
    }
  }
  if (urls.empty()) return done();
  deps_.source->Fetch(urls, peer::Topic::kReport, timeout,
                      [this, id, epoch, sent = deps_.clock->Now(), done](const auto& json) {
                        OnReport(id, epoch, sent, peer::ParseReport(json));
                        done();
                      });
}

void PeerView::OnReport(MemberId id, const Epoch& epoch, TimePoint sent,
                        StatusOr<peer::Report> report) {
  const bool lacks_reports =
      absl::IsUnimplemented(report.status()) && !deps_.source->LinkTo(id).has_incarnation;
  if (lacks_reports) report = peer::Report{.id = id};
  if (report.ok() && report->id != id) report = absl::UnavailableError("another member responded");
  const TimePoint now = deps_.clock->Now();
  {
    absl::MutexLock lock(&mutex_);
    Entry& entry = entries_[id];
    entry.polling = false;
    if (entry.epoch != epoch) return;
    entry.polled_at = now;
    PeerFacts& facts = entry.facts;
    facts.lacks_reports = lacks_reports;
    facts.timed_out = absl::IsDeadlineExceeded(report.status());
    if (report.ok()) {
      ClearFailures(id, entry);
      entry.reported_at = now;
      facts.priority = report->priority;
      facts.apply_lag = LagOf(report->applied, sent);
      facts.report = *std::move(report);
    } else {
      CountFailure(id, entry, report.status());
      // A brief failure must not end the choice of `etcdctl move-leader`.
      const bool has_choice = facts.report && facts.report->chosen_leader == deps_.self &&
                              facts.report->chosen_term == epoch.first;
      if (!has_choice || entry.failures == kFailuresToReport) facts.report.reset();
    }
    if (std::exchange(facts.has_been_polled, true)) return;
  }
  RunSoon();
}

void PeerView::CountFailure(MemberId id, Entry& entry, const Status& error) const {
  if (entry.failures == kFailuresToReport || ++entry.failures < kFailuresToReport) return;
  const std::string cause = Utf8OrEscaped(std::string(error.message()));
  LOG_WARN("requests for /kvorum/priority fail although the peer is connected",
           {"remote-peer-id", HexId(id)}, {"error", cause});
  deps_.conditions->Raise({.type = ConditionType::kPeerRequestsFailing,
                           .subject = HexId(id),
                           .members = {id},
                           .detail = "POST /kvorum/priority failed: " + cause});
}

void PeerView::ClearFailures(MemberId id, Entry& entry) const {
  if (std::exchange(entry.failures, 0) < kFailuresToReport) return;
  deps_.conditions->Clear(ConditionType::kPeerRequestsFailing, HexId(id));
}

void PeerView::Refresh(peer::Topic topic, Duration timeout, const Done& done) {
  // Each response writes only the facts of its own peer.
  const auto peers = std::make_shared<PeerMap>(Current());
  const auto pending = std::make_shared<std::atomic<size_t>>(1);
  const auto finish = [this, topic, peers, pending, done] {
    if (--*pending == 0) done(topic == peer::Topic::kReport ? Current() : *peers);
  };
  for (const MemberInfo& member : deps_.members()) {
    const MemberId id = member.id;
    if (deps_.source == nullptr || !peers->contains(id)) continue;
    ++*pending;
    if (topic == peer::Topic::kReport) {
      member.is_learner ? finish() : RequestReport(id, timeout, finish);
      continue;
    }
    const auto store = [topic, id, facts = &peers->at(id), finish](const auto& json) {
      if (topic == peer::Topic::kSpace) {
        facts->space = peer::ParseSpace(json);
      } else if (const StatusOr<std::string> version = peer::ParseVersionTopic(json);
                 version.ok()) {
        facts->version = *version;
      } else {
        LOG_WARN("failed to get version", {"remote-member-id", HexId(id)},
                 {"error", version.status()});
      }
      finish();
    };
    deps_.source->Fetch(member.peer_urls, topic, timeout, store);
  }
  finish();
}

struct PeerQuery::Result {
  PeerMap peers;
  std::atomic<bool> arrived = false;
};

std::optional<PeerMap> PeerQuery::Poll(PeerView& view, peer::Topic topic, Duration timeout) {
  if (running_ == nullptr) {
    running_ = std::make_shared<Result>();
    view.Refresh(topic, timeout, [result = running_](const PeerMap& peers) {
      result->peers = peers;
      result->arrived = true;
    });
  }
  if (!running_->arrived) return std::nullopt;
  return std::move(std::exchange(running_, nullptr)->peers);
}

}  // namespace kvorum::server
