#include "mvcc/backend/history/history_files.h"

#include <algorithm>
#include <utility>

#include "mvcc/backend/history/purge_filter.h"
#include "mvcc/backend/status_convert.h"

namespace kvorum::mvcc {

namespace {

// One SST file's rows of bucket `key`.
struct FileRows {
  HistoryFiles::Stretch rows;
  RowSummariesReader summaries;
  bool shared = false;  // True if the range overlaps that of another file.
};

// Marks the files that overlap another. REQUIRES: `files` is sorted by first row.
void MarkShared(std::vector<FileRows>* files) {
  FileRows* longest = nullptr;  // The file with the highest last revision so far.
  for (FileRows& file : *files) {
    if (longest != nullptr && file.rows.first <= longest->rows.last) {
      file.shared = longest->shared = true;
    }
    if (longest == nullptr || file.rows.last > longest->rows.last) longest = &file;
  }
}

}  // namespace

// Revisions only grow and rows are written once, so files should not overlap. If they do, their
// summaries are ignored, because using them would skip the other file's rows in between.
StatusOr<HistoryFiles> HistoryFiles::Of(rocksdb::DB& db) {
  HistoryFiles all;
  RETURN_IF_ERROR(FromRocksDb(db.GetPropertiesOfAllTables(&all.properties_)));
  std::vector<FileRows> files;
  for (const auto& [path, properties] : all.properties_) {
    const std::optional<FileHistory> history = ReadFileHistory(*properties);
    if (!history) continue;
    RowSummariesReader summaries(RowSummariesOf(*properties));
    // Without summaries, the sub revisions of the first and last rows are unknown.
    const bool exact = summaries.valid();
    const RowRevision first = exact ? summaries.first() : RowRevision{history->first_main, 0};
    const RowRevision last = exact ? summaries.last() : RowRevision{history->last_main, INT64_MAX};
    files.push_back({.rows = {.first = first, .last = last}, .summaries = std::move(summaries)});
  }
  std::sort(files.begin(), files.end(),
            [](const FileRows& a, const FileRows& b) { return a.rows.first < b.rows.first; });
  MarkShared(&files);
  for (FileRows& file : files) {
    if (file.summaries.valid() && !file.shared) {
      all.summarized_.push_back(std::move(file.summaries));
    } else {
      all.unsummarized_.push_back(file.rows);
    }
  }
  return all;
}

}  // namespace kvorum::mvcc
