#include "ctl/status/survey.h"

#include <absl/strings/str_join.h>

#include <algorithm>
#include <deque>
#include <functional>
#include <set>
#include <utility>

#include "base/strings.h"
#include "ctl/client/concurrently.h"
#include "ctl/status/probe.h"
#include "diagnosis/responses.h"

namespace kvorum::ctl {
namespace {

using diagnosis::ClusterView;
using diagnosis::Failure;
using diagnosis::Member;
using diagnosis::MemberState;

constexpr int kAdvertisedRounds = 2;
// Bounds the threads and sockets that a member list can cause in one round.
constexpr size_t kAdvertisedUrlsMax = 128;

// One endpoint and its responses.
struct Contact {
  std::unique_ptr<Connection> connection;
  bool given = false;  // The user named the endpoint.
  StatusOr<MemberState> state = absl::UnknownError("not requested");
  StatusOr<std::vector<Member>> members = absl::UnknownError("not requested");
  MemberId measured;  // The member whose state step 4 has read here, or 0.
};

void ForEachConcurrently(const std::vector<Contact*>& contacts,
                         const std::function<void(Contact&)>& work) {
  RunConcurrently(contacts.size(), [&](size_t i) { work(*contacts[i]); });
}

class Survey {
 public:
  explicit Survey(Client& client) : client_(client) {}

  StatusOr<ClusterView> Run();

 private:
  void Identify(Connections connections, bool given);
  std::vector<std::string> UntriedUrls();
  void Measure(const std::vector<Member>& members);
  Status NoMemberError(const Status& login) const;

  // Returns the list of the most advanced member, or else the members that have responded.
  std::vector<Member> Members(std::string* list_error = nullptr) const;
  // Returns the first contact at which this member has responded, or null.
  Contact* ContactOf(MemberId id);
  void AddResponses(Member* member) const;
  void AddGivenEndpoints(ClusterView* view) const;
  Failure FailureOf(const Contact& contact) const;

  bool InCluster(const Contact& contact) const {
    return contact.state.ok() && contact.state->cluster == cluster_;
  }
  bool Advertises(const Member& member, const Contact& contact) const {
    const std::string endpoint = client_.Canonical(contact.connection->endpoint());
    return std::ranges::any_of(member.client_urls, [&](const std::string& url) {
      return client_.Canonical(url) == endpoint;
    });
  }

