// bare_store DIRECTORY COUNT: makes so many values of 100 KiB durable with a log and RocksDB alone.
//
// The bench holds the CPU time of large puts against this (tests/compat/bench/sized_puts.go). It is
// the least that a server over this store has to do: a value goes to the log without a copy or a
// checksum, many share a sync, and RocksDB is set up as the server's is. There is no raft, no index
// and no encoding.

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
#include "base/env.h"
#include "mvcc/backend/rocksdb_options.h"
#include "mvcc/backend/schema.h"
#include "mvcc/backend/status_convert.h"

namespace kvorum::mvcc {
namespace {

constexpr int kValuesPerSync = 50;  // of 100 clients, one half waits while the other is synced

struct alignas(File::kBlockBytes) Value : std::array<char, 100 << 10> {};

Status Write(const std::string& directory, int count) {
  const auto noise = std::make_unique<Value>();
  std::ranges::generate(*noise, std::mt19937(std::random_device()()));
  const std::string_view value(noise->data(), noise->size());

  ASSIGN_OR_RETURN(const std::unique_ptr<File> log,
                   PosixEnv().Open(JoinPath(directory, "log"), OpenMode::kCreateNew));
  log->BypassCache();
  rocksdb::DB* opened = nullptr;
  RETURN_IF_ERROR(FromRocksDb(rocksdb::DB::Open(
      MakeRocksDbOptions({.directory = directory, .create = true}, rocksdb::Env::Default()),
      JoinPath(directory, "store"), &opened)));
  const std::unique_ptr<rocksdb::DB> db(opened);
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
    // A start has to know how much of the log the store has. This row makes all files overlap.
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
