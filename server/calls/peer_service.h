#pragma once
// PeerService connects this member to the peer transport. Outbound, it keeps the transport's set of
// peers up to date and sends Raft's messages. Inbound, it passes messages to Raft and serves other
// members' requests with the same code that serves clients.
//
// Threads: see peer::Handler for the methods that the transport calls. Send runs on the raft loop,
// OnConfChange on the apply stage, and the rest on any thread. Follows etcd
// server/etcdserver/raft.go, api/etcdhttp/peer.go, server/etcdserver/server.go Process,
// applyConfChange.

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <atomic>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "base/clock.h"
#include "base/files/env.h"
#include "proto/raft.pb.h"
#include "server/apply/digest_recorder.h"
#include "server/calls/directory_id_check.h"
#include "server/calls/lease_calls.h"
#include "server/conditions.h"
#include "server/config.h"
#include "server/membership/membership.h"
#include "server/peer/handler.h"
#include "server/peer/peers.h"
#include "server/server.h"
#include "server/snapshot/checkpoint_inbox.h"
#include "server/snapshot/snapshot_dispatcher.h"
#include "server/stages/delayed_calls.h"
#include "server/stages/leader_transfers.h"
#include "server/stages/raft_loop.h"
#include "server/state/store_slot.h"

namespace kvorum::server {

class MemberCalls;
class ReplicatedState;

class PeerService final : public peer::Handler {
 public:
  // All pointers must outlive this object. `peers` is null if there are no peers.
  struct Deps {
    const Config* config = nullptr;
    Env* env = nullptr;
    const Clock* clock = nullptr;
    DataPaths paths;
    mvcc::StoreIdentity identity;
    ReplicatedState* state = nullptr;
    Membership* membership = nullptr;
    const StoreSlot* store = nullptr;
    RaftLoop* raft = nullptr;
    Peers* peers = nullptr;
    Server* server = nullptr;
    LeaseCalls* leases = nullptr;
    MemberCalls* members = nullptr;
    LeaderTransfers* transfers = nullptr;
    const DigestRecorder* digests = nullptr;
    Conditions* conditions = nullptr;
    DirectoryIdCheck* directories = nullptr;
    DelayedCalls* delayed = nullptr;
    std::vector<MemberInfo> remotes;  // Peers to add besides the known members.
    // Called once when this member is permanently removed. The member exits a second later.
    std::function<void()> on_removed;
    // Called whenever a peer reports the removal, and before `on_removed`.
    std::function<void()> on_removal_reported;
    std::function<peer::Report()> report;
    std::function<std::string()> compaction_schedule;
    // Called when a snapshot from the leader is refused because it does not fit on the disk.
    std::function<void()> on_snapshot_lacks_space;
  };
  explicit PeerService(const Deps& deps);

  // The caller must run these two jobs.
  Job& snapshot_dispatcher() { return snapshots_; }
  Job& checkpoint_inbox() { return checkpoints_; }

  // Adds to Deps::remotes. REQUIRES: Start has not been called.
  void AddRemotes(const std::vector<MemberInfo>& remotes) {
    remotes_.insert(remotes_.end(), remotes.begin(), remotes.end());
  }
  void Start();
  void Stop();

  // Returns true while this member knows of its removal only from a peer. After a forced recovery,
  // the former members may still have a quorum among themselves, so it then sends no Raft message.
  // A removal in its own log is an ordinary one, whose commit the others may have to learn from it.
  bool IsMuted() const;
  void Send(std::vector<raft::Message> messages);
  // Updates the transport after `change` has been applied.
  void OnConfChange(const raftpb::ConfChange& change);
  // Resynchronizes the set of peers after a snapshot was installed. Apply stage only.
  void OnMembersReplaced();

  bool Receive(raft::Message message) override;
  bool IsRemoved(MemberId id) override;
  peer::DirectoryId OwnDirectory() override { return deps_.directories->own(); }
  bool AdmitsDirectory(MemberId id, peer::DirectoryId directory) override {
    return deps_.directories->Admits(id, directory);
  }
  void OnDirectoryRejected(MemberId id) override { deps_.directories->OnRejectedBy(id); }
  void OnDirectoryAccepted(MemberId id) override { deps_.directories->OnAcceptedBy(id); }
  void OnUnreachable(MemberId id) override;
  void OnProcessEnded(MemberId id) override;
  void OnSnapshotSent(MemberId to, bool ok) override { snapshots_.OnSnapshotSent(to, ok); }
  void OnRemovedFromCluster() override;
  void OnDuplicateMember(MemberId id, const std::string& detail) override;
  void OnDuplicateMemberGone(MemberId id) override;
  StatusOr<std::unique_ptr<peer::SnapshotReceiver>> BeginSnapshot(
      const raft::Message& message) override;
  StatusOr<peer::CheckpointReception> BeginCheckpoint(const peer::CheckpointOffer& offer) override;
  std::vector<MemberInfo> Members() override;
  peer::Versions GetVersions() override;
  peer::SpaceReport GetSpace() override;
  peer::Report GetReport() override { return deps_.report(); }
  std::string GetCompactionSchedule() override { return deps_.compaction_schedule(); }
  void DowngradeEnabled(peer::Completion<bool> done) override;
  void PromoteMember(MemberId id, const std::string& token,
                     peer::Completion<std::vector<MemberInfo>> done) override;
  void HashKv(Revision revision, peer::Completion<peer::HashKvResult> done) override;
  peer::DigestReport GetDigest() override { return deps_.digests->Report(); }
  void RenewLease(LeaseId id, peer::Completion<int64_t> done) override;
  void LeaseTimeToLive(LeaseId id, bool keys, peer::Completion<peer::LeaseTtl> done) override;

 private:
  // Calls `on_removed` once. The removal can be learned, in any order, from the configuration
  // change, a snapshot or a peer.
  void NoteRemoval();
  // Returns kOk if the credential of a forwarded request identifies a user with the root role.
  Error AuthorizeForwarded(const std::string& credential, std::string* username) const;
  void Promote(MemberId id, const std::string& token, const std::string& username,
               peer::Completion<std::vector<MemberInfo>> done);
  // Removes unsupported requests from a forwarded proposal. Returns true if no entry remains.
  static bool DropWhatIsRefused(raft::Message& message);
  bool RemovesLeader(const LogEntry& entry) const;
  void AddPeer(const MemberInfo& member) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  TimePoint Deadline() const { return deps_.clock->Now() + deps_.config->request_timeout(); }

  const Deps deps_;
  std::vector<MemberInfo> remotes_;
  std::atomic<bool> removed_ = false;

  absl::Mutex mutex_;
  std::set<MemberId> known_ ABSL_GUARDED_BY(mutex_);  // The peers added to the transport.

  SnapshotDispatcher snapshots_;
  CheckpointInbox checkpoints_;
};

}  // namespace kvorum::server
