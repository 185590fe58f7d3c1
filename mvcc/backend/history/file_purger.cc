#include "mvcc/backend/history/file_purger.h"

#include <algorithm>
#include <utility>

#include "base/strings.h"
#include "mvcc/backend/rocksdb_options.h"
#include "mvcc/backend/small_files.h"
#include "mvcc/backend/status_convert.h"

namespace kvorum::mvcc {

namespace {

// Level-0 files overlap and are rewritten together, oldest first, up to about this size.
constexpr uint64_t kYoungBytes = 32 << 20;
// Allowance for the fixed metadata of an SST file.
constexpr uint64_t kFileOverheadBytes = 64 << 10;
// Estimated size of a row outside bucket `key`. Members, leases and users are always small.
constexpr uint64_t kOtherRowBytes = 1 << 10;
// A step samples no further file once it has read this much.
constexpr uint64_t kSampleStepBytes = 16 << 20;

std::string BaseName(const std::string& path) { return path.substr(path.rfind('/') + 1); }

int64_t DeadRows(const FileHistory& history, const RevisionSet& dead) {
  const int64_t known = dead.CountBetween(history.first_main, history.last_main);
  const int64_t dropped = history.generation == dead.generation() ? history.dropped : 0;
  return std::clamp(known - dropped, int64_t{0}, history.rows);
}

}  // namespace

StatusOr<bool> FilePurger::ReadRows(const std::vector<rocksdb::LiveFileMetaData>& files) {
  const auto known = [this](const rocksdb::LiveFileMetaData& file) {
    return rows_.contains(BaseName(file.name));
  };
  if (!std::all_of(files.begin(), files.end(), known)) {
    rocksdb::TablePropertiesCollection all;
    RETURN_IF_ERROR(FromRocksDb(db_.GetPropertiesOfAllTables(&all)));
    std::map<std::string, FileRows> former = std::exchange(rows_, {});
    for (const auto& [path, properties] : all) {
      const std::string name = BaseName(path);
      rows_[name] = {.properties = properties,
                     .history = ReadFileHistory(*properties),
                     .samples = std::move(former[name].samples)};
    }
  }
  return std::all_of(files.begin(), files.end(), known);
}

StatusOr<bool> FilePurger::Sample(const std::vector<rocksdb::LiveFileMetaData>& files,
                                  const RevisionSet& dead) {
  uint64_t bytes_read = 0;
  for (const rocksdb::LiveFileMetaData& file : files) {
    FileRows& rows = rows_.at(BaseName(file.name));
    if (rows.samples || !rows.history) continue;
    const int64_t dead_rows = DeadRows(*rows.history, dead);
    if (dead_rows == 0 || dead_rows == rows.history->rows) continue;
    if (bytes_read >= kSampleStepBytes) return false;
    ASSIGN_OR_RETURN(rows.samples, RowSamples::Of(db_, *rows.properties, &bytes_read));
  }
  return true;
}

FilePurger::Candidate FilePurger::Evaluate(const rocksdb::LiveFileMetaData& file,
                                           const RevisionSet& dead) const {
  Candidate candidate{.files = {BaseName(file.name)},
                      .output_level = std::max(file.level, 1),
                      .bytes = file.size,
                      .busy = file.being_compacted};
  const FileRows& rows = rows_.at(candidate.files.front());
  candidate.live_bytes = file.size;
  if (!rows.history) return candidate;
  const int64_t dead_rows = DeadRows(*rows.history, dead);
  if (dead_rows == 0) return candidate;
  candidate.has_dead_rows = true;
  candidate.dead_share =
      dead_rows < rows.history->rows && rows.samples ? rows.samples->DeadShare(dead) : 1;
  const uint64_t others =
      (rows.properties->num_entries - static_cast<uint64_t>(rows.history->rows)) * kOtherRowBytes;
  const double live = static_cast<double>(file.size) * (1 - candidate.dead_share);
  candidate.live_bytes = std::min(file.size, others + static_cast<uint64_t>(live));
  return candidate;
}

std::vector<FilePurger::Candidate> FilePurger::WeighAll(
    const std::vector<rocksdb::LiveFileMetaData>& files, const RevisionSet& dead) const {
  std::vector<Candidate> candidates;
  std::vector<const rocksdb::LiveFileMetaData*> level0;
  for (const rocksdb::LiveFileMetaData& file : files) {
    if (file.level == 0) {
      level0.push_back(&file);
    } else {
      candidates.push_back(Evaluate(file, dead));
    }
  }
  if (level0.empty()) return candidates;

  std::sort(level0.begin(), level0.end(),
            [](auto* a, auto* b) { return a->smallest_seqno < b->smallest_seqno; });
  Candidate young{.output_level = 1};
  std::string first = level0.front()->smallestkey;
  std::string last = level0.front()->largestkey;
  const auto add = [&young](const Candidate& file) {
    young.bytes += file.bytes;
    young.live_bytes += file.live_bytes;
    young.busy |= file.busy;
  };
  double level_bytes = 0;
  double dead_bytes = 0;
  for (const rocksdb::LiveFileMetaData* file : level0) {
    const Candidate one = Evaluate(*file, dead);
    young.has_dead_rows |= one.has_dead_rows;
    const FileRows& rows = rows_.at(one.files.front());
    const double bytes = rows.history ? static_cast<double>(rows.properties->raw_value_size) : 0;
    level_bytes += bytes;
    dead_bytes += bytes * one.dead_share;
    if (young.bytes >= kYoungBytes) continue;
    young.files.push_back(one.files.front());
    first = std::min(first, file->smallestkey);
    last = std::max(last, file->largestkey);
    add(one);
  }
  young.dead_share = dead_bytes / std::max(level_bytes, 1.0);
  // RocksDB also rewrites the overlapping level-1 files.
  for (const rocksdb::LiveFileMetaData& file : files) {
    if (file.level == 1 && file.smallestkey <= last && file.largestkey >= first) {
      add(Evaluate(file, dead));
    }
  }
  candidates.push_back(std::move(young));
  return candidates;
}

// Requires twice the estimated output, because compression varies and the disk has other users.
uint64_t FilePurger::SpaceNeededFor(const Candidate& candidate) const {
  if (candidate.live_bytes == 0) return 0;
  const bool lacked_space = candidate.files.front() == lacked_space_;
  return kFileOverheadBytes +
         (lacked_space ? candidate.bytes : std::min(candidate.bytes, 2 * candidate.live_bytes));
}

StatusOr<PurgeResult> FilePurger::Rewrite(const Candidate& candidate) {
  const rocksdb::Status status =
      db_.CompactFiles(MakeCompactionOptions(), candidate.files, candidate.output_level);
  // Another compaction is rewriting the files or has already done so.
  if (status.IsAborted() || status.IsInvalidArgument()) return PurgeResult::kBusy;
  const Status rewritten = FromRocksDb(status);
  if (absl::IsResourceExhausted(rewritten)) lacked_space_ = candidate.files.front();
  RETURN_IF_ERROR(rewritten, "failed to purge deleted data from the RocksDB backend");
  return PurgeResult::kRewrote;
}

StatusOr<PurgeResult> FilePurger::PurgeOne(double dead_share) {
  std::vector<rocksdb::LiveFileMetaData> files;
  db_.GetLiveFilesMetaData(&files);
  ASSIGN_OR_RETURN(const PurgeResult purged, PurgeDeadRows(files, dead_share));
  if (purged != PurgeResult::kNothing) return purged;
  return MergeSmallFiles(files);
}

StatusOr<PurgeResult> FilePurger::MergeSmallFiles(
    const std::vector<rocksdb::LiveFileMetaData>& files) {
  if (files.size() < kMergeFilesMin) return PurgeResult::kNothing;
  ASSIGN_OR_RETURN(const uint64_t free, env_.FreeBytes(directory_));
  // A merge leaves half of the free space to the WAL and to flushes.
  const std::vector<const rocksdb::LiveFileMetaData*> picked =
      PickSmallFiles(files, (free - std::min(free, kFileOverheadBytes)) / 2);
  if (picked.empty()) return PurgeResult::kNothing;
  Candidate merge{.output_level = picked.front()->level};
  for (const rocksdb::LiveFileMetaData* file : picked) merge.files.push_back(BaseName(file->name));
  return Rewrite(merge);
}

StatusOr<PurgeResult> FilePurger::PurgeDeadRows(const std::vector<rocksdb::LiveFileMetaData>& files,
                                                double dead_share) {
  const std::shared_ptr<const RevisionSet> dead = filter_.Get();
  if (dead == nullptr || dead->empty()) return PurgeResult::kNothing;
  ASSIGN_OR_RETURN(const bool complete, ReadRows(files));
  if (!complete) return PurgeResult::kBusy;
  ASSIGN_OR_RETURN(const bool sampled, Sample(files, *dead));
  if (!sampled) return PurgeResult::kBusy;

  std::vector<Candidate> candidates = WeighAll(files, *dead);
  std::erase_if(candidates,
                [&](const Candidate& c) { return !c.has_dead_rows || c.dead_share < dead_share; });
  if (candidates.empty()) return PurgeResult::kNothing;
  std::erase_if(candidates, [](const Candidate& c) { return c.busy; });
  if (candidates.empty()) return PurgeResult::kBusy;
  std::sort(candidates.begin(), candidates.end(),
            [](const Candidate& a, const Candidate& b) { return a.dead_share > b.dead_share; });
  ASSIGN_OR_RETURN(const uint64_t free, env_.FreeBytes(directory_));
  uint64_t minimum = UINT64_MAX;
  for (const Candidate& candidate : candidates) {
    const uint64_t needed = SpaceNeededFor(candidate);
    if (needed <= free) return Rewrite(candidate);
    minimum = std::min(minimum, needed);
  }
  return absl::ResourceExhaustedError(
      StrCat("not enough disk space to rewrite an SST file of the RocksDB backend: ", minimum,
             " bytes are needed, available: ", free));
}

}  // namespace kvorum::mvcc
