#include "cmd/kvorumutl/database/salvage_wal.h"

#include <algorithm>
#include <deque>
#include <map>
#include <utility>

#include "base/bytes.h"
#include "base/strings.h"
#include "cmd/kvorumutl/database/bad_sector_env.h"
#include "server/lenient_protobuf.h"
#include "wal/replay.h"
#include "wal/segment.h"
#include "wal/segment_tail.h"
#include "wal/sync_mark.h"

namespace kvorum::utl {
namespace {

// Maps the offset of each frame that has the form of a sync mark to the key that it implies.
StatusOr<std::map<uint64_t, uint64_t>> FindSyncMarks(const wal::DecoderInput& segment) {
  constexpr uint64_t kWindowBytes = 1 << 20;
  std::string buffer(kWindowBytes + wal::kMaxSyncMarkFrameBytes, '\0');
  std::map<uint64_t, uint64_t> marks;
  for (uint64_t offset = 0; offset < segment.size; offset += kWindowBytes) {
    ASSIGN_OR_RETURN(const size_t read, segment.file->ReadAt(offset, buffer));
    for (size_t at = 0; at < read; at += wal::kFrameWordBytes) {
      const auto mark = wal::ParseSyncMark({buffer.data() + at, read - at});
      if (mark) marks[offset + at] = wal::SyncMarkValue(*mark, offset + at);
    }
  }
  if (marks.empty()) return marks;
  // If the record at offset 0 is lost, the first mark may be part of a client's value. Its key
  // then counts only if the last mark confirms it.
  const auto [first, key] = *marks.begin();
  if (first > 0 && (marks.size() == 1 || marks.rbegin()->second != key)) marks.clear();
  std::erase_if(marks, [key = key](const auto& mark) { return mark.second != key; });
  return marks;
}

class WalSalvage {
 public:
  // With `apply` false, it only examines the entries after the replica's index.
  WalSalvage(Env& env, const std::string& dir, bool apply, backup::Replica& replica)
      : env_(env), dir_(dir), replica_(replica), apply_(apply) {}

  StatusOr<SalvagedWal> Run() && {
    StatusOr<std::vector<wal::SegmentName>> names = wal::ListSegments(env_, dir_);
    if (absl::IsNotFound(names.status())) {
      return SalvagedWal{.damage = {WithContext(names.status(), dir_)},
                         .end_lost = true,
                         .auth_unknown = Index(UINT64_MAX)};
    }
    RETURN_IF_ERROR(names.status());
    for (const wal::SegmentName& name : wal::SelectSegments(*names, start_).value_or(*names)) {
      RETURN_IF_ERROR(ReadSegment(name));
    }
    FinishPending();
    RETURN_IF_ERROR(failure_);
    if (result_.committed > last_read_) result_.auth_unknown = result_.committed;
    if (result_.auth_unknown < auth_confirmed_) result_.auth_unknown = Index(0);
    if (lacks_successor_) {
      result_.damage.push_back(absl::DataLossError(
          StrCat("the last segment in ", dir_,
                 " is full, so the next one is missing. Nothing is lost if the server was killed "
                 "just before it created that segment; before a salvage, start and stop it on a "
                 "copy of the directory")));
    }
    result_.end_lost |= result_.last < replica_.index() || lacks_successor_;
    if (result_.end_lost) result_.auth_unknown = Index(UINT64_MAX);
    return std::move(result_);
  }

