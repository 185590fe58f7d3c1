#include "mvcc/backend/history/history_scan.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <string_view>

#include "mvcc/backend/history/history_files.h"
#include "mvcc/backend/read_tx.h"
#include "mvcc/backend/schema.h"

namespace kvorum::mvcc {

namespace {

constexpr RowRevision kBeforeAll{Revision(0), 0};
constexpr RowRevision kAfterAll{Revision(INT64_MAX), 0};

class HistoryScan {
 public:
  HistoryScan(rocksdb::DB& db, const HistoryVisitor& visit) : db_(db), visit_(visit) {}

  Status Run() {
    ASSIGN_OR_RETURN(files_, HistoryFiles::Of(db_));
    RowRevision done = kBeforeAll;
    for (RowSummariesReader& summaries : files_.summarized()) {
      RETURN_IF_ERROR(ReadBetween(done, summaries.first()));
      RETURN_IF_ERROR(ReadSummaries(summaries));
      done = summaries.last();
    }
    return ReadBetween(done, kAfterAll);
  }

 private:
  Status ReadSummaries(RowSummariesReader& summaries) {
    while (summaries.Next()) RETURN_IF_ERROR(visit_(summaries.summary(), std::string_view()));
    if (summaries.complete()) return absl::OkStatus();
    return absl::DataLossError("damaged record summaries after revision " +
                               RevisionText(summaries.first()));
  }

  // Visits the rows strictly between `after` and `end`, if a file without summaries may hold any.
  Status ReadBetween(const RowRevision& after, const RowRevision& end) {
    const auto& unsummarized = files_.unsummarized();
    if (std::none_of(unsummarized.begin(), unsummarized.end(),
                     [&](const HistoryFiles::Stretch& rows) {
                       return rows.first < end && rows.last > after;
                     })) {
      return absl::OkStatus();
    }
    const RowRevision first{after.main, after.sub + 1};
    const std::unique_ptr<Iterator> rows =
        NewReadTx(db_, {.lower = BackendKey(Bucket::kKey, EncodeRowKey(first)),
                        .upper = BackendKey(Bucket::kKey, EncodeRowKey(end)),
                        .seek_bucket = Bucket::kKey,
                        .reading = Reading::kScan});
    for (; rows->Valid(); rows->Next()) {
      const std::optional<RowSummary> summary = ParseRowSummary(rows->key(), rows->value());
      if (!summary) return absl::DataLossError("damaged record in bucket key");
      RETURN_IF_ERROR(visit_(*summary, rows->value()));
    }
    return rows->status();
  }

  rocksdb::DB& db_;
  const HistoryVisitor& visit_;
  HistoryFiles files_;
};

}  // namespace

Status ScanHistory(rocksdb::DB& db, const HistoryVisitor& visit) {
  return HistoryScan(db, visit).Run();
}

}  // namespace kvorum::mvcc
