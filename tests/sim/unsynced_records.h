#pragma once
// UnsyncedRecords follows the writes to one WAL segment, and chooses where a power loss tears them.
//
// Replay stops at the first gap, so every torn write keeps a prefix of its records. Lost sectors
// rarely end that prefix at a given record, because a sector holds many records. With other value
// sizes, however, any record could be the last whole one in its sector.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "tests/sim/draw.h"

namespace kvorum::sim {

// One in so many records of each kind causes a tear, or none if the value is 0.
struct WalTears {
  uint64_t ordinary_one_in = 0;
  uint64_t membership_change_one_in = 0;
  // These records occur only while a member catches up: a received snapshot, and a membership
  // change that follows another one in the same write.
  uint64_t catch_up_one_in = 0;
};

class UnsyncedRecords {
 public:
  // `contents` is the whole segment. Its records count as synced.
  explicit UnsyncedRecords(std::string contents);

  void OnWrite(uint64_t offset, std::string_view bytes);
  void OnTruncate(uint64_t size);
  // Call it just before each sync. Returns the offset from which the segment is lost, or nullopt if
  // the sync completes. The offset lies between two unsynced records, at most two records after the
  // record that caused the tear. That may be the last record of the previous sync.
  std::optional<uint64_t> DrawTear(const WalTears& tears, Draw& draw);

 private:
  enum class Kind { kOrdinary, kInitialMember, kFirstChange, kLaterChange, kReceivedSnapshot };
  struct Record {
    Kind kind = Kind::kOrdinary;
    uint64_t end = 0;
  };

  // Returns the last synced record and all later records, except sync marks. They then count as
  // synced.
  std::vector<Record> TakeRecords();
  // Returns nullopt for a sync mark or an unreadable record. `changes` counts the membership
  // changes of the write.
  std::optional<Kind> Classify(std::string_view bytes, int* changes);
  static bool CausesTear(Kind kind, const WalTears& tears, Draw& draw);

  std::string contents_;
  uint64_t synced_end_ = 0;
  Record last_synced_;
  uint64_t commit_ = 0;  // The commit index of the last hard state.
};

}  // namespace kvorum::sim
