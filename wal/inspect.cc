#include "wal/inspect.h"

#include <absl/strings/str_format.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "base/strings.h"
#include "proto/raft.pb.h"
#include "wal/decoder.h"
#include "wal/replay.h"
#include "wal/segment.h"
#include "wal/segment_tail.h"

namespace kvorum::wal {
namespace {

Status CheckSequence(const std::string& dir, const std::vector<SegmentName>& names) {
  for (size_t i = 1; i < names.size(); ++i) {
    if (names[i].seq == names[i - 1].seq + 1) continue;
    const std::string before = JoinPath(dir, names[i - 1].ToString());
    const std::string after = JoinPath(dir, names[i].ToString());
    if (names[i].seq == names[i - 1].seq) {
      return absl::DataLossError(
          StrCat("wal: the segments ", before, " and ", after, " have the same sequence number"));
    }
    return absl::DataLossError(absl::StrFormat(
        "wal: the segment %s is missing between %s and %s",
        JoinPath(dir, absl::StrFormat("%016x-*.wal", names[i - 1].seq + 1)), before, after));
  }
  return absl::OkStatus();
}

// A segment gets its name only after its header is durable, so no crash leaves one without it.
Status CheckHeader(const std::string& dir, const DecoderInput& segment) {
  Decoder decoder({segment});
  Record record;
  const StatusOr<bool> found = decoder.Next(&record);
  if (found.ok() && *found && record.type == RecordType::kMetadata) return absl::OkStatus();
  const bool no_header = found.ok() || IsUnexpectedEof(found.status());
  return decoder.WithPosition(
      no_header ? absl::DataLossError("wal: no metadata record") : found.status(), dir);
}

// Returns true if `self` is certainly the only voter after the last entry. Removals are ignored,
// which errs on the side of false.
bool IsOnlyVoter(const Inspection& log) {
  const uint64_t self = log.replay.metadata.node.value();
  std::vector<uint64_t> voters;
  if (log.start.conf_state) {
    const raftpb::ConfState& state = *log.start.conf_state;
    voters.assign(state.voters().begin(), state.voters().end());
    voters.insert(voters.end(), state.voters_outgoing().begin(), state.voters_outgoing().end());
  } else if (log.start.index > Index(0)) {
    return false;
  }
  for (const LogEntry& entry : log.replay.entries) {
    if (entry.type == EntryType::kNormal) continue;
    raftpb::ConfChange change;
    if (entry.type != EntryType::kConfChange ||
        !change.ParseFromString(std::string(entry.data.view()))) {
      return false;
    }
    if (change.type() == raftpb::ConfChangeAddNode) voters.push_back(change.node_id());
  }
  return !voters.empty() && std::ranges::all_of(voters, [self](uint64_t id) { return id == self; });
}

// Returns the remains after the last record, unless they prove corruption.
StatusOr<SegmentTail> CheckTail(const DecoderInput& segment, const Inspection& log) {
  ASSIGN_OR_RETURN(SegmentTail tail, ReadSegmentTail(segment, log.end_offset));
  if (!tail.has_remains() || !IsOnlyVoter(log)) return tail;
  // A client's value can imitate a commit, so it counts only where there can be no sync mark.
  const MemberId self = log.replay.metadata.node;
  ASSIGN_OR_RETURN(const bool unmarked, EndsWithoutSyncMarks(segment, tail, self));
  if (unmarked) RETURN_IF_ERROR(CheckNoLaterCommit(segment, tail, self, log.last_index()));
  return tail;
}

}  // namespace

StatusOr<Inspection> Inspect(Env& env, const std::string& dir, const KeepData& keep_data) {
  const StatusOr<std::vector<SegmentName>> names = ListSegments(env, dir);
  RETURN_IF_ERROR(names.status(), dir);
  RETURN_IF_ERROR(CheckSequence(dir, *names));
  ASSIGN_OR_RETURN(const auto segments, OpenSegments(env, dir, *names, SegmentAccess::kRead));
  ASSIGN_OR_RETURN(std::vector<DecoderInput> inputs, DecoderInputs(segments));
  for (const DecoderInput& input : inputs) RETURN_IF_ERROR(CheckHeader(dir, input));

  Decoder whole(inputs);
  const StatusOr<std::vector<WalSnapshot>> snapshots = ReadSnapshotRecords(whole);
  if (!snapshots.ok()) return whole.WithPosition(snapshots.status(), dir);
  Inspection log{.start = FurthestSnapshot(*snapshots),
                 .last_segment = JoinPath(dir, inputs.back().name),
                 .end_offset = whole.valid_bytes(),
                 .snapshots = *snapshots};
  // Corruption can hide the snapshot record that replay needs, so it is reported first.
  const auto at_end = [&](const Status& status) { return whole.WithPosition(status, dir); };
  const StatusOr<std::vector<SegmentName>> needed = SelectSegments(*names, log.start.index);
  if (!needed.ok()) {
    RETURN_IF_ERROR(at_end(ReadSegmentTail(inputs.back(), log.end_offset).status()));
    return absl::DataLossError(absl::StrFormat(
        "%s: the segment %s is missing before %s, or the last segment %s is truncated",
        needed.status().message(),
        JoinPath(dir, absl::StrFormat("%016x-*.wal", names->front().seq - 1)),
        JoinPath(dir, inputs.front().name), log.last_segment));
  }

  Decoder decoder({inputs.end() - std::ssize(*needed), inputs.end()});
  ReplayedLog replayed{.keep_data = keep_data};
  const Status read = ReplayRecords(decoder, log.start, &replayed);
  if (!read.ok() && !IsUnexpectedEof(read)) return decoder.WithPosition(read, dir);
  log.replay = std::move(replayed.replay);
  const StatusOr<SegmentTail> tail = CheckTail(inputs.back(), log);
  if (!tail.ok()) return at_end(tail.status());
  if (tail->has_remains() || !read.ok()) {
    log.torn_tail = TornTail{.path = log.last_segment, .offset = log.end_offset};
  }
  if (log.replay.hard_state.commit > log.last_index()) {
    return at_end(absl::DataLossError(
        StrCat("wal: the commit index is ", log.replay.hard_state.commit.value(),
               ", but the last entry is ", log.last_index().value())));
  }
  return log;
}

bool IsLocked(Env& env, const std::string& dir) {
  const StatusOr<std::vector<SegmentName>> names = ListSegments(env, dir);
  return names.ok() &&
         absl::IsFailedPrecondition(
             OpenSegments(env, dir, {names->back()}, SegmentAccess::kWriteLocked).status());
}

}  // namespace kvorum::wal
