#pragma once
// DatabaseExport: the state as etcd's database file, for whoever wants a snapshot: etcdctl, a
// follower that fell behind, a restore.
//
//   DatabaseExport database(store.NewTwoPassIterator());
//   while (!*database.Plan()) {}                        // then bytes() and position() are known
//   while (!(piece = *database.Read(32 << 10)).empty()) Send(piece);
//
// The file is that of one moment, when the iterator was made: its rows, index, term and ConfState
// are of one commit, and logically dead rows are left out. All ten buckets are there. Writers do
// not wait for any of it; what the iterator pins takes disk space until the export is destroyed.
// For equal rows the file is equal.
//
// Every call does a bounded piece of work, so it can be given up between any two. Memory: a few
// times what Read was asked for and one row, and what the writer holds (writer.h).
//
// Errors: DataLoss when rows are missing or damaged, before the last byte was handed out;
// InvalidArgument when a row does not fit etcd's file (a key of more than 32,768 bytes). After an
// error the export must be given up. Threads: one at a time, any.
// Follows etcd server/storage/backend/backend.go (Snapshot).

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "base/env.h"
#include "base/status.h"
#include "mvcc/backend/backend.h"
#include "mvcc/boltfile/writer.h"

namespace kvorum::mvcc::boltfile {

// Returns InvalidArgument, with the command that deletes the record, if `key` is the name of a user
// or role that is too long for a bbolt file. Earlier releases accepted such names.
Status CheckNameFits(Bucket bucket, std::string_view key);

class DatabaseExport {
 public:
  // The most that one call of Plan may cover: some milliseconds of work.
  static constexpr int64_t kPlanRows = 4096;
  static constexpr int64_t kPlanBytes = 4 << 20;

  // `rows` as of Store::NewTwoPassIterator, at its beginning.
  explicit DatabaseExport(std::unique_ptr<Iterator> rows);
  DatabaseExport(const DatabaseExport&) = delete;
  DatabaseExport& operator=(const DatabaseExport&) = delete;

  using RowVisitor = std::function<Status(const Iterator& row)>;
  // A part of the sizing; true when it is done. REQUIRES: not done before. `visit` gets each row
  // but those of bucket `key`, once over all calls; its error ends the export.
  StatusOr<bool> Plan(const RowVisitor& visit = {});
  // All of it, for a caller that may block.
  Status PlanAll();

  // The rest REQUIRES that the planning is done.
  uint64_t bytes() const { return layout_->bytes(); }
  // Of the rows; the ConfState is there once a member's configuration ever changed. Index 0 for a
  // store without commits.
  const CommitPosition& position() const { return position_; }
  // By this number, which has to be even, the file can be told from others, and from what becomes
  // of it: a change has the next one. REQUIRES: nothing was read yet.
  void set_txid(uint64_t txid) { txid_ = txid; }

  // The file's next bytes: `size` (above 0) of them, fewer at its end, none behind it.
  StatusOr<std::string> Read(size_t size);
  using PieceVisitor = std::function<void(std::string_view piece)>;
  // Writes the next piece to where it belongs in `file`; true when none is left. The caller syncs
  // in the end; little has piled up by then, so that others who sync on that disk are not held up.
  // `visit` gets the piece.
  StatusOr<bool> WriteNext(File& file, const PieceVisitor& visit = {});
  // All of them, for a caller that may block.
  Status WriteTo(File& file, const PieceVisitor& visit = {});

  // Memory held at present beside the iterator.
  size_t memory_bytes() const { return writer_->memory_bytes() + ready_.capacity(); }

 private:
  // Whether the next row is of the bucket that was started last.
  bool AtRow() const;
  // Gives the next row, or the beginning of the next bucket, to the writer; false when there is
  // nothing left.
  StatusOr<bool> Step();
  Status NotePosition();
  Status BeginWriting();

  const std::unique_ptr<Iterator> rows_;
  std::unique_ptr<Writer> writer_;
  size_t buckets_ = 0;  // how many of kEtcdBuckets were started
  CommitPosition position_;
  std::optional<FileLayout> layout_;  // once sized
  uint64_t txid_ = Writer::kTxid;
  bool writing_ = false;
  bool finished_ = false;
  std::string ready_;  // written, but not read yet from `taken_` on
  size_t taken_ = 0;
  uint64_t in_file_ = 0;  // bytes that WriteNext has written
  uint64_t synced_ = 0;   // of them
};

}  // namespace kvorum::mvcc::boltfile
