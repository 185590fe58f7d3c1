#include "server/health/quarantine.h"

#include <absl/strings/str_join.h>

#include <sstream>
#include <utility>

#include "base/crc32c.h"
#include "base/log/log.h"
#include "base/strings.h"
#include "server/datadir/core_files.h"

namespace kvorum::server {
namespace {

constexpr char kQuarantineSubject[] = "quarantine";

std::string EncodeProof(const Quarantine::Proof& proof) {
  std::string text = "kvorum quarantine 1\n";
  for (const MemberId id : proof.rejected_by) StrAppend(&text, "rejected ", HexId(id), " 0\n");
  for (const MemberId id : proof.outvoted_by) {
    StrAppend(&text, "outvoted ", HexId(id), " ", HexId(proof.outvoted_at.value()), "\n");
  }
  return StrCat(text, HexId(Crc32c(0, text)), "\n");
}

std::optional<Quarantine::Proof> ParseProof(const std::string& text) {
  Quarantine::Proof proof;
  std::istringstream lines(text);
  std::string kind;
  std::getline(lines, kind);
  for (uint64_t id = 0, index = 0; lines >> kind >> std::hex >> id >> index;) {
    (kind == "rejected" ? proof.rejected_by : proof.outvoted_by).insert(MemberId(id));
    proof.outvoted_at = Index(index);
  }
  if (EncodeProof(proof) != text) return std::nullopt;
  return proof;
}

std::string JoinPeerIds(const std::set<MemberId>& ids) {
  return absl::StrJoin(ids, " and ", [](std::string* out, MemberId id) { *out += HexId(id); });
}

}  // namespace

Quarantine::Quarantine(Env& env, const std::string& member_dir, const Membership& membership,
                       Conditions& conditions, Listener listener)
    : file_(env, member_dir, kQuarantineFile),
      membership_(membership),
      conditions_(conditions),
      listener_(std::move(listener)),
      saved_(file_.TryRead(ParseProof).value_or(Proof())) {
  absl::MutexLock lock(&mutex_);
  proof_ = saved_;
  if (proof_ != Proof()) Report();
}

Quarantine::Proof Quarantine::proof() const {
  absl::MutexLock lock(&mutex_);
  return proof_;
}

bool Quarantine::HasRun(MemberId peer) const {
  const std::optional<MemberInfo> member = membership_.Find(peer);
  return member && !member->client_urls.empty();
}

void Quarantine::AddRejection(MemberId peer) {
  if (!HasRun(peer)) Change([peer](Proof& proof) { proof.rejected_by.insert(peer); });
}

void Quarantine::WithdrawRejection(MemberId peer) {
  Change([peer](Proof& proof) { proof.rejected_by.erase(peer); });
}

void Quarantine::SetOutvoted(std::set<MemberId> majority, Index applied) {
  Change([&](Proof& proof) {
    if (proof.outvoted_by.empty()) proof.outvoted_at = applied;
    proof.outvoted_by.merge(majority);
  });
}

void Quarantine::WithdrawVote(MemberId peer) {
  const int voters = membership_.conf_state().voters_size();
  Change([&](Proof& proof) {
    if (proof.outvoted_by.erase(peer) == 0 || std::ssize(proof.outvoted_by) > voters / 2) return;
    proof.outvoted_by.clear();
    proof.outvoted_at = Index(0);
  });
}

void Quarantine::Change(const std::function<void(Proof&)>& change) {
  {
    absl::MutexLock lock(&mutex_);
    const Proof before = proof_;
    change(proof_);
    if (proof_ == before) return;
    Report();
  }
  RunSoon();
}

void Quarantine::Report() {
  const MemberId self = membership_.self();
  const auto report = [&](ConditionType type, bool active, const std::string& detail,
                          const char* next_step) {
    if (!active) return conditions_.Clear(type, kQuarantineSubject);
    LOG_ERROR("this member is quarantined", {"local-member-id", HexId(self)}, {"detail", detail},
              {"next-step", next_step});
    conditions_.Raise(
        {.type = type, .subject = kQuarantineSubject, .members = {self}, .detail = detail});
  };
  const bool rejected = !proof_.rejected_by.empty();
  const bool outvoted = !proof_.outvoted_by.empty();
  listener_(rejected, outvoted);
  report(ConditionType::kDirectoryChanged, rejected,
         StrCat("It refuses clients, because it bootstrapped empty and is rejected by ",
                JoinPeerIds(proof_.rejected_by), "."),
         "stop all members that run without their volumes, mount these, and start them "
         "again; to keep the new cluster instead, remove the rejecting member with `etcdctl "
         "member remove`");
  report(ConditionType::kStateDiverged, outvoted,
         StrCat("It sheds its clients and does not lead, because it is outvoted by ",
                JoinPeerIds(proof_.outvoted_by), "."),
         "save its snapshot, and then replace it or restore the cluster from that "
         "snapshot; see docs/corruption.md#diverged-members");
  if (!rejected && !outvoted) {
    LOG_INFO("this member is no longer quarantined", {"local-member-id", HexId(self)});
  }
}

TimePoint Quarantine::Step(TimePoint now) {
  Proof current = proof();
  // The membership may still be incomplete while the WAL is replayed, so only a removal counts.
  for (const MemberId id : current.rejected_by) {
    if (membership_.IsRemoved(id) || HasRun(id)) WithdrawRejection(id);
  }
  for (const MemberId id : current.outvoted_by) {
    if (!membership_.IsRemoved(id)) continue;
    Change([id](Proof& proof) {
      proof.outvoted_by.erase(id);
      if (proof.outvoted_by.empty()) proof.outvoted_at = Index(0);
    });
  }
  current = proof();
  const bool over = current == Proof();
  if (current != saved_ && (over ? file_.Remove().ok() : file_.TryWrite(EncodeProof(current)))) {
    saved_ = current;
  }
  return over && current == saved_ ? TimePoint::max() : now + kInterval;
}

}  // namespace kvorum::server
