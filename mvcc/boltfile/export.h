#pragma once
// DatabaseExport streams the state as a bbolt file in etcd's format, for `etcdctl snapshot save`, a
// lagging follower or a restore.
//
//   DatabaseExport database(store.NewTwoPassIterator());
//   while (!*database.Plan()) {}                        // then bytes() and position() are known
//   while (!(chunk = *database.Read(32 << 10)).empty()) Send(chunk);
//
// The file is a snapshot as of the iterator's creation: its rows, index, term and ConfState belong
// to one commit. It has all ten buckets and no logically dead rows. The export never blocks
// writers, but the iterator pins disk space until the export is destroyed. The same rows always
// produce the same file.
//
// Each Plan, Read or WriteNext does a bounded amount of work, so the export can be cancelled
// between calls. It uses memory for a few times the Read size, one row and the writer (writer.h).
//
// Missing or corrupt rows cause DataLoss before the last byte is returned. A row that bbolt cannot
// store (a key longer than 32,768 bytes) causes InvalidArgument. The export is unusable after an
// error. It is not thread-safe, but may move between threads. Follows etcd
// server/storage/backend/backend.go (Snapshot).

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "base/files/env.h"
#include "base/status.h"
#include "mvcc/backend/backend.h"
#include "mvcc/boltfile/writer.h"

namespace kvorum::mvcc::boltfile {

// Returns InvalidArgument, with the command that deletes the record, if `key` is the name of a user
// or role that is too long for a bbolt file. Earlier releases accepted such names.
Status CheckNameFits(Bucket bucket, std::string_view key);

class DatabaseExport {
 public:
  // Maximum work per Plan call: a few milliseconds.
  static constexpr int64_t kPlanRows = 4096;
  static constexpr int64_t kPlanBytes = 4 << 20;

  // `rows` must be a fresh iterator from Store::NewTwoPassIterator.
  explicit DatabaseExport(std::unique_ptr<Iterator> rows);
  DatabaseExport(const DatabaseExport&) = delete;
  DatabaseExport& operator=(const DatabaseExport&) = delete;

  using RowVisitor = std::function<Status(const Iterator& row)>;
  // Runs one step of the sizing pass and returns true when it is complete. Over all calls, `visit`
  // receives each row outside bucket `key` once, and its error aborts the export. REQUIRES: the
  // pass is not complete yet.
  StatusOr<bool> Plan(const RowVisitor& visit = {});
  // Runs the whole sizing pass, for a caller that may block.
  Status PlanAll();

  // Returns the file size. This and the following methods require a completed sizing pass.
  uint64_t bytes() const { return layout_->bytes(); }
  // Returns the Raft position of the rows. It has a ConfState once any membership change has been
  // applied. The index is 0 for a store without commits.
  const CommitPosition& position() const { return position_; }
  // Returns the current revision of a store that is built from the file.
  Revision revision() const { return revision_; }
  // Sets the file's bbolt transaction ID, which must be even. It distinguishes this file from
  // others and from its own later versions, because each bbolt commit increments it. REQUIRES:
  // nothing has been read yet.
  void set_txid(uint64_t txid) { txid_ = txid; }

  // Returns the next `size` (> 0) bytes of the file: fewer at the end, and none after it.
  StatusOr<std::string> Read(size_t size);
  using ChunkVisitor = std::function<void(std::string_view chunk)>;
  // Writes the next chunk to `file` and passes it to `visit`. Returns true when none is left. It
  // syncs periodically, so that the caller's final sync is small and does not stall other syncs on
  // the same disk.
  StatusOr<bool> WriteNext(File& file, const ChunkVisitor& visit = {});
  // Writes all chunks, for a caller that may block.
  Status WriteTo(File& file, const ChunkVisitor& visit = {});

  // Returns the memory in use, excluding the iterator's.
  size_t memory_bytes() const { return writer_->memory_bytes() + ready_.capacity(); }

 private:
  // Returns true if the next row belongs to the current bucket.
  bool AtRow() const;
  // Passes the next row, or the start of the next bucket, to the writer. Returns false at the end.
  StatusOr<bool> Step();
  Status NotePosition();
  void NoteRevision(std::string_view row_key);
  Status BeginWriting();

  const std::unique_ptr<Iterator> rows_;
  std::unique_ptr<Writer> writer_;
  size_t buckets_ = 0;  // Number of kEtcdBuckets started so far.
  CommitPosition position_;
  Revision revision_{1};
  std::optional<FileLayout> layout_;  // Set by the sizing pass.
  uint64_t txid_ = Writer::kTxid;
  bool writing_ = false;
  bool finished_ = false;
  std::string ready_;  // The writer's output. Bytes from `taken_` on are unread.
  size_t taken_ = 0;
  uint64_t in_file_ = 0;  // Bytes written by WriteNext.
  uint64_t synced_ = 0;   // How many of those are synced.
};

}  // namespace kvorum::mvcc::boltfile
