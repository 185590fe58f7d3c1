#include "features/join/newcomer/recovery.h"

#include <vector>

#include "base/strings.h"
#include "server/datadir/recovery_evidence.h"

namespace kvorum::join {
namespace {

// The token does not matter, because an earlier restore may have changed it.
Status CheckPeerAllowsRecovery(const std::string& url, const State& peer) {
  if (peer.has_data) {
    return absl::FailedPreconditionError(StrCat(
        url, " has data, which may be newer than the backup. If its cluster has no quorum, see ",
        "docs/quorum-loss.md. If its data is useless, stop that member. If it belongs to another ",
        "cluster, remove its address from the list of members, and restart the waiting hosts"));
  }
  if (peer.recovering || peer.phase == Phase::kRunning || !peer.members.empty()) {
    return absl::FailedPreconditionError(
        StrCat(url, " is already recovering or founding a cluster, which this host will join. If ",
               "that fails, repeat the command on one host only"));
  }
  return absl::OkStatus();
}

std::string TimelinesText(const std::map<std::string, std::string>& timelines) {
  std::string text = StrCat("Timelines in the backup: ", timelines.size());
  for (const auto& [name, description] : timelines) StrAppend(&text, "\n  ", description);
  return text;
}

}  // namespace

StatusOr<Recovery::Action> Recovery::Next(const Responses& peers, bool is_listed,
                                          const std::optional<RestoredFile>& file,
                                          const Clock& clock) {
  for (const auto& [url, response] : peers) {
    if (response.ok()) RETURN_IF_ERROR(CheckPeerAllowsRecovery(url, response->sender));
    if (absl::IsUnimplemented(response.status())) {
      return absl::FailedPreconditionError(
          StrCat(url, " runs a server without --auto-join, such as etcd, which may have newer ",
                 "data; see docs/quorum-loss.md. If it has no useful data, stop it, or remove its ",
                 "address from the list of members and restart the waiting hosts"));
    }
  }
  const TimePoint now = clock.Now();
  ASSIGN_OR_RETURN(const auto timelines, backup_->DescribeTimelines());
  if (point_.empty()) {
    timelines_ = timelines;
    quiet_until_ = clock.Now() + kQuietTime;
    request_->Say(TimelinesText(timelines));
    ASSIGN_OR_RETURN(point_, backup_->ChoosePoint());
  }
  server::RecoveryEvidence evidence;
  for (const auto& [url, response] : peers) {
    if (!response.ok()) evidence.unreached[url] = response.status();
  }
  std::vector<std::string> others_growing;
  for (const auto& [name, description] : timelines) {
    const auto before = timelines_.find(name);
    if (before != timelines_.end() && before->second == description) continue;
    // A timeline that begins now may be that of a rival recovery.
    if (before == timelines_.end() || name == backup_->timeline()) {
      evidence.latest.uploads[description] = MemberId(0);
    } else {
      others_growing.push_back(name);
    }
  }
  const auto losses = server::WeighEvidence(evidence, request_->command());
  if (!losses.ok() && timelines != timelines_) request_->Say(TimelinesText(timelines));
  RETURN_IF_ERROR(losses.status());

  const size_t confirmed = reported_.size();
  const auto report = [this](const std::string& risk, std::string_view detail = "") {
    if (reported_.insert(risk).second) request_->Say(StrCat(risk, detail));
  };
  report(StrCat("The new cluster starts from ", point_, ". All later writes are lost."));
  for (const auto& [url, response] : peers) {
    if (!response.ok())
      report(StrCat("Not reached: ", url, ": "), ToStd(response.status().message()));
  }
  for (const std::string& loss : *losses) report(loss);
  for (const std::string& name : others_growing) {
    report(StrCat("Warning: a running cluster writes to the other timeline ", name, "."));
  }
  if (!is_listed) {
    report(
        "Warning: the list of members does not lead to this host. Until it does, other hosts may "
        "find neither this recovery nor the new cluster.");
  }
  if (file) {
    for (const std::string& warning : file->warnings) report("Warning: " + warning);
  }
  if (reported_.size() > confirmed) {
    RETURN_IF_ERROR(request_->Confirm(
        "An old member that returns would serve its old data. Are all old members and their "
        "volumes permanently gone, and should the recovery continue?"));
    return Action::kSurvey;
  }
  if (!file) return Action::kRestore;
  return now < quiet_until_ ? Action::kWait : Action::kFound;
}

}  // namespace kvorum::join
