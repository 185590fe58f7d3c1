#include "mvcc/backend/small_files.h"

#include <sys/resource.h>

#include <algorithm>
#include <map>
#include <span>

namespace kvorum::mvcc {

namespace {

using LiveFile = rocksdb::LiveFileMetaData;
using FileRun = std::vector<const LiveFile*>;

// Returns the length of the longest prefix of `run` that may be merged, or 0 if there is none.
size_t MergeablePrefix(std::span<const LiveFile* const> run, uint64_t max_bytes) {
  size_t longest = 0;
  uint64_t total = 0;
  uint64_t largest = 0;
  for (size_t count = 1; count <= std::min(run.size(), kMergeFilesMax); ++count) {
    const uint64_t size = run[count - 1]->size;
    total += size;
    if (total > max_bytes) break;
    largest = std::max(largest, size);
    if (count >= kMergeFilesMin && 3 * largest <= 2 * total) longest = count;
  }
  return longest;
}

// Returns the runs of adjacent small files. A large file ends the runs of all levels, because a
// merged file that spanned it would make its row summaries unusable (history_files.h).
std::vector<FileRun> SmallFileRuns(const std::vector<LiveFile>& files) {
  FileRun sorted;
  for (const LiveFile& file : files) {
    if (file.level > 0) sorted.push_back(&file);
  }
  std::sort(sorted.begin(), sorted.end(),
            [](const LiveFile* a, const LiveFile* b) { return a->smallestkey < b->smallestkey; });
  std::vector<FileRun> runs;
  std::map<int, size_t> open_runs;  // Maps a level to its current run in `runs`.
  for (const LiveFile* file : sorted) {
    if (file->size >= kSmallFileBytes || file->being_compacted) {
      open_runs.clear();
      continue;
    }
    const auto [run, is_new] = open_runs.try_emplace(file->level, runs.size());
    if (is_new) runs.emplace_back();
    runs[run->second].push_back(file);
  }
  return runs;
}

}  // namespace

std::vector<const rocksdb::LiveFileMetaData*> PickSmallFiles(
    const std::vector<rocksdb::LiveFileMetaData>& files, uint64_t max_bytes) {
  for (const FileRun& run : SmallFileRuns(files)) {
    for (std::span<const LiveFile* const> rest(run); !rest.empty(); rest = rest.subspan(1)) {
      const auto picked = rest.first(MergeablePrefix(rest, std::min(max_bytes, kMergeBytesMax)));
      if (!picked.empty()) return {picked.begin(), picked.end()};
    }
  }
  return {};
}

size_t CountSstFiles(Env& env, const std::string& directory) {
  const StatusOr<std::vector<std::string>> names = env.List(directory);
  if (!names.ok()) return 0;
  return static_cast<size_t>(
      std::count_if(names->begin(), names->end(),
                    [](const std::string& name) { return name.ends_with(".sst"); }));
}

bool HasTooManySstFiles(Env& env, const std::string& directory) {
  rlimit limit = {};
  return getrlimit(RLIMIT_NOFILE, &limit) == 0 &&
         CountSstFiles(env, directory) > limit.rlim_cur / 4;
}

}  // namespace kvorum::mvcc
