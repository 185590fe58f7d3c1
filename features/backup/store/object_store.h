#pragma once
// ObjectStore holds the immutable objects of a backup. A name is a path relative to the backup's
// URL, whose components consist of ASCII letters, digits, '-' and '.'.
//
// An object appears whole or not at all, and is durable when the call that creates it returns OK.
// After an error it may still appear. No name is ever written with two different contents, so a
// store needs no conditional write.
//
// Every call blocks for a bounded time and retries transient failures. The errors are NotFound for
// a missing object, Cancelled after Cancel, and any other code for a failure of the target. A
// missing bucket or root directory is FailedPrecondition, never NotFound or an empty listing.
// Messages name the object and contain no secret.
//
// A store is thread-safe. Its readers and writers are not, and must not outlive it.

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/clock.h"
#include "base/status.h"

namespace kvorum::backup {

// Writes an object of any size with bounded memory. Destroying it before Commit discards the
// object. No call may follow an error.
class ObjectWriter {
 public:
  virtual ~ObjectWriter() = default;
  virtual Status Append(std::string_view bytes) = 0;
  virtual Status Commit() = 0;
};

// Reads an object of any size with bounded memory.
class ObjectReader {
 public:
  virtual ~ObjectReader() = default;
  // Returns the next `size` bytes, or fewer at the end of the object.
  virtual StatusOr<std::string> Read(size_t size) = 0;
};

struct ListedObject {
  std::string name;  // The last component of the path.
  bool is_directory = false;
  uint64_t bytes = 0;

  friend bool operator==(const ListedObject&, const ListedObject&) = default;
};

// Extends the few quick retries of each call, for a caller that cannot resume after an error.
struct RetryPolicy {
  // Transient failures of one request are retried for this long, if the target has ever responded.
  Duration timeout{0};
  // If set, this is called once, on any thread, when the quick retries have not sufficed.
  std::function<void(const Status&)> on_first_retry;
};

// The timeout of the RetryPolicy for restores and offline tools.
inline constexpr Duration kRestoreRetryTimeout = std::chrono::minutes(5);

class ObjectStore {
 public:
  virtual ~ObjectStore() = default;

  // `expected_bytes` is an estimate of the object's size, by which S3 chooses the size of its
  // parts.
  virtual StatusOr<std::unique_ptr<ObjectWriter>> NewWriter(const std::string& name,
                                                            uint64_t expected_bytes) = 0;
  // A missing object is reported by this call or by the first Read.
  virtual StatusOr<std::unique_ptr<ObjectReader>> NewReader(const std::string& name) = 0;
  // Returns the direct children of `directory` whose names sort after `after`, in byte order.
  // `directory` has no trailing slash, and "" is the root. A missing directory is empty, and an
  // empty directory may or may not be listed in its parent.
  virtual StatusOr<std::vector<ListedObject>> List(const std::string& directory,
                                                   const std::string& after) = 0;
  // Returns OK if the object does not exist.
  virtual Status Delete(const std::string& name) = 0;
  // Frees the space of writers that began before `before` and whose process died.
  virtual Status DeleteAbandonedUploads(WallTime before) = 0;

  virtual void SetRetryPolicy(const RetryPolicy& /*policy*/) {}
  // Returns an error that other calls may not show, without using the network: a failed refresh of
  // credentials that are still valid, server-side encryption that the target has ignored, or an
  // unusable key file.
  virtual Status LatentError() { return absl::OkStatus(); }
  // Returns sentences about a setting that the store ignores, or "". It does not block.
  virtual std::string Warning() { return ""; }

  // Makes all current and later calls fail promptly, even if the target does not respond.
  virtual void Cancel() = 0;
};

}  // namespace kvorum::backup
