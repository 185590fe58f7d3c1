#include "server/health/peer_url_check.h"

#include <absl/strings/match.h>
#include <absl/strings/str_join.h>

#include <algorithm>
#include <atomic>
#include <memory>
#include <utility>

#include "base/log/log.h"
#include "base/strings.h"
#include "server/membership/same_machine.h"

namespace kvorum::server {
namespace {

// A member with more recorded URLs is not checked, because each needs a connection.
constexpr size_t kMaxCheckedUrls = 32;

// Returns the advertised URLs that could prove `recorded` to be outdated.
PeerSource::Urls UnrecordedUrls(const Config& config, const PeerSource::Urls& recorded) {
  if (!config.has_explicit_peer_urls || recorded.empty() || recorded.size() > kMaxCheckedUrls) {
    return {};
  }
  PeerSource::Urls urls = config.initial_advertise_peer_urls;
  std::erase_if(urls, [&](const std::string& url) {
    // A loopback URL always reaches this process, but cannot replace one that other hosts dial.
    return std::ranges::count(recorded, url) > 0 ||
           (OnlyOnSameMachine({url}) && !OnlyOnSameMachine(recorded));
  });
  return urls;
}

// This process may reject its own certificate, as a server or as a client, while its peers accept
// it. For example, --peer-cert-allowed-cn may list only the others.
bool MayBeSelf(const Status& result) {
  return result.ok() || absl::StrContains(result.message(), "remote error: tls: ") ||
         absl::StrContains(result.message(), "client certificate authentication failed");
}

// Dials all URLs at once. Calls `done` with OK as soon as `counts` accepts a result, and otherwise
// with the last error. REQUIRES: `urls` is not empty.
void DialAny(PeerSource& source, const PeerSource::Urls& urls, bool (*counts)(const Status&),
             const std::function<void(const Status&)>& done) {
  const auto pending = std::make_shared<std::atomic<int64_t>>(std::ssize(urls));
  for (const std::string& url : urls) {
    source.DialSelf(url, [=](const Status& result) {
      if (counts(result)) {
        if (pending->exchange(0) > 0) done(absl::OkStatus());
      } else if (--*pending == 0) {
        done(result);
      }
    });
  }
}

}  // namespace

// The recorded URLs come first, so that a host that now has a stale advertised URL gets no request.
void FindOutdatedPeerUrls(PeerSource& source, const Config& config,
                          const PeerSource::Urls& recorded,
                          const std::function<void(const std::string& evidence)>& done) {
  const PeerSource::Urls advertised = UnrecordedUrls(config, recorded);
  if (advertised.empty()) return done("");
  DialAny(source, recorded, MayBeSelf, [&source, recorded, advertised, done](const Status& error) {
    if (error.ok()) return done("");
    const std::string evidence =
        StrCat("It responds at ", absl::StrJoin(advertised, " or "), ", but not at ",
               absl::StrJoin(recorded, " or "), ": ", error.message(), ".");
    DialAny(
        source, advertised, [](const Status& result) { return result.ok(); },
        [evidence, done](const Status& result) { done(result.ok() ? evidence : ""); });
  });
}

PeerSource::Urls PeerUrlCheck::Recorded() const {
  return membership_.Find(membership_.self()).value_or(MemberInfo()).peer_urls;
}

TimePoint PeerUrlCheck::Step(TimePoint now) {
  Check([](bool) {});
  return now + kInterval;
}

void PeerUrlCheck::Check(Done done) {
  if (source_ == nullptr || UnrecordedUrls(config_, Recorded()).empty()) {
    Report("");
    return done(false);
  }
  {
    absl::MutexLock lock(&mutex_);
    waiting_.push_back(std::move(done));
    if (waiting_.size() > 1) return;
  }
  Dial();
}

void PeerUrlCheck::Dial() {
  const PeerSource::Urls recorded = Recorded();
  FindOutdatedPeerUrls(*source_, config_, recorded, [this, recorded](const std::string& evidence) {
    if (Recorded() != recorded) return Dial();
    Report(evidence);
    std::vector<Done> waiting;
    {
      absl::MutexLock lock(&mutex_);
      waiting.swap(waiting_);
    }
    for (const Done& done : waiting) done(!evidence.empty());
  });
}

void PeerUrlCheck::Report(const std::string& evidence) {
  constexpr ConditionType kType = ConditionType::kPeerUrlOutdated;
  const std::string urls = absl::StrJoin(config_.initial_advertise_peer_urls, ",");
  const bool was_raised = conditions_.HasAny(kType);
  if (evidence.empty()) {
    if (was_raised) LOG_INFO("this member's recorded peer URL is no longer known to be outdated");
    return conditions_.Clear(kType, urls);
  }
  const MemberId self = membership_.self();
  if (!was_raised) {
    LOG_WARN(
        "this member's recorded peer URL does not reach it", {"local-member-id", HexId(self)},
        {"detail", evidence},
        {"advice", StrCat("if the advertised URL is right, run `etcdctl member update ",
                          HexId(self), " --peer-urls=", urls,
                          "`, which needs a quorum; see docs/members.md#an-outdated-peer-url")});
  }
  conditions_.Raise({.type = kType, .subject = urls, .members = {self}, .detail = evidence});
}

}  // namespace kvorum::server
