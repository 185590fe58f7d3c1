#pragma once
// A full consistency check of a bbolt file.
//
// In addition to the reader's checks, it verifies that no page is referenced twice or is both in
// use and free. If the file has a freelist, every page must be either in use or listed. It needs
// one bit of memory per page, plus the reader's memory. Follows go.etcd.io/bbolt tx_check.go.

#include <cstdint>

#include "base/files/env.h"
#include "base/status.h"

namespace kvorum::mvcc::boltfile {

struct CheckReport {
  uint64_t pages = 0;      // All pages of the file.
  uint64_t reachable = 0;  // Tree, meta and freelist pages.
  uint64_t free = 0;       // 0 if the file has no freelist.
  uint64_t buckets = 0;
  uint64_t rows = 0;
};

// Checks the whole file. Returns DataLoss for the first inconsistency.
StatusOr<CheckReport> Check(File& file);

}  // namespace kvorum::mvcc::boltfile
