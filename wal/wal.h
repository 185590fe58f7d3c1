#pragma once
// Wal is the write-ahead log that makes a member's Raft log durable. It uses etcd's file format
// (wal/format.md), so each program and its tools can read the other's WAL.
//
// A WAL is a directory of append-only segments named `<seq>-<index>.wal`. They hold, in the order
// written, the member's identity (metadata), Raft entries, hard states, and a record of each
// snapshot that was taken or received. Replaying from the last valid snapshot record restores the
// Raft log.
//
// Usage:
//   1. For a new member, call Create(). For an existing member, call Inspect() (wal/inspect.h) to
//      verify the WAL and choose the starting snapshot, and then Open(). If the error
//      IsRepairable(), call Repair() and Open() again, as OpenRepairing() does. Any other error
//      means that the WAL cannot be trusted.
//   2. Call Append() any number of times, and then Sync() once to make them all durable (group
//      commit). Send a vote, an append response or any other claim of durability only after Sync()
//      has returned OK. Write() is sufficient while must_sync() is false, because only the commit
//      index has changed.
//   3. Call SaveSnapshot() after the snapshot file is durable (snap/snapshotter.h). For a local
//      snapshot, first append a HardState whose commit index is at least the snapshot's index,
//      because replay ignores snapshot records above the last stored commit index. Then call
//      ReleaseLockTo(), which allows PurgeSegment() to delete old segments.
//   4. Call Close() at shutdown. Destroying a Wal without it is equivalent to killing the process.
//
// Invariants:
//   1. A killed process loses only the data appended since the last Write() or Sync(). A power cut
//      loses only unsynced data.
//   2. Segments have consecutive sequence numbers, and a segment gets its name only after its
//      predecessor is complete and durable. Only the last segment can therefore have a torn tail.
//   3. The last segment holds only zeros after its last record. A reader stops there, and a torn
//      write appears as a 512-byte sector of zeros.
//   4. Everything that Open() returns is durable, even if the previous process had not synced it.
//   5. An empty HardState is never written. An entry record overwrites all earlier entries with the
//      same or a higher index.
//   6. After a write fails, the state of the disk is unknown, so every later call that writes
//      returns the same error and does nothing. The owner must then exit; `wal/` never exits the
//      process itself.
//   7. If the segment has a key, the first record after a completed sync is a sync mark
//      (wal/sync_mark.h). Nothing before a mark is ever treated as a torn write.
//
// A Wal is not thread-safe, and the WAL stage owns it. The free functions below may be called on
// any thread. The read-only ones may run concurrently with a writer, even in another process.
//
// server/ decides when to snapshot, release and purge, and raft/ and server/ interpret the entries.
// The Wal has no thread: its owner calls PrepareNext() when idle.
//
// Follows etcd server/storage/wal, with these differences:
//   - Writes use direct I/O (tail_writer.h).
//   - Normal entries carry an explicit type (format.md, "Choices").
//   - Open() syncs the data that it returns, remembers the hard state that it read, rejects a WAL
//     without metadata, and applies invariant 5 to entries before the starting snapshot too.
//   - A leftover preallocated file is emptied before it is reused.

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/clock.h"
#include "base/files/env.h"
#include "base/raft_entry.h"
#include "base/status.h"
#include "base/types.h"
#include "proto/raft.pb.h"
#include "wal/tail_writer.h"
#include "wal/wait_for_space.h"

namespace kvorum::wal {

// Segments are preallocated to this size. When a segment reaches it, the Wal starts a new one,
// which etcd calls a cut.
inline constexpr uint64_t kSegmentBytes = 64'000'000;

// Identifies the WAL's member and cluster. Every segment's header repeats it.
struct Metadata {
  MemberId node;
  ClusterId cluster;

  friend bool operator==(const Metadata&, const Metadata&) = default;
};

// The position of a snapshot, which covers all entries up to and including `index`. The default
// value is the start of the log. `conf_state` is required when writing a record with index > 0, but
// is missing in records written by etcd before 3.5.
struct WalSnapshot {
  Index index;
  Term term;
  std::optional<raftpb::ConfState> conf_state;
};

// Selects the normal entries whose data a replay keeps in memory. The others are returned without
// data. If it is empty, all are selected.
using KeepData = std::function<bool(const LogEntry&)>;

struct Options {
  uint64_t segment_bytes = kSegmentBytes;  // Tests use smaller segments.
  // Times syncs and writes, and provides the timestamp in the name of a broken directory.
  Clock* clock = &SystemClock();
  // Must be false if the Env's syncs do not make data durable, because the marks would be untrue.
  bool sync_marks = true;
  // Called on the owner's thread after each fdatasync and each write of a segment. A sync's
  // duration includes the writes of the data that requires it, because with direct I/O the disk
  // works during those writes.
  std::function<void(Duration took)> on_fsync;
  std::function<void(Duration took, uint64_t bytes)> on_write;
  KeepData keep_data;  // For Open().
};

// The contents of a WAL after a starting snapshot.
struct Replay {
  Metadata metadata;
  HardState hard_state;           // The last one written, or empty.
  std::vector<LogEntry> entries;  // Consecutive, starting at the snapshot's index + 1.
  // True if the WAL has a record of the starting snapshot. As in etcd, Open() does not require it.
  bool snapshot_found = false;
};

class Encoder;
class FilePipeline;
struct Segment;

class Wal {
 public:
  struct OpenResult;

