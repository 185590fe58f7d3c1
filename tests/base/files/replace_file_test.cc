#include "base/files/replace_file.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "base/files/durable_dirs.h"
#include "tests/testing/expect_ok.h"
#include "tests/testing/fault_env.h"

namespace kvorum {
namespace {

// Creates /dir/file, replaces it under `fault`, and crashes. Returns the result of the replacement.
Status ReplaceFileAndCrash(const FaultEnv::Fault& fault, const CrashOptions& crash) {
  const std::string before(3000, 'a');
  const std::string after(5000, 'b');
  FaultEnv env;
  EXPECT_OK(CreateDurableDirs(env, "/dir"));
  EXPECT_OK(ReplaceFile(env, "/dir/file", before));
  env.Inject(fault);
  Status status = ReplaceFile(env, "/dir/file", after);
  env.Crash(crash);
  const std::string found = env.ReadFile("/dir/file").value_or("");
  EXPECT_TRUE(found == after || (found == before && !status.ok()))
      << "step " << fault.nth << ", seed " << crash.seed << ": " << found.size() << " bytes";
  // A leftover temporary file does not prevent the next replacement.
  EXPECT_OK(ReplaceFile(env, "/dir/file", "c"));
  EXPECT_EQ(env.ReadFile("/dir/file").value_or(""), "c");
  return status;
}

TEST(ReplaceFileTest, LeavesTheOldOrTheNewFileAfterAFaultAtAnyStep) {
  for (const bool power_off : {false, true}) {
    for (uint64_t seed = 0; seed < 20; ++seed) {
      const CrashOptions crash = {
          .files = Unsynced::kSectorsKept, .names = Unsynced::kSectorsKept, .seed = seed};
      int64_t step = 1;
      while (!ReplaceFileAndCrash({.nth = step, .power_off = power_off}, crash).ok()) ++step;
      EXPECT_GT(step, 5) << "open, write, sync, rename and the directory's sync can each fail";
    }
  }
}

TEST(ReplaceFileTest, RemovesATemporaryFileThatItCouldNotWrite) {
  FaultEnv env;
  ASSERT_OK(env.CreateDir("/dir"));
  env.FailFromNthCall(FaultEnv::Op::kWrite, 1, absl::ResourceExhaustedError("no space"));
  EXPECT_TRUE(absl::IsResourceExhausted(ReplaceFile(env, "/dir/file", "a")));
  EXPECT_TRUE(env.List("/dir").value().empty());
}

TEST(ReplaceFileTest, NamesTheTemporaryFile) {
  FaultEnv env;
  ASSERT_OK(env.CreateDir("/dir"));
  env.FailFromNthCall(FaultEnv::Op::kRename, 1, absl::InternalError("no rename"));
  EXPECT_FALSE(ReplaceFile(env, "/dir/file", "a").ok());
  EXPECT_FALSE(ReplaceFile(env, "/dir/file", "a", "/dir/other").ok());
  EXPECT_EQ(env.List("/dir").value(), (std::vector<std::string>{"file.tmp", "other"}));
}

}  // namespace
}  // namespace kvorum
