#pragma once
// BadSectorEnv is a read-only Env in which a block that the disk cannot read appears as bytes of
// 0xff, which fail the checksum of the record or block that they belong to. An error would also
// fail the intact neighbors, because the WAL decoder and RocksDB read far ahead.

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/files/env.h"

namespace kvorum::utl {

// Not thread-safe.
class BadSectorEnv final : public Env {
 public:
  static constexpr char kFiller = '\xff';

  // `on_read` is called before each read. `env` must outlive this, and this must outlive its files.
  BadSectorEnv(Env& env, std::function<void()> on_read) : env_(env), on_read_(std::move(on_read)) {}

  // Returns the offsets of the unreadable blocks by path. Each was tried only once.
  const std::map<std::string, std::set<uint64_t>>& bad_blocks() const { return bad_blocks_; }

  StatusOr<std::unique_ptr<File>> Open(const std::string& path, OpenMode mode,
                                       uint32_t permissions) override;
  StatusOr<FileInfo> Stat(const std::string& path) override { return env_.Stat(path); }
  StatusOr<std::vector<std::string>> List(const std::string& dir) override {
    return env_.List(dir);
  }
  StatusOr<uint64_t> FreeBytes(const std::string& path) override { return env_.FreeBytes(path); }
  Status CreateDir(const std::string&, uint32_t) override { return Refuse(); }
  Status Rename(const std::string&, const std::string&) override { return Refuse(); }
  Status Link(const std::string&, const std::string&) override { return Refuse(); }
  Status RemoveFile(const std::string&) override { return Refuse(); }
  Status RemoveDir(const std::string&) override { return Refuse(); }
  Status SyncDir(const std::string&) override { return Refuse(); }

 private:
  class Reader;
  static Status Refuse() { return absl::InternalError("the damaged directory is read-only"); }

  Env& env_;
  const std::function<void()> on_read_;
  std::map<std::string, std::set<uint64_t>> bad_blocks_;
};

}  // namespace kvorum::utl