  // Creates a durable WAL with its first segment. Builds it in `dir`.tmp, replacing any earlier
  // attempt, then syncs and renames that directory and syncs its parent. If `dir` exists, only the
  // segment is built under a temporary name, and other files are left alone. Returns AlreadyExists
  // if `dir` holds a WAL.
  static StatusOr<std::unique_ptr<Wal>> Create(Env& env, const std::string& dir,
                                               const Metadata& metadata,
                                               const Options& options = Options());

  // Locks and replays the segments needed after `start`, prepares the last one for appending, and
  // syncs everything that it returns. The errors are:
  //   - NotFound: there is no WAL, or it does not go back to `start`.
  //   - FailedPrecondition: another process has locked the WAL.
  //   - A status that IsRepairable(): the tail is torn.
  //   - DataLoss: the WAL is corrupt.
  // The last two leave the files unchanged.
  static StatusOr<OpenResult> Open(Env& env, const std::string& dir, const WalSnapshot& start,
                                   const Options& options = Options());

  ~Wal();  // Closes the files, which releases their locks. Does not sync.
  Wal(const Wal&) = delete;
  Wal& operator=(const Wal&) = delete;

  // Appends the entries, and then `state` unless it is empty. Both may be empty. If the segment is
  // then full, syncs it and starts a new one. REQUIRES: the entries have consecutive indexes.
  Status Append(const HardState& state, std::span<const LogEntry> entries);

  // Returns true if entries, a new term or a new vote were appended since the last sync.
  bool must_sync() const { return must_sync_; }

  // Writes all appended records to the file, where readers can see them, without syncing.
  Status Write();
  // Writes all appended records and makes them durable with fdatasync. Returns immediately if
  // nothing was appended since the last sync.
  Status Sync();

  // Calls Append(), and then Sync() if must_sync() is true or Write() if not.
  Status Save(const HardState& state, std::span<const LogEntry> entries);

  // Appends a snapshot record and syncs. Returns InvalidArgument, leaving the Wal usable, if the
  // snapshot has a nonzero index but no ConfState.
  Status SaveSnapshot(const WalSnapshot& snapshot);

  // Unlocks old segments so that they can be purged. Keeps the last segment whose first index is
  // below `index`, and all later segments.
  Status ReleaseLockTo(Index index);

  // Creates and preallocates the next segment's file ahead of time. It is cheap if the file is
  // already prepared. A cut prepares the file itself if necessary.
  Status PrepareNext();
  // Deletes the prepared file, which frees its disk space until the next PrepareNext() or cut.
  Status DiscardNext();
  bool has_next() const;
  // Writes zeros ahead of the last record if recent syncs were small and the file system syncs
  // preallocated blocks slowly. Stays within the space that Reserve() has allocated. This blocks
  // briefly, so send pending responses first.
  Status WriteZerosAhead();
  // Reserves disk space for `bytes` of records, including the next segment if they need it. Returns
  // ResourceExhausted if the disk is too full. The Wal then remains usable, and the call may be
  // retried.
  Status Reserve(uint64_t bytes);
  // Returns how far the file system honors Reserve() and PrepareNext().
  Reservation reservation() const;
  // Makes writes that hit a full disk despite Reserve() call `wait` and retry. `wait` may call
  // DiscardNext(), but nothing else that modifies this Wal.
  void SetWaitForSpace(WaitForSpace wait);

  // Starts a new segment if etcd or an older release created the last one, which therefore has no
  // key for sync marks. If the disk is full, marks begin with the next regular cut instead.
  Status EnableSyncMarks();

  // Syncs, writes a final sync mark, removes the prepared file and releases the locks. Afterwards
  // the Wal may only be destroyed.
  Status Close();

  // Returns the index of the last entry saved, or of the last snapshot if that is higher. Returns 0
  // for a new WAL.
  Index last_index() const { return last_index_; }
  // Returns the names of the locked segments, oldest first. The last one is being written.
  std::vector<std::string> locked_segments() const;
  // Returns the size of the records in the last segment.
  uint64_t tail_bytes() const { return writer_.end(); }

