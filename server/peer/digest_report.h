#pragma once
// DigestReport is the response to GET /members/digest, which etcd and earlier releases do not have.
// It holds the digests of a member's replicated state at some recently applied Raft indexes.
//
//   {"member":"8e9e05c52164694d","parts":["revision","keys"],
//    "checkpoints":[[32,17,9142],[34,19,null]],"terms":[[0,0],[1,1],[4,2]]}
//
// A checkpoint is an index and one number for each name in "parts", or null if that part was
// unknown. A reader ignores the names that it does not know.

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/types.h"
#include "raft/types.h"

namespace kvorum::server::peer {

inline constexpr char kDigestPath[] = "/members/digest";
inline constexpr size_t kMaxDigestReportBytes = 64 << 10;

// mvcc/store/key_digest.h defines the first five parts.
enum class DigestPart {
  kRevision,
  kCompactRevision,
  kKeys,
  kValues,
  kHistory,
  kLeases,
  kAuth,
  kMembers,
  kTerm,  // The term of the entry at the index. It is not stored in checkpoints.
};
inline constexpr size_t kCheckpointParts = static_cast<size_t>(DigestPart::kTerm);
inline constexpr size_t kDigestParts = kCheckpointParts + 1;

// Returns the part's name in reports and messages.
std::string_view NameOf(DigestPart part);

struct DigestCheckpoint {
  Index index;
  std::array<std::optional<uint64_t>, kCheckpointParts> parts = {};

  std::optional<uint64_t>& operator[](DigestPart part) { return parts[static_cast<size_t>(part)]; }
  friend bool operator==(const DigestCheckpoint&, const DigestCheckpoint&) = default;
};

struct DigestReport {
  MemberId member;
  std::vector<DigestCheckpoint> checkpoints;  // In ascending order of index.
  // The first known entry of each of the last terms, in ascending order of index.
  std::vector<raft::EntryId> terms;

  // Returns the newest index in the report, which the member has applied, or 0.
  Index applied() const { return checkpoints.empty() ? Index(0) : checkpoints.back().index; }
  // Returns the value of `part` directly after entry `index`, or nullopt if the report lacks it.
  std::optional<uint64_t> At(Index index, DigestPart part) const;

  friend bool operator==(const DigestReport&, const DigestReport&) = default;
};

std::string EncodeDigestReport(const DigestReport& report);
// Returns nullopt if `json` is not a valid report.
std::optional<DigestReport> ParseDigestReport(std::string_view json);

}  // namespace kvorum::server::peer
