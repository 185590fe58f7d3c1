#include "server/takeover/takeover_plan.h"

#include <algorithm>
#include <memory>
#include <span>
#include <string_view>
#include <utility>

#include "base/go/go_quote.h"
#include "base/strings.h"
#include "mvcc/boltfile/import.h"
#include "server/auth/auth_store.h"
#include "server/auth/older_checks.h"
#include "server/lenient_protobuf.h"
#include "server/membership/membership.h"
#include "server/membership/v2_store.h"
#include "server/takeover/bolt_backend.h"
#include "server/takeover/etcd_directory.h"
#include "server/takeover/member_history.h"
#include "server/takeover/unapplied_entries.h"
#include "wal/snap/snapshotter.h"
#include "wal/wal.h"

namespace kvorum::server {
namespace {

constexpr Duration kPeerVersionTimeout = std::chrono::seconds(1);
constexpr int64_t kEtcd35MaxLearners = 1;  // It is configurable only from etcd 3.6 on.

class TakeoverPlanner {
 public:
  TakeoverPlanner(Env& env, const DataPaths& paths, const TakeoverOptions& options)
      : env_(env), paths_(paths), options_(options) {}

  StatusOr<TakeoverPlan> Run() && {
    const std::string path = paths_.etcd_database();
    ASSIGN_OR_RETURN(const auto head, mvcc::boltfile::ReadDatabaseSummary(env_, path));
    ASSIGN_OR_RETURN(plan_.release, CheckRelease(head, path));
    applied_ = head.position.index;
    applied_conf_state_ = head.position.conf_state.value_or("");
    // These are read together, because a running etcd soon reuses the pages.
    ASSIGN_OR_RETURN(const std::unique_ptr<mvcc::Backend> database, OpenBoltBackend(env_, path));
    ASSIGN_OR_RETURN(auto tokens, TokenProvider::New("", Duration::zero(), &SystemClock()));
    AuthStore auth(std::move(tokens));
    RETURN_IF_ERROR(auth.Load(*database), path);
    plan_.usage = UsageOf(auth);
    Membership stored((MemberId()));
    RETURN_IF_ERROR(stored.Load(*database), path);

    ASSIGN_OR_RETURN(const auto records, wal::ValidSnapshotEntries(env_, paths_.wal));
    start_ = wal::FurthestSnapshot(records);
    const auto needed = [this](const LogEntry& entry) {
      return entry.index > applied_ || ParseV2Request(entry.data.view()) ||
             MemberHistory::Needs(entry);
    };
    ASSIGN_OR_RETURN(log_, wal::ReadLog(env_, paths_.wal, start_, needed));
    RETURN_IF_ERROR(HasV2Store() ? ReplayV2Store() : ReplayStoredMembers(stored.Table()));
    if (!options_.running) {
      ASSIGN_OR_RETURN(const std::optional<AmbiguousEntry> entry,
                       FindAmbiguousEntry(plan_.release, *database, auth, Unapplied()));
      if (entry) AddAmbiguous(entry->index, entry->reason);
    }
    return std::move(plan_);
  }

 private:
  bool HasV2Store() const { return plan_.release < Release{.major = 3, .minor = 6}; }

  size_t AppliedCount() const {
    if (applied_ <= start_.index) return 0;
    return std::min<size_t>(applied_ - start_.index, log_.entries.size());
  }
  std::span<const LogEntry> Unapplied() const {
    return std::span<const LogEntry>(log_.entries).subspan(AppliedCount());
  }

  void AddAmbiguous(Index index, std::string_view reason) {
    plan_.obstacles.push_back(StrCat("kvorum and etcd may apply WAL entry ", index.value(),
                                     " differently, because etcd ", plan_.release.minor_text(),
                                     ", at least in some patch releases, ", reason, ". ",
                                     kLetEtcdSnapshot));
  }

  Status ReplayStoredMembers(MemberTable table) {
    table.max_learners = options_.max_learners;
    MemberHistory history(std::move(table));
    return ReplayUnapplied(history);
  }

  Status ReplayV2Store() {
    V2Store store;
    raftpb::ConfState state;
    if (start_.index > Index(0)) {
      const std::string path =
          JoinPath(paths_.snap, wal::snap::SnapName(start_.term, start_.index));
      const StatusOr<raftpb::Snapshot> snapshot = wal::snap::ReadSnapFile(env_, path);
      if (absl::IsNotFound(snapshot.status()) || absl::IsDataLoss(snapshot.status())) {
        plan_.obstacles.push_back(StrCat(path, " holds the member list, but cannot be read: ",
                                         ToStd(snapshot.status().message()), ". ",
                                         kLetEtcdSnapshot));
        return absl::OkStatus();
      }
      RETURN_IF_ERROR(snapshot.status());
      ASSIGN_OR_RETURN(store, ParseV2Store(snapshot->data()));
      state = snapshot->metadata().conf_state();
    }
    CheckV2Data(std::move(store.data));
    ASSIGN_OR_RETURN(store.table.max_learners, PastLearnerLimit(store.table, state));
    MemberHistory history(std::move(store.table));
    RETURN_IF_ERROR(history.Align(state));
    for (const LogEntry& entry : std::span(log_.entries).first(AppliedCount())) {
      RETURN_IF_ERROR(ReplayEntry(entry, history));
    }
    plan_.members = history.table();
    return ReplayUnapplied(history);
  }