 private:
  Status ReadSegment(const wal::SegmentName& name) {
    ASSIGN_OR_RETURN(const auto files,
                     wal::OpenSegments(env_, dir_, {name}, wal::SegmentAccess::kRead));
    ASSIGN_OR_RETURN(const auto inputs, wal::DecoderInputs(files));
    const wal::DecoderInput& segment = inputs.front();
    const size_t damaged_before = result_.damage.size();
    lacks_successor_ = false;
    std::map<uint64_t, uint64_t> marks;
    uint64_t offset = 0;
    do {
      wal::Decoder decoder(inputs);
      decoder.Seek(offset, crc_);
      Status damage = ReadRecords(decoder, /*expects_metadata=*/offset == 0);
      RETURN_IF_ERROR(failure_);
      offset = decoder.valid_bytes();
      if (damage.ok() || wal::IsUnexpectedEof(damage)) {
        damage = offset == 0 ? absl::DataLossError("wal: no metadata record")
                             : CheckTail(segment, offset);
      }
      if (damage.ok()) {
        crc_ = decoder.crc();
        lacks_successor_ = offset == segment.size && offset >= wal::kSegmentBytes;
        break;
      }
      if (result_.damage.size() == damaged_before) {
        result_.damage.push_back(decoder.WithPosition(damage, dir_));
        ASSIGN_OR_RETURN(marks, FindSyncMarks(segment));
      }
      OnGap();
      // If only the chain from the previous segment is broken, this segment is read from its start.
      if (std::exchange(crc_, 0) != 0 && offset == 0) continue;
      // A damaged padding length leaves `offset` on either side of the next frame's start.
      const auto next = marks.upper_bound(
          offset % wal::kFrameWordBytes == 0 ? offset : offset - wal::kFrameWordBytes);
      offset = next == marks.end() ? segment.size : next->first;
    } while (offset < segment.size);
    return absl::OkStatus();
  }

  // Fails unless the segment ends at `offset`, cleanly or with a write that a crash has torn.
  Status CheckTail(const wal::DecoderInput& segment, uint64_t offset) {
    ASSIGN_OR_RETURN(const wal::SegmentTail tail, wal::ReadSegmentTail(segment, offset));
    result_.torn = false;
    result_.unpadded = offset == segment.size;
    if (!tail.has_remains()) return absl::OkStatus();
    // A crash leaves a frame's length either valid or zero.
    std::string length(wal::kFrameWordBytes, '\0');
    RETURN_IF_ERROR(segment.file->ReadAt(offset, length).status());
    if (length == std::string(wal::kFrameWordBytes, BadSectorEnv::kFiller)) {
      return absl::DataLossError("wal: unreadable block");
    }
    const wal::FrameSize frame = wal::DecodeFrameWord(ReadLittleEndian64(length));
    result_.unpadded = offset + length.size() + frame.body_bytes() > segment.size;
    // Without marks, nothing shows that the records after the gap were not synced.
    ASSIGN_OR_RETURN(const bool unmarked, wal::EndsWithoutSyncMarks(segment, tail, vote_));
    ASSIGN_OR_RETURN(const bool continues, wal::HasLaterHardState(segment, tail));
    result_.torn = !unmarked || !continues;
    return result_.torn ? absl::OkStatus()
                        : absl::DataLossError("wal: unreadable record, which others follow");
  }

  // Reads to the end of the segment, or returns the damage that prevents it.
  Status ReadRecords(wal::Decoder& decoder, bool expects_metadata) {
    for (wal::Record record; failure_.ok(); expects_metadata = false) {
      ASSIGN_OR_RETURN(const bool more, decoder.Next(&record));
      if (!more) break;
      if (record.type == wal::RecordType::kEntry) {
        ASSIGN_OR_RETURN(LogEntry entry, wal::DecodeEntry(record.data));
        OnEntry(std::move(entry));
      } else if (record.type == wal::RecordType::kState) {
        ASSIGN_OR_RETURN(const HardState state, wal::DecodeState(record.data));
        vote_ = state.vote;
        OnCommit(state.commit);
      } else if (record.type == wal::RecordType::kSnapshot) {
        ASSIGN_OR_RETURN(const wal::WalSnapshot snapshot, wal::DecodeSnapshot(record.data));
        OnSnapshot(snapshot);
      } else if (record.type == wal::RecordType::kMetadata && expects_metadata) {
        ASSIGN_OR_RETURN(result_.owner, wal::DecodeMetadata(record.data));
      } else {
        return absl::DataLossError("wal: unexpected record type");
      }
    }
    return absl::OkStatus();
  }

