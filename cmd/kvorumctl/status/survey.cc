#include "cmd/kvorumctl/status/survey.h"

#include <absl/strings/match.h>
#include <absl/strings/str_join.h>

#include <algorithm>
#include <chrono>
#include <deque>
#include <iterator>
#include <set>
#include <utility>

#include "base/strings.h"
#include "cmd/kvorumctl/client/cluster_check.h"
#include "cmd/kvorumctl/client/concurrently.h"
#include "cmd/kvorumctl/status/probe.h"
#include "features/health/responses.h"

namespace kvorum::ctl {
namespace {

using health::ClusterView;
using health::Failure;
using health::Member;
using health::MemberState;

constexpr int kAdvertisedRounds = 2;
// Bounds the threads and sockets that a member list can cause in one round.
constexpr size_t kAdvertisedUrlsMax = 128;
// The time that an advertised URL has to connect before the relay is tried too.
constexpr Duration kHeadStart = std::chrono::milliseconds(300);
// Added to the dial timeout for the first relayed request, so that the relaying member's own dial
// can fail first and report its cause.
constexpr Duration kRelayMargin = std::chrono::seconds(1);
// With these, a random balancer leaves out a given one of five members in 0.5% of the surveys.
constexpr int kRedialRounds = 3;
constexpr size_t kRedialsPerRound = 8;
constexpr char kRelayEndpoint[] = "relay";

// One connection and its responses.
struct Contact {
  enum class Origin { kGiven, kAdvertised, kRedialed };

  std::shared_ptr<Connection> connection;
  Origin origin = Origin::kGiven;
  StatusOr<MemberState> state = absl::UnknownError("not requested");
  StatusOr<std::vector<Member>> members = absl::UnknownError("not requested");
};

// The result of the last step for one member.
struct Measurement {
  MemberRoute route;
  StatusOr<MemberState> state = absl::UnknownError("not requested");
};

class Survey {
 public:
  Survey(Client& client, const DescribeFilter& filter) : client_(client), filter_(filter) {}

  StatusOr<ClusterView> Run(MemberRoutes* routes);

 private:
  void Identify(Connections connections, Contact::Origin origin);
  // Waits for connections that are still being dialed, and identifies them.
  void FinishDialing(Connections dialing, TimePoint deadline, Contact::Origin origin);
  void DialAdvertisedUrls();
  std::vector<std::string> UntriedUrls() const;
  void AskRelays();
  void Redial();
  void Measure(const std::vector<Member>& members);
  Status NoMemberError(const Status& login) const;

  // Returns the list of the most advanced member, or else the members that have responded.
  std::vector<Member> Members(std::string* list_error = nullptr) const;
  // Returns the members that have started, but have not responded at any contact.
  std::vector<Member> MembersWithoutContact() const;
  // Returns the first contact at which this member has responded, or null.
  const Contact* ContactOf(MemberId id) const;
  MemberRoute RouteTo(MemberId id) const;
  // Returns the result of the member's first relayed request, or NotFound if there was none.
  Status RelayStatusOf(MemberId id) const;
  // Returns true if a member has responded at its advertised URL, unless all members advertise that
  // URL. This host is then an ordinary client, for which all advertised URLs should work.
  bool ReachesAdvertisedUrls() const;
  // Like ReachesAdvertisedUrls, but ignores the user's local endpoints, because a tunnel may
  // forward the very port that one member advertises.
  bool ReachesAdvertisedUrlsWithoutTunnel() const;
  bool IsAtOwnUrl(const Contact& contact, const std::vector<Member>& members) const;
  void AddResponses(Member* member) const;
  void AddGivenEndpoints(ClusterView* view) const;
  Failure FailureOf(const Contact& contact) const;

  bool InCluster(const Contact& contact) const {
    return contact.state.ok() && contact.state->cluster == cluster_;
  }
  bool Advertises(const Member& member, const Connection& connection) const {
    const std::string endpoint = client_.Canonical(connection.endpoint());
    return std::ranges::any_of(member.client_urls, [&](const std::string& url) {
      return client_.Canonical(url) == endpoint;
    });
  }

