#include "wal/snap/snapshotter.h"

#include <absl/strings/escaping.h>

#include "base/crc32c.h"
#include "proto/snap.pb.h"
#include "tests/wal/wal_fixture.h"

namespace kvorum::wal::snap {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

raftpb::Snapshot Snapshot(uint64_t index, uint64_t term, std::string data = "members") {
  raftpb::Snapshot snapshot;
  snapshot.set_data(std::move(data));
  snapshot.mutable_metadata()->set_index(index);
  snapshot.mutable_metadata()->set_term(term);
  snapshot.mutable_metadata()->mutable_conf_state()->add_voters(0x1db8d0a63835fc76);
  snapshot.mutable_metadata()->mutable_conf_state()->set_auto_leave(false);
  return snapshot;
}

class SnapshotterTest : public WalTest {
 protected:
  SnapshotterTest() {
    EXPECT_OK(env_.CreateDirs(dir_));
    EXPECT_OK(env_.SyncDir(root_));
  }
  Snapshotter snapshotter_{env_, dir_};
};

TEST_F(SnapshotterTest, FileIsNamedByTermThenIndex) {
  ASSERT_OK(snapshotter_.SaveSnap(Snapshot(0x15, 2)));
  EXPECT_THAT(FileNames(), ElementsAre("0000000000000002-0000000000000015.snap"));
}

TEST_F(SnapshotterTest, BytesMatchEtcd) {
  const std::string bytes = EncodeSnapFile(Snapshot(21, 2, "D"));
  snappb::snapshot file;
  ASSERT_TRUE(file.ParseFromString(bytes));
  EXPECT_EQ(absl::BytesToHexString(file.data()),
            "0a0144"                                      // data
            "12120a0c08f6f8d7c1e394b4dc1d280010151802");  // metadata
  EXPECT_EQ(file.crc(), Crc32c(0, file.data()));
  EXPECT_EQ(bytes[0], 0x08);
}

TEST_F(SnapshotterTest, SavedSnapshotIsReadBack) {
  ASSERT_OK(snapshotter_.SaveSnap(Snapshot(20, 2)));
  const auto loaded = ReadSnapFile(env_, JoinPath(dir_, SnapName(Term(2), Index(20))));
  ASSERT_OK(loaded.status());
  EXPECT_EQ(loaded->SerializeAsString(), Snapshot(20, 2).SerializeAsString());
}

TEST_F(SnapshotterTest, EmptySnapshotIsNotWritten) {
  ASSERT_OK(snapshotter_.SaveSnap(raftpb::Snapshot()));
  EXPECT_THAT(FileNames(), IsEmpty());
}

TEST_F(SnapshotterTest, EveryFlippedByteIsNoticed) {
  const std::string good = EncodeSnapFile(Snapshot(7, 3));
  for (size_t i = 0; i < good.size(); ++i) {
    for (const int mask : {0x01, 0x80, 0xff}) {
      std::string bytes = good;
      bytes[i] = static_cast<char>(bytes[i] ^ mask);
      const auto decoded = DecodeSnapFile(bytes);
      if (!decoded.ok()) continue;
      ADD_FAILURE() << "byte " << i << " mask " << mask;
    }
  }
  for (size_t n = 0; n < good.size(); ++n) {
    EXPECT_FALSE(DecodeSnapFile(std::string_view(good).substr(0, n)).ok()) << n;
  }
}

TEST_F(SnapshotterTest, ErrorMessagesMatchEtcd) {
  EXPECT_EQ(DecodeSnapFile("").status().message(), "snap: empty snapshot");
  snappb::snapshot file;
  file.set_crc(1);
  EXPECT_EQ(DecodeSnapFile(file.SerializeAsString()).status().message(), "snap: empty snapshot");
  file.set_data("x");
  EXPECT_EQ(DecodeSnapFile(file.SerializeAsString()).status().message(), "snap: crc mismatch");
}

// After any failure and crash, either the old file or the new file is complete.
TEST_F(SnapshotterTest, FailureAtAnyCallLeavesTheOldOrTheNewFile) {
  for (int64_t n = 1;; ++n) {
    FaultEnv env;
    ASSERT_OK(env.CreateDirs(dir_));
    env.SyncEverything();
    Snapshotter snapshotter(env, dir_);
    ASSERT_OK(snapshotter.SaveSnap(Snapshot(5, 1, "old")));
    const int64_t before = env.Calls(FaultEnv::Op::kAny);
    env.FailNthCall(FaultEnv::Op::kAny, n, absl::InternalError("injected"));
    const Status saved = snapshotter.SaveSnap(Snapshot(5, 1, "new"));
    const bool reached = env.Calls(FaultEnv::Op::kAny) - before >= n;
    env.Crash({.files = Unsynced::kSectorsKept,
               .names = Unsynced::kSectorsKept,
               .seed = static_cast<uint64_t>(n)});
    const auto loaded = ReadSnapFile(env, JoinPath(dir_, SnapName(Term(1), Index(5))));
    ASSERT_OK(loaded.status());
    EXPECT_TRUE(loaded->data() == "new" || (!saved.ok() && loaded->data() == "old")) << n;
    if (!reached) break;
    EXPECT_FALSE(saved.ok());
  }
}

}  // namespace
}  // namespace kvorum::wal::snap
