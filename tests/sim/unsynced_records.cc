#include "tests/sim/unsynced_records.h"

#include <algorithm>
#include <utility>

#include "base/bytes.h"
#include "base/serialize.h"
#include "proto/raft.pb.h"
#include "proto/record.pb.h"
#include "tests/sim/coverage.h"
#include "wal/record_format.h"

namespace kvorum::sim {
namespace {

constexpr int64_t kMaxRecordsAfterCause = 2;

CoveragePoint torn_after_ordinary("fault: WAL torn after an ordinary record");
CoveragePoint torn_in_initial_members("fault: WAL torn among the initial members");
CoveragePoint torn_after_two_changes("fault: WAL torn after two membership changes");
CoveragePoint torn_after_change("fault: WAL torn after a membership change");
CoveragePoint torn_after_snapshot("fault: WAL torn after a received snapshot");

}  // namespace

UnsyncedRecords::UnsyncedRecords(std::string contents) : contents_(std::move(contents)) {
  TakeRecords();
}

void UnsyncedRecords::OnWrite(uint64_t offset, std::string_view bytes) {
  contents_.resize(std::max<uint64_t>(contents_.size(), offset + bytes.size()));
  contents_.replace(offset, bytes.size(), bytes);
}

void UnsyncedRecords::OnTruncate(uint64_t size) {
  contents_.resize(size);
  if (size < synced_end_) *this = UnsyncedRecords(std::move(contents_));
}

std::optional<uint64_t> UnsyncedRecords::DrawTear(const WalTears& tears, Draw& draw) {
  const std::vector<Record> records = TakeRecords();
  // Ordinary power losses already keep all of a write or none of it. The search runs backwards,
  // because the tears of a large write would otherwise crowd at its start.
  const int64_t last_kept = std::ssize(records) - 2;
  for (int64_t cause = last_kept; cause >= 0 && last_kept >= 1; --cause) {
    if (!CausesTear(records[cause].kind, tears, draw)) continue;
    const int64_t kept = cause + draw.Between(0, kMaxRecordsAfterCause);
    return records[std::clamp<int64_t>(kept, 1, last_kept)].end;
  }
  return std::nullopt;
}

bool UnsyncedRecords::CausesTear(Kind kind, const WalTears& tears, Draw& draw) {
  const auto strikes = [&draw](uint64_t one_in, CoveragePoint& point) {
    if (!draw.OneIn(one_in)) return false;
    point.Hit();
    return true;
  };
  switch (kind) {
    case Kind::kOrdinary:
      return strikes(tears.ordinary_one_in, torn_after_ordinary);
    case Kind::kInitialMember:
      return strikes(tears.membership_change_one_in, torn_in_initial_members);
    case Kind::kFirstChange:
      return strikes(tears.membership_change_one_in, torn_after_change);
    case Kind::kLaterChange:
      return strikes(tears.catch_up_one_in, torn_after_two_changes);
    case Kind::kReceivedSnapshot:
      return strikes(tears.catch_up_one_in, torn_after_snapshot);
  }
  return false;
}

std::vector<UnsyncedRecords::Record> UnsyncedRecords::TakeRecords() {
  std::vector<Record> records = {last_synced_};
  int changes = 0;
  while (synced_end_ + wal::kFrameWordBytes <= contents_.size()) {
    const std::string_view frame = std::string_view(contents_).substr(synced_end_);
    const wal::FrameSize size = wal::DecodeFrameWord(ReadLittleEndian64(frame));
    const std::string_view body = frame.substr(wal::kFrameWordBytes);
    if (size.record_bytes == 0 || size.body_bytes() > body.size()) break;
    synced_end_ += wal::kFrameWordBytes + size.body_bytes();
    if (const std::optional<Kind> kind = Classify(body.substr(0, size.record_bytes), &changes)) {
      records.push_back({.kind = *kind, .end = synced_end_});
    }
  }
  last_synced_ = records.back();
  return records;
}

std::optional<UnsyncedRecords::Kind> UnsyncedRecords::Classify(std::string_view bytes,
                                                               int* changes) {
  walpb::Record record;
  if (!ParseMessage(bytes, &record)) return std::nullopt;
  const auto type = static_cast<wal::RecordType>(record.type());
  if (type == wal::RecordType::kCrc) return std::nullopt;
  if (raftpb::HardState state;
      type == wal::RecordType::kState && ParseMessage(record.data(), &state)) {
    commit_ = state.commit();
  }
  if (raftpb::Entry entry; type == wal::RecordType::kEntry && ParseMessage(record.data(), &entry) &&
                           entry.type() != raftpb::EntryNormal) {
    if (entry.term() > 1) return ++*changes == 1 ? Kind::kFirstChange : Kind::kLaterChange;
    // If each initial member could cause a tear, a bootstrap would seldom complete.
    if (entry.index() == 1) return Kind::kInitialMember;
  }
  // A member's own snapshots follow a hard state that commits them.
  if (walpb::Snapshot snapshot; type == wal::RecordType::kSnapshot &&
                                ParseMessage(record.data(), &snapshot) &&
                                snapshot.index() > commit_) {
    return Kind::kReceivedSnapshot;
  }
  return Kind::kOrdinary;
}

}  // namespace kvorum::sim
