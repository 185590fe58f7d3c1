#include "mvcc/backend/history_scan.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <string_view>

#include "mvcc/backend/history_files.h"
#include "mvcc/backend/read_tx.h"
#include "mvcc/backend/schema.h"

namespace kvorum::mvcc {

namespace {

constexpr RowRevision kBeforeAll{Revision(0), 0};
constexpr RowRevision kBehindAll{Revision(INT64_MAX), 0};

class HistoryScan {
 public:
  HistoryScan(rocksdb::DB& db, const HistoryVisitor& visit) : db_(db), visit_(visit) {}

  Status Run() {
    ASSIGN_OR_RETURN(files_, HistoryFiles::Of(db_));
    RowRevision done = kBeforeAll;
    for (RowHeadsReader& heads : files_.headed()) {
      RETURN_IF_ERROR(ReadBetween(done, heads.first()));
      RETURN_IF_ERROR(ReadHeads(heads));
      done = heads.last();
    }
    return ReadBetween(done, kBehindAll);
  }

 private:
  Status ReadHeads(RowHeadsReader& heads) {
    while (heads.Next()) RETURN_IF_ERROR(visit_(heads.head(), std::string_view()));
    if (heads.complete()) return absl::OkStatus();
    return absl::DataLossError("damaged heads of rows behind revision " +
                               RevisionText(heads.first()));
  }

  // Visits the rows strictly between `after` and `end`, if a file without summaries may hold any.
  Status ReadBetween(const RowRevision& after, const RowRevision& end) {
    const auto& headless = files_.headless();
    if (std::none_of(headless.begin(), headless.end(), [&](const HistoryFiles::Stretch& rows) {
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
      const std::optional<RowHead> head = ParseRowHead(rows->key(), rows->value());
      if (!head) return absl::DataLossError("damaged row in bucket key");
      RETURN_IF_ERROR(visit_(*head, rows->value()));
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
