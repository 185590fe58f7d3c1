#include "wal/purge.h"

#include <absl/strings/str_format.h>

#include "tests/wal/wal_fixture.h"

namespace kvorum::wal {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

std::string NumberedSnap(int n) { return absl::StrFormat("%016x-%016x.snap", 1, n); }

class PurgeTest : public WalTest {
 protected:
  PurgeTest() {
    for (const int n : {1, 2, 3}) SetBytes(NumberedSnap(n), "x");
  }
};

TEST_F(PurgeTest, DeletesTheOldestFilesWithTheSuffix) {
  EXPECT_THAT(*PurgeFiles(env_, dir_, ".snap", 2), ElementsAre(NumberedSnap(1)));
  EXPECT_THAT(FileNames(), ElementsAre(NumberedSnap(2), NumberedSnap(3)));
}

TEST_F(PurgeTest, OtherFilesAreNeitherDeletedNorCounted) {
  for (const std::string& name :
       std::vector<std::string>{"0-copy.snap", "saved.snap", "saved-" + NumberedSnap(1),
                                NumberedSnap(0) + ".broken", "0000000000000000.snap.db", "db"}) {
    SetBytes(name, "x");
  }
  EXPECT_THAT(*PurgeFiles(env_, dir_, ".snap", 2), ElementsAre(NumberedSnap(1)));
}

TEST_F(PurgeTest, ZeroKeepsEverything) {
  EXPECT_THAT(*PurgeFiles(env_, dir_, ".snap", 0), IsEmpty());
}

TEST_F(PurgeTest, KeepsALockedFile) {
  const auto holder = env_.Open(PathOf(NumberedSnap(2)), OpenMode::kReadWrite).value();
  ASSERT_OK(holder->TryLock());
  EXPECT_TRUE(*PurgeSegment(env_, PathOf(NumberedSnap(1))));
  EXPECT_FALSE(*PurgeSegment(env_, PathOf(NumberedSnap(2))));
  EXPECT_THAT(FileNames(), ElementsAre(NumberedSnap(2), NumberedSnap(3)));
}

TEST_F(PurgeTest, FailureToDeleteIsReported) {
  env_.FailNthCall(FaultEnv::Op::kRemove, 1, absl::InternalError("read-only"));
  EXPECT_FALSE(PurgeFiles(env_, dir_, ".snap", 1).ok());
}

}  // namespace
}  // namespace kvorum::wal
