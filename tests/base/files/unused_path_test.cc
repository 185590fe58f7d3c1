#include "base/files/unused_path.h"

#include <gtest/gtest.h>

#include "tests/testing/expect_ok.h"
#include "tests/testing/fault_env.h"

namespace kvorum {
namespace {

TEST(UnusedPathTest, SkipsExistingFilesAndDirectories) {
  FaultEnv env;
  ASSERT_OK(env.CreateDirs("/a"));
  EXPECT_EQ(UnusedPath(env, "/a/copy", "-").value_or(""), "/a/copy");
  ASSERT_OK(env.WriteFile("/a/copy", "contents"));
  ASSERT_OK(env.CreateDirs("/a/copy-2"));
  EXPECT_EQ(UnusedPath(env, "/a/copy", "-").value_or(""), "/a/copy-3");
  EXPECT_EQ(UnusedPath(env, "/a/copy", ".").value_or(""), "/a/copy.2");
}

TEST(UnusedPathTest, DoesNotTreatAnUnreadablePathAsUnused) {
  FaultEnv env;
  ASSERT_OK(env.CreateDirs("/a"));
  ASSERT_OK(env.WriteFile("/a/copy", "contents"));
  env.FailNthCall(FaultEnv::Op::kInspect, 1, absl::InternalError("injected"));
  EXPECT_TRUE(absl::IsInternal(UnusedPath(env, "/a/copy", "-").status()));
}

}  // namespace
}  // namespace kvorum