  void OnEntry(LogEntry entry) {
    if (entry.index > last_read_ + 1) result_.auth_unknown = Index(entry.index.value() - 1);
    result_.last = last_read_ = entry.index;
    result_.end_lost = false;
    if (entry.index <= received_.index) received_ = {};  // A crash has prevented its installation.
    while (!pending_.empty() && pending_.back().index >= entry.index) pending_.pop_back();
    if (entry.index == start_) start_term_ = entry.term;
    if (entry.index > replica_.index()) pending_.push_back(std::move(entry));
  }

  void OnSnapshot(const wal::WalSnapshot& snapshot) {
    if (snapshot.index == start_) start_term_ = snapshot.term;
    if (snapshot.index > start_ && snapshot.term <= Term(1)) {  // No leader has term 1.
      NoteOtherHistory(StrCat("the state at entry ", snapshot.index.value(),
                              " was restored from a snapshot, and is in no WAL entry"));
    }
    if (snapshot.index > result_.committed) {
      received_ = snapshot;
    } else {
      result_.last_snapshot = std::max(result_.last_snapshot, snapshot.index);
    }
  }

  void OnCommit(Index commit) {
    result_.committed = commit;
    result_.last = std::max(result_.last, commit);
    // A leader's snapshot replaces the entries, which may be from a term that committed nothing.
    if (received_.index > Index(0) && received_.index <= commit) {
      const auto is_it = [this](const LogEntry& entry) {
        return entry.index == received_.index && entry.term == received_.term;
      };
      if (std::ranges::none_of(pending_, is_it)) pending_.clear();
      received_ = {};
    }
    while (!pending_.empty() && pending_.front().index <= commit) TakeNext(/*committed=*/true);
  }

  void OnGap() {
    result_.end_lost = true;
    last_read_ = Index(0);
    FinishPending();  // The unreadable records may have overwritten them.
    // They may also include the record of a restore, which follows the founders' entries.
    if (start_ == Index(0) && replica_.term() <= Term(1)) {
      NoteOtherHistory(ToStd(result_.damage.back().message()));
    }
  }

  // The recorded commit index can lag. A single voter has committed every entry that it synced. Its
  // learner has not: the voter sends an entry before it syncs it, and may lose it in a crash.
  void FinishPending() {
    while (!pending_.empty()) {
      const raftpb::ConfState members = replica_.state().membership().conf_state();
      TakeNext(/*committed=*/members.voters_size() == 1 && !may_lack_voter_ &&
               (result_.owner ? members.voters(0) == result_.owner->node.value()
                              : members.learners().empty()));
    }
  }

  void TakeNext(bool committed) {
    const LogEntry entry = std::move(pending_.front());
    pending_.pop_front();
    if (apply_ && replica_.index() == start_ && start_term_ != replica_.term()) {
      NoteOtherHistory(StrCat("entry ", start_.value(), " has another term than in the backend"));
    }
    if (!apply_ || !committed || entry.index != replica_.index() + 1) return Examine(entry);
    // The member's --max-learners is unknown. With a lower limit, the replica would miss a learner
    // and its promotion, and mistake the member for a single voter.
    if (const Status applied = replica_.Apply(entry, {.max_learners = INT64_MAX}); !applied.ok()) {
      result_.rejected =
          WithContext(applied, StrCat("cannot apply entry ", entry.index.value(), " in ", dir_));
      result_.damage.push_back(result_.rejected);
      apply_ = false;
    } else if (replica_.NeedsSettling()) {
      failure_.Update(replica_.Settle());
    }
    may_lack_voter_ |= MayHaveMissedVoter(entry);
  }

  // The replica accepts a learner that the member refused as one too many. It then refuses a voter
  // with the same URL, which the member accepted.
  bool MayHaveMissedVoter(const LogEntry& entry) {
    raftpb::ConfChange change;
    if (entry.type != EntryType::kConfChange || !server::ParseLeniently(entry.data.view(), &change))
      return false;
    const raftpb::ConfState members = replica_.state().membership().conf_state();
    return change.type() == raftpb::ConfChangeAddNode && !members.learners().empty() &&
           !std::ranges::contains(members.voters(), change.node_id());
  }

