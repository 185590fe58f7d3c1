#include "server/versions/older_cluster_check.h"

#include <string_view>
#include <utility>

#include "base/log/log.h"
#include "base/strings.h"
#include "server/auth/older_checks.h"
#include "server/datadir/core_files.h"
#include "server/fatal.h"
#include "server/version.h"

namespace kvorum::server {
namespace {

constexpr char kInterruptedJoin[] =
    "an earlier start found v2 data or entries that etcd may have applied differently, and ended "
    "before it had checked them";

bool HasPublishedBefore(const Membership& membership) {
  const std::optional<MemberInfo> self = membership.Find(membership.self());
  return self && (!self->name.empty() || !self->client_urls.empty());
}

[[noreturn]] void ExitAsRefused(const std::string& reason) {
  Fatal("refusing to join the cluster",
        {{"error", reason},
         {"advice",
          "remove this member from the cluster and delete its data directory before you add it "
          "again; see docs/migrate.md#checks-when-kvorum-joins"}});
}

std::string DescribeMismatch(const std::optional<OlderEntries::Finding>& finding) {
  const std::string cause = finding ? StrCat(" after entry ", finding->index.value(),
                                             ", because older etcd ", Explain(finding->difference))
                                    : "";
  return StrCat("replaying the Raft log gave this member other keys than a peer has", cause,
                ". Compare the members with `etcdctl endpoint hashkv --cluster`. If they are "
                "equal, convert them in place, which does not replay old entries");
}

}  // namespace

OlderClusterCheck::OlderClusterCheck(Deps deps)
    : deps_(std::move(deps)),
      marker_(*deps_.env, deps_.member_dir, kRefusedFile),
      passed_(!deps_.joins || HasPublishedBefore(*deps_.members.membership)) {}

bool OlderClusterCheck::OnHashMismatch() {
  mismatch_.store(true);
  return !passed();
}

TimePoint OlderClusterCheck::Step(TimePoint now) {
  if (passed()) return TimePoint::max();
  if (!started_) {
    const std::optional<std::string> reason = marker_.Read().value_or(std::nullopt);
    marked_ = reason.has_value();
    // Up to 0.3.0, a crash could truncate the marker of an interrupted check.
    if (marked_ && !std::string_view(kInterruptedJoin).starts_with(*reason)) ExitAsRefused(*reason);
  }
  // After a crash, only the replay of the WAL may show that this member has joined already. It may
  // be a voter by now, so it must not exit. Either flag implies that the replay has ended.
  const bool mismatch = mismatch_.load();
  const bool caught_up = read_->load() == Read::kDone;
  if (HasPublishedBefore(*deps_.members.membership)) return Pass();
  if (mismatch) Refuse(DescribeMismatch(deps_.entries->first_finding()));
  const auto catch_up = [&] { return HasCaughtUp() ? now : now + kInterval; };
  // The version is read first, because the entries before it decide whether there is a finding.
  const std::string version = deps_.members.membership->cluster_version();
  if (!started_ && marked_) {
    if (!caught_up) return catch_up();
    // The hashes replace the findings of the interrupted check, but nothing replaces its v2 data.
    if (version.starts_with("3.5.")) ExitAsRefused(kInterruptedJoin);
    awaited_comparisons_ = deps_.corruption->etcd_differences_checks() + 2;
    deps_.corruption->OnDivergentEntry();
  }
  started_ = true;
  const bool suspicious = deps_.entries->first_finding() || deps_.entries->DescribeV2Data();
  if (suspicious && !marked_) Mark(kInterruptedJoin);
  const bool at_own_version = ParseMinorVersion(version) == ParseMinorVersion(kServerVersion);
  if (!suspicious && !awaited_comparisons_ && at_own_version) return Pass();
  if (!caught_up) return catch_up();
  if (const std::optional<std::string> v2_data = deps_.entries->DescribeV2Data()) {
    Refuse(StrCat("the cluster has ", *v2_data, ". ", kV2DataRemedy));
  }
  if (!releases_checked_) {
    const std::optional<MemberVersions> versions = versions_.Poll(deps_.members);
    if (!versions) return now + kInterval;
    CheckReleases(*versions);
    releases_checked_ = true;
  }
  return HasComparedHashes() && !mismatch_.load() ? Pass() : now + kInterval;
}

bool OlderClusterCheck::HasCaughtUp() {
  if (read_->load() == Read::kNone) {
    read_->store(Read::kPending);
    deps_.corruption->CatchUp([read = read_](Error error) {
      read->store(error == Error::kOk ? Read::kDone : Read::kNone);
    });
  }
  return read_->load() == Read::kDone;
}

void OlderClusterCheck::CheckReleases(const MemberVersions& versions) {
  const ClusterUsage usage = UsageOf(*deps_.auth);
  for (const auto& [id, version] : versions) {
    const std::optional<Release> release = ParseServerVersion(version.value_or(""));
    if (!release) continue;
    if (const auto reason = ForeseeDifference(*release, usage)) Refuse(*reason);
  }
}

bool OlderClusterCheck::HasComparedHashes() {
  if (!awaited_comparisons_) {
    if (!deps_.entries->first_finding()) return true;
    // The next comparison to end may have begun before this member had caught up.
    awaited_comparisons_ = deps_.corruption->etcd_differences_checks() + 2;
    deps_.corruption->OnDivergentEntry();
  }
  return deps_.corruption->etcd_differences_checks() >= *awaited_comparisons_;
}

void OlderClusterCheck::Mark(const std::string& reason) {
  marked_ = true;
  marker_.TryWrite(reason);
}

void OlderClusterCheck::Refuse(const std::string& reason) {
  Mark(reason);
  ExitAsRefused(reason);
}

// A marker that cannot be removed is ignored once the member has published.
TimePoint OlderClusterCheck::Pass() {
  if (marked_) marker_.Remove().IgnoreError();
  passed_.store(true);
  return TimePoint::max();
}

}  // namespace kvorum::server
