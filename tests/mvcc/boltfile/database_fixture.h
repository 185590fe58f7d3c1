#pragma once
// A fixture for exporting stores to bbolt files and importing them.

#include <map>
#include <memory>
#include <string>
#include <utility>

#include "mvcc/boltfile/export.h"
#include "mvcc/boltfile/import.h"
#include "tests/mvcc/boltfile/bolt_image.h"
#include "tests/mvcc/store_fixture.h"

namespace kvorum::mvcc::boltfile {

class DatabaseTest : public StoreTest {
 protected:
  static constexpr char kDatabase[] = "/database";

  // Returns the whole file, read in chunks of `chunk` bytes.
  static StatusOr<std::string> ReadWhole(DatabaseExport* database, size_t chunk) {
    for (bool done = false; !done;) {
      ASSIGN_OR_RETURN(done, database->Plan());
    }
    std::string image;
    for (;;) {
      ASSIGN_OR_RETURN(const std::string bytes, database->Read(chunk));
      if (bytes.empty()) break;
      image += bytes;
      if (image.size() % chunk != 0 && image.size() != database->bytes()) {
        return absl::InternalError("a short piece within the file");
      }
    }
    if (image.size() == database->bytes()) return image;
    return absl::InternalError("not as long as announced");
  }
  StatusOr<std::string> Export() {
    DatabaseExport database(store_->NewTwoPassIterator());
    return ReadWhole(&database, 32 << 10);
  }
  StatusOr<ImportedStore> Import(std::string_view image) {
    RETURN_IF_ERROR(env_.WriteFile(kDatabase, image));
    return ImportDatabase({.database = kDatabase, .store = DirOptions(), .number = 1});
  }
  // Replaces the store with an import of `image`.
  void Adopt(std::string_view image) {
    ASSERT_OK_AND_ASSIGN(ImportedStore imported, Import(image));
    store_.reset();
    ASSERT_OK(PublishStoreDir(env_, kMemberDir, 1));
    OpenWith(std::move(imported.backend));
  }
  // Returns the contents of all buckets, as an export would contain them.
  Buckets RowsOfStore() {
    Buckets buckets;
    for (const Bucket bucket : kEtcdBuckets) buckets[std::string(BucketName(bucket))];
    const std::unique_ptr<Iterator> row = store_->NewTwoPassIterator();
    row->Seek("");  // The second pass has the real values.
    for (; row->Valid(); row->Next()) {
      buckets[std::string(BucketName(row->bucket()))].emplace(row->key(), row->value());
    }
    CHECK_OK(row->status());
    return buckets;
  }
  // Returns the smallest database that an import accepts.
  static Buckets SmallDatabase() {
    return {{"key", {}}, {"meta", {{"consistent_index", BigEndian(9)}, {"term", BigEndian(3)}}}};
  }
  static std::string BigEndian(uint64_t v) {
    std::string out;
    AppendBigEndian64(&out, v);
    return out;
  }
};

}  // namespace kvorum::mvcc::boltfile
