#include "features/recovery/quorum_recovery.h"

#include <absl/synchronization/mutex.h>

#include <algorithm>
#include <future>
#include <utility>

#include "base/log/log.h"
#include "base/serialize.h"
#include "base/strings.h"
#include "base/threads/notification.h"
#include "features/recovery/advice.h"
#include "features/recovery/new_address.h"
#include "net/tls/session/certificate_failure.h"
#include "raft/log.h"
#include "server/bootstrap/forced_snapshot.h"
#include "server/etcdserver/backend_catch_up.h"
#include "server/stages/apply_stage.h"
#include "server/stages/raft_loop.h"
#include "server/state/replicated_state.h"

namespace kvorum::recovery {
namespace {

constexpr char kPositionPath[] = "/kvorum/position";
// A leader notices a lost quorum within two election timeouts, and its followers one later.
constexpr int kComparisonAttempts = 5;
// A leader uploads each write within a second, and retries within three. Earlier writes of a hidden
// majority make the backup newer, so a longer observation would find little more.
constexpr Duration kObservationTime = std::chrono::seconds(3);
// Bounds of the committed entries whose request IDs tell this cluster's timelines from a clone's.
constexpr uint64_t kComparedEntries = 4096;
constexpr uint64_t kComparedBytes = 16 << 20;

Position WithRaftState(Position position, const server::RaftLoop& loop) {
  position.last = loop.node().log().LastEntryId();
  position.has_leader = loop.node().HasActiveLeader();
  position.fenced = loop.fenced() || loop.abstains();
  position.quarantined = server::QuarantineRefusal(loop.facts()) != server::Error::kOk;
  return position;
}

// Returns the members that the uncommitted entries add, as learners. They may be running.
std::vector<server::MemberInfo> PendingMembers(const std::vector<LogEntry>& uncommitted) {
  std::vector<server::MemberInfo> members;
  for (const LogEntry& entry : uncommitted) {
    raftpb::ConfChange change;
    if (entry.type != EntryType::kConfChange || !ParseMessage(entry.data.view(), &change)) continue;
    const StatusOr<server::ConfChangeContext> context = server::ContextOf(change);
    if (!context.ok() || context->member.peer_urls.empty()) continue;
    members.emplace_back(context->member).is_learner = true;
  }
  return members;
}

bool IsCancelled(const server::LocalRequest& request) {
  return request.state() == server::LocalRequest::State::kCancelled;
}

BackupQuery NewBackupQuery(const server::ExtensionHost& host, const BackupWitness& backup,
                           const std::shared_ptr<server::LocalRequest>& request) {
  BackupQuery query{.applied = host.apply.applied(),
                    .revision = host.server.revision(),
                    .cancelled = [request] { return IsCancelled(*request); }};
  for (const auto& member : host.server.Members()) query.members.insert(member.id);
  std::vector<LogEntry> entries;
  Notification done;
  const auto read = [&](raft::RawNode& node) {
    const raft::RaftLog& log = node.log();
    const Index recent = query.applied - std::min(query.applied.value(), kComparedEntries);
    Index from = std::max(recent, log.FirstIndex());
    while (from <= query.applied && log.IsOnDisk(from)) from = from + 1;
    if (from <= query.applied) entries = log.Entries(from, kComparedBytes).value_or(entries);
    done.Notify();
  };
  if (host.raft.Run(read)) done.Wait();
  for (const LogEntry& entry : entries) {
    if (entry.index <= query.applied) query.requests[entry.index] = backup.request_id(entry);
  }
  return query;
}

// Adds the result of ListBackup to the evidence. A target that has failed is not listed again.
void AwaitListing(std::future<StatusOr<server::BackupListing>> pending, ConfirmedRecovery* run) {
  if (!pending.valid()) return;
  const StatusOr<server::BackupListing> listing = pending.get();
  if (IsCancelled(*run->request)) return;
  const bool is_first = !run->query->skipped;
  if (!listing.ok()) {
    run->request->Say(StrCat("Backup:       NOT COMPARED",
                             is_first ? ": " : " again: ", listing.status().message()));
    run->query.reset();
    return;
  }
  run->evidence.latest = *listing;
  if (!is_first) return;
  run->evidence.first = *listing;
  run->query->skipped = listing->unread;
  run->request->Say("Backup:       " + listing->description);
}

// Returns the refusal, or prints what the operator gives up and has not seen yet.
Status WeighAndReport(ConfirmedRecovery* run) {
  ASSIGN_OR_RETURN(const auto losses,
                   server::WeighEvidence(run->evidence, run->request->command()));
  for (const std::string& loss : losses) {
    if (std::ranges::count(run->losses, loss) == 0) run->request->Say(loss);
  }
  run->losses = losses;
  return absl::OkStatus();
}

}  // namespace

// The transport shares it, and stops before the Raft loop is destroyed.
struct QuorumRecovery::Route {
  void Handle(const std::shared_ptr<http::Exchange>& exchange) {
    absl::MutexLock lock(&mutex);
    if (raft == nullptr) return exchange->Respond({.body = own.Encode()});
    // A pair is destroyed in reverse order, so the event loop outlives the exchange.
    raft->Run([to = std::pair(accept_loop, exchange), base = own, loop = raft](raft::RawNode&) {
      to.first->Post([peer = to.second, body = WithRaftState(base, *loop).Encode()] {
        peer->Respond({.body = body});
      });
    });
  }
  void Publish(const Position& position, bool recovering) {
    absl::MutexLock lock(&mutex);
    own = position;
    own.recovering = recovering;
  }

