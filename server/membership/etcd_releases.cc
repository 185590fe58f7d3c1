#include "server/membership/etcd_releases.h"

#include <algorithm>
#include <array>
#include <limits>

#include "base/go/go_quote.h"
#include "base/strings.h"
#include "server/version.h"

namespace kvorum::server {
namespace {

constexpr int kNeverFixed = std::numeric_limits<int>::max();
constexpr int kFirstListedMinor = 4;

struct DifferenceRow {
  ReleaseDifference difference;
  std::array<int, 4> fixed_in;  // The first patch of 3.4, 3.5, 3.6 and 3.7 known to be without it.
  std::string_view text;
};

constexpr DifferenceRow kDifferenceRows[] = {
    {ReleaseDifference::kNestedTxn,
     {42, 28, 9, 0},
     "does not check the permissions of a nested txn"},
    {ReleaseDifference::kPutInTxn,
     {44, 30, 11, 0},
     "does not check the permissions for prev_kv and the lease of a put in a txn"},
    {ReleaseDifference::kRangeInTxn,
     {kNeverFixed, kNeverFixed, kNeverFixed, 0},
     "checks the permission and the revision of a range in a txn only on the member that received "
     "the txn"},
    {ReleaseDifference::kPermissionsInAlarm,
     {kNeverFixed, 37, 0, 0},
     "does not check permissions while an alarm is active"},
    {ReleaseDifference::kEmptyPermissionRange,
     {25, 8, 0, 0},
     "grants a permission whose range is empty"},
    {ReleaseDifference::kLearnerUpdate,
     {kNeverFixed, 31, 12, 0},
     "lists a learner as a voter after `member update`, and then refuses to promote it"},
    {ReleaseDifference::kNestedPutInAlarm,
     {kNeverFixed, 33, 14, 1},
     "applies the puts of a nested txn while the NOSPACE alarm is active"},
    {ReleaseDifference::kOverlappingAlarms,
     {kNeverFixed, kNeverFixed, 0, 0},
     "stops enforcing an alarm when an alarm of the other type is raised or disarmed"},
};

const DifferenceRow& FindDifferenceRow(ReleaseDifference difference) {
  return *std::ranges::find(kDifferenceRows, difference, &DifferenceRow::difference);
}

// REQUIRES: `release` is of 3.4 to 3.7.
Release FirstWithout(ReleaseDifference difference, const Release& release) {
  const auto column = static_cast<size_t>(release.minor - kFirstListedMinor);
  return {.major = 3,
          .minor = release.minor,
          .patch = FindDifferenceRow(difference).fixed_in.at(column)};
}

bool IsListed(const Release& release) {
  return release.major == 3 && release.minor >= kFirstListedMinor && release.minor <= 7;
}

}  // namespace

std::optional<Release> ParseServerVersion(std::string_view version) {
  return ParseRelease(version.substr(0, version.find_first_of("-+")));
}

bool HasDifference(const Release& release, ReleaseDifference difference) {
  if (!IsListed(release)) return release < Release{.major = 3, .minor = kFirstListedMinor};
  return release < FirstWithout(difference, release);
}

std::string_view Explain(ReleaseDifference difference) {
  return FindDifferenceRow(difference).text;
}

std::optional<std::string> ForeseeDifference(const Release& release, const ClusterUsage& usage) {
  if (!IsListed(release) || !usage.auth_enabled || usage.write_only_user.empty() ||
      !HasDifference(release, ReleaseDifference::kPutInTxn)) {
    return std::nullopt;
  }
  return StrCat("etcd ", release.text(), " ", Explain(ReleaseDifference::kPutInTxn),
                ", and the user ", GoQuote(usage.write_only_user),
                " may write keys that it may not read, so etcd would store writes that kvorum "
                "denies. Upgrade every member to etcd ",
                FirstWithout(ReleaseDifference::kPutInTxn, release).text(),
                " or later, or change the user's write permissions to readwrite");
}

std::optional<std::string> RefuseRelease(const Release& release) {
  const Release minor{.major = release.major, .minor = release.minor};
  const Release own = *ParseMajorMinor(kServerVersion);
  if (minor > own) {
    return StrCat("etcd ", release.minor_text(),
                  " is newer than this kvorum release supports. Use a later kvorum release, or "
                  "downgrade every member to etcd ",
                  own.minor_text(), " first");
  }
  if (minor >= *ParseMajorMinor(kOldestPeerVersion)) return std::nullopt;
  return StrCat("etcd ", release.minor_text(),
                " crashes on the Raft entries of later releases, so kvorum cannot share a cluster "
                "with it. ",
                IsListed(release) ? "Stop all members and convert them in place, or upgrade them "
                                    "to etcd 3.5 first"
                                  : "Upgrade it to etcd 3.4 first",
                "; see docs/migrate.md");
}

}  // namespace kvorum::server
