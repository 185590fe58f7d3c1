#pragma once
// The files of the memory backend. Each flush writes all rows to <number>.sst and then removes the
// files with lower numbers. The file with the highest number is current.
//
//   file = (key size, key, value size, value)* CRC-32C     Sizes are varints; the CRC has 8 bytes.

#include <cstdint>
#include <functional>
#include <map>
#include <string>

#include "base/bytes.h"
#include "base/files/env.h"
#include "base/status.h"

namespace kvorum::sim {

// Keyed by mvcc::BackendKey.
using Rows = std::map<std::string, SharedBytes, std::less<>>;

struct RowFile {
  uint64_t number = 0;
  Rows rows;
};

// These return the name and the contents of a file.
std::string RowFileName(uint64_t number);
std::string EncodeRows(const Rows& rows);

// Reads the current file. Returns NotFound if there is none, and DataLoss if it is corrupt.
StatusOr<RowFile> ReadRowFile(Env& env, const std::string& directory);
// Writes a file durably and atomically. Calls with different numbers may overlap.
Status WriteRowFile(Env& env, const std::string& directory, uint64_t number, const Rows& rows);

}  // namespace kvorum::sim