  absl::Mutex mutex;
  Position own ABSL_GUARDED_BY(mutex);
  server::RaftLoop* raft ABSL_GUARDED_BY(mutex) = nullptr;
  std::shared_ptr<http::IoLoop> accept_loop ABSL_GUARDED_BY(mutex);
};

QuorumRecovery::QuorumRecovery(server::peer::Transport* peers, BackupWitness backup)
    : peers_(*peers), backup_(std::move(backup)), route_(std::make_shared<Route>()) {
  peers->Mount(kPositionPath, std::bind_front(&Route::Handle, route_));
}

void QuorumRecovery::Attach(const server::ExtensionHost& host) {
  host_.emplace(host);
  const std::shared_ptr<http::IoLoop>& accept_loop = peers_.accept_loop();
  absl::MutexLock lock(&route_->mutex);
  route_->own = {.cluster = host.server.cluster_id(), .id = host.server.member_id()};
  route_->raft = &host.raft;
  route_->accept_loop = accept_loop;
}

StatusOr<Comparison> QuorumRecovery::ReadLocalState(server::SurvivorLog* log) {
  if (host_->raft.fenced()) {
    return absl::FailedPreconditionError(
        "this member has lost a directory. Keep it running, and see docs/lost-directory.md");
  }
  Position own{.cluster = host_->server.cluster_id(), .id = host_->server.member_id()};
  std::vector<LogEntry> uncommitted;
  const Revision revision = host_->server.revision();
  bool settled = false;
  Notification done;
  const auto read = [&](raft::RawNode& node) {
    own = WithRaftState(own, host_->raft);
    *log = {.committed = node.committed(), .revision = revision};
    uncommitted = node.log()
                      .Entries(node.committed() + 1, raft::Config::kNoLimit)
                      .value_or(std::vector<LogEntry>());
    settled = node.stable_index() == node.last_index() && node.applied() == node.committed();
    done.Notify();
  };
  if (host_->raft.Run(read)) done.Wait();
  // A stop could lose applied entries that the WAL lacks. The membership may be outdated too.
  if (!settled && !own.has_leader) {
    return absl::UnavailableError(
        "this member has yet to write or apply some entries. Keep it running, check that its disks "
        "work and have space, and repeat the command");
  }
  for (const LogEntry& entry : uncommitted) {
    log->uncommitted.push_back(backup_.request_id ? backup_.request_id(entry) : 0);
  }
  auto known = host_->state.membership().Table().members;
  for (const server::MemberInfo& member : PendingMembers(uncommitted))
    known.emplace(member.id, member);
  // A running member whose addition this one has missed keeps dialing it.
  for (const auto& [id, urls] : peers_.RemoteUrls()) {
    if (host_->state.membership().IsRemoved(id)) continue;
    known.emplace(id, server::MemberInfo{.id = id, .peer_urls = urls, .is_learner = true});
  }
  known.emplace(own.id, server::MemberInfo{.id = own.id, .is_learner = true});
  Comparison members = {{.info = known[own.id], .position = own}};
  for (const auto& [id, member] : known) {
    if (id != own.id) members.push_back({.info = member});
  }
  return members;
}

StatusOr<Position> QuorumRecovery::Query(const std::string& url, ClusterId cluster,
                                         Duration timeout) {
  StatusOr<Position> position;
  Notification done;
  peers_.PostJson(url, {.path = kPositionPath, .max_reply_bytes = 4096}, timeout,
                  [&](const StatusOr<std::string>& body) {
                    position = body.ok() ? Position::Parse(*body) : body.status();
                    done.Notify();
                  });
  done.Wait();
  if (absl::IsUnimplemented(position.status())) {
    ASSIGN_OR_RETURN(const auto theirs,
                     peers_.QueryMembers({url}, timeout, server::Peers::Silence::kExpected));
    if (theirs.id == cluster) return absl::UnimplementedError("it runs etcd or an earlier kvorum");
  } else if (!position.ok() || position->cluster == cluster) {
    return position;
  } else if (position->id == MemberId(0)) {
    return absl::NotFoundError("its server waits without data, or with damaged files");
  }
  return absl::NotFoundError("a member of another cluster has its URL");
}

Status QuorumRecovery::Compare(const server::Config& config, ConfirmedRecovery* run) {
  Comparison* const members = &run->members;
  server::RecoveryEvidence& evidence = run->evidence;
  const auto attempt = [&]() -> Status {
    if (host_) {
      ASSIGN_OR_RETURN(*members, ReadLocalState(&evidence.survivor.emplace()));
    }
    const Position own = *members->front().position;
    evidence.is_quarantined = own.quarantined;
    const auto query = [&](ComparedMember* member) {
      Status rejected;
      for (const std::string& url : member->info.peer_urls) {
        StatusOr<Position>& found = member->position =
            Query(url, own.cluster, config.request_timeout());
        if (found.ok() && found->id == own.id)
          found = absl::NotFoundError("this member has its URL");
        if (found.ok() || absl::IsUnimplemented(found.status())) return;
        if (tls::IsCertificateFailure(found.status())) rejected = found.status();
      }
      if (!rejected.ok()) member->position = rejected;
    };
    std::vector<std::future<void>> queries;
    for (size_t i = 1; i < members->size(); ++i)
      queries.push_back(std::async(query, &(*members)[i]));
    for (const std::future<void>& one : queries) one.wait();
    evidence.unreached.clear();
    for (const ComparedMember& member : *members) {
      if (member.position.ok()) {
        evidence.compared.insert(member.info.id);
      } else {
        evidence.unreached[member.Name()] = member.position.status();
      }
    }
    return Judge(*members);
  };
  for (int attempts = 1;; ++attempts) {
    const Status verdict = attempt();
    if (!absl::IsUnavailable(verdict) || attempts == kComparisonAttempts) return verdict;
    Notification().WaitFor(std::chrono::milliseconds(config.election_timeout_ms));
  }
}

std::future<StatusOr<server::BackupListing>> QuorumRecovery::ListBackup(
    const ConfirmedRecovery& run, TimePoint when) const {
  if (!run.query) return {};
  return std::async(std::launch::async, [this, when, query = *run.query] {
    Notification().WaitUntil(when);
    return backup_.list(query);
  });
}

Status QuorumRecovery::CompareAgain(const server::Config& config, TimePoint observe_until,
                                    ConfirmedRecovery* run) {
  const Comparison confirmed = run->members;
  auto listing = ListBackup(*run, observe_until);
  RETURN_IF_ERROR(Compare(config, run));
  RETURN_IF_ERROR(CheckStillConfirmed(confirmed, run->members));
  AwaitListing(std::move(listing), run);
  return WeighAndReport(run);
}

Status QuorumRecovery::Discuss(ConfirmedRecovery* run) {
  server::LocalRequest& request = *run->request;
  if (request.command().name != "recover-quorum") {
    return absl::FailedPreconditionError("this server's release does not have this command");
  }
  const server::Config& config = host_->server.config();
  const uint64_t bump = request.command().Number("bump-revision");
  if (backup_.list) run->query = NewBackupQuery(*host_, backup_, run->request);
  auto listing = ListBackup(*run, TimePoint());
  const Status verdict = Compare(config, run);
  for (const ComparedMember& member : run->members) {
    request.Say((&member == run->members.data() ? "This member:  " : "Other member: ") +
                member.Describe());
  }
  RETURN_IF_ERROR(verdict);
  AwaitListing(std::move(listing), run);
  const TimePoint observe_until = SystemClock().Now() + kObservationTime;
  if (run->query) {
    run->evidence.how_to_restore =
        HowToRestore(config, run->members.front().info, backup_, run->evidence.first, bump);
  }
  if (!WeighAndReport(run).ok()) {
    // The remedy depends on whether the other members are running.
    AwaitListing(ListBackup(*run, observe_until), run);
    RETURN_IF_ERROR(WeighAndReport(run));
  }
  const Revision revision = host_->server.revision();
  const auto check_local = [&] {
    return server::CheckForcedSnapshot(*host_->deps.env, server::DataPaths::Of(config), revision,
                                       bump);
  };
  RETURN_IF_ERROR(check_local());
  run->peer_urls =
      AnnounceNewPeerUrls(peers_, config, run->members.front().info.peer_urls, request);
  request.Say(
      StrCat("\nThis member will continue alone, and all others will be removed.\n",
             "Acknowledged writes after revision ", revision.value(),
             " may be LOST. If this member has crashed since\n",
             "it last had a quorum, they can include writes that it acknowledged itself.\n"));
  RETURN_IF_ERROR(request.Confirm("Are the members that were not compared permanently gone?"));
  const Position own = *run->members.front().position;
  const size_t accepted = run->losses.size();
  route_->Publish(own, /*recovering=*/true);
  Status still = CompareAgain(config, observe_until, run);
  if (still.ok() && run->losses.size() > accepted) still = request.Confirm("Give that up too?");
  still.Update(check_local());
  if (IsCancelled(request)) {
    still = absl::CancelledError(
        "the command was interrupted or the server is stopping, so nothing was changed");
  }
  if (!still.ok()) route_->Publish(own, /*recovering=*/false);
  return still;
}

std::optional<ConfirmedRecovery> QuorumRecovery::Confirm(
    const std::shared_ptr<server::LocalRequest>& request) {
  ConfirmedRecovery run{.request = request};
  if (const Status refusal = Discuss(&run); !refusal.ok()) {
    LOG_WARN("refused a recovery", {"error", refusal});
    request->Finish(refusal);
    return std::nullopt;
  }
  std::vector<std::string> lines;
  for (const ComparedMember& member : run.members) lines.push_back(member.Describe());
  LOG_WARN("an operator has confirmed a recovery from quorum loss", {"members", lines},
           {"given-up", run.losses});
  request->Say("Restarting the member.");
  return run;
}

// The peer port was closed during the restart. It now shows the claim until the member runs, and
// the last comparison follows the claim, so at least one of two runs sees the other.
Status QuorumRecovery::Execute(const ConfirmedRecovery& confirmed, const server::Config& config,
                               const server::Dependencies& deps,
                               const std::function<Status()>& before_commit) {
  const Position& own = *confirmed.members.front().position;
  route_->Publish(own, /*recovering=*/true);
  peers_.ServeEarly([](const auto& exchange) {
    exchange->Respond(http::TextReply(503, "this member is restarting"));
  });
  const auto last_checks = [&]() -> Status {
    ConfirmedRecovery run = confirmed;
    RETURN_IF_ERROR(CompareAgain(config, TimePoint(), &run));
    RETURN_IF_ERROR(run.request->Commit());
    return before_commit();
  };
  const server::ForcedSnapshotOptions options{
      .identity = {.cluster = own.cluster, .member = own.id},
      .last = own.last,
      .bump_revision = confirmed.request->command().Number("bump-revision"),
      .peer_urls = confirmed.peer_urls,
      .catch_up = std::bind_front(server::CatchUpBackend, std::cref(config), std::cref(deps)),
      .before_commit = last_checks};
  ASSIGN_OR_RETURN(const std::string copy, server::WriteForcedSnapshot(config, *deps.env, options));
  LOG_WARN("removed all other members to recover from quorum loss", {"copy", copy},
           {"bump-revision", options.bump_revision}, {"new-peer-urls", options.peer_urls});
  confirmed.request->Say("A copy of the former data is in " + copy);
  return absl::OkStatus();
}

}  // namespace kvorum::recovery
