#include "server/calls/directory_id_check.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/log/log.h"
#include "base/strings.h"
#include "server/datadir/core_files.h"

namespace kvorum::server {
namespace {

// A sender that is not in the membership is ignored once this many IDs wait to be recorded.
constexpr size_t kMaxUnpublishedIds = 64;

std::string RejectionSubject(MemberId by) { return "by " + HexId(by); }

std::string RejectionDetail(MemberId by) {
  return StrCat("Member ", HexId(by), " knows it with other data, and rejects it.");
}

}  // namespace

DirectoryIdCheck::DirectoryIdCheck(Env& env, const std::string& member_dir,
                                   const Membership& membership, Conditions& conditions,
                                   Quarantine& quarantine)
    : file_(env, member_dir, kDirectoryIdsFile),
      membership_(membership),
      conditions_(conditions),
      quarantine_(quarantine),
      saved_(file_.TryRead(ParseDirectoryIds).value_or(DirectoryIds())),
      recorded_(saved_) {}

peer::DirectoryId DirectoryIdCheck::own() const {
  absl::MutexLock lock(&mutex_);
  const auto own = recorded_.find(membership_.self());
  return own == recorded_.end() ? peer::kNoDirectoryId : own->second;
}

bool DirectoryIdCheck::Admits(MemberId member, peer::DirectoryId directory) {
  if (member == membership_.self()) return true;
  absl::MutexLock lock(&mutex_);
  const auto recorded = recorded_.find(member);
  if (recorded == recorded_.end()) {
    // This peer may have missed a restore. Its ID must not be recorded when it publishes from its
    // restored directory.
    if (IsRejectedBy(member)) return true;
    const std::optional<MemberInfo> known = membership_.Find(member);
    if (known && known->client_urls.empty() && directory != peer::kNoDirectoryId &&
        verdict_deadlines_.emplace(member, TimePoint::max()).second) {
      awaits_verdict_.store(true);
      RunSoon();
    }
    // A member that joins has connected to its peers before it applies the entries that add them,
    // and they do not send their IDs again while the streams stay open.
    const bool keep =
        unpublished_.size() < kMaxUnpublishedIds || unpublished_.contains(member) || known;
    if (keep && unpublished_.insert_or_assign(member, directory).second) RunSoon();
    return true;
  }
  const std::string id = HexId(member);
  if (directory == recorded->second || directory == peer::kNoDirectoryId) {
    conditions_.Clear(ConditionType::kDirectoryChanged, id);
    return true;
  }
  if (conditions_.Has(ConditionType::kDirectoryChanged, id)) return false;
  LOG_WARN(
      "rejecting a peer that runs on another data directory than before; check that the volumes of "
      "all members are mounted, and that no member has missed a restore",
      {"remote-peer-id", id});
  conditions_.Raise({.type = ConditionType::kDirectoryChanged,
                     .subject = id,
                     .members = {member},
                     .detail = RejectionDetail(membership_.self())});
  return false;
}

void DirectoryIdCheck::OnRejectedBy(MemberId member) {
  const bool began_empty = BeganEmpty(own());
  absl::MutexLock lock(&mutex_);
  const std::string subject = RejectionSubject(member);
  if (membership_.IsRemoved(member)) return;
  // A recorded peer has run in this cluster, even if the replay of the WAL has not shown that yet.
  if (began_empty && !recorded_.contains(member)) quarantine_.AddRejection(member);
  if (conditions_.Has(ConditionType::kDirectoryChanged, subject)) return;
  LOG_WARN(
      "a peer knows this member with another data directory, and rejects it; check that the "
      "volumes of all members are mounted, and that no member has missed a restore",
      {"remote-peer-id", HexId(member)}, {"path", file_.path()});
  was_rejected_.store(true);
  unpublished_.erase(member);
  conditions_.Raise({.type = ConditionType::kDirectoryChanged,
                     .subject = subject,
                     .members = {membership_.self()},
                     .detail = RejectionDetail(member)});
}

void DirectoryIdCheck::OnAcceptedBy(MemberId member) {
  absl::MutexLock lock(&mutex_);
  quarantine_.WithdrawRejection(member);
  verdict_deadlines_[member] = TimePoint::min();
  conditions_.Clear(ConditionType::kDirectoryChanged, RejectionSubject(member));
  if (was_rejected_.load()) RunSoon();
}

bool DirectoryIdCheck::IsRejectedBy(MemberId member) const {
  return was_rejected_.load() &&
         conditions_.Has(ConditionType::kDirectoryChanged, RejectionSubject(member));
}

bool DirectoryIdCheck::IgnoresMessagesOf(MemberId member) const {
  if (IsRejectedBy(member)) return true;
  if (!awaits_verdict_.load()) return false;
  absl::MutexLock lock(&mutex_);
  const auto deadline = verdict_deadlines_.find(member);
  return deadline != verdict_deadlines_.end() && deadline->second != TimePoint::min();
}

TimePoint DirectoryIdCheck::Step(TimePoint now) {
  TimePoint next = TimePoint::max();
  DirectoryIds current;
  {
    absl::MutexLock lock(&mutex_);
    for (auto& [id, deadline] : verdict_deadlines_) {
      const std::optional<MemberInfo> member = membership_.Find(id);
      const bool over = deadline <= now || !member || !member->client_urls.empty();
      deadline = over ? TimePoint::min() : std::min(deadline, now + kVerdictTimeout);
      if (!over) next = now + kPublishInterval;
    }
    awaits_verdict_.store(next != TimePoint::max());
    for (const auto& [id, directory] : std::exchange(unpublished_, {})) {
      const std::optional<MemberInfo> member = membership_.Find(id);
      const bool published = member && !member->client_urls.empty();
      (published ? recorded_ : unpublished_).emplace(id, directory);
      // An unknown member needs no polling, because its addition calls RunSoon.
      if (member && !published) next = now + kPublishInterval;
    }
    // The membership may still be incomplete while the WAL is replayed, so only a removal counts.
    for (const MemberId id : membership_.Removed()) {
      recorded_.erase(id);
      unpublished_.erase(id);
      verdict_deadlines_.erase(id);
      conditions_.Clear(ConditionType::kDirectoryChanged, HexId(id));
      conditions_.Clear(ConditionType::kDirectoryChanged, RejectionSubject(id));
    }
    if (!conditions_.HasAny(ConditionType::kDirectoryChanged)) was_rejected_.store(false);
    current = recorded_;
  }
  if (current == saved_) return next;
  if (!file_.TryWrite(EncodeDirectoryIds(current))) return now + kRetryInterval;
  saved_ = std::move(current);
  return next;
}

}  // namespace kvorum::server
