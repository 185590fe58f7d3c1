#pragma once
// Every object of a backup is an envelope: a header with the object's own name, and frames that are
// compressed and either encrypted or checksummed (features/backup/format.md).
//
// A reader returns only bytes that it has verified, and uses bounded memory for any input. Each
// error names the object and its cause: NotFound if it is missing, PermissionDenied for a wrong or
// missing key and for an unencrypted object that the keys reject, Unimplemented for a newer layout,
// and DataLoss if it was modified, truncated or swapped with another object, or is too large.
//
// The store must outlive a reader or writer, which is not thread-safe.

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "base/files/env.h"
#include "base/status.h"
#include "features/backup/format/keys.h"
#include "features/backup/store/object_store.h"

namespace kvorum::backup {

class EnvelopeWriter {
 public:
  static StatusOr<std::unique_ptr<EnvelopeWriter>> Create(ObjectStore& store, const KeyRing& keys,
                                                          const std::string& path,
                                                          uint64_t expected_bytes);
  // Discards the object unless it was committed.
  virtual ~EnvelopeWriter() = default;

  virtual Status Append(std::string_view bytes) = 0;
  // Returns the stored size of the object.
  virtual StatusOr<uint64_t> Commit() = 0;
};

class EnvelopeReader {
 public:
  static StatusOr<std::unique_ptr<EnvelopeReader>> Open(ObjectStore& store, const KeyRing& keys,
                                                        const std::string& path);
  virtual ~EnvelopeReader() = default;

  // Returns the next chunk, or "" once the end of the object is verified.
  virtual StatusOr<std::string> Next() = 0;
  // Verifies the whole object and saves it in the empty file `spool`, decrypted but compressed.
  // Returns a read-only view of the contents, which suits one thread that reads them roughly in
  // order. `on_progress` receives their size so far, and its error cancels the call.
  virtual StatusOr<std::unique_ptr<File>> Download(
      std::unique_ptr<File> spool, const std::function<Status(uint64_t)>& on_progress) = 0;
};

// These write or read an object that fits in memory. WriteObject returns the stored size.
StatusOr<uint64_t> WriteObject(ObjectStore& store, const KeyRing& keys, const std::string& path,
                               std::string_view bytes);
StatusOr<std::string> ReadObject(ObjectStore& store, const KeyRing& keys, const std::string& path,
                                 uint64_t max_bytes);

// Returns the ID of the object's key, or "" if it is not encrypted. It reads only the header.
StatusOr<std::string> ReadKeyId(ObjectStore& store, const std::string& path);

}  // namespace kvorum::backup
