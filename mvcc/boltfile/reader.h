#pragma once
// Reader reads the buckets of an untrusted bbolt file.
//
// It is used for etcd's `snap/db`, snapshots saved by etcdctl and snapshots sent by a leader. As in
// every etcd file, only top-level buckets of plain rows are allowed; nested buckets and rows
// outside a bucket are rejected. Free pages and bytes after the last page are ignored, so it can
// read a snapshot with a trailing SHA-256, and the file of a server that was killed.
//
// Corruption is reported as DataLoss with its location, and I/O errors are passed through. No input
// can make the reader crash, loop forever, or hold more than kBucketsMax names plus one row and a
// few nodes per cursor (tree_cursor.h). It validates only what the returned rows depend on;
// checker.h validates the whole file.
//
// Different cursors may be used concurrently, each by one thread. Follows go.etcd.io/bbolt (db.go,
// bucket.go, cursor.go).

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/files/env.h"
#include "base/status.h"
#include "mvcc/boltfile/meta.h"
#include "mvcc/boltfile/tree_cursor.h"

namespace kvorum::mvcc::boltfile {

struct BucketInfo {
  std::string name;
  TreeRoot root;
};

// Iterates over the rows of one bucket in key order.
//
//   for (cursor.SeekToFirst(); cursor.Valid(); cursor.Next()) Use(cursor.key(), cursor.value());
//   RETURN_IF_ERROR(cursor.status());
class Cursor {
 public:
  void SeekToFirst();
  // Returns false after the last row and after an error.
  bool Valid() const { return status_.ok() && tree_ && tree_->Valid(); }
  void Next();
  // The views are valid until Next. REQUIRES: Valid().
  std::string_view key() const { return tree_->row().key; }
  std::string_view value() const { return tree_->row().value; }
  const Status& status() const { return status_; }

  // Returns the memory in use.
  size_t memory_bytes() const { return tree_ ? tree_->memory_bytes() : 0; }

 private:
  friend class Reader;
  Cursor(File& file, const Meta& meta, BucketInfo bucket, PageObserver observer)
      : file_(file), meta_(meta), bucket_(std::move(bucket)), observer_(std::move(observer)) {}
  void Set(const Status& status);
  void CheckRow();

  File& file_;
  const Meta meta_;
  const BucketInfo bucket_;
  const PageObserver observer_;
  std::optional<TreeCursor> tree_;
  Status status_;
};

class Reader {
 public:
  static constexpr size_t kBucketsMax = 1024;

  // Reads the meta pages and the bucket names. `file` must outlive the reader and its cursors, and
  // must not change. `observer` is called for each page of the tree of buckets.
  static StatusOr<Reader> Open(File& file, const PageObserver& observer = {});

  const Meta& meta() const { return meta_; }
  // Returns the buckets, sorted by name.
  const std::vector<BucketInfo>& buckets() const { return buckets_; }
  // Returns null if there is no such bucket.
  const BucketInfo* FindBucket(std::string_view name) const;
  // Returns an unpositioned cursor. Call SeekToFirst before using it.
  Cursor NewCursor(const BucketInfo& bucket, PageObserver observer = {}) const {
    return Cursor(*file_, meta_, bucket, std::move(observer));
  }

 private:
  Reader(File& file, const Meta& meta) : file_(&file), meta_(meta) {}
  Status AddBucket(const LeafRow& row);

  File* file_;
  Meta meta_;
  std::vector<BucketInfo> buckets_;
};

}  // namespace kvorum::mvcc::boltfile