  Client& client_;
  const DescribeFilter& filter_;
  std::deque<Contact> contacts_;
  ClusterId cluster_;
  std::map<MemberId, StatusOr<MemberState>> relayed_;
  std::map<MemberId, Measurement> measured_;
};

StatusOr<ClusterView> Survey::Run(MemberRoutes* routes) {
  Connections given = client_.Connect();
  const Status login = client_.LogIn(given);
  if (absl::IsInvalidArgument(login)) return login;
  // After any other failure, the members may still accept a client certificate, or have
  // authentication disabled.
  Identify(std::move(given), Contact::Origin::kGiven);
  const auto first = std::ranges::find_if(contacts_, [](const auto& c) { return c.state.ok(); });
  if (first != contacts_.end()) {
    cluster_ = first->state->cluster;
  } else {
    RETURN_IF_ERROR(NoMemberError(login));
  }
  for (int round = 0; round < kAdvertisedRounds; ++round) DialAdvertisedUrls();
  AskRelays();
  Redial();

  ClusterView view = {.id = cluster_};
  view.members = Members(&view.list_error);
  for (const Contact& contact : contacts_) {
    if (InCluster(contact)) view.committed = std::max(view.committed, contact.state->committed);
  }
  for (const auto& [id, state] : relayed_) {
    if (state.ok()) view.committed = std::max(view.committed, state->committed);
  }
  Measure(view.members);
  for (Member& member : view.members) AddResponses(&member);
  CompleteView(&view);
  AddGivenEndpoints(&view);
  for (const auto& [id, measurement] : measured_) {
    if (routes != nullptr && measurement.state.ok()) routes->emplace(id, measurement.route);
  }
  return view;
}

void Survey::Identify(Connections connections, Contact::Origin origin) {
  const std::vector<Member> members = Members();
  const size_t first = contacts_.size();
  for (std::unique_ptr<Connection>& connection : connections) {
    contacts_.push_back({.connection = std::move(connection), .origin = origin});
  }
  const CallOptions call = client_.NewCallOptions();
  RunConcurrently(connections.size(), [&](size_t i) {
    Contact& contact = contacts_[first + i];
    Connection& connection = *contact.connection;
    if (origin == Contact::Origin::kAdvertised && !call.token.empty() && connection.error().ok()) {
      const bool is_learner = std::ranges::any_of(members, [&](const Member& member) {
        return member.is_learner && Advertises(member, connection);
      });
      const Status checked = CheckCluster(
          connection,
          {.cluster = cluster_, .expects_learner = is_learner, .deadline = call.deadline});
      if (!checked.ok()) connection.Close(checked);
    }
    MemberRoute route(contact.connection);
    contact.state = ReadMemberState(route, call);
    if (!contact.state.ok()) return;
    const MemberState& state = *contact.state;
    if (!state.is_learner) {
      contact.members = ReadMemberList(route, call);
      return;
    }
    // A learner would reject the request, which fires an alert if it runs etcd.
    contact.members = absl::FailedPreconditionError("etcdserver: rpc not supported for learner");
    if (origin == Contact::Origin::kGiven) {
      MemberRoute to_leader(state.cluster, state.leader, nullptr, {contact.connection});
      if (auto list = ReadMemberList(to_leader, call); list.ok()) contact.members = std::move(list);
    }
  });
}

void Survey::FinishDialing(Connections dialing, TimePoint deadline, Contact::Origin origin) {
  Connections connections = client_.TakeDialed(&dialing, deadline);
  for (std::unique_ptr<Connection>& late : dialing) {
    late->FinishDialing(client_.options().service.dial_timeout);
    connections.push_back(std::move(late));
  }
  Identify(std::move(connections), origin);
}

void Survey::DialAdvertisedUrls() {
  const TimePoint start = SystemClock().Now();
  const TimePoint deadline = start + client_.options().service.dial_timeout;
  Connections dialing = client_.Open(UntriedUrls());
  Identify(client_.TakeDialed(&dialing, std::min(start + kHeadStart, deadline)),
           Contact::Origin::kAdvertised);
  if (dialing.empty()) return;
  AskRelays();
  const bool urls_should_work = ReachesAdvertisedUrls();
  const std::vector<Member> missing = MembersWithoutContact();
  std::erase_if(dialing, [&](const std::unique_ptr<Connection>& connection) {
    return std::ranges::none_of(missing, [&](const Member& member) {
      return Advertises(member, *connection) &&
             (urls_should_work || !RelayStatusOf(member.id).ok());
    });
  });
  FinishDialing(std::move(dialing), deadline, Contact::Origin::kAdvertised);
}

std::vector<std::string> Survey::UntriedUrls() const {
  std::set<std::string> tried;
  for (const Contact& contact : contacts_) {
    tried.insert(client_.Canonical(contact.connection->endpoint()));
  }
  std::vector<std::string> urls;
  for (const Member& member : MembersWithoutContact()) {
    if (RelayStatusOf(member.id).ok()) continue;
    for (const std::string& url : member.client_urls) {
      if (urls.size() == kAdvertisedUrlsMax) return urls;
      if (tried.insert(client_.Canonical(url)).second) urls.push_back(url);
    }
  }
  return urls;
}

// A request is repeated only if no endpoint could relay it, because there may be new contacts.
void Survey::AskRelays() {
  std::vector<MemberId> ids;
  for (const Member& member : MembersWithoutContact()) {
    if (ids.size() == kAdvertisedUrlsMax || !absl::IsNotFound(RelayStatusOf(member.id))) continue;
    ids.push_back(member.id);
    relayed_.try_emplace(member.id);
  }
  CallOptions call = client_.NewCallOptions();
  call.deadline = std::min(
      call.deadline, SystemClock().Now() + client_.options().service.dial_timeout + kRelayMargin);
  RunConcurrently(ids.size(), [&](size_t i) {
    MemberRoute route = RouteTo(ids[i]);
    relayed_.at(ids[i]) = ReadMemberState(route, call);
  });
}

void Survey::Redial() {
  const auto needs_contact = [this](const Member& member) {
    const Status relayed = RelayStatusOf(member.id);
    return absl::IsFailedPrecondition(relayed) || absl::IsNotFound(relayed);
  };
  const auto given = std::ranges::find_if(contacts_, [this](const Contact& contact) {
    return contact.origin == Contact::Origin::kGiven && InCluster(contact);
  });
  if (given == contacts_.end() || ReachesAdvertisedUrls()) return;
  const std::vector<std::string> urls(kRedialsPerRound, given->connection->endpoint());
  bool is_balancer = false;
  for (int round = 0; round < kRedialRounds && (round == 0 || is_balancer); ++round) {
    if (std::ranges::none_of(MembersWithoutContact(), needs_contact)) return;
    const auto known = std::ssize(contacts_);
    FinishDialing(client_.Open(urls), SystemClock().Now() + client_.options().service.dial_timeout,
                  Contact::Origin::kRedialed);
    // Keeps only the first connection to each member.
    for (auto i = std::ssize(contacts_) - 1; i >= known; --i) {
      const Contact& contact = *(contacts_.begin() + i);
      if (InCluster(contact) && ContactOf(contact.state->id) == &contact) {
        is_balancer = true;
      } else {
        contacts_.erase(contacts_.begin() + i);
      }
    }
    AskRelays();
  }
}

void Survey::Measure(const std::vector<Member>& members) {
  std::vector<Measurement*> chosen;
  for (const Member& member : members) {
    if (ContactOf(member.id) == nullptr && !RelayStatusOf(member.id).ok()) continue;
    const auto [entry, added] = measured_.emplace(member.id, Measurement{RouteTo(member.id)});
    if (added) chosen.push_back(&entry->second);
  }
  const CallOptions call = client_.NewCallOptions();
  RunConcurrently(chosen.size(), [&](size_t i) {
    Measurement& measurement = *chosen[i];
    measurement.state = ReadMemberState(measurement.route, call);
    if (!measurement.state.ok()) return;
    CompleteMemberState(measurement.route, call, filter_, &*measurement.state);
  });
}

// Returns OK if the endpoints have at least revealed that the cluster has no leader.
Status Survey::NoMemberError(const Status& login) const {
  std::vector<std::string> causes;
  bool leaderless = false;
  bool silent = false;
  for (const Contact& contact : contacts_) {
    const Status& status = contact.state.status();
    if (status.message() == "etcdserver: user name is empty") {
      if (!login.ok()) return WithContext(login, "cannot log in");
      return absl::UnauthenticatedError(StrCat(status.message(),
                                               " (authentication is enabled; pass --user, or a "
                                               "certificate to a member with --client-cert-auth)"));
    }
    leaderless = leaderless || IsNoLeader(status);
    silent = silent || absl::StrContains(status.message(), "within the dial timeout");
    causes.push_back(StrCat(contact.connection->endpoint(), ": ", status.message()));
  }
  if (leaderless) return absl::OkStatus();
  return absl::UnavailableError(
      StrCat("no endpoint reported its status: ", absl::StrJoin(causes, "; "),
             silent ? ". A member that starts without a quorum does not respond until it has one; "
                      "see docs/quorum-loss.md"
                    : ""));
}

std::vector<Member> Survey::Members(std::string* list_error) const {
  const Contact* best = nullptr;
  for (const Contact& contact : contacts_) {
    if (!InCluster(contact) || !contact.members.ok()) continue;
    if (best == nullptr || contact.state->applied > best->state->applied) best = &contact;
  }
  if (best != nullptr) return *best->members;
  std::vector<Member> responded;
  std::set<MemberId> seen;
  for (const Contact& contact : contacts_) {
    if (!InCluster(contact) || !seen.insert(contact.state->id).second) continue;
    if (list_error != nullptr) *list_error = std::string(contact.members.status().message());
    responded.push_back({.id = contact.state->id,
                         .client_urls = {contact.connection->endpoint()},
                         .is_learner = contact.state->is_learner});
  }
  return responded;
}

std::vector<Member> Survey::MembersWithoutContact() const {
  std::vector<Member> members = Members();
  std::erase_if(members, [this](const Member& member) {
    return ContactOf(member.id) != nullptr || RoleOf(member) == health::Role::kUnstarted;
  });
  return members;
}

const Contact* Survey::ContactOf(MemberId id) const {
  for (const Contact& contact : contacts_) {
    if (InCluster(contact) && contact.state->id == id) return &contact;
  }
  return nullptr;
}

MemberRoute Survey::RouteTo(MemberId id) const {
  MemberRoute::Relays relays;
  for (const Contact& contact : contacts_) {
    if (InCluster(contact)) relays.push_back(contact.connection);
  }
  const Contact* const direct = ContactOf(id);
  return {cluster_, id, direct != nullptr ? direct->connection : nullptr, std::move(relays)};
}

Status Survey::RelayStatusOf(MemberId id) const {
  const auto found = relayed_.find(id);
  return found == relayed_.end() ? absl::NotFoundError("not requested") : found->second.status();
}

bool Survey::ReachesAdvertisedUrls() const {
  const std::vector<Member> members = Members();
  return std::ranges::any_of(contacts_,
                             [&](const Contact& contact) { return IsAtOwnUrl(contact, members); });
}

bool Survey::ReachesAdvertisedUrlsWithoutTunnel() const {
  const std::vector<Member> members = Members();
  return std::ranges::any_of(contacts_, [&](const Contact& contact) {
    return IsAtOwnUrl(contact, members) && (contact.origin == Contact::Origin::kAdvertised ||
                                            !client_.IsLocal(contact.connection->endpoint()));
  });
}

bool Survey::IsAtOwnUrl(const Contact& contact, const std::vector<Member>& members) const {
  if (!InCluster(contact)) return false;
  const auto advertises = [&](const Member& member) {
    return Advertises(member, *contact.connection);
  };
  const auto member = std::ranges::find(members, contact.state->id, &Member::id);
  return member != members.end() && advertises(*member) &&
         !std::ranges::all_of(members, advertises);
}

void Survey::AddResponses(Member* member) const {
  const Contact* const direct = ContactOf(member->id);
  const bool urls_should_work = ReachesAdvertisedUrls();
  const auto measured = measured_.find(member->id);
  const bool was_measured = measured != measured_.end();
  const Status status = was_measured ? measured->second.state.status() : RelayStatusOf(member->id);
  if (was_measured && status.ok()) {
    member->state = *measured->second.state;
    member->endpoint = measured->second.route.endpoint();
    member->is_relayed = measured->second.route.direct() == nullptr;
    if (direct != nullptr || !urls_should_work) return;
  }
  for (const Contact& contact : contacts_) {
    const bool leads_to_member = InCluster(contact) && contact.state->id == member->id;
    if (contact.origin != Contact::Origin::kRedialed && !leads_to_member &&
        Advertises(*member, *contact.connection)) {
      Failure failure = FailureOf(contact);
      const bool given_in_vain = contact.origin == Contact::Origin::kGiven && !contact.state.ok();
      failure.affects_clients = given_in_vain || ReachesAdvertisedUrlsWithoutTunnel();
      member->failures.push_back(std::move(failure));
    }
  }
  if (status.ok() || absl::IsNotFound(status)) return;
  // A peer port also responds while its member serves no clients. It therefore counts as a sign of
  // life only if the client URL is not expected to work.
  member->failures.push_back(
      {.endpoint = direct != nullptr ? direct->connection->endpoint() : kRelayEndpoint,
       .cause = std::string(status.message()),
       .leaderless = IsNoLeader(status),
       .running = absl::IsFailedPrecondition(status) && !urls_should_work});
}

void Survey::AddGivenEndpoints(ClusterView* view) const {
  for (const Contact& contact : contacts_) {
    if (contact.origin != Contact::Origin::kGiven) continue;
    if (contact.state.ok()) {
      const MemberState& state = *contact.state;
      if (InCluster(contact) && std::ranges::count(view->members, state.id, &Member::id) > 0) {
        continue;
      }
      view->outsiders.push_back(
          {.endpoint = contact.connection->endpoint(), .cluster = state.cluster, .id = state.id});
    } else if (std::ranges::none_of(view->members, [&](const Member& member) {
                 return !member.failures.empty() && Advertises(member, *contact.connection);
               })) {
      view->failed_endpoints.push_back(FailureOf(contact));
    }
  }
}

Failure Survey::FailureOf(const Contact& contact) const {
  const std::string& endpoint = contact.connection->endpoint();
  if (contact.state.ok()) return Misdirected(endpoint, *contact.state, cluster_);
  return {.endpoint = endpoint,
          .cause = std::string(contact.state.status().message()),
          .leaderless = IsNoLeader(contact.state.status())};
}

}  // namespace

StatusOr<ClusterView> SurveyCluster(Client& client, MemberRoutes* routes,
                                    const DescribeFilter& filter) {
  return Survey(client, filter).Run(routes);
}

}  // namespace kvorum::ctl
