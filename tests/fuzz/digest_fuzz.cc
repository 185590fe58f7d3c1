// Fuzzes the parser of digest reports, and the lookups and comparisons that rely on their order.
#include <optional>
#include <vector>

#include "base/check.h"
#include "server/corruption/digest_comparison.h"
#include "server/peer/digest_report.h"
#include "tests/fuzz/target.h"

namespace kvorum::server::peer::digest_fuzz {
namespace {

template <typename Record>
void CheckAscending(const std::vector<Record>& records) {
  for (size_t i = 1; i < records.size(); ++i) CHECK(records[i - 1].index < records[i].index);
}

// Computes DigestReport::At with a linear search.
std::optional<uint64_t> ExpectedAt(const DigestReport& report, Index index, DigestPart part) {
  std::optional<uint64_t> value;
  if (part == DigestPart::kTerm) {
    for (const raft::EntryId& first : report.terms) {
      if (first.index <= index && index <= report.applied()) value = first.term.value();
    }
    return value;
  }
  for (const DigestCheckpoint& checkpoint : report.checkpoints) {
    if (checkpoint.index == index) value = checkpoint.parts[static_cast<size_t>(part)];
  }
  return value;
}

void CheckPart(const DigestReport& report, DigestPart part) {
  std::optional<Index> newest;
  for (const DigestCheckpoint& checkpoint : report.checkpoints) {
    const uint64_t at = checkpoint.index.value();
    for (const Index index : {Index(at - 1), Index(at), Index(at + 1)}) {
      CHECK(report.At(index, part) == ExpectedAt(report, index, part));
    }
    if (report.At(checkpoint.index, part)) newest = checkpoint.index;
  }

  // Members with equal reports must never be found to differ.
  const std::optional<PartValues> common = NewestCommon(report, report, part);
  CHECK_EQ(common.has_value(), newest.has_value());
  if (common) CHECK(common->index == newest && common->first == common->second);
  const DigestReport* const voters[] = {&report, &report};
  CHECK(!IsOutvoted(report, voters, /*quorum=*/2, part));
}

}  // namespace

KVORUM_FUZZ(digest, bytes) {
  const std::optional<DigestReport> report = ParseDigestReport(bytes);
  if (!report) return;
  CheckAscending(report->checkpoints);
  CheckAscending(report->terms);
  CHECK(ParseDigestReport(EncodeDigestReport(*report)) == report);
  for (size_t part = 0; part < kDigestParts; ++part) {
    CheckPart(*report, static_cast<DigestPart>(part));
  }
}

}  // namespace kvorum::server::peer::digest_fuzz
