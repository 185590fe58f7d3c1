#include "base/net/socket_file.h"

#include <gtest/gtest.h>
#include <sys/stat.h>

#include "tests/testing/expect_ok.h"
#include "tests/testing/temp_dir.h"

namespace kvorum {
namespace {

TEST(SocketFileTest, OnlySocketsAndEmptyFilesAreRemoved) {
  const TempDir dir;
  ASSERT_EQ(mknod((dir / "socket").c_str(), S_IFSOCK | 0600, 0), 0);
  ASSERT_OK(PosixEnv().WriteFile(dir / "empty", ""));
  ASSERT_OK(PosixEnv().WriteFile(dir / "data", "precious"));
  for (const char* name : {"socket", "empty", "data", "missing"}) RemoveSocketFile(dir / name);
  EXPECT_EQ(*PosixEnv().List(dir.path()), std::vector<std::string>{"data"});
}

}  // namespace
}  // namespace kvorum
