// The rules about the quorum, and about members that are missing or behind.

#include <absl/strings/str_join.h>

#include <algorithm>

#include "base/strings.h"
#include "features/health/diagnosis_rules.h"

namespace kvorum::health {
namespace {

// Counts the voting members.
struct Voters {
  size_t total = 0;
  size_t responding = 0;
  size_t untested = 0;  // Those that respond without their state. They are assumed to work.
  size_t serving = 0;   // Those that completed a linearizable read, which proves a quorum.
  size_t working = 0;   // Those of them that can also write to their disks.
  size_t faulty = 0;    // Those that report a disk fault.

  size_t quorum() const { return total / 2 + 1; }
};

Voters CountVoters(const ClusterView& view) {
  Voters voters;
  for (const Member& member : view.members) {
    if (member.is_learner) continue;
    const Role role = RoleOf(member);
    ++voters.total;
    if (role == Role::kUnreachable || role == Role::kUnstarted) continue;
    ++voters.responding;
    if (role == Role::kRunning) {
      ++voters.untested;
      ++voters.working;
      continue;
    }
    if (HasDiskFault(member)) ++voters.faulty;
    if (role == Role::kLeaderless || !member.state->read_error.empty()) continue;
    ++voters.serving;
    if (!HasDiskFault(member)) ++voters.working;
  }
  return voters;
}

// Returns false if the voters without a disk fault are too few for a quorum.
bool CanWrite(const ClusterView& view, const Voters& voters) {
  return !view.list_error.empty() || voters.faulty == 0 ||
         voters.total - voters.faulty >= voters.quorum();
}

// Learners serve no linearizable reads. Their leader counts only if no voter could be tested.
bool HasQuorum(const ClusterView& view, const Voters& voters) {
  if (voters.responding > voters.untested) return voters.serving > 0;
  return std::ranges::any_of(view.members,
                             [](const Member& member) { return RoleOf(member) == Role::kLearner; });
}

// Returns false if any member lacks the flag, because nobody then joins by itself.
bool UsesAutoJoin(const ClusterView& view) {
  bool found = false;
  for (const Member& member : view.members) {
    if (!member.state || member.state->program == Program::kUnknown) continue;
    if (!member.state->auto_join) return false;
    found = true;
  }
  return found;
}

bool HasEtcdMember(const ClusterView& view) {
  return std::ranges::any_of(view.members, [](const Member& member) {
    return member.state && member.state->program == Program::kEtcd;
  });
}

bool ReplacesDeadMembers(const ClusterView& view) {
  return std::ranges::any_of(view.members, [](const Member& member) {
    return member.state && member.state->replacement &&
           member.state->replacement->replace_after_milliseconds > 0;
  });
}

std::string FailuresText(const std::vector<Failure>& failures) {
  return absl::StrJoin(failures, "; ", [](std::string* out, const Failure& failure) {
    StrAppend(out, failure.endpoint, ": ", failure.cause);
  });
}

Finding NoQuorum(const ClusterView& view, const Voters& voters) {
  Finding finding =
      NewFinding("no-quorum", {},
                 "No member that responds has a quorum, so writes and linearizable reads fail.");
  if (HasEtcdMember(view)) {
    finding.remedy =
        "Start the stopped members, and check the network between their peer URLs. Only if too "
        "many are permanently lost, recover by hand, because a survivor runs etcd.";
  }
  if (view.members.empty()) {
    finding.summary +=
        " The members cannot be shown, because a login needs a quorum; a client certificate or "
        "--auth-jwt-token does not.";
  } else if (view.list_error.empty()) {
    StrAppend(&finding.summary, " The cluster needs ", voters.quorum(), " of its ",
              CountText(voters.total, "voting member"), ", and ", voters.responding,
              voters.responding == 1 ? " responds." : " respond.");
    if (voters.responding >= voters.quorum()) {
      finding.remedy =
          "Run the command again, because an election may be in progress. Otherwise check the "
          "network and TLS between the peer URLs, and the members' disks and server logs.";
    }
  }
  return finding;
}

Finding NoWritableQuorum(const Voters& voters) {
  const std::string cause = voters.total == 1
                                ? "the only voting member"
                                : StrCat("the cluster needs ", voters.quorum(), " of its ",
                                         voters.total, " voting members, and ", voters.faulty);
  Finding finding = NewFinding(
      "no-quorum", {}, "Writes fail or soon will, because " + cause + " cannot write to disk.");
  finding.remedy = "Follow the remedies for those members. Do not restart the others.";
  finding.page = "docs/health.md#conditions";
  return finding;
}

void DiagnoseQuorum(const ClusterView& view, const Voters& voters, Findings* findings) {
  if (!CanWrite(view, voters)) return findings->push_back(NoWritableQuorum(voters));
  if (!HasQuorum(view, voters)) return findings->push_back(NoQuorum(view, voters));
  if (!view.list_error.empty()) return;
  if (voters.working < voters.total && voters.working == voters.quorum()) {
    findings->push_back(
        NewFinding("quorum-at-risk", {},
                   StrCat("Only ", voters.working, " of ", voters.total,
                          " voting members are known to work, so one more failure may stop the "
                          "cluster.")));
  }
}

bool HasChangedDirectory(const ClusterView& view) {
  return std::ranges::any_of(view.members, [](const Member& member) {
    return member.state && std::ranges::any_of(member.state->conditions, [](const Condition& c) {
             return c.type == "directory_changed";
           });
  });
}

// Returns true if one of the failures is a refusal, whose remedy has then replaced the finding's.
bool UseRemedyOfRefusal(const std::vector<Failure>& failures, Finding* finding) {
  const Refusal* const refusal = FindRefusal(failures);
  if (refusal != nullptr) finding->remedy = refusal->remedy;
  return refusal != nullptr;
}

Finding Unreachable(const ClusterView& view, const Voters& voters, const Member& member) {
  Finding finding = NewFinding(
      "member-unreachable", {member.id},
      StrCat("Member ", NameOf(member), " cannot be reached from this host (",
             member.failures.empty() ? "no client URL" : FailuresText(member.failures), ")."));
  if (UseRemedyOfRefusal(member.failures, &finding)) return finding;
  // Replacing a member needs a quorum.
  if (!HasQuorum(view, voters) || !CanWrite(view, voters)) return finding;
  if (!member.is_learner && voters.responding < voters.quorum()) {
    finding.remedy =
        "The cluster has a quorum, so some of the unreachable members are running. Add addresses "
        "that work from here to --endpoints, or correct --advertise-client-urls.";
    return finding;
  }
  if (HasChangedDirectory(view)) {
    finding.remedy +=
        " Do not replace it, because it may hold the only copy of the data, unless it alone was "
        "restored.";
    return finding;
  }
  finding.remedy += " If it has just started, it may still be receiving a snapshot.";
  if (ReplacesDeadMembers(view)) {
    finding.remedy +=
        " If its host is gone, a newcomer replaces it after --auto-join-replace-after.";
    return finding;
  }
  finding.remedy += UsesAutoJoin(view) ? " If its data is lost, start it with an empty data "
                                         "directory, and --auto-join replaces it."
                                       : " If its data is lost, replace it.";
  return finding;
}

Finding WithoutDetails(const Member& member) {
  if (const Refusal* refusal = FindRefusal(member.failures); refusal && refusal->is_serving) {
    Finding finding = NewFinding("member-refuses", {member.id},
                                 StrCat("Member ", NameOf(member), " is running, but refuses this ",
                                        "client (", FailuresText(member.failures), ")."));
    finding.remedy = refusal->remedy;
    return finding;
  }
  const auto failure = std::ranges::find_if(member.failures, &Failure::running);
  Finding finding = NewFinding("member-incomplete", {member.id},
                               StrCat("Member ", NameOf(member),
                                      " is running, but was not examined: ", failure->cause, "."));
  finding.severity = Severity::kNotice;
  finding.remedy =
      "To examine it, run `kvorumctl status` or `kvorumctl console` on a host that can reach its "
      "client URL.";
  return finding;
}

Finding OnlyRelayed(const Member& member) {
  const bool affects_clients = std::ranges::any_of(member.failures, &Failure::affects_clients);
  Finding finding =
      NewFinding("member-relayed", {member.id},
                 StrCat("Member ", NameOf(member), " responds only through another member (",
                        FailuresText(member.failures), ")."));
  if (!affects_clients) finding.severity = Severity::kNotice;
  UseRemedyOfRefusal(member.failures, &finding);
  return finding;
}

// Returns the only --initial-cluster with which `joiner` starts. Only its own name matters.
std::string InitialClusterOf(const ClusterView& view, const Member& joiner) {
  std::vector<std::string> entries;
  for (const Member& member : view.members) {
    const std::string name = member.id == joiner.id ? "NAME" : NameOf(member);
    for (const std::string& url : member.peer_urls)
      entries.push_back(QuotedText(StrCat(name, "=", url)));
  }
  return absl::StrJoin(entries, ",");
}

Finding Unstarted(const ClusterView& view, const Voters& voters, const Member& member) {
  Finding finding =
      NewFinding("member-unstarted", {member.id},
                 StrCat("Member ", HexId(member.id), " (", absl::StrJoin(member.peer_urls, ", "),
                        ") was added but has never started",
                        member.is_learner ? "." : ", and already counts towards the quorum."));
  StrAppend(&finding.remedy, " It needs --initial-cluster-state=existing and --initial-cluster=",
            InitialClusterOf(view, member), " with its --name as NAME. If it sets ",
            "ETCD_INITIAL_CLUSTER or ETCD_INITIAL_CLUSTER_STATE, change that variable instead.");
  finding.remedy +=
      HasQuorum(view, voters) && CanWrite(view, voters)
          ? StrCat(" If it is not wanted, run `etcdctl member remove ", HexId(member.id), "`.")
          : " It cannot be removed without a quorum.";
  return finding;
}

// REQUIRES: `findings` has those of DiagnoseConditions.
bool HasLinkDown(const Member& member, const Findings& findings) {
  return std::ranges::any_of(findings, [&](const Finding& finding) {
    return finding.code == "link-down" && std::ranges::count(finding.members, member.id) > 0;
  });
}

// REQUIRES: the member has responded, and the cluster has a quorum.
void DiagnoseProgress(const ClusterView& view, const Member& member, Findings* findings) {
  const std::string subject = StrCat("Member ", NameOf(member));
  if (RoleOf(member) == Role::kLeaderless) {
    return findings->push_back(
        NewFinding("member-isolated", {member.id},
                   StrCat(subject, " has no leader, although the cluster has one.")));
  }
  const MemberState& state = *member.state;
  const uint64_t lag = LagOf(state, view);
  if (lag > kLagEntriesMax) {
    findings->push_back(NewFinding("member-lagging", {member.id},
                                   StrCat(subject, " is ", lag, " Raft entries behind.")));
  } else if (!state.read_error.empty()) {
    findings->push_back(
        NewFinding("member-not-serving", {member.id},
                   StrCat(subject, " failed a linearizable read: ", state.read_error, ".")));
  } else if (member.is_learner) {
    Finding finding =
        NewFinding("learner", {member.id}, subject + " is a learner, so it does not vote.");
    if (state.replacement) {
      finding.remedy =
          "If it joined by itself, it is promoted once it has caught up and a voter is dead or "
          "missing.";
      finding.page = "docs/auto-join.md#spares-and-replacements";
    } else if (state.auto_join) {
      finding.remedy += " If it joined by itself, it is promoted automatically.";
    }
    if (state.auto_join) finding.remedy += " A fault or a nearly full disk postpones that.";
    if (HasLinkDown(member, *findings)) finding.remedy = "Do not promote it until its links work.";
    findings->push_back(finding);
  }
}

void DiagnoseEndpoints(const ClusterView& view, Findings* findings) {
  if (!view.list_error.empty()) {
    findings->push_back(
        NewFinding("members-unknown", {},
                   StrCat("Only the members at the given endpoints are shown, because none of "
                          "them returned the member list: ",
                          view.list_error, ".")));
  }
  for (const Outsider& outsider : view.outsiders) {
    if (outsider.cluster != view.id) {
      findings->push_back(
          NewFinding("different-cluster", {},
                     StrCat("Endpoint ", outsider.endpoint, " belongs to cluster ",
                            HexId(outsider.cluster), ", not to ", HexId(view.id),
                            ". Clients that use these endpoints see two different databases.")));
    } else {
      findings->push_back(
          NewFinding("removed-member", {},
                     StrCat("Endpoint ", outsider.endpoint, " is served by ", HexId(outsider.id),
                            ", which is not in the member list.")));
    }
  }
  for (const Failure& failure : view.failed_endpoints) {
    findings->push_back(NewFinding(
        "endpoint-failed", {},
        StrCat("Endpoint ", failure.endpoint, " did not report its status: ", failure.cause, ".")));
    UseRemedyOfRefusal({failure}, &findings->back());
    if (!failure.leaderless) continue;
    findings->back().remedy =
        "Its server is running. Add the other members to --endpoints, because they may have a "
        "quorum without it.";
  }
}

}  // namespace

void DiagnoseAvailability(const ClusterView& view, Findings* findings) {
  const Voters voters = CountVoters(view);
  for (const Member& member : view.members) {
    const Role role = RoleOf(member);
    if (role == Role::kUnstarted) {
      findings->push_back(Unstarted(view, voters, member));
    } else if (role == Role::kRunning) {
      findings->push_back(WithoutDetails(member));
    } else if (role == Role::kUnreachable) {
      findings->push_back(Unreachable(view, voters, member));
    } else if (HasQuorum(view, voters) && !HasDiskFault(member)) {
      DiagnoseProgress(view, member, findings);
    }
    if (member.state && !member.failures.empty()) findings->push_back(OnlyRelayed(member));
  }
  DiagnoseQuorum(view, voters, findings);
  DiagnoseEndpoints(view, findings);
}

// The size is that of the current member list. Nothing records the size that the operator intends,
// and --initial-cluster is outdated after any scaling.
void DiagnoseClusterSize(const ClusterView& view, Findings* findings) {
  const Voters voters = CountVoters(view);
  if (!view.list_error.empty() || HasFinding(*findings, "no-quorum")) return;
  if (voters.total == 0 || voters.total % 2 == 1) return;
  Finding finding = NewFinding(
      "even-voters", {},
      StrCat("A cluster of ", voters.total,
             " voting members tolerates no more failures than one of ", voters.total - 1, "."));
  if (voters.total == 2) {
    finding.severity = Severity::kWarning;
    finding.summary = "The cluster has only 2 voting members, so the failure of either stops it.";
    finding.remedy = StrCat(
        UsesAutoJoin(view) ? "Start another host with --auto-join" : "Add a learner and promote it",
        ", or finish the replacement or scaling that is in progress. Until then, a restart of "
        "either voter interrupts the service.");
  }
  findings->push_back(finding);
}

}  // namespace kvorum::health
