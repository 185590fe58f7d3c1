#include "server/stages/raft_loop.h"

#include <algorithm>
#include <utility>

#include "base/bytes.h"
#include "base/check.h"
#include "base/failpoint/failpoint.h"
#include "base/log/log.h"
#include "base/metrics/metrics.h"
#include "base/strings.h"
#include "server/error_text.h"
#include "server/exit_on_corruption.h"

namespace kvorum::server {
namespace {

metrics::Counter& late_heartbeats_total = metrics::Default().AddCounter(
    "etcd_server_heartbeat_send_failures_total",
    "The total number of leader heartbeat send failures (likely overloaded from slow disk).");
metrics::Gauge& log_memory_bytes = metrics::Default().AddGauge(
    "kvorum_raft_log_memory_bytes", "Bytes of memory used by Raft log entries.");

// A leader sends heartbeats on ticks, so a late tick delays all of them. The cause here is CPU
// starvation rather than the disk, but the message is etcd's, which operators search for.
void WarnOfLateHeartbeats(const raft::RawNode& node, Duration interval, Duration since_last) {
  const Duration expected = 2 * interval;
  if (since_last <= expected || node.role() != raft::Role::kLeader) return;
  for (const auto& [id, progress] : node.GetStatus().progress) {
    if (id == node.id()) continue;
    late_heartbeats_total.Add();
    LOG_WARN(
        "leader failed to send out heartbeat on time; took too long, leader is overloaded likely "
        "from slow disk",
        {"to", HexId(id)}, {"heartbeat-interval", interval}, {"expected-duration", expected},
        {"exceeded-duration", since_last - expected});
  }
}

// Returns true if a follower that responds lacks more than `entries` committed entries.
bool HasLaggingFollower(const raft::RawNode& node, uint64_t entries) {
  return std::ranges::any_of(node.GetStatus().progress, [&](const auto& follower) {
    const raft::tracker::Progress& progress = follower.second;
    return (progress.recent_active() || progress.was_active()) &&
           progress.match() < node.committed() && node.committed() - progress.match() > entries;
  });
}

SharedBytes ReadContext(uint64_t id) { return SharedBytes(BigEndian64(id)); }

// The first sentences of the message are those of etcd's panic.
[[noreturn]] void EndByLostLog(MemberId self, const raft::LostLog& lost) {
  ExitOnLostEntries(
      StrCat("tocommit(", lost.commit.value(), ") is out of range [lastIndex(",
             lost.last_index.value(),
             ")]. Was the raft log corrupted, truncated, or lost? This member has lost entries "
             "that it acknowledged to the leader"),
      {{"local-member-id", HexId(self)}, {"leader-member-id", HexId(lost.leader)}});
}

void LogShedding(Error before, Error reason) {
  if (reason == before) return;
  if (reason == Error::kOk) {
    LOG_INFO("no longer shedding clients");
  } else if (!IsQuarantine(reason)) {  // Quarantine logs its own reason.
    LOG_WARN("shedding clients, because the other members can serve them",
             {"reason", TextOf(reason)});
  }
}

// Disables inline execution while a failpoint is active, so that it stops the loop's own thread.
Wakeup LazyWakeup() { return FAILPOINT_ANY_ON() ? Wakeup::kNow : Wakeup::kMayWait; }

}  // namespace

RaftLoop::RaftLoop(Options options, const Deps& deps, Output output)
    : id_(options.node->id()),
      options_(std::move(options)),
      deps_(deps),
      output_(std::move(output)),
      storage_(*options_.storage),
      node_(*options_.node),
      inbox_(options_.log_bounds.proposal_bytes,
             {.max_items = kMaxInlineEvents,
              .handle =
                  [this](std::vector<Event> events) {
                    const TimePoint due = deps_.read_index->due();
                    Advance(std::move(events), options_.clock->Now(), /*ticked=*/false);
                    // The loop's thread sleeps until the former time.
                    if (deps_.read_index->due() < due) Wake();
                  }}),
      next_tick_(options_.clock->Now() + options_.tick_interval),
      pending_(options_.log_bounds.proposal_bytes, deps.wait_list,
               [this](raft::Message message) { SendOne(std::move(message)); }),
      held_(options_.log_bounds.proposal_bytes, deps.wait_list, &pending_),
      // A low limit on proposals also shortens the generations. Only tests set one.
      filter_(std::min(ProposalFilter::kGenerationBatches,
                       static_cast<size_t>(options_.log_bounds.proposal_bytes) / 512)),
      pause_(options_.election_timeout_ticks * options_.tick_interval, options_.clock->Now()),
      disk_stall_({.election_timeout_ticks = options_.election_timeout_ticks,
                   .tick_interval = options_.tick_interval}),
      retention_(options_.catchup_entries, options_.log_bounds) {
  last_tick_.store(options_.clock->Now().time_since_epoch().count());
  // Apply the retention limits to the entries that were applied before the restart, too.
  const Index applied = node_.applied();
  if (applied >= storage_.FirstIndex()) {
    retention_.Add(*storage_.Entries(storage_.FirstIndex(), applied + 1, raft::Config::kNoLimit));
  }
  TrimLog(applied);
  Publish();
}

// ---- Inputs, from any thread ----

bool RaftLoop::Propose(Proposal proposal) {
  const int64_t cost = CostOf(proposal);
  return inbox_.TryPush(Event(std::move(proposal)), cost, LazyWakeup());
}

bool RaftLoop::ProposeTogether(std::vector<Proposal> proposals) {
  for (Proposal& proposal : proposals) proposal.repeatable = proposals.size() == 1;
  return Run([this, proposals = std::move(proposals)](raft::RawNode&) {
    for (const Proposal& proposal : proposals) held_.Hold(proposal);
  });
}

void RaftLoop::ProposeConfChange(ConfChangeProposal proposal) {
  inbox_.Push(Event(std::move(proposal)), 0);
}

bool RaftLoop::Receive(raft::Message message) {
  const int64_t cost = CostOf(message);
  if (received_bytes_.fetch_add(cost, std::memory_order_relaxed) > kMessageBytes) {
    received_bytes_.fetch_sub(cost, std::memory_order_relaxed);
    return false;
  }
  inbox_.Push(Event(Received{.message = std::move(message), .cost = cost}), 0, LazyWakeup());
  return true;
}

bool RaftLoop::Run(std::function<void(raft::RawNode&)> work) {
  return inbox_.Push(Event(std::move(work)), 0);
}

void RaftLoop::OnSnapshotSent(MemberId to, bool ok) {
  Run([this, to, ok](raft::RawNode& node) {
    const bool last = --snapshots_under_way_[to] <= 0;
    if (last) snapshots_under_way_.erase(to);
    // Raft would attribute the failure of an earlier attempt to the current attempt, and start a
    // second transfer to the same member. The two would keep displacing each other.
    if (ok || last) node.ReportSnapshot(to, ok);
    if (ok) keep_log_until_ = options_.clock->Now() + kSnapshotCatchup;
  });
}

void RaftLoop::OnProcessEnded(MemberId id) {
  Run([this, id](raft::RawNode& node) {
    election_.OnProcessEnded(node, id, options_.clock->Now());
  });
}

// The next tick of DiskStall allows campaigns again.
void RaftLoop::SetAbstains(bool abstains) {
  abstains_.store(abstains);
  if (abstains) node_.SetMayCampaign(false);
}

void RaftLoop::SetFenced(bool fenced) {
  fence_.Set(fenced);
  Run([](raft::RawNode&) {});  // Wakes the loop.
}

void RaftLoop::SetQuarantine(bool rejected, bool outvoted) {
  rejected_.store(rejected);
  fence_.SetOutvoted(outvoted);
}

void RaftLoop::Close() {
  inbox_.Close();
  Step(Wait::kNo);
  FlushDeferred();
}

void RaftLoop::WakeForReads() { inbox_.Push(Event(ReadsWaiting{}), 0); }

void RaftLoop::OnDurable(WalStage::Durable durable) {
  WakeupBatch inline_stages(InlinePolicy::kAny);
  inbox_.Push(Event(std::move(durable)), 0, LazyWakeup());
}

void RaftLoop::OnConfChange(Index index, raftpb::ConfChange change) {
  inbox_.Push(Event(ConfChangeApplied{.index = index, .change = std::move(change)}), 0);
}

void RaftLoop::OnApplied(Index index) {
  if (!waits_for_applied_.load()) {
    applied_.store(index.value());
    if (!waits_for_applied_.load()) return;
  }
  inbox_.Push(Event(Applied{index}), 0);
}

void RaftLoop::OnTermApplied(Term term) {
  Run([this, term](raft::RawNode&) { pending_.OnTermApplied(term); });
}

OwnFacts RaftLoop::facts() const {
  OwnFacts facts = facts_.load();
  facts.knows_leader = leader() != raft::kNone || transferred_.load();
  facts.fenced = fenced();
  facts.rejected = rejected_.load();
  facts.outvoted = fence_.outvoted();
  facts.removed = removed_.load();
  facts.disk_full = output_.disk_full();
  return facts;
}

Duration RaftLoop::LeaderWait() const {
  const TimePoint until = led_at_.load(std::memory_order_relaxed) +
                          2 * options_.election_timeout_ticks * options_.tick_interval;
  const TimePoint now = options_.clock->Now();
  return now < until && !fenced() ? until - now : Duration::zero();
}

std::optional<Index> RaftLoop::sole_voter_read_point() const {
  const uint64_t point = read_point_.load(std::memory_order_acquire);
  return point == 0 || removed_.load() ? std::nullopt : std::optional(Index(point));
}

// ---- The loop -----------------------------------------------------------------------------------

bool RaftLoop::Step(Wait wait) {
  // The first step does not block, because the node has output from startup.
  const bool block = wait == Wait::kYes && std::exchange(stepped_, true);
  std::vector<Event> events =
      block ? inbox_.PopAll(std::min({next_tick_, election_.due(), deps_.read_index->due()}))
            : inbox_.TryPopAll();
  const TimePoint now = options_.clock->Now();
  // This thread writes small messages to the peers itself, unless a failpoint may stop it first.
  std::optional<WakeupBatch> sends;
  if (LazyWakeup() == Wakeup::kMayWait) sends.emplace();
  return Advance(std::move(events), now, TickIfDue(now));
}

bool RaftLoop::Advance(std::vector<Event> events, TimePoint now, bool ticked) {
  const bool applied = CheckApplied();
  const bool due = ticked || now >= election_.due() || now >= deps_.read_index->due();
  if (events.empty() && !due && !applied && !node_.HasReady()) return false;
  if (was_leader_) led_at_.store(now, std::memory_order_relaxed);
  LimitGap();
  node_.SetCounts(Counts());
  node_.SetAnnounces(commit_delay_.NetworkDominates(echoes_.round_trip(), now));
  CheckForPause(now);  // Before the events, which include forwarded proposals.
  for (Event& event : events) std::visit([this](auto& e) { Handle(e); }, event);
  echoes_.Collect(node_, now);
  commit_delay_.Observe(node_, now);
  if (ticked) CheckDisks();  // After the events, which report completed writes.
  if (abstains()) node_.SetMayCampaign(false);
  CampaignIfSoleVoter();
  fence_.Enforce(node_, output_.successor);  // After the disk policies, which may allow campaigns.
  election_.Step(node_, now, [this] { return OwnTurn(); });
  held_.GiveUpDeposed(node_);  // After the events, because one may have deposed this leader.
  ProposeHeld();
  RequestReadIndex(now);
  while (true) {
    while (node_.HasReady()) HandleReady(node_.TakeReady());
    waits_for_applied_.store(WaitsForApplied());
    if (!CheckApplied()) break;
    ProposeHeld();
  }
  Publish();
  return true;
}

bool RaftLoop::CheckApplied() {
  Applied applied{Index(applied_.load())};
  if (applied.index <= noted_applied_) return false;
  Handle(applied);
  return true;
}

// Returns true if apply progress would unblock something: a membership change, committed entries
// that exceed the limit for the apply stage, or held proposals.
bool RaftLoop::WaitsForApplied() const {
  return conf_change_under_way_ != Index(0) || !held_.empty() || ApplyIsBehind();
}

// Returns true if there are entries that wait only for the apply stage.
bool RaftLoop::ApplyIsBehind() const {
  return std::max(handed_out_, node_.applied()) < node_.appliable_index();
}

bool RaftLoop::TickIfDue(TimePoint now) {
  if (now < next_tick_) return false;
  WarnOfLateHeartbeats(node_, options_.tick_interval, now - last_tick());
  last_tick_.store(now.time_since_epoch().count());
  // Ticks missed while the loop was not running are skipped, because it handled no messages either.
  next_tick_ += options_.tick_interval;
  if (next_tick_ <= now) next_tick_ = now + options_.tick_interval;
  // After a long transfer, the recipient may need longer than kSnapshotCatchup for the entries that
  // were written meanwhile. Discarding them would start the next transfer.
  if (now < keep_log_until_ && HasLaggingFollower(node_, options_.catchup_entries)) {
    keep_log_until_ = now + kSnapshotCatchup;
  }
  echoes_.BeforeTick(node_, now);
  node_.Tick();
  FlushDeferred();
  held_.Expire(now);  // Before the wait list, whose error would leave the outcome open.
  deps_.wait_list->Expire(now, output_.timeout_reason);
  pending_.Tick(node_);
  deps_.read_index->Expire(now);
  return true;
}

void RaftLoop::CheckDisks() {
  if (const Conditions* const conditions = deps_.conditions) {
    wal_stalled_ = conditions->Has(ConditionType::kDiskStalled, "wal");
    backend_stalled_ = !wal_stalled_ && conditions->HasAny(ConditionType::kDiskStalled);
  }
  disk_stall_.Tick(node_, wal_stalled_, output_.successor);
  disk_full_.Tick(node_, output_.disk_full(), output_.successor);
  backend_stall_.Tick(node_, backend_stalled_, output_.successor);
  UpdateFacts();
}

void RaftLoop::UpdateFacts() {
  OwnFacts now = facts();
  now.wal_stalled = disk_stall_.BlocksRaft();
  now.backend_stalled = backend_stalled_;
  now.data_stalled = (wal_stalled_ || backend_stalled_) &&
                     deps_.conditions->Has(ConditionType::kDiskStalled, "data");
  now.space_low = output_.space_low();
  now = apply_stall_.Tick(node_, now, output_.voter_serves);
  const auto abandons_writes = [](const OwnFacts& facts) {
    const Error refusal = WaitRefusal(facts);
    return IsQuarantine(refusal) || (facts.others_serve && !facts.removed && refusal != Error::kOk);
  };
  const OwnFacts before = facts_.exchange(now);
  // The other members may have applied these writes, so the error must leave the outcome open.
  if (abandons_writes(now) && !abandons_writes(before)) deps_.wait_list->FailAll(Error::kTimeout);
  LogShedding(SheddingReason(before), SheddingReason(now));
  if (apply_stall_.WantsProbe() && node_.leader() != raft::kNone && node_.leader() != id_) {
    const uint64_t id = deps_.request_ids->Next();
    apply_stall_.OnProbe(id);
    node_.ReadIndex(ReadContext(id));
  }
}

// The WAL of a fenced member may fail, and its backend must then still be able to flush.
void RaftLoop::LimitGap() {
  if (output_.max_gap_bytes) node_.SetMaxUnstableBytes(fenced() ? 0 : output_.max_gap_bytes());
}

// Returns true unless this member withholds its votes or acknowledgements, or may have to.
bool RaftLoop::Counts() const {
  return !fenced() && !fence_.outvoted() && !abstains() && !rejected_.load() && !removed_.load() &&
         !disk_stall_.BlocksRaft();
}

// A single voter campaigns immediately instead of waiting for an election timeout.
void RaftLoop::CampaignIfSoleVoter() {
  if (node_.leader() != raft::kNone || node_.role() != raft::Role::kFollower) return;
  const raftpb::ConfState state = node_.conf_state();
  const bool alone = state.voters_size() == 1 && state.voters_outgoing_size() == 0 &&
                     MemberId(state.voters(0)) == id_;
  if (alone) node_.Campaign();
}

EarlyElection::Turn RaftLoop::OwnTurn() const {
  using Turn = EarlyElection::Turn;
  const OwnFacts own = facts();
  if (abstains() || own.fenced || own.outvoted || own.removed || disk_stall_.stalled()) {
    return Turn::kNever;
  }
  const bool fit = AcceptsLeadership(own) && !own.space_low && !own.blocked;
  return fit && !output_.avoids_leadership() ? Turn::kInOrder : Turn::kLast;
}

void RaftLoop::CheckForPause(TimePoint now) {
  if (!pause_.Detect(node_, now)) return;
  const uint64_t id = deps_.request_ids->Next();
  pause_.AwaitRound(id);
  node_.ReadIndex(ReadContext(id));
}

// Returns false if the message should be dropped, which Raft treats like network loss.
bool RaftLoop::Takes(const raft::Message& message) const {
  if (message.type == raft::MessageType::kTimeoutNow) return AcceptsLeadership(facts());
  if (message.type == raft::MessageType::kVote || message.type == raft::MessageType::kPreVote) {
    return !abstains();
  }
  if (message.type == raft::MessageType::kPreVoteResp) {
    return message.reject || !election_.Yields(options_.clock->Now());
  }
  return message.type != raft::MessageType::kApp || message.entries.empty() || !LogIsOverLimit();
}

// Returns false if `message` is not for Raft: a duplicate proposal, a loss query or its response.
bool RaftLoop::PassesFilter(const raft::Message& message) {
  if (!ProposalFilter::IsLossQuery(message)) {
    return !ProposalFilter::IsLossReport(message) && filter_.Admits(node_, message);
  }
  if (auto report = filter_.ReportLosses(node_, message)) SendOne(*std::move(report));
  return false;
}

bool RaftLoop::LogIsOverLimit() const {
  // The leader's flow control counts acknowledged entries, not applied ones, so limit the memory
  // here. Do so only while there are entries to apply: otherwise this member may need the next
  // append to learn the commit index.
  const LogBounds& bounds = options_.log_bounds;
  return ApplyIsBehind() &&
         storage_.memory_bytes() > bounds.memory_bytes + bounds.uncommitted_bytes;
}

void RaftLoop::Handle(Received& received) {
  received_bytes_.fetch_sub(received.cost, std::memory_order_relaxed);
  pending_.OnMessage(node_, received.message);
  if (!fence_.Accepts(received.message) || !Takes(received.message)) return;
  if (!PassesFilter(received.message)) return;
  if (received.message.type == raft::MessageType::kProp && AwaitsLeader()) {
    // Raft would drop the proposal, and its client would wait until it times out. Allow one
    // election timeout for a transfer and another for the election.
    const Duration timeout = 2 * options_.election_timeout_ticks * options_.tick_interval;
    held_.Hold(ForwardedProposal{.message = std::move(received.message),
                                 .deadline = options_.clock->Now() + timeout});
    return;
  }
  using Type = raft::MessageType;
  const Type type = received.message.type;
  const MemberId from = received.message.from;
  const Term term = received.message.term;
  if (type == Type::kPreVote) election_.OnPreVote(node_, received.message, options_.clock->Now());
  node_.Step(std::move(received.message));
  if ((type == Type::kApp || type == Type::kHeartbeat || type == Type::kSnap) &&
      from == node_.leader() && term == node_.term()) {
    const TimePoint now = options_.clock->Now();
    led_at_.store(now, std::memory_order_relaxed);
    election_.OnLeaderMessage(node_, now);
  }
  if (const std::optional<raft::LostLog>& lost = node_.lost_log()) {
    output_.on_lost_log(node_);
    EndByLostLog(node_.id(), *lost);
  }
}

void RaftLoop::Handle(WalStage::Durable& durable) {
  FAILPOINT(raftAfterSave);
  disk_stall_.Finished(durable.acks.size());
  if (!durable.committed.empty()) disk_stall_.CommitSyncFinished();
  if (!durable.committed.empty()) output_.apply(std::move(durable.committed));
  for (raft::SnapshotPtr& snapshot : durable.snapshots) output_.install(std::move(snapshot));
  if (!durable.snapshots.empty()) FAILPOINT(raftBeforeApplySnap);
  const bool had_gap = noted_applied_ > storage_.LastIndex();
  for (raft::AppendAck& ack : durable.acks) node_.OnAppended(std::move(ack));
  if (had_gap) TrimLog(noted_applied_);
  if (!durable.snapshots.empty()) FAILPOINT(raftAfterApplySnap);
  SendDurable(std::move(durable.messages));
}

namespace {

// Returns true if `later` makes `earlier` redundant: both are append responses of the same kind.
bool Replaces(const raft::Message& later, const raft::Message& earlier) {
  return later.type == raft::MessageType::kAppResp && earlier.type == later.type &&
         earlier.to == later.to && earlier.term == later.term && earlier.reject == later.reject &&
         earlier.index <= later.index;
}

}  // namespace

void RaftLoop::SendDurable(std::vector<raft::Message> messages) {
  if (!was_leader_) FAILPOINT(raftBeforeFollowerSend);
  if (conf_change_under_way_ == Index(0)) return Send(std::move(messages));
  // A full disk can block the change for days while the leader probes at every heartbeat, so
  // redundant responses are dropped.
  std::vector<raft::Message>& held = messages_held_back_;
  for (raft::Message& message : messages) {
    if (!held.empty() && Replaces(message, held.back())) held.pop_back();
    held.push_back(std::move(message));
  }
}

void RaftLoop::Handle(ConfChangeApplied& applied) {
  node_.ApplyConfChange(applied.index, applied.change);
  Publish();
}

void RaftLoop::Handle(Applied& applied) {
  if (applied.index <= noted_applied_) return;  // A later index was already read from applied_.
  noted_applied_ = applied.index;
  node_.OnApplied(applied.index);
  if (conf_change_under_way_ <= applied.index) {
    conf_change_under_way_ = Index(0);
    Send(std::exchange(messages_held_back_, {}));
  }
  TrimLog(applied.index);
}

bool RaftLoop::AwaitsLeader() const {
  return node_.leader() == raft::kNone || node_.transferee() != raft::kNone || pause_.Holds(node_);
}

// Held proposals wait for a leader (the new one during a transfer, a confirmed one after a pause),
// and until the WAL and the followers have caught up. They are delayed, not dropped.
bool RaftLoop::MayPropose() const {
  if (AwaitsLeader() || output_.log_congested()) return false;
  const uint64_t uncommitted = node_.uncommitted_bytes();
  return uncommitted == 0 || uncommitted + static_cast<uint64_t>(held_.bytes()) <=
                                 options_.log_bounds.uncommitted_bytes;
}

void RaftLoop::ProposeHeld() {
  // A lost write is taken as late as possible, because its client may go away meanwhile.
  if (!AwaitsLeader()) held_.HoldLost();
  if (held_.empty()) return;
  const bool waited = std::exchange(held_waits_, !MayPropose());
  if (held_waits_) return;
  if (waited) held_.GiveUpCancelled();
  held_.Expire(options_.clock->Now());  // The loop may have stalled since the last tick.
  held_.ProposeTo(node_);
}

void RaftLoop::RequestReadIndex(TimePoint now) {
  OwnFacts known = facts_.load();
  known.rejected = rejected_.load();
  known.outvoted = fence_.outvoted();
  if (const Error refusal = WaitRefusal(known); refusal != Error::kOk) {
    deps_.read_index->OnApplyStalled(refusal);
  }
  const uint64_t id = deps_.request_ids->Next();
  if (deps_.read_index->StartRound(now, id, std::exchange(retry_reads_, false))) {
    node_.SetCounts(Counts());  // The read may have arrived after a fence, and during this step.
    node_.ReadIndex(ReadContext(id), raft::ReadProof::kWithSelf);
  }
}

// ---- Outputs ----

void RaftLoop::HandleReady(raft::Ready ready) {
  // Publish before sending, so that a local read cannot miss a commit that a peer has learned of.
  Publish();
  if (ready.snapshot) pending_.OnSnapshot();
  if (ready.soft_state) OnSoftState(*ready.soft_state);
  for (const raft::ReadState& state : ready.read_states) {
    if (state.context.size() != sizeof(uint64_t)) continue;  // A peer has made it up.
    const uint64_t id = ReadBigEndian64(state.context.view());
    if (pause_.Confirm(id)) {
      ProposeHeld();
    } else if (!apply_stall_.OnResponse(id, state.index)) {
      deps_.read_index->OnResponse(options_.clock->Now(), id, state.index);
    }
  }
  // A completed round lets the next one start, for the reads that arrived meanwhile.
  if (!ready.read_states.empty()) RequestReadIndex(options_.clock->Now());
  if (was_leader_) FAILPOINT(raftBeforeLeaderSend);
  Send(std::move(ready.messages));
  for (raft::LogRead& read : ready.log_reads) output_.read_log(read);
  FAILPOINT(raftBeforeSave);
  if (ready.needs_append) WriteReady(ready);
  if (!ready.committed_entries.empty()) HandOutCommitted(std::move(ready.committed_entries));
  FAILPOINT(raftBeforeAdvance);
}

void RaftLoop::WriteReady(raft::Ready& ready) {
  if (ready.snapshot) {
    FlushDeferred();
    deferred_.snapshot = std::move(ready.snapshot);
  }
  if (ready.hard_state) deferred_.hard_state = ready.hard_state;
  deferred_.acks.push_back(std::move(ready.append_ack));
  if (LogTimeline* const timeline = deps_.wait_list->timeline();
      timeline != nullptr && !ready.entries.empty()) {
    timeline->OnLogged(ready.entries.back().index, options_.clock->Now());
  }
  DropRepeatedAcks(ready);
  deferred_.entries = std::move(ready.entries);
  if (PromisesNothingNew(ready)) {
    SendDurable(std::move(ready.messages_after_append));
    return;
  }
  deferred_.messages = std::move(ready.messages_after_append);
  if (ready.commit_only) return;
  FlushDeferred();
  disk_stall_.MarkAwaited();
}

// The leader sends an empty append for each new commit index, and learns nothing from the response.
// If the earlier response was lost, the leader repeats the append after the next heartbeat. That
// append does not advance the commit index, and so it gets a response.
void RaftLoop::DropRepeatedAcks(raft::Ready& ready) {
  const bool only_commits = ready.hard_state.has_value() && !ready.must_sync;
  const size_t dropped = std::erase_if(ready.messages_after_append, [&](const auto& message) {
    if (message.type != raft::MessageType::kAppResp || message.reject) return false;
    const raft::EntryId ack = {.term = message.term, .index = message.index};
    return std::exchange(last_ack_, ack) == ack && only_commits;
  });
  if (dropped > 0 && ready.messages_after_append.empty()) ready.commit_only = true;
}

// Returns true if a follower's responses refer only to durable state, as for a repeated
// append. Sending them through the WAL stage would cost two wakeups and a write.
bool RaftLoop::PromisesNothingNew(const raft::Ready& ready) const {
  return !ready.must_sync && !disk_stall_.writing() && node_.role() == raft::Role::kFollower;
}

void RaftLoop::FlushDeferred() {
  if (deferred_.acks.empty()) return;
  disk_stall_.Begun(deferred_.acks.size());
  output_.append(std::exchange(deferred_, {}));
}

void RaftLoop::OnSoftState(const raft::SoftState& state) {
  const MemberId old_leader = leader();
  leader_.store(state.leader.value(), std::memory_order_release);
  if (state.leader != raft::kNone && state.leader != old_leader) {
    leader_changes_total.Add();
    deps_.read_index->OnLeaderChange();
    RequestReadIndex(options_.clock->Now());
  }
  const bool leads = state.role == raft::Role::kLeader;
  if (leads != was_leader_) output_.on_leadership(leads);
  was_leader_ = leads;
}

void RaftLoop::HandOutCommitted(std::vector<LogEntry> entries) {
  for (const LogEntry& entry : entries) {
    if (raft::IsConfChange(entry)) conf_change_under_way_ = entry.index;
    // A leader can serve ReadIndex requests only after committing the first entry of its term.
    if (entry.data.empty() && entry.term == node_.term()) retry_reads_ = true;
  }
  retention_.Add(entries);
  if (retry_reads_) RequestReadIndex(options_.clock->Now());
  handed_out_ = entries.back().index;
  if (LogTimeline* const timeline = deps_.wait_list->timeline()) {
    timeline->OnCommitted(handed_out_, options_.clock->Now());
  }
  // Set the flag before the apply stage can report the change.
  if (conf_change_under_way_ != Index(0)) waits_for_applied_.store(true);
  if (conf_change_under_way_ < entries.front().index) return output_.apply(std::move(entries));
  // A membership change waits until its commit index is durable, or a power loss would bring back
  // the former members and their quorum. Raft delivers no later entries meanwhile (rules 6 and 7).
  FlushDeferred();
  disk_stall_.CommitSyncBegun();
  output_.append({.committed = std::move(entries)});
}

// Compacts and evicts applied entries. A follower receives a snapshot if it needs compacted
// entries, or evicted entries that cannot be read from the WAL.
void RaftLoop::TrimLog(Index applied) {
  // Storage has only synced entries. The gap holds no membership change, so the ConfState is valid.
  applied = std::min(applied, storage_.LastIndex());
  const bool sending = !snapshots_under_way_.empty() || options_.clock->Now() < keep_log_until_;
  const bool alone = node_.config().IsSingleton() && node_.config().learners.empty();
  // A follower that becomes the leader reads from the WAL for members that are far behind.
  const Index replicated = node_.ReplicatedToAll().value_or(applied);
  const LogRetention::Ends ends =
      alone ? retention_.AloneAt(applied) : retention_.At(applied, sending, replicated);
  const bool forget = ends.forgotten >= storage_.FirstIndex() + options_.compact_every;
  const bool evict = ends.evicted >= storage_.FirstInMemory();
  // Skip this if a newer snapshot has arrived from the leader.
  if ((forget || evict) && applied > storage_.CurrentSnapshot()->metadata.index) {
    CHECK_OK(storage_.CreateSnapshot(applied, node_.conf_state(), SharedBytes()));
    storage_.Evict(ends.evicted + 1);
    if (forget) CHECK_OK(storage_.Compact(ends.forgotten));
    retention_.Forget(storage_.FirstIndex() - 1);
  }
  first_index_.store(storage_.FirstIndex().value(), std::memory_order_relaxed);
}

void RaftLoop::Send(std::vector<raft::Message> messages) {
  // A follower that cannot acknowledge entries must not count towards the leader's quorum check, or
  // a leader that can commit nothing would appear healthy. etcd's followers fall silent too.
  if (disk_stall_.BlocksRaft() || (backend_stalled_ && LogIsOverLimit())) {
    std::erase_if(messages, [](const raft::Message& message) {
      return message.type == raft::MessageType::kHeartbeatResp;
    });
  }
  for (raft::Message& message : messages) {
    if (message.type == raft::MessageType::kSnap) ++snapshots_under_way_[message.to];
    filter_.Announce(message);
  }
  fence_.Filter(&messages, facts_.load().ahead);
  if (!messages.empty()) output_.send(std::move(messages));
}

void RaftLoop::SendOne(raft::Message message) {
  std::vector<raft::Message> messages;
  messages.push_back(std::move(message));
  Send(std::move(messages));
}

void RaftLoop::Publish() {
  log_memory_bytes.Set(static_cast<int64_t>(storage_.memory_bytes()));
  transferred_.store(node_.TermBeganByTransfer(), std::memory_order_relaxed);
  term_.store(node_.term().value(), std::memory_order_release);
  committed_.store(node_.committed().value(), std::memory_order_release);
  read_point_.store(ReadPoint().value(), std::memory_order_release);
}

// In a single-member cluster only this member acknowledges writes, and only after applying them. A
// read therefore need not wait for writes in flight, except for those committed while there were
// still other members, which may have acknowledged them.
Index RaftLoop::ReadPoint() {
  const Index committed = node_.SoleVoterReadIndex().value_or(Index(0));
  if (committed == Index(0) || !node_.config().learners.empty()) {
    alone_since_ = Index(0);
    return committed;
  }
  if (alone_since_ == Index(0)) alone_since_ = committed;
  return alone_since_;
}

}  // namespace kvorum::server
