#include "wal/replay.h"

#include <absl/strings/str_format.h>

#include <limits>

#include "base/serialize.h"
#include "proto/etcdserver.pb.h"
#include "proto/raft.pb.h"
#include "proto/record.pb.h"
#include "wal/segment.h"

namespace kvorum::wal {
namespace {

// The checksum was valid, so a parse error indicates an unknown writer and not a torn write.
template <typename Message>
Status Parse(std::string_view data, std::string_view what, Message* message) {
  if (ParseMessage(data, message)) return absl::OkStatus();
  return absl::DataLossError(absl::StrFormat("wal: cannot parse %s record", what));
}

Status AcceptEntry(std::string_view data, const WalSnapshot& start, ReplayedLog* log) {
  ASSIGN_OR_RETURN(LogEntry entry, DecodeEntry(data));
  log->last_index = entry.index;
  auto& entries = log->replay.entries;
  if (entry.index <= start.index) {
    // The snapshot covers this entry, but the entry still overwrote all later ones. etcd ignores
    // that, so it can revive an entry of an older term after the snapshot and vote with that term.
    if (entry.index > Index(0)) entries.clear();
    if (entry.index == start.index) log->start_term = entry.term;
    return absl::OkStatus();
  }

  const uint64_t slot = entry.index - start.index - 1;
  if (slot > entries.size()) {
    return absl::DataLossError(absl::StrFormat(
        "wal: slice bounds out of range, snapshot[Index: %d, Term: %d], current entry[Index: %d, "
        "Term: %d], len(ents): %d",
        start.index.value(), start.term.value(), entry.index.value(), entry.term.value(),
        entries.size()));
  }
  entries.resize(slot);  // The overwritten entries were never committed.
  if (entry.type == EntryType::kNormal && log->keep_data && !log->keep_data(entry)) entry.data = {};
  entries.push_back(std::move(entry));
  return absl::OkStatus();
}

Status AcceptMetadata(std::string_view data, ReplayedLog* log) {
  if (!log->metadata_bytes.empty() && log->metadata_bytes != data) {
    return absl::DataLossError("wal: conflicting metadata found");
  }
  log->metadata_bytes = data;
  ASSIGN_OR_RETURN(log->replay.metadata, DecodeMetadata(data));
  return absl::OkStatus();
}

Status AcceptSnapshot(std::string_view data, const WalSnapshot& start, ReplayedLog* log) {
  ASSIGN_OR_RETURN(const WalSnapshot snapshot, DecodeSnapshot(data));
  log->last_index = std::max(log->last_index, snapshot.index);
  if (snapshot.index != start.index) return absl::OkStatus();
  if (snapshot.term != start.term) return absl::DataLossError("wal: snapshot mismatch");
  log->replay.snapshot_found = true;
  // A snapshot from the leader replaces a conflicting log, including the entries after the
  // snapshot's index. etcd ignores this case too.
  if (log->start_term != Term(0) && log->start_term != start.term) log->replay.entries.clear();
  log->start_term = start.term;
  return absl::OkStatus();
}

Status Accept(const Record& record, const WalSnapshot& start, ReplayedLog* log) {
  switch (record.type) {
    case RecordType::kEntry:
      return AcceptEntry(record.data, start, log);
    case RecordType::kState: {
      ASSIGN_OR_RETURN(log->replay.hard_state, DecodeState(record.data));
      return absl::OkStatus();
    }
    case RecordType::kMetadata:
      return AcceptMetadata(record.data, log);
    case RecordType::kSnapshot:
      return AcceptSnapshot(record.data, start, log);
    case RecordType::kCrc:
      break;  // The decoder never returns checksum records.
  }
  return absl::DataLossError(
      absl::StrFormat("unexpected block type %d", static_cast<int64_t>(record.type)));
}

}  // namespace

Status ReplayRecords(Decoder& decoder, const WalSnapshot& start, ReplayedLog* log) {
  for (Record record;;) {
    ASSIGN_OR_RETURN(const bool more, decoder.Next(&record));
    if (!more) break;
    RETURN_IF_ERROR(Accept(record, start, log));
  }
  // A segment is named only after its header is durable, so a crash cannot explain missing
  // metadata. etcd continues here with member ID 0.
  if (log->metadata_bytes.empty()) return absl::DataLossError("wal: no metadata record");
  return absl::OkStatus();
}

StatusOr<LogEntry> DecodeEntry(std::string_view data) {
  raftpb::Entry message;
  RETURN_IF_ERROR(Parse(data, "entry", &message));
  for (int i = 0; i < message.unknown_fields().field_count(); ++i) {
    // Protobuf stores an unknown enum value as an unknown field.
    if (message.unknown_fields().field(i).number() == raftpb::Entry::kTypeFieldNumber) {
      return absl::DataLossError("wal: unknown entry type");
    }
  }
  // The checksum does not cover a record's type, and one flipped bit turns a hard state into an
  // entry: an empty configuration change whose term is the vote, which is 0 or a member ID.
  if (message.type() != raftpb::EntryNormal && message.data().empty() &&
      (message.term() == 0 || message.term() > std::numeric_limits<uint32_t>::max())) {
    return absl::DataLossError("wal: a hard state record has the type of an entry");
  }
  LogEntry entry{.type = static_cast<EntryType>(message.type()),
                 .term = Term(message.term()),
                 .index = Index(message.index())};
  entry.data = SharedBytes(std::move(*message.mutable_data()));
  return entry;
}

StatusOr<HardState> DecodeState(std::string_view data) {
  raftpb::HardState message;
  RETURN_IF_ERROR(Parse(data, "state", &message));
  // The reverse of the case in DecodeEntry: the entry's type is read as the term, and its payload
  // as an unknown field.
  if (message.unknown_fields().field_count() > 0 || (message.term() == 0 && message.vote() != 0)) {
    return absl::DataLossError("wal: an entry record has the type of a hard state");
  }
  return HardState{.term = Term(message.term()),
                   .vote = MemberId(message.vote()),
                   .commit = Index(message.commit())};
}

StatusOr<WalSnapshot> DecodeSnapshot(std::string_view data) {
  walpb::Snapshot message;
  RETURN_IF_ERROR(Parse(data, "snapshot", &message));
  WalSnapshot snapshot{.index = Index(message.index()), .term = Term(message.term())};
  if (message.has_conf_state()) snapshot.conf_state = std::move(*message.mutable_conf_state());
  return snapshot;
}

StatusOr<Metadata> DecodeMetadata(std::string_view data) {
  etcdserverpb::Metadata message;
  RETURN_IF_ERROR(Parse(data, "metadata", &message));
  return Metadata{.node = MemberId(message.nodeid()), .cluster = ClusterId(message.clusterid())};
}

StatusOr<Replay> ReadLog(Env& env, const std::string& dir, const WalSnapshot& start,
                         const KeepData& keep_data) {
  ASSIGN_OR_RETURN(auto names, ListSegments(env, dir));
  ASSIGN_OR_RETURN(names, SelectSegments(std::move(names), start.index));
  ASSIGN_OR_RETURN(const auto segments, OpenSegments(env, dir, names, SegmentAccess::kRead));
  ASSIGN_OR_RETURN(auto inputs, DecoderInputs(segments));
  Decoder decoder(std::move(inputs));
  ReplayedLog log{.keep_data = keep_data};
  const Status status = ReplayRecords(decoder, start, &log);
  if (!status.ok() && !IsUnexpectedEof(status)) return status;
  if (!log.replay.snapshot_found) return absl::NotFoundError("wal: snapshot not found");
  return std::move(log.replay);
}

StatusOr<std::vector<WalSnapshot>> ReadSnapshotRecords(Decoder& decoder) {
  std::vector<WalSnapshot> snapshots;
  bool followed = true;  // False if no entry has followed the last snapshot record yet.
  HardState state;
  for (Record record;;) {
    const StatusOr<bool> more = decoder.Next(&record);
    if (!more.ok() && !IsUnexpectedEof(more.status())) return more.status();
    if (!more.ok() && !decoder.AtLastInput()) return absl::DataLossError(more.status().message());
    if (!more.ok() || !*more) break;
    if (record.type == RecordType::kState) {
      ASSIGN_OR_RETURN(state, DecodeState(record.data));
    } else if (record.type == RecordType::kSnapshot) {
      ASSIGN_OR_RETURN(WalSnapshot snapshot, DecodeSnapshot(record.data));
      snapshots.push_back(std::move(snapshot));
      followed = false;
    } else if (record.type == RecordType::kEntry && !std::exchange(followed, true)) {
      // Drops snapshots from a leader whose hard state was never written. The log continued from
      // its old position, and the commit index may have passed the snapshot's index since.
      ASSIGN_OR_RETURN(const LogEntry entry, DecodeEntry(record.data));
      std::erase_if(snapshots, [&](const WalSnapshot& s) { return s.index >= entry.index; });
    }
  }
  std::erase_if(snapshots, [&](const WalSnapshot& s) { return s.index > state.commit; });
  return snapshots;
}

namespace {

StatusOr<std::vector<WalSnapshot>> ScanSnapshots(Env& env, const std::string& dir) {
  ASSIGN_OR_RETURN(const auto names, ListSegments(env, dir));
  ASSIGN_OR_RETURN(const auto segments, OpenSegments(env, dir, names, SegmentAccess::kRead));
  ASSIGN_OR_RETURN(auto inputs, DecoderInputs(segments));
  Decoder decoder(std::move(inputs));
  StatusOr<std::vector<WalSnapshot>> snapshots = ReadSnapshotRecords(decoder);
  if (!snapshots.ok()) return decoder.WithPosition(snapshots.status(), dir);
  return snapshots;
}

}  // namespace

StatusOr<std::vector<WalSnapshot>> ValidSnapshotEntries(Env& env, const std::string& dir) {
  // A purge may delete a segment between listing and opening.
  constexpr int kAttempts = 3;
  StatusOr<std::vector<WalSnapshot>> snapshots;
  for (int i = 0; i < kAttempts; ++i) {
    snapshots = ScanSnapshots(env, dir);
    if (!absl::IsNotFound(snapshots.status())) break;
  }
  return snapshots;
}

WalSnapshot FurthestSnapshot(std::span<const WalSnapshot> records) {
  WalSnapshot furthest;
  for (const WalSnapshot& record : records) {
    if (record.index >= furthest.index) furthest = record;
  }
  return furthest;
}

}  // namespace kvorum::wal
