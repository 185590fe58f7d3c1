#include "server/jobs/abstention.h"

#include <cstdint>
#include <limits>
#include <sstream>

#include "base/log/log.h"
#include "base/strings.h"
#include "raft/log.h"
#include "server/bootstrap/cluster_plan.h"
#include "server/datadir/core_files.h"

namespace kvorum::server {
namespace {

constexpr char kLostEntriesTitle[] = "kvorum lost entries 1";

}  // namespace

void RecordLostEntries(Env& env, const std::string& member_dir, const raft::RawNode& node) {
  const raft::LostLog lost = node.lost_log().value_or(raft::LostLog());
  const Status status =
      StateFile(env, member_dir, kLostEntriesFile)
          .Write(StrCat(kLostEntriesTitle, "\n", HexId(node.id()), " ", HexId(lost.leader), " ",
                        HexId(node.term().value()), " ", HexId(lost.commit.value()), "\n"));
  if (status.ok()) return;
  LOG_ERROR(
      "failed to record the loss of entries; keep this member stopped, because its vote could "
      "discard committed writes",
      {"error", status});
}

std::optional<Abstention::Loss> Abstention::Parse(const std::string& text) {
  std::istringstream lines(text);
  std::string title;
  uint64_t member = 0, leader = 0, term = 0, commit = 0;
  std::getline(lines, title) >> std::hex >> member >> leader >> term >> commit;
  if (!lines.good() || title != kLostEntriesTitle) return std::nullopt;
  return Loss{MemberId(member), MemberId(leader), Term(term), Index(commit)};
}

Abstention::Abstention(Env& env, const std::string& member_dir, const Membership& membership,
                       Conditions& conditions, RaftLoop& raft)
    : file_(env, member_dir, kLostEntriesFile),
      membership_(membership),
      conditions_(conditions),
      raft_(raft),
      recovered_commit_(raft.node().committed()),
      began_at_snapshot_(raft.node().log().FirstIndex() > Index(1)) {
  if (!file_.Exists()) return;
  loss_ =
      file_.TryRead(Parse).value_or(Loss{.member = membership.self(),
                                         .leader = raft::kNone,
                                         .term = raft.node().term(),
                                         .commit = Index(std::numeric_limits<uint64_t>::max())});
  // Release 0.5.0 leaves the file behind when it replaces the member.
  if (loss_->member != membership.self()) return;
  raft_.SetAbstains(true);
  conditions_.Raise({.type = ConditionType::kEntriesLost, .members = {membership.self()}});
  LOG_WARN(
      "this member has lost entries that it acknowledged, and does not vote until it has caught up",
      {"path", file_.path()},
      {"next-step",
       "start the other members; if they cannot elect a leader without this member, run "
       "`kvorumutl recover-quorum` (see docs/quorum-loss.md)"});
}

TimePoint Abstention::Step(TimePoint now) {
  if (!loss_) return TimePoint::max();
  if (!raft_.abstains()) {
    return file_.Remove().ok() ? TimePoint::max() : now + std::chrono::seconds(1);
  }
  if (!checking_.exchange(true)) raft_.Run([this](raft::RawNode& node) { Check(node); });
  return now + kCheckInterval;
}

void Abstention::Check(raft::RawNode& node) {
  checking_ = false;
  if (!loss_ || !raft_.abstains()) return;
  // The membership is outdated until the WAL has been replayed.
  if (node.applied() < recovered_commit_) return;
  const bool caught_up = HasCaughtUp(node);
  if (caught_up || LeaderMissedRestore(node)) {
    LOG_INFO("this member votes again",
             {"reason", caught_up ? "it has caught up" : "the former leader had missed a restore"});
    raft_.SetAbstains(false);
    conditions_.Clear(ConditionType::kEntriesLost);
  } else if (node.term() < loss_->term) {
    // The member has lost that term too, and must not acknowledge the entries of an earlier leader.
    // Such a leader now causes an election, which also ends the abstention if all members were
    // reverted.
    node.Step({.type = raft::MessageType::kHeartbeat,
               .to = node.id(),
               .from = loss_->leader,
               .term = loss_->term});
    node.ForgetLeader();
  }
}

// A later leader sends entries of the same term in several appends, so only its own entry counts.
bool Abstention::HasCaughtUp(const raft::RawNode& node) const {
  const Index last = node.stable_index();
  const Term term = node.log().TermAt(last).value_or(Term(0));
  return loss_ && (term > loss_->term ||
                   (term == loss_->term && term == node.term() && last >= loss_->commit));
}

// A restored WAL begins at a snapshot, whose members have names but no client URLs. Only a member
// that has run on the restored data publishes them.
bool Abstention::LeaderMissedRestore(const raft::RawNode& node) const {
  if (!loss_ || !began_at_snapshot_) return false;
  if (PrecedesFirstElection(node.log().LastEntryId().term)) return true;
  const std::optional<MemberInfo> leader = membership_.Find(loss_->leader);
  return leader && !leader->name.empty() && leader->client_urls.empty();
}

}  // namespace kvorum::server