  // Returns the learner limit with which the entries after the snapshot were applied. That is
  // etcd's, unless the result contradicts the bbolt file: kvorum also runs at cluster version 3.5.
  StatusOr<int64_t> PastLearnerLimit(MemberTable table, const raftpb::ConfState& state) const {
    if (options_.max_learners == kEtcd35MaxLearners || applied_conf_state_.empty()) {
      return kEtcd35MaxLearners;
    }
    ASSIGN_OR_RETURN(const raftpb::ConfState stored, ParseConfStateJson(applied_conf_state_));
    table.max_learners = kEtcd35MaxLearners;
    MemberHistory history(std::move(table));
    RETURN_IF_ERROR(history.Align(state));
    for (const LogEntry& entry : std::span(log_.entries).first(AppliedCount())) {
      RETURN_IF_ERROR(history.Apply(entry).status());
    }
    const raftpb::ConfState replayed = history.table().conf_state();
    const bool agrees = EncodeConfStateJson(replayed) == EncodeConfStateJson(stored);
    return agrees ? kEtcd35MaxLearners : options_.max_learners;
  }

  Status ReplayUnapplied(MemberHistory& history) {
    for (const LogEntry& entry : Unapplied()) {
      if (DependsOnLearnerLimit(entry, history.table())) {
        AddAmbiguous(entry.index, "permits only one learner, unlike kvorum's --max-learners");
      }
      RETURN_IF_ERROR(ReplayEntry(entry, history));
    }
    for (const auto& [id, member] : history.table().members) {
      if (id != log_.metadata.node) plan_.peers.push_back(member);
    }
    return absl::OkStatus();
  }

  // Returns true if the entry has different results with etcd's learner limit and with kvorum's.
  bool DependsOnLearnerLimit(const LogEntry& entry, const MemberTable& etcd_table) const {
    raftpb::ConfChange change;
    if (entry.type != EntryType::kConfChange || !ParseLeniently(entry.data.view(), &change)) {
      return false;
    }
    const StatusOr<ConfChangeContext> context = ContextOf(change);
    if (!context.ok()) return false;
    MemberTable own_table = etcd_table;
    own_table.max_learners = options_.max_learners;
    return own_table.Refusal(change, *context) != etcd_table.Refusal(change, *context);
  }

  Status ReplayEntry(const LogEntry& entry, MemberHistory& history) {
    using Outcome = MemberHistory::Outcome;
    ASSIGN_OR_RETURN(const Outcome outcome, history.Apply(entry));
    const bool differs = outcome == Outcome::kAmbiguous ||
                         (outcome == Outcome::kLearnerUpdated && entry.index > applied_);
    if (differs && HasDifference(plan_.release, ReleaseDifference::kLearnerUpdate)) {
      AddAmbiguous(entry.index, Explain(ReleaseDifference::kLearnerUpdate));
    }
    return absl::OkStatus();
  }

  // An entry that is not known to be committed may add data, but may not remove any.
  void CheckV2Data(V2Data data) {
    const Index committed = std::max(applied_, log_.hard_state.commit);
    for (const LogEntry& entry : log_.entries) {
      if (entry.type != EntryType::kNormal) continue;
      const std::optional<V2Request> request = ParseV2Request(entry.data.view());
      if (!request) continue;
      const bool removes = request->method == "DELETE" || request->method == "SYNC";
      if (!removes || options_.running || entry.index <= committed) data.Apply(*request);
    }
    if (data.empty()) return;
    plan_.obstacles.push_back(StrCat("the member has ", data.Describe(), ". ", kV2DataRemedy,
                                     ". See docs/migrate.md#delete-v2-data, also if the data is "
                                     "already deleted"));
  }

  Env& env_;
  const DataPaths& paths_;
  const TakeoverOptions options_;
  Index applied_;                   // The consistent index of the bbolt file.
  std::string applied_conf_state_;  // In JSON. etcd 3.4 does not store it.
  wal::WalSnapshot start_;
  wal::Replay log_;
  TakeoverPlan plan_;
};

}  // namespace

StatusOr<TakeoverPlan> PlanTakeover(Env& env, const DataPaths& paths,
                                    const TakeoverOptions& options) {
  return TakeoverPlanner(env, paths, options).Run();
}

void CheckRunningPeers(const QueryPeerVersion& query, TakeoverPlan* plan) {
  for (const MemberInfo& peer : plan->peers) {
    const StatusOr<std::string> version = query(peer.peer_urls, kPeerVersionTimeout);
    const std::optional<Release> release = ParseServerVersion(version.value_or(""));
    if (!release) continue;
    std::optional<std::string> reason = RefuseRelease(*release);
    if (!reason) reason = ForeseeDifference(*release, plan->usage);
    if (!reason) continue;
    plan->obstacles.push_back(StrCat("member ", GoQuote(peer.name), " (", HexId(peer.id),
                                     ") is running etcd ", release->text(), ": ", *reason));
  }
}

}  // namespace kvorum::server