  Client& client_;
  std::deque<Contact> contacts_;
  ClusterId cluster_;
};

StatusOr<ClusterView> Survey::Run() {
  Connections given = client_.Connect();
  const Status login = client_.LogIn(given);
  if (absl::IsInvalidArgument(login)) return login;
  // After any other failure, the members may still accept a client certificate, or have
  // authentication disabled.
  Identify(std::move(given), /*given=*/true);
  const auto first = std::ranges::find_if(contacts_, [](const auto& c) { return c.state.ok(); });
  if (first != contacts_.end()) {
    cluster_ = first->state->cluster;
  } else {
    RETURN_IF_ERROR(NoMemberError(login));
  }
  for (int round = 0; round < kAdvertisedRounds; ++round) {
    Identify(client_.ConnectAdvertised(UntriedUrls()), /*given=*/false);
  }

  ClusterView view = {.id = cluster_};
  view.members = Members(&view.list_error);
  for (const Contact& contact : contacts_) {
    if (InCluster(contact)) view.committed = std::max(view.committed, contact.state->committed);
  }
  Measure(view.members);
  for (Member& member : view.members) AddResponses(&member);
  CompleteView(&view);
  AddGivenEndpoints(&view);
  return view;
}

void Survey::Identify(Connections connections, bool given) {
  std::vector<Contact*> added;
  for (std::unique_ptr<Connection>& connection : connections) {
    contacts_.push_back({.connection = std::move(connection), .given = given});
    added.push_back(&contacts_.back());
  }
  const CallOptions call = client_.NewCallOptions();
  ForEachConcurrently(added, [&call](Contact& contact) {
    contact.state = ReadMemberState(*contact.connection, call);
    if (contact.state.ok()) contact.members = ReadMemberList(*contact.connection, call);
  });
}

std::vector<std::string> Survey::UntriedUrls() {
  std::set<std::string> tried;
  for (const Contact& contact : contacts_) {
    tried.insert(client_.Canonical(contact.connection->endpoint()));
  }
  std::vector<std::string> urls;
  for (const Member& member : Members()) {
    if (ContactOf(member.id) != nullptr) continue;
    for (const std::string& url : member.client_urls) {
      if (urls.size() == kAdvertisedUrlsMax) return urls;
      if (tried.insert(client_.Canonical(url)).second) urls.push_back(url);
    }
  }
  return urls;
}

void Survey::Measure(const std::vector<Member>& members) {
  std::set<Contact*> chosen;
  for (const Member& member : members) chosen.insert(ContactOf(member.id));
  chosen.erase(nullptr);
  const CallOptions call = client_.NewCallOptions();
  ForEachConcurrently({chosen.begin(), chosen.end()}, [&call](Contact& contact) {
    contact.measured = contact.state->id;
    contact.state = ReadMemberState(*contact.connection, call);
    if (!contact.state.ok()) return;
    if (contact.state->id == contact.measured) {
      CompleteMemberState(*contact.connection, call, &*contact.state);
    } else {
      contact.state = absl::UnavailableError("a proxy spreads its requests over several members");
    }
  });
}

// Returns OK if the endpoints have at least revealed that the cluster has no leader.
Status Survey::NoMemberError(const Status& login) const {
  std::vector<std::string> causes;
  bool leaderless = false;
  for (const Contact& contact : contacts_) {
    const Status& status = contact.state.status();
    if (status.message() == "etcdserver: user name is empty") {
      if (!login.ok()) return WithContext(login, "cannot log in");
      return absl::UnauthenticatedError(
          StrCat(status.message(), " (authentication is enabled; pass --user)"));
    }
    leaderless = leaderless || IsNoLeader(status);
    causes.push_back(StrCat(contact.connection->endpoint(), ": ", status.message()));
  }
  if (leaderless) return absl::OkStatus();
  return absl::UnavailableError(
      StrCat("no endpoint reported its status: ", absl::StrJoin(causes, "; ")));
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

Contact* Survey::ContactOf(MemberId id) {
  for (Contact& contact : contacts_) {
    if (InCluster(contact) && contact.state->id == id) return &contact;
  }
  return nullptr;
}

void Survey::AddResponses(Member* member) const {
  for (const Contact& contact : contacts_) {
    const bool measured = contact.measured == member->id;
    if (measured && contact.state.ok()) {
      member->state = *contact.state;
      member->endpoint = contact.connection->endpoint();
      member->failures.clear();
      return;
    }
    const bool is_duplicate = InCluster(contact) && contact.state->id == member->id;
    if (measured || (Advertises(*member, contact) && !is_duplicate)) {
      member->failures.push_back(FailureOf(contact));
    }
  }
}

void Survey::AddGivenEndpoints(ClusterView* view) const {
  for (const Contact& contact : contacts_) {
    if (!contact.given) continue;
    if (contact.state.ok()) {
      const MemberState& state = *contact.state;
      if (InCluster(contact) && std::ranges::count(view->members, state.id, &Member::id) > 0) {
        continue;
      }
      view->outsiders.push_back(
          {.endpoint = contact.connection->endpoint(), .cluster = state.cluster, .id = state.id});
    } else if (std::ranges::none_of(view->members, [&](const Member& member) {
                 return !member.state && Advertises(member, contact);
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

StatusOr<ClusterView> SurveyCluster(Client& client) { return Survey(client).Run(); }

}  // namespace kvorum::ctl
