#include "features/backup/store/file_store.h"

#include <filesystem>
#include <future>

#include "base/threads/notification.h"
#include "features/backup/open_store.h"
#include "features/backup/store/object_directory.h"
#include "tests/features/backup/store/contract.h"
#include "tests/testing/fault_env.h"
#include "tests/testing/memory_object_store.h"
#include "tests/testing/no_more_threads.h"
#include "tests/testing/temp_dir.h"

namespace kvorum::backup {
namespace {

using ::testing::HasSubstr;
using ::testing::IsEmpty;

// Blocks the listing of "/hung" until the test releases it.
class HangingEnv : public FaultEnv {
 public:
  StatusOr<std::vector<std::string>> List(const std::string& dir) override {
    if (dir != "/hung") return FaultEnv::List(dir);
    entered.Notify();
    released.Wait();
    return std::vector<std::string>();
  }

  Notification entered;
  Notification released;
};

// Returns an Env that is never destroyed, because the store's threads are never joined.
HangingEnv& NewImmortalEnv() {
  static auto* const envs = new std::vector<HangingEnv*>;
  return *envs->emplace_back(new HangingEnv);
}

TEST(MemoryStoreTest, KeepsTheContract) {
  MemoryObjectStore store;
  CheckContract(store);
}

TEST(FileStoreTest, KeepsTheContract) {
  const TempDir dir;
  ASSERT_OK(PosixEnv().CreateDir(dir / "lost+found"));
  ASSERT_OK_AND_ASSIGN(const auto store, OpenObjectStore("file://" + dir.path() + "/"));
  CheckContract(*store);
  EXPECT_FALSE(PosixEnv().Exists(dir / "shared"));
  using std::filesystem::perms;
  EXPECT_EQ(std::filesystem::status(dir / "list").permissions(), perms::owner_all);
  EXPECT_EQ(std::filesystem::status(dir / "list/b").permissions(),
            perms::owner_read | perms::owner_write);
}

TEST(FileStoreTest, WritesIntoADirectoryThatADeletionIsRemoving) {
  const TempDir dir;
  ASSERT_OK_AND_ASSIGN(const auto store, OpenObjectStore("file://" + dir.path()));
  PutAndDeleteConcurrently(*store);
  EXPECT_EQ(Listing(*store, "shared/directory"), "");
}

TEST(FileStoreTest, MissingRootIsAnErrorAndIsNotCreated) {
  const TempDir dir;
  ASSERT_OK_AND_ASSIGN(const auto store, OpenObjectStore("file://" + dir / "unmounted"));
  EXPECT_CODE(kFailedPrecondition, PutObject(*store, "a/b", "x"));
  EXPECT_CODE(kFailedPrecondition, GetObject(*store, "a/b"));
  EXPECT_CODE(kFailedPrecondition, store->Delete("a/b"));
  EXPECT_CODE(kFailedPrecondition, store->DeleteAbandonedUploads(WallTime()));
  EXPECT_THAT(Listing(*store, "a"), HasSubstr("create it"));
  EXPECT_THAT(*PosixEnv().List(dir.path()), IsEmpty());
}

TEST(FileStoreTest, RejectsInvalidUrlsAndNames) {
  for (const char* url : {"", "/dir", "file://dir", "file:///dir?a=b", "file:///a%00", "ftp://a"}) {
    EXPECT_CODE(kInvalidArgument, OpenObjectStore(url)) << url;
  }
  const auto store = NewFileStore(NewImmortalEnv(), "/");
  for (const char* name : {"", "../a", "/a", "a//b", "a/", "a b"}) {
    EXPECT_CODE(kInvalidArgument, store->NewWriter(name, 0)) << name;
    EXPECT_CODE(kInvalidArgument, store->Delete(name)) << name;
  }
}

TEST(FileStoreTest, ObjectIsWholeOrMissingAfterAPowerCutAtAnyStep) {
  for (int step = 1;; ++step) {
    FaultEnv env;
    env.Inject({.nth = step, .power_off = true});
    Status status;
    {
      ObjectDirectory::Upload upload(std::make_shared<ObjectDirectory>(env, "/", 0));
      status = upload.Append("bytes");
      if (status.ok()) status = upload.Commit("a/b/c");
    }
    if (status.ok()) {
      EXPECT_EQ(env.DurableContents("/a/b/c").value_or(""), "bytes");
      EXPECT_GT(step, 5);
      break;
    }
    env.PowerOn({.names = Unsynced::kSectorsKept, .seed = static_cast<uint64_t>(step)});
    EXPECT_EQ(env.ReadFile("/a/b/c").value_or("bytes"), "bytes") << step;
  }
}

TEST(FileStoreTest, SyncsLargeObjectsAndLeavesAReserve) {
  HangingEnv& env = NewImmortalEnv();
  env.SetDiskBytes(20 << 20);
  const auto store = NewFileStore(env, "/", {.reserve_bytes = 10 << 20});
  EXPECT_OK(PutObject(*store, "fits", std::string(9 << 20, 'x')));
  EXPECT_EQ(env.Calls(FaultEnv::Op::kSync), 3);
  EXPECT_CODE(kResourceExhausted, PutObject(*store, "too-much", std::string(2 << 20, 'x')));
}

TEST(FileStoreTest, DeletesOnlyOldUploads) {
  const TempDir dir;
  const auto store = NewFileStore(PosixEnv(), dir.path());
  ASSERT_OK_AND_ASSIGN(const auto writer, store->NewWriter("a", 0));
  ASSERT_OK(writer->Append(std::string(1 << 20, 'x')));
  EXPECT_OK(store->DeleteAbandonedUploads(SystemClock().WallNow() - std::chrono::hours(1)));
  EXPECT_EQ(PosixEnv().List(dir / kUploadsDirectory)->size(), 1);
  EXPECT_OK(store->DeleteAbandonedUploads(SystemClock().WallNow() + std::chrono::hours(1)));
  EXPECT_THAT(*PosixEnv().List(dir / kUploadsDirectory), IsEmpty());
  EXPECT_CODE(kAborted, writer->Commit());
}

TEST(FileStoreTest, HungCallBlocksNeitherOtherCallsNorShutdown) {
  HangingEnv& env = NewImmortalEnv();
  auto store = NewFileStore(env, "/");
  auto hung = std::async(std::launch::async, [&] { return store->List("hung", ""); });
  env.entered.Wait();
  EXPECT_OK(PutObject(*store, "segment", "x"));
  store->Cancel();
  EXPECT_CODE(kCancelled, hung.get());
  store.reset();
  env.released.Notify();
}

TEST(FileStoreTest, HungCallTimesOut) {
  HangingEnv& env = NewImmortalEnv();
  const auto store = NewFileStore(env, "/", {.timeout = std::chrono::milliseconds(10)});
  EXPECT_CODE(kDeadlineExceeded, store->List("hung", ""));
  env.released.Notify();
}

TEST(FileStoreTest, RecoversFromAThreadLimit) {
  const auto store = NewFileStore(NewImmortalEnv(), "/");
  {
    const NoMoreThreads limit;
    EXPECT_CODE(kResourceExhausted, PutObject(*store, "a", "x"));
  }
  EXPECT_OK(PutObject(*store, "a", "x"));
}

}  // namespace
}  // namespace kvorum::backup
