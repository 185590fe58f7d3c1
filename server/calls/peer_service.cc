#include "server/calls/peer_service.h"

#include <algorithm>
#include <utility>

#include "base/log/log.h"
#include "base/serialize.h"
#include "base/strings.h"
#include "mvcc/boltfile/file_checksum.h"
#include "server/apply/applier.h"
#include "server/apply/legacy_request.h"
#include "server/apply/screening.h"
#include "server/auth/auth_store.h"
#include "server/auth/forwarded_credential.h"
#include "server/bootstrap/forced_snapshot.h"
#include "server/caller.h"
#include "server/calls/member_calls.h"
#include "server/exit_on_corruption.h"
#include "server/metrics.h"
#include "server/snapshot/check_received_database.h"
#include "server/version.h"
#include "server/wait/internal_call.h"
#include "wal/segment.h"
#include "wal/snap/snap_db.h"

namespace kvorum::server {
namespace {

class SnapDbWriter final : public peer::SnapshotReceiver {
 public:
  SnapDbWriter(Env& env, Index index, std::unique_ptr<wal::snap::SnapDbReceiver> file,
               std::function<void()> on_lacks_space)
      : env_(env),
        index_(index),
        file_(std::move(file)),
        on_lacks_space_(std::move(on_lacks_space)) {}
  Status Write(std::string_view bytes) override {
    Status written = file_->Append(bytes);
    if (absl::IsResourceExhausted(written)) on_lacks_space_();
    return written;
  }
  // Once the snapshot is accepted, the WAL depends on it and the store has no other source. A
  // damaged snapshot is therefore rejected now, while the sender can still send another.
  Status Commit() override {
    RETURN_IF_ERROR(CheckReceivedDatabase(env_, file_->tmp_path(), index_));
    RETURN_IF_ERROR(mvcc::boltfile::AddFileChecksum(env_, file_->tmp_path()));
    RETURN_IF_ERROR(file_->Commit());
    database_save_seconds.Observe(std::chrono::steady_clock::now() - begin_);
    return absl::OkStatus();
  }

 private:
  const TimePoint begin_ = std::chrono::steady_clock::now();
  Env& env_;
  const Index index_;
  const std::unique_ptr<wal::snap::SnapDbReceiver> file_;
  const std::function<void()> on_lacks_space_;
};

// Returns true if purging the WAL can make space for the checkpoint. The last segment stays, and
// the space of another is reserved.
bool FitsWithoutOldSegments(const peer::CheckpointOffer& offer, const PeerService::Deps& deps) {
  const uint64_t segment_bytes = deps.config->log_bounds.segment_bytes;
  uint64_t needed = 2 * segment_bytes;
  for (const peer::CheckpointOffer::File& file : offer.files) needed += file.bytes;
  const auto segments = wal::ListSegments(*deps.env, deps.paths.wal);
  const StatusOr<uint64_t> free = deps.env->FreeBytes(deps.paths.member);
  return segments.ok() && free.ok() && needed <= *free + segments->size() * segment_bytes;
}

peer::HashKvResult ToResult(const etcdserverpb::HashKVResponse& response) {
  return {.hash = response.hash(),
          .revision = response.header().revision(),
          .compact_revision = response.compact_revision(),
          .hash_revision = response.hash_revision()};
}

// Completes a renewal that a peer forwarded, and then deletes itself.
class ForeignRenewal final : public LeaseRenewWaiter, private Resumer {
 public:
  explicit ForeignRenewal(peer::Completion<int64_t> done)
      : LeaseRenewWaiter(static_cast<Resumer&>(*this)), done_(std::move(done)) {}

 private:
  void Resume(std::span<Waiter* const>) override {
    const bool gone = error == Error::kOk && ttl_seconds == 0;
    done_({.error = gone ? Error::kLeaseNotFound : error, .value = ttl_seconds});
    delete this;
  }
  const peer::Completion<int64_t> done_;
};

class ForeignTimeToLive final : public LeaseTimeToLiveWaiter, private Resumer {
 public:
  explicit ForeignTimeToLive(peer::Completion<peer::LeaseTtl> done)
      : LeaseTimeToLiveWaiter(static_cast<Resumer&>(*this)), done_(std::move(done)) {}

