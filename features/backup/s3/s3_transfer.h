#pragma once
// The writer and the reader of S3 objects. `client` must outlive them.

#include <cstdint>
#include <memory>
#include <string>

#include "features/backup/s3/s3_client.h"
#include "features/backup/store/object_store.h"

namespace kvorum::backup {

// Returns a part size with which an object of twice `expected_bytes` fits S3's 10,000 parts.
size_t S3PartBytes(uint64_t expected_bytes, size_t min_part_bytes);

// Uses one PUT for an object of up to `part_bytes`, and otherwise a multipart upload.
std::unique_ptr<ObjectWriter> NewS3Writer(S3Client& client, const std::string& name,
                                          size_t part_bytes);
// Reads the object in ranges of `range_bytes`.
std::unique_ptr<ObjectReader> NewS3Reader(S3Client& client, const std::string& name,
                                          size_t range_bytes);

}  // namespace kvorum::backup