 private:
  Wal(Env& env, std::string dir, const Options& options);

  // Writes and syncs the first segment at the temporary `path`.
  Status WriteFirstSegment(const std::string& path, const Metadata& metadata);
  // Implements Create() for a directory that already exists.
  Status CreateInPlace(const Metadata& metadata);
  // Completes Open() by taking ownership of `segments`. The valid records of the last segment end
  // at `valid_bytes`.
  Status Adopt(std::vector<Segment> segments, uint64_t valid_bytes);

  Status Add(std::span<const std::string_view> frame);  // Appends a frame to the last segment.
  Status AddSegmentHeader();  // Adds the checksum record, with a new key, and the metadata.
  Status AddSyncMarkIfDue();  // Must be called before other records are encoded.
  Status WriteFinalSyncMark();
  void OnWritten(Duration took, uint64_t bytes);
  Status SyncTail();  // Writes and syncs the last segment.
  Status AppendRecords(const HardState& state, std::span<const LogEntry> entries);
  Status Cut();               // Finishes the last segment and starts the next.
  Status StartNextSegment();  // The second half of Cut().
  // Runs `operation` unless an earlier one has failed, and records its failure (invariant 6).
  template <typename Operation>
  Status Guarded(Operation operation);
  File& tail();

  // Constant after construction.
  Env& env_;
  const std::string dir_;
  const Options options_;
  std::string metadata_;  // The encoded metadata record, as read or first written.

  // The open files and the write position. The "tail" is the last segment.
  std::vector<Segment> segments_;  // All are locked.
  std::unique_ptr<FilePipeline> pipeline_;
  std::unique_ptr<Encoder> encoder_;  // Holds the checksum chain.
  TailWriter writer_;
  WaitForSpace wait_for_space_;
  uint64_t reserved_bytes_ = 0;  // The known allocated size of the tail.
  uint64_t zeros_end_ = 0;       // The tail offset that WriteZerosAhead() has reached.
  HardState state_;              // The last one written, repeated in the next segment's header.
  Index last_index_;

  // The state of unsynced data.
  bool dirty_ = false;       // Records were appended since the last sync.
  bool must_sync_ = false;   // Some of those records require a sync.
  uint64_t synced_end_ = 0;  // The end of the tail's synced records.
  uint64_t last_sync_bytes_ = 0;
  Duration writing_for_sync_{};  // Time spent writing since must_sync_ was set.
  Status failure_;

  std::optional<uint64_t> sync_key_;  // The tail's key, or absent if it gets no sync marks.
  bool appended_ = false;             // True once this object has added a record.
};

struct Wal::OpenResult {
  std::unique_ptr<Wal> wal;
  Replay replay;
};

// Returns true if `dir` has a name that ends in ".wal". Also returns true if `dir` exists but
// cannot be listed: it may hold a WAL, and the next read reports the cause.
bool Exists(Env& env, const std::string& dir);

// Replays the WAL from `start` without locking or modifying it. Stops silently at a torn tail.
// Returns NotFound "wal: snapshot not found" if the record for `start` is missing.
StatusOr<Replay> ReadLog(Env& env, const std::string& dir, const WalSnapshot& start,
                         const KeepData& keep_data = {});

// Returns the snapshot records of all segments, oldest first. Omits snapshots whose hard state was
// never written: those above the last commit index, and those after which the log continued at or
// below their index. Tolerates a torn tail and takes no locks.
StatusOr<std::vector<WalSnapshot>> ValidSnapshotEntries(Env& env, const std::string& dir);

// Returns the record with the highest index, from which startup replays, or the start of the log if
// there are no records. It need not be the last record, because a local snapshot may be recorded
// after a newer snapshot from the leader.
WalSnapshot FurthestSnapshot(std::span<const WalSnapshot> records);

// Returns true if `status`, from Open(), reports a torn tail that Repair() may be able to remove.
bool IsRepairable(const Status& status);

// Copies the last segment to "<name>.broken" (".broken.2" and so on, if that exists), removes its
// torn tail and logs a warning. Changes nothing if the segment is intact, or if it is corrupt,
// which is DataLoss. The caller rules out the proofs of corruption that lie outside the segment.
Status Repair(Env& env, const std::string& dir);

// Calls Open(). If the tail is torn, calls Repair() and then Open() again. Error messages begin
// with the text that etcd logs: "failed to open WAL", "failed to read WAL, cannot be repaired" or
// "failed to repair WAL".
StatusOr<Wal::OpenResult> OpenRepairing(Env& env, const std::string& dir, const WalSnapshot& start,
                                        const Options& options = Options());

}  // namespace kvorum::wal
