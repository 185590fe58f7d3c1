#include "features/leadership/voter_reports.h"

namespace kvorum::leadership {

TransferPolicy::Voters VoterReports::Update(const std::vector<server::MemberInfo>& members,
                                            Term term) {
  std::map<MemberId, std::optional<TimePoint>> connections;
  for (const server::MemberInfo& member : members) {
    if (member.is_learner || member.id == deps_.self) continue;
    connections[member.id] = deps_.peers->ActiveSince(member.id);
  }
  absl::MutexLock lock(&mutex_);
  std::erase_if(entries_, [&](const auto& entry) { return !connections.contains(entry.first); });
  TransferPolicy::Voters voters;
  for (const server::MemberInfo& member : members) {
    if (!connections.contains(member.id)) continue;
    Entry& entry = entries_[member.id];
    entry.urls = member.peer_urls;
    if (const std::pair epoch(term, connections[member.id]); entry.epoch != epoch) {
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

void VoterReports::OnReport(MemberId id, const decltype(Entry::epoch)& epoch,
                            StatusOr<Report> report) {
  const bool lacks_reports = absl::IsUnimplemented(report.status());
  if (lacks_reports) report = Report{.id = id};
  const TimePoint now = deps_.clock->Now();
  {
    absl::MutexLock lock(&mutex_);
    const auto found = entries_.find(id);
    if (found == entries_.end()) return;
    Entry& entry = found->second;
    entry.polling = false;
    if (entry.epoch != epoch) return;
    entry.voter.lacks_reports = lacks_reports;
    if (report.ok() && report->id == id) {
      const bool matters = report->priority > deps_.priority || report->chosen_leader == deps_.self;
      entry.next_poll =
          matters && !lacks_reports ? now + deps_.election_timeout / 4 : TimePoint::max();
      entry.voter.priority = report->priority;
      entry.voter.report = *std::move(report);
    } else {
      ++entry.next_url;
      entry.next_poll = now + deps_.election_timeout;
      entry.voter.report.reset();
    }
    if (std::exchange(entry.voter.has_been_polled, true)) return;
  }
  deps_.on_first_report();
}

}  // namespace kvorum::leadership
