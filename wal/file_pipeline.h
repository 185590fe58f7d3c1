#pragma once
// FilePipeline creates and preallocates the file for the next WAL segment before the segment is
// needed.
//
// The file's name alternates between `0.tmp` and `1.tmp`, so that the file being prepared is never
// the file being renamed. Contents left by an earlier process are discarded, because a new segment
// must be all zeros (wal.h, invariant 3). The class has no thread: its owner calls Prepare() when
// idle.
//
// Follows etcd server/storage/wal/file_pipeline.go, which prepares files in a goroutine and keeps
// old contents.

#include <cstdint>
#include <memory>
#include <string>

#include "base/files/env.h"
#include "base/status.h"

namespace kvorum::wal {

class FilePipeline {
 public:
  struct Prepared {
    std::string path;
    std::unique_ptr<File> file;  // Locked, and filled with `file_bytes` zeros.
  };

  FilePipeline(Env& env, std::string dir, uint64_t file_bytes);

  // Creates the next file unless it is already prepared. Leaves no file behind on failure.
  Status Prepare();
  // Returns the file, preparing it first if necessary. The caller fills and renames it.
  StatusOr<Prepared> Take();
  // Deletes the prepared file, if there is one.
  Status Discard();
  // Deletes the files that an earlier process prepared, ignoring errors.
  void RemoveLeftovers();
  bool prepared() const { return next_.file != nullptr; }
  // Returns what preallocation achieved for the most recently prepared file.
  Reservation reservation() const { return reservation_; }

 private:
  StatusOr<std::unique_ptr<File>> Make(const std::string& path);

  Env& env_;
  const std::string dir_;
  const uint64_t file_bytes_;
  uint64_t count_ = 0;
  Reservation reservation_ = Reservation::kInPlace;
  Prepared next_;
};

}  // namespace kvorum::wal