  // A request carries the auth revision of its time, and a login shows that auth was enabled. No
  // request shows that it was disabled, because anonymous ones are denied only when applied.
  void Examine(const LogEntry& entry) {
    etcdserverpb::InternalRaftRequest request;
    if (entry.type != EntryType::kNormal || !server::ParseLeniently(entry.data.view(), &request)) {
      return;
    }
    const server::AuthStore& auth = replica_.state().auth();
    if (server::KindOf(request) == server::RequestKind::kAuthChange ||
        request.header().auth_revision() > auth.revision() ||
        (request.has_authenticate() && !auth.enabled())) {
      result_.auth_change = std::max(result_.auth_change, entry.index);
    } else if (auth.enabled() && request.header().auth_revision() == auth.revision()) {
      auth_confirmed_ = entry.index;
    }
  }

  void NoteOtherHistory(std::string_view cause) {
    result_.other_history.Update(absl::DataLossError(StrCat(cause)));
    apply_ = false;
  }

  Env& env_;
  const std::string& dir_;
  backup::Replica& replica_;
  const Index start_ = replica_.index();
  Term start_term_ = replica_.term();  // The term at `start_` according to the WAL, if it has one.
  bool apply_;
  bool lacks_successor_ = false;  // The last segment is full, so another one should follow.
  bool may_lack_voter_ = false;
  uint32_t crc_ = 0;
  MemberId vote_;
  Index last_read_;            // The last entry, or 0 if damage follows it.
  Index auth_confirmed_;       // The last unapplied request that has the replica's auth revision.
  wal::WalSnapshot received_;  // A leader's snapshot that no hard state has confirmed yet.
  std::deque<LogEntry> pending_;  // The entries after the commit index and the replica's index.
  Status failure_;                // An error of the replica's backend.
  SalvagedWal result_;
};

bool OwnersDiffer(const mvcc::StoreIdentity& owner, const std::optional<wal::Metadata>& log) {
  return log && owner.cluster != ClusterId(0) && owner.member != MemberId(0) &&
         (log->cluster != owner.cluster || log->node != owner.member);
}

}  // namespace

StatusOr<ReplayedState> ReplayWal(Env& source, const server::DataPaths& paths,
                                  const SalvagedBackend& backend,
                                  const mvcc::StoreDirOptions& store,
                                  const backup::RestoreRequest& request) {
  ReplayedState state{.backend = backend};
  ASSIGN_OR_RETURN(state.replica, backup::Replica::Open(request, store));
  const bool apply = backend.lost_position.ok() &&
                     (backend.index > Index(0) || backend.revision == mvcc::kFirstRevision);
  ASSIGN_OR_RETURN(state.wal, WalSalvage(source, paths.wal, apply, *state.replica).Run());
  if (OwnersDiffer(backend.owner, state.wal.owner)) {
    return absl::FailedPreconditionError(StrCat("the backend in ", paths.member, " and the WAL in ",
                                                paths.wal, " belong to different members"));
  }
  // An unchanged copy keeps an unfinished compaction, so that its snapshot equals the backend's.
  if (!backend.damage.empty() || state.replica->index() > backend.index) {
    RETURN_IF_ERROR(state.replica->Settle());
  }
  return state;
}

std::string DescribeDoubtfulEnd(const ReplayedState& state) {
  const bool unpadded = state.wal.unpadded;
  return StrCat(
      "the WAL ends ", unpadded ? "without preallocated space" : "with an incomplete record",
      " after entry ", state.replica->index().value(), ". That is normal after a ",
      unpadded ? "full disk. If it was truncated" : "crash. If the disk damaged it",
      " instead, the writes after revision ", state.replica->store().current_revision().value(),
      " are missing, including any change to authentication");
}

}  // namespace kvorum::utl