 private:
  void Resume(std::span<Waiter* const>) override {
    // The remaining time is also negative for a lease that has expired but is not revoked yet.
    const bool gone = error == Error::kOk && result.granted_ttl_seconds == 0;
    done_({.error = gone ? Error::kLeaseNotFound : error,
           .value = {.ttl_seconds = result.ttl_seconds,
                     .granted_ttl_seconds = result.granted_ttl_seconds,
                     .keys = std::move(result.keys)}});
    delete this;
  }
  const peer::Completion<peer::LeaseTtl> done_;
};

}  // namespace

PeerService::PeerService(const Deps& deps)
    : deps_(deps),
      remotes_(deps.remotes),
      snapshots_({
          .clock = deps.clock,
          .store = deps.store,
          .peers = deps.peers,
          .conditions = deps.conditions,
          .delayed = deps.delayed,
          .bbolt_only = deps.config->snapshot_send_format == "bbolt",
          .run_read =
              [this](std::function<void()> work) {
                return deps_.server->RunOnReadPool(std::move(work));
              },
          .term = [this] { return deps_.raft->term(); },
          .leads = [this] { return deps_.raft->is_leader(); },
          .is_removed = [this](MemberId id) { return deps_.membership->IsRemoved(id); },
          .report = [this](MemberId to, bool ok) { deps_.raft->OnSnapshotSent(to, ok); },
      }),
      checkpoints_({.env = deps.env,
                    .paths = deps.paths,
                    .identity = deps.identity,
                    .reserve_bytes = deps.config->log_bounds.segment_bytes,
                    .term = [this] { return deps_.raft->term(); },
                    .committed = [this] { return deps_.raft->committed(); }}) {}

void PeerService::Start() {
  if (deps_.peers == nullptr) return;
  deps_.peers->Start(this);
  std::vector<MemberInfo> members = deps_.membership->Members();
  members.insert(members.end(), remotes_.begin(), remotes_.end());
  absl::MutexLock lock(&mutex_);
  for (const MemberInfo& member : members) AddPeer(member);
}

void PeerService::AddPeer(const MemberInfo& member) {
  if (member.id == deps_.membership->self()) return;
  deps_.peers->AddPeer(member.id, member.peer_urls);
  known_.insert(member.id);
}

void PeerService::Stop() {
  if (deps_.peers != nullptr) deps_.peers->Stop();
  // The next start cannot resume a transfer, and may be of a release that would not remove it.
  checkpoints_.Abandon();
}

// ---- Outbound -----------------------------------------------------------------------------------

bool PeerService::IsMuted() const {
  return removed_.load() && !deps_.membership->IsRemoved(deps_.membership->self());
}

void PeerService::Send(std::vector<raft::Message> messages) {
  if (IsMuted()) return;
  std::vector<raft::Message> plain;
  plain.reserve(messages.size());
  for (raft::Message& message : messages) {
    if (message.type == raft::MessageType::kSnap) {
      snapshots_.Send(message);
    } else if (!deps_.membership->IsRemoved(message.to)) {
      plain.push_back(std::move(message));
    }
  }
  if (deps_.peers != nullptr) deps_.peers->Send(std::move(plain));
}

void PeerService::OnConfChange(const raftpb::ConfChange& change) {
  const MemberId id(change.node_id());
  if (deps_.peers == nullptr || id == raft::kNone) return;
  if (id == deps_.membership->self()) {
    if (change.type() == raftpb::ConfChangeRemoveNode) NoteRemoval();
    return;
  }
  absl::MutexLock lock(&mutex_);
  if (change.type() == raftpb::ConfChangeRemoveNode) {
    known_.erase(id);
    return deps_.peers->RemovePeer(id);
  }
  const std::optional<MemberInfo> member = deps_.membership->Find(id);
  if (!member) return;  // A later entry of the same batch removed it.
  if (change.type() == raftpb::ConfChangeUpdateNode) {
    deps_.peers->UpdatePeer(id, member->peer_urls);
  } else {
    AddPeer(*member);
  }
}

void PeerService::OnMembersReplaced() {
  if (deps_.peers == nullptr) return;
  if (deps_.membership->IsRemoved(deps_.membership->self())) return NoteRemoval();
  absl::MutexLock lock(&mutex_);
  for (const MemberId id : std::set<MemberId>(known_)) {
    if (deps_.membership->Find(id)) continue;
    deps_.peers->RemovePeer(id);
    known_.erase(id);
  }
  for (const MemberInfo& member : deps_.membership->Members()) {
    if (known_.contains(member.id)) deps_.peers->UpdatePeer(member.id, member.peer_urls);
    AddPeer(member);
  }
}

// ---- Inbound ------------------------------------------------------------------------------------

// etcd members can forward requests that kvorum rejects, or that would stop kvorum members from
// serving clients. These are dropped, so their clients time out.
bool PeerService::DropWhatIsRefused(raft::Message& message) {
  if (message.type != raft::MessageType::kProp) return false;
  const size_t dropped = std::erase_if(message.entries, [](const LogEntry& entry) {
    return entry.type == EntryType::kNormal && !MayBeLogged(entry.data.view()) &&
           !IsV2RequestWithoutData(entry.data.view());
  });
  if (dropped == 0) return false;
  LOG_WARN("dropped forwarded proposals whose request types this version does not support",
           {"from", HexId(message.from)}, {"proposals", dropped});
  return message.entries.empty();
}

bool PeerService::RemovesLeader(const LogEntry& entry) const {
  if (entry.type != EntryType::kConfChange) return false;
  raftpb::ConfChange change;
  return ParseLeniently(entry.data.view(), &change) && deps_.members->RemovesLeader(change);
}

bool PeerService::Receive(raft::Message message) {
  if (deps_.directories->IgnoresMessagesOf(message.from)) return true;
  // A forced snapshot cannot remove members that this one never knew. Raft's response would tell
  // them the new term, with which they could depose the leader.
  const uint64_t term = message.term.value();
  if (term != 0 && term + kRecoveryJump / 2 < deps_.raft->term().value() &&
      !deps_.membership->Find(message.from)) {
    return true;
  }
  if (DropWhatIsRefused(message)) return true;
  if (message.type == raft::MessageType::kProp) {
    for (LogEntry& entry : std::exchange(message.entries, {})) {
      if (ScreenForwardedEntry(message.from, &entry, *deps_.state))
        message.entries.push_back(std::move(entry));
    }
    if (message.entries.empty()) return true;
    if (std::ranges::any_of(message.entries, [this](const auto& e) { return RemovesLeader(e); })) {
      deps_.members->ResignThen(Deadline(), [this, message] { deps_.raft->Receive(message); });
      return true;
    }
  }
  return deps_.raft->Receive(std::move(message));
}

bool PeerService::IsRemoved(MemberId id) { return deps_.membership->IsRemoved(id); }

void PeerService::OnUnreachable(MemberId id) {
  deps_.raft->Run([id](raft::RawNode& node) { node.ReportUnreachable(id); });
}

void PeerService::OnProcessEnded(MemberId id) {
  snapshots_.OnProcessEnded(id);
  deps_.transfers->GiveUp(id);
  deps_.raft->OnProcessEnded(id);
}

void PeerService::OnRemovedFromCluster() {
  deps_.on_removal_reported();
  NoteRemoval();
}

void PeerService::OnDuplicateMember(MemberId id, const std::string& detail) {
  deps_.conditions->Raise({.type = ConditionType::kDuplicateMember,
                           .subject = HexId(id),
                           .members = {id},
                           .detail = detail});
}

void PeerService::OnDuplicateMemberGone(MemberId id) {
  deps_.conditions->Clear(ConditionType::kDuplicateMember, HexId(id));
}

void PeerService::NoteRemoval() {
  if (!removed_.exchange(true)) deps_.on_removed();
}

StatusOr<std::unique_ptr<peer::SnapshotReceiver>> PeerService::BeginSnapshot(
    const raft::Message& message) {
  if (message.snapshot == nullptr)
    return absl::InvalidArgumentError("the message contains no snapshot");
  const Index index = message.snapshot->metadata.index;
  // A partial checkpoint would occupy the disk space that this file needs.
  if (message.term >= deps_.raft->term()) checkpoints_.Abandon();
  // Reserves one WAL segment, which may be needed before the snapshot frees any disk space.
  ASSIGN_OR_RETURN(auto file,
                   wal::snap::SnapDbReceiver::Create(*deps_.env, deps_.paths.snap, index,
                                                     deps_.config->log_bounds.segment_bytes));
  return std::make_unique<SnapDbWriter>(*deps_.env, index, std::move(file),
                                        deps_.on_snapshot_lacks_space);
}

StatusOr<peer::CheckpointReception> PeerService::BeginCheckpoint(
    const peer::CheckpointOffer& offer) {
  StatusOr<peer::CheckpointReception> reception = checkpoints_.Begin(offer);
  if (absl::IsResourceExhausted(reception.status()) && FitsWithoutOldSegments(offer, deps_)) {
    deps_.on_snapshot_lacks_space();
  }
  return reception;
}

// ---- Peer requests ------------------------------------------------------------------------------

std::vector<MemberInfo> PeerService::Members() { return deps_.membership->Members(); }

peer::Versions PeerService::GetVersions() {
  return {.server = kServerVersion,
          .cluster = deps_.membership->cluster_version(),
          .storage = deps_.server->status().storage_version};
}

peer::SpaceReport PeerService::GetSpace() {
  const ServerStatus status = deps_.server->status();
  return {.size_bytes = status.db_size_bytes,
          .in_use_bytes = status.db_size_in_use_bytes,
          .quota_bytes = status.db_size_quota_bytes,
          .applied = status.raft_applied_index,
          .reclaims_space = deps_.config->reclaims_space};
}

void PeerService::DowngradeEnabled(peer::Completion<bool> done) {
  deps_.server->ReadIndex(Deadline(), NewInternalWait([this, done = std::move(done)](Error error) {
                            done({.error = error, .value = deps_.membership->downgrade().enabled});
                          }));
}

// The forwarding member does not resolve the token. This member does, after a read index ensures
// that it has applied everything that the forwarder has.
void PeerService::PromoteMember(MemberId id, const std::string& token,
                                peer::Completion<std::vector<MemberInfo>> done) {
  if (!deps_.server->auth().enabled()) return Promote(id, token, "", std::move(done));
  deps_.server->ReadIndex(Deadline(),
                          NewInternalWait([this, id, token, done = std::move(done)](Error error) {
                            std::string username;
                            if (error == Error::kOk) error = AuthorizeForwarded(token, &username);
                            if (error != Error::kOk) return done({.error = error, .value = {}});
                            Promote(id, token, username, done);
                          }));
}

Error PeerService::AuthorizeForwarded(const std::string& credential, std::string* username) const {
  const AuthStore& auth = deps_.server->auth();
  AuthInfo user;
  if (std::optional<std::string> name = ForwardedCertificateUser(credential)) {
    if (!deps_.config->client_tls.client_cert_auth) return Error::kPermissionDenied;
    user.username = *std::move(name);
  } else if (!credential.empty()) {
    if (const Error error = auth.FindToken(credential, &user); error != Error::kOk) return error;
  }
  *username = user.username;
  return auth.MayAdminister(user);
}

void PeerService::Promote(MemberId id, const std::string& token, const std::string& username,
                          peer::Completion<std::vector<MemberInfo>> done) {
  MemberChange change;
  change.kind = MemberChange::Kind::kPromote;
  change.id = id;
  change.token = token;  // Forwarded again if this member has lost leadership.
  auto caller = std::make_shared<Caller>();
  caller->user = username;
  caller->address = "peer";
  caller->method = "MemberPromote";
  ProposalWaiter* const waiter = NewInternalProposal(
      [this, done = std::move(done)](Error error) { done({.error = error, .value = Members()}); });
  waiter->caller = std::move(caller);
  deps_.server->ChangeMember(change, Deadline(), waiter);
}

void PeerService::HashKv(Revision revision, peer::Completion<peer::HashKvResult> done) {
  const bool queued = deps_.server->RunOnReadPool([this, revision, done] {
    etcdserverpb::HashKVResponse response;
    const Error error = deps_.server->HashKv(revision, &response);
    done({.error = error, .value = ToResult(response)});
  });
  if (!queued) done({.error = Error::kTooManyRequests, .value = {}});
}

void PeerService::RenewLease(LeaseId id, peer::Completion<int64_t> done) {
  deps_.leases->RenewHere(id, Deadline(), new ForeignRenewal(std::move(done)));
}

void PeerService::LeaseTimeToLive(LeaseId id, bool keys, peer::Completion<peer::LeaseTtl> done) {
  deps_.leases->TimeToLiveHere(id, keys, new ForeignTimeToLive(std::move(done)));
}

}  // namespace kvorum::server
