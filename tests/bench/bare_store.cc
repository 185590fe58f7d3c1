// bare_store DIRECTORY COUNT durably writes COUNT values of 100 KiB, using only a WAL and RocksDB.
//
// This is the baseline for the CPU time of large puts (tests/compat/bench/sized_puts.go). It does
// the minimum that any server on this backend must do: it appends each value to the WAL without a
// copy or a checksum, uses group commit, and configures RocksDB as the server does. It has no Raft,
// no index and no encoding.

#include <absl/strings/numbers.h>
#include <rocksdb/db.h>

#include <algorithm>
#include <array>
#include <cstdio>
#include <memory>
#include <random>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/check.h"
#include "base/files/env.h"
#include "mvcc/backend/rocksdb_options.h"
#include "mvcc/backend/schema.h"
#include "mvcc/backend/status_convert.h"

namespace kvorum::mvcc {
namespace {

// Models 100 clients, half of which wait while the writes of the others are synced.
constexpr int kValuesPerSync = 50;

struct alignas(File::kBlockBytes) Value : std::array<char, 100 << 10> {};

Status Write(const std::string& directory, int count) {
  const auto noise = std::make_unique<Value>();
  std::ranges::generate(*noise, std::mt19937(std::random_device()()));
  const std::string_view value(noise->data(), noise->size());

  ASSIGN_OR_RETURN(const std::unique_ptr<File> log,
                   PosixEnv().Open(JoinPath(directory, "log"), OpenMode::kCreateNew));
  log->BypassCache();
  std::unique_ptr<rocksdb::DB> db;
  RETURN_IF_ERROR(FromRocksDb(
      OpenDb(MakeRocksDbOptions({.directory = directory, .create = true}, rocksdb::Env::Default()),
             JoinPath(directory, "store"), DbAccess::kReadWrite, &db)));
  rocksdb::WriteOptions unlogged;
  unlogged.disableWAL = true;

  rocksdb::WriteBatch batch;
  for (int written = 0; written < count;) {
    const std::vector<std::string_view> values(std::min(kValuesPerSync, count - written), value);
    RETURN_IF_ERROR(log->WriteAt(0, values));
    RETURN_IF_ERROR(log->SyncData());
    batch.Clear();
    for (const std::string_view row : values) {
      batch.Put(BackendKey(Bucket::kKey, BigEndian64(++written)), row);
    }
    // Startup must know how much of the WAL is applied. This record makes all SST files overlap.
    batch.Put(BackendKey(Bucket::kMeta, kConsistentIndexKey), BigEndian64(written));
    RETURN_IF_ERROR(FromRocksDb(db->Write(unlogged, &batch)));
  }
  return FromRocksDb(db->Close());
}

}  // namespace
}  // namespace kvorum::mvcc

int main(int argc, char** argv) {
  int count = 0;
  if (argc != 3 || !absl::SimpleAtoi(argv[2], &count)) {
    std::fputs("usage: bare_store DIRECTORY COUNT\n", stderr);
    return 2;
  }
  CHECK_OK(kvorum::mvcc::Write(argv[1], count));
}
