#include "mvcc/backend/directory/sst_salvage.h"

#include <rocksdb/perf_context.h>
#include <rocksdb/perf_level.h>
#include <rocksdb/sst_file_reader.h>

#include <algorithm>
#include <cstdint>
#include <tuple>
#include <utility>

#include "mvcc/backend/directory/version_view.h"
#include "mvcc/backend/files/closable_env.h"
#include "mvcc/backend/rocksdb_options.h"
#include "mvcc/backend/status_convert.h"

namespace kvorum::mvcc {
namespace {

StatusOr<std::vector<LiveSstFile>> ListFilesOfManifest(Env& env, const std::string& dir) {
  const std::unique_ptr<ClosableEnv> rocksdb_env = ClosableEnv::New(env);
  rocksdb::Options options = MakeRocksDbOptions({}, rocksdb_env.get());
  KeepFewFilesOpen(&options);
  options.paranoid_checks = false;  // Tolerates SST files that cannot be opened.
  std::unique_ptr<rocksdb::DB> db;
  RETURN_IF_ERROR(FromRocksDb(OpenDb(options, dir, DbAccess::kReadOnly, &db)));
  std::vector<rocksdb::LiveFileMetaData> live;
  db->GetLiveFilesMetaData(&live);
  std::ranges::sort(live, {}, [](const rocksdb::LiveFileMetaData& file) {
    return std::tuple(-file.level, file.level == 0 ? file.largest_seqno : 0, file.smallestkey);
  });
  std::vector<LiveSstFile> files;
  files.reserve(live.size());
  for (const rocksdb::LiveFileMetaData& file : live) {
    files.push_back({.path = JoinPath(dir, file.relative_filename),
                     .level = file.level,
                     .smallest = file.smallestkey,
                     .largest = file.largestkey});
  }
  return files;
}

// Returns the number of deletions that this thread's iterators have passed.
uint64_t DeletionsPassed() { return rocksdb::get_perf_context()->internal_delete_skipped_count; }

bool HasDeletionOf(rocksdb::SstFileReader& reader, const std::string& key) {
  const std::string end = key + '\0';
  const rocksdb::Slice bound(end);
  rocksdb::ReadOptions options;
  options.iterate_upper_bound = &bound;
  const std::unique_ptr<rocksdb::Iterator> row(reader.NewIterator(options));
  const uint64_t before = DeletionsPassed();
  row->Seek(key);
  return DeletionsPassed() != before;
}

// Returns the first key after the block at which a read that began at `from` has failed. RocksDB
// does not expose the index, so this bisects each byte of the block's last key. An error names the
// block's offset, which keeps the search from jumping to a later damaged block.
std::string KeyAfterBlock(rocksdb::SstFileReader& reader, const LiveSstFile& file,
                          const std::string& from, const std::string& error) {
  const auto is_not_after = [&](const std::string& key) {
    if (key <= from) return true;
    if (key > file.largest) return false;
    const std::unique_ptr<rocksdb::Iterator> row(reader.NewIterator({}));
    row->Seek(key);
    return row->status().ToString() == error;
  };
  std::string last;
  while (is_not_after(last + '\0')) {
    int byte = 0;
    for (int bit = 128; bit > 0; bit /= 2) {
      if (is_not_after(last + static_cast<char>(byte | bit))) byte |= bit;
    }
    last += static_cast<char>(byte);
  }
  return last + '\0';
}

StatusOr<std::vector<LostRange>> VisitIntactBlocks(rocksdb::SstFileReader& reader,
                                                   const LiveSstFile& file,
                                                   const SstVisitor& visitor) {
  const std::string file_end = file.largest + '\0';
  std::vector<LostRange> lost;
  bool in_gap = false;
  for (std::string from = file.smallest; from < file_end;) {
    const std::unique_ptr<rocksdb::Iterator> row(reader.NewIterator({}));
    for (row->Seek(from); row->Valid(); row->Next()) {
      const std::string_view key(row->key().data(), row->key().size());
      if (std::exchange(in_gap, false)) lost.back().end = key;
      RETURN_IF_ERROR(visitor.on_record(static_cast<Bucket>(key[0]), key.substr(1),
                                        {row->value().data(), row->value().size()}));
      from.assign(key).push_back('\0');
    }
    const Status error = FromRocksDb(row->status());
    if (error.ok()) break;
    if (!absl::IsDataLoss(error)) return error;
    if (!std::exchange(in_gap, true)) {
      lost.push_back({.first = from, .end = file_end, .cause = WithContext(error, file.path)});
    }
    from = KeyAfterBlock(reader, file, from, row->status().ToString());
  }
  return lost;
}

}  // namespace

StatusOr<std::vector<LiveSstFile>> ListSstFilesOldestFirst(Env& env, const std::string& dir) {
  ASSIGN_OR_RETURN(std::vector<std::string> names, env.List(dir));
  std::erase_if(names, [](const std::string& name) { return !name.starts_with("MANIFEST-"); });
  if (names.size() != 1) {
    StatusOr<std::vector<LiveSstFile>> files = ListFilesOfManifest(env, dir);
    RETURN_IF_ERROR(files.status(), JoinPath(dir, "CURRENT") + " or its MANIFEST");
    return files;
  }
  const std::string path = JoinPath(dir, names.front());
  StoreVersion version;
  version.manifest_name = names.front();
  ASSIGN_OR_RETURN(version.manifest, env.ReadFile(path));
  StatusOr<std::vector<LiveSstFile>> files =
      ListFilesOfManifest(*NewVersionView(env, dir, version), dir);
  RETURN_IF_ERROR(files.status(), path);
  return files;
}

StatusOr<std::vector<LostRange>> SalvageSstFile(Env& env, const LiveSstFile& file,
                                                const SstVisitor& visitor) {
  const std::unique_ptr<ClosableEnv> rocksdb_env = ClosableEnv::New(env);
  rocksdb::SstFileReader reader(MakeRocksDbOptions({}, rocksdb_env.get()));
  const rocksdb::Status opened = reader.Open(file.path);
  if (opened.IsIOError() && !opened.IsPathNotFound()) return FromRocksDb(opened);
  if (!opened.ok()) {
    return std::vector<LostRange>{
        {.first = file.smallest,
         .end = file.largest + '\0',
         .cause = WithContext(FromRocksDb(opened), "no record of " + file.path + " is readable")}};
  }
  rocksdb::SetPerfLevel(rocksdb::PerfLevel::kEnableCount);
  const bool has_deletions = reader.GetTableProperties()->num_deletions > 0;
  if (has_deletions) {
    RETURN_IF_ERROR(visitor.on_deletions([&](Bucket bucket, std::string_view key) {
      return HasDeletionOf(reader, BackendKey(bucket, key));
    }));
  }
  const uint64_t before = DeletionsPassed();
  ASSIGN_OR_RETURN(std::vector<LostRange> lost, VisitIntactBlocks(reader, file, visitor));
  // A build of RocksDB without its counters would revive deleted users. The backend takes no
  // RocksDB snapshots, so no deletion is hidden behind a newer record of the same file.
  if (has_deletions && lost.empty() && DeletionsPassed() == before) {
    return absl::UnimplementedError("this build of RocksDB does not report deletions");
  }
  return lost;
}

}  // namespace kvorum::mvcc
