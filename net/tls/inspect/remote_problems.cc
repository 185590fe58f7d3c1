#include "net/tls/inspect/remote_problems.h"

#include <absl/synchronization/mutex.h>

#include <algorithm>
#include <map>
#include <ranges>
#include <tuple>
#include <utility>

#include "base/go/go_quote.h"
#include "base/strings.h"
#include "base/utf8.h"
#include "net/tls/inspect/expiry.h"
#include "net/tls/session/open_sessions.h"
#include "net/tls/session/reloader.h"

namespace kvorum::tls {
namespace {

constexpr size_t kProblemsPerType = 16;

// Ordered by expiry, subject and address.
using ClientProblems = std::map<std::tuple<int64_t, std::string, std::string>, RemoteProblem>;

struct ProblemRegistry {
  absl::Mutex mutex;
  std::map<std::string_view, ClientProblems> clients ABSL_GUARDED_BY(mutex);  // By type.
  // The mismatches and their ends, by common name and address.
  std::map<std::pair<std::string, std::string>, std::pair<RemoteProblem, TimePoint>> peers
      ABSL_GUARDED_BY(mutex);
};

ProblemRegistry& Problems() {
  static auto* const registry = new ProblemRegistry;
  return *registry;
}

// Automatic renewals usually precede the last tenth of the validity period. A connection may
// outlive many short-lived certificates, so it tells only whether its own was overdue when it
// opened.
bool IsDueForRenewal(const Validity& certificate, int64_t opened, int64_t now) {
  constexpr int64_t kWarningSeconds = kExpiryWarningDays * 24 * 3600;
  const int64_t lifetime = certificate.not_after - certificate.not_before;
  const int64_t left = certificate.not_after - (lifetime < kWarningSeconds ? opened : now);
  return left < std::min(kWarningSeconds, lifetime / 10);
}

void ExamineClient(OpenSession& session, const std::shared_ptr<const Material>& material,
                   int64_t now, std::map<std::string_view, ClientProblems>* found) {
  const StatusOr<Validity> leaf = ValidityOf(session.chain.front().get());
  if (!leaf.ok()) return;
  const auto add = [&](std::string_view type, std::string_view text) {
    ClientProblems& problems = (*found)[type];
    problems[{leaf->not_after, leaf->subject, session.remote_ip}] = {
        .type = type,
        .subject = leaf->subject,
        .ip = session.remote_ip,
        .not_after = leaf->not_after,
        .detail = StrCat("The certificate \"", leaf->subject, "\" of the client at ",
                         session.remote_ip, text, UtcText(leaf->not_after), ".")};
    if (problems.size() > kProblemsPerType) problems.erase(std::prev(problems.end()));
  };
  if (IsDueForRenewal(*leaf, session.opened, now)) {
    add(kClientExpiring, now < leaf->not_after ? " expires at " : " expired at ");
  }
  if (DependsOnRetiringCa(&session, material)) {
    add(kClientCaRetiring, " depends on a CA that is being retired. It is valid until ");
  }
}

}  // namespace

void ExamineClients(WallTime now) {
  const int64_t seconds = now.time_since_epoch() / std::chrono::seconds(1);
  std::map<std::string_view, ClientProblems> found;
  for (const std::shared_ptr<Reloader>& reloader : Reloader::All()) {
    const std::shared_ptr<const Material> material = reloader->Current().server.value_or(nullptr);
    // Only the peer port has no ALPN. Each member reports its own peer certificate.
    if (!material || !material->sessions || material->options->alpn.empty()) continue;
    for (const std::shared_ptr<OpenSession>& session : material->sessions->All()) {
      ExamineClient(*session, material, seconds, &found);
    }
  }
  ProblemRegistry& registry = Problems();
  absl::MutexLock lock(&registry.mutex);
  registry.clients = std::move(found);
}

void NotePeerAddressCheck(const PeerIdentity& peer, const std::string& ip, const Status& outcome,
                          TimePoint now) {
  const std::string name = Utf8OrEscaped(peer.common_name.substr(0, 64));
  ProblemRegistry& registry = Problems();
  absl::MutexLock lock(&registry.mutex);
  std::erase_if(registry.peers, [&](const auto& one) {
    return one.second.second <= now || (outcome.ok() && one.first.first == name);
  });
  if (!absl::IsPermissionDenied(outcome)) return;
  RemoteProblem problem = {
      .type = kPeerAddressMismatch,
      .subject = "CN=" + name,
      .ip = ip,
      .detail = StrCat("A peer is rejected, because it connects from ", ip,
                       ", for which its certificate ", GoQuote("CN=" + name), " is not valid (",
                       Utf8OrEscaped(std::string(outcome.message().substr(0, 250))), ").")};
  registry.peers[{name, ip}] = {std::move(problem), now + std::chrono::seconds(15)};
  if (registry.peers.size() > kProblemsPerType) registry.peers.erase({name, ip});
}

std::vector<RemoteProblem> RemoteProblems(TimePoint now) {
  std::vector<RemoteProblem> all;
  ProblemRegistry& registry = Problems();
  absl::MutexLock lock(&registry.mutex);
  for (const auto& [type, problems] : registry.clients) {
    all.append_range(problems | std::views::values);
  }
  for (const auto& [problem, end] : registry.peers | std::views::values) {
    if (now < end) all.push_back(problem);
  }
  return all;
}

}  // namespace kvorum::tls
