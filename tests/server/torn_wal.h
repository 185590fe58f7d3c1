#pragma once
// Tears a WAL write at a chosen record, which FaultEnv's random power losses rarely hit.

#include <gtest/gtest.h>

#include <string>
#include <string_view>

#include "base/files/env.h"
#include "tests/testing/expect_ok.h"
#include "tests/testing/unsynced.h"
#include "wal/inspect.h"

namespace kvorum::server {

// Returns a value for TearWal. It is long enough to contain a sector boundary.
inline std::string ValueToTear() { return std::string(2 * UnsyncedFile::kSectorBytes, 't'); }

// Zeroes the last segment in `dir` from a sector boundary inside ValueToTear(), as a power loss
// before the sync of that value can. The member must not have acknowledged the value.
inline void TearWal(Env& env, const std::string& dir) {
  const auto log = wal::Inspect(env, dir);
  ASSERT_OK(log);
  const auto file = env.Open(log->last_segment, OpenMode::kReadWrite);
  ASSERT_OK(file);
  std::string records(log->end_offset, '\0');
  ASSERT_OK((*file)->ReadAt(0, records));
  const size_t value = records.find(ValueToTear());
  ASSERT_NE(value, std::string::npos);
  const size_t tear = (value / UnsyncedFile::kSectorBytes + 1) * UnsyncedFile::kSectorBytes;
  ASSERT_OK((*file)->WriteAt(tear, std::string(records.size() - tear, '\0')));
  ASSERT_OK((*file)->Sync());
}

}  // namespace kvorum::server
