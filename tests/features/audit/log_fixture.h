#pragma once
// Helpers that write and read an audit log on an in-memory disk.

#include <absl/strings/str_split.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

#include <nlohmann/json.hpp>

#include "base/strings.h"
#include "features/audit/options.h"
#include "features/audit/writer.h"
#include "tests/testing/expect_ok.h"
#include "tests/testing/fault_env.h"
#include "tests/testing/manual_clock.h"

namespace kvorum::audit {

inline constexpr char kLogPath[] = "/logs/audit.log";

// Returns the records of one type in the current file, and skips damaged lines.
inline std::vector<nlohmann::json> RecordsOf(Env& env, const std::string& type) {
  std::vector<nlohmann::json> records;
  const std::string text = env.ReadFile(kLogPath).value_or("");
  for (const absl::string_view line : absl::StrSplit(text, '\n')) {
    auto record = nlohmann::json::parse(ToStd(line), nullptr, /*allow_exceptions=*/false);
    if (record.is_object() && record["type"] == type) records.push_back(std::move(record));
  }
  return records;
}

inline Record PutRecord(std::string_view key, int64_t revision) {
  return {.type = "change",
          .revision = Revision(revision),
          .subject = {.method = "Put", .ops = {{.kind = KeyOp::Kind::kPut, .key = key}}}};
}

inline void FillAuditDisk(FaultEnv& env) {
  env.Inject({.op = FaultEnv::Op::kWrite,
              .and_all_after = true,
              .path_part = kLogPath,
              .status = absl::ResourceExhaustedError("no space left on device")});
}

class LogFixture : public ::testing::Test {
 protected:
  static constexpr size_t kTestQueueBytes = 64 << 10;

  Status Write(const Record& record) {
    writer_->Append(record);
    return writer_->WriteQueued(/*sync=*/false);
  }
  void Reopen() { writer_ = std::make_unique<Writer>(env_, clock_, options_, kTestQueueBytes); }
  void SetUp() override { Reopen(); }

  ManualClock clock_;
  FaultEnv env_{clock_};
  Options options_{.path = kLogPath};
  std::unique_ptr<Writer> writer_;
};

}  // namespace kvorum::audit
