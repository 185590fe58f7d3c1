#include "features/leadership/voter_reports.h"

#include <set>

#include "base/log/log.h"
#include "base/strings.h"
#include "base/utf8.h"

namespace kvorum::leadership {

TransferPolicy::Voters VoterReports::Update(const std::vector<server::MemberInfo>& members,
                                            Term term) {
  std::map<MemberId, std::optional<TimePoint>> connections;
  std::set<MemberId> supporting;
  for (const server::MemberInfo& member : members) {
    if (member.is_learner || member.id == deps_.self) continue;
    connections[member.id] = deps_.active_since(member.id);
    if (deps_.port->SupportsReports(member.id)) supporting.insert(member.id);
  }
  absl::MutexLock lock(&mutex_);
  for (auto& [id, entry] : entries_) {
    if (!connections.contains(id)) ClearFailures(id, entry);
  }
  std::erase_if(entries_, [&](const auto& entry) { return !connections.contains(entry.first); });
  TransferPolicy::Voters voters;
  for (const server::MemberInfo& member : members) {
    if (!connections.contains(member.id)) continue;
    Entry& entry = entries_[member.id];
    entry.urls = member.peer_urls;
    const std::pair epoch(term, connections[member.id]);
    // A proxy's 404 can arrive before the stream that shows the voter's release.
    if (entry.epoch != epoch || (entry.voter.lacks_reports && supporting.contains(member.id))) {
      ClearFailures(member.id, entry);
      entry.voter = {.connected = epoch.second.has_value(), .priority = entry.voter.priority};
      entry.epoch = epoch;
      entry.next_poll = TimePoint::min();
    }
    voters[member.id] = entry.voter;
  }
  return voters;
}

void VoterReports::Poll(MemberId id) {
  std::string url;
  decltype(Entry::epoch) epoch;
  {
    absl::MutexLock lock(&mutex_);
    const auto found = entries_.find(id);
    if (found == entries_.end()) return;
    Entry& entry = found->second;
    if (!entry.voter.connected || entry.polling || entry.urls.empty() ||
        deps_.clock->Now() < entry.next_poll) {
      return;
    }
    entry.polling = true;
    url = entry.urls[entry.next_url % entry.urls.size()];
    epoch = entry.epoch;
  }
  // The timeout allows for a TLS handshake.
  deps_.port->RequestReport(url, std::chrono::seconds(1) + deps_.election_timeout,
                            std::bind_front(&VoterReports::OnReport, this, id, epoch));
}

void VoterReports::PollAsFollower(MemberId leader, const TransferPolicy::Voters& voters) {
  for (const auto& [id, voter] : voters) {
    if (!voter.report && (id == leader || voter.has_been_polled)) Poll(id);
  }
}

void VoterReports::OnReport(MemberId id, const decltype(Entry::epoch)& epoch,
                            StatusOr<Report> report) {
  const bool lacks_reports =
      absl::IsUnimplemented(report.status()) && !deps_.port->SupportsReports(id);
  if (lacks_reports) report = Report{.id = id};
  if (report.ok() && report->id != id) report = absl::UnavailableError("another member responded");
  const TimePoint now = deps_.clock->Now();
  {
    absl::MutexLock lock(&mutex_);
    const auto found = entries_.find(id);
    if (found == entries_.end()) return;
    Entry& entry = found->second;
    entry.polling = false;
    if (entry.epoch != epoch) return;
    entry.voter.lacks_reports = lacks_reports;
    if (report.ok()) {
      ClearFailures(id, entry);
      const bool matters = report->priority > deps_.priority || report->chosen_leader == deps_.self;
      entry.next_poll =
          matters && !lacks_reports ? now + deps_.election_timeout / 4 : TimePoint::max();
      entry.voter.priority = report->priority;
      entry.voter.report = *std::move(report);
    } else {
      CountFailure(id, entry, report.status());
      ++entry.next_url;
      entry.next_poll = now + deps_.election_timeout;
      // A brief failure must not end the choice of `etcdctl move-leader`.
      std::optional<Report>& last = entry.voter.report;
      const bool has_choice =
          last && last->chosen_leader == deps_.self && last->chosen_term == epoch.first;
      if (!has_choice || entry.failures == kFailuresToReport) last.reset();
    }
    if (std::exchange(entry.voter.has_been_polled, true)) return;
  }
  deps_.on_first_report();
}

void VoterReports::CountFailure(MemberId id, Entry& entry, const Status& error) const {
  if (entry.failures == kFailuresToReport || ++entry.failures < kFailuresToReport) return;
  const std::string cause = Utf8OrEscaped(std::string(error.message()));
  LOG_WARN("requests for /kvorum/priority fail although the peer is connected",
           {"remote-peer-id", HexId(id)}, {"error", cause});
  deps_.conditions->Raise({.type = server::ConditionType::kPeerRequestsFailing,
                           .subject = HexId(id),
                           .members = {id},
                           .detail = "POST /kvorum/priority failed: " + cause});
}

void VoterReports::ClearFailures(MemberId id, Entry& entry) const {
  if (std::exchange(entry.failures, 0) < kFailuresToReport) return;
  deps_.conditions->Clear(server::ConditionType::kPeerRequestsFailing, HexId(id));
}

}  // namespace kvorum::leadership
