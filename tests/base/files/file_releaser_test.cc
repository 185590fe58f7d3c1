#include "base/files/file_releaser.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/mman.h>
#include <sys/sendfile.h>
#include <sys/stat.h>

#include <cerrno>
#include <csignal>
#include <filesystem>
#include <optional>
#include <string>
#include <vector>

#include "base/files/pinned_env.h"
#include "tests/testing/expect_ok.h"
#include "tests/testing/temp_dir.h"

namespace kvorum {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

class FileReleaserTest : public ::testing::Test {
 protected:
  static constexpr int64_t kStep = FileReleaser::kStepBytes;
  static constexpr int64_t kSize = 3 * kStep;
  static constexpr int64_t kDirectory = -1;

  void SetUp() override {
    if (!Create(path_)->ReservedBlocksSyncSlowly() ||
        *PosixEnv().FreeBytes(path_) < 2 * FileReleaser::Options().min_free_bytes) {
      GTEST_SKIP() << "TMPDIR is not on ext4 or XFS with 2 GB of free space";
    }
    Start({});
  }
  void Start(FileReleaser::Options options) {
    options.threaded = false;
    options.sync = [this](int fd) {
      synced_.push_back(SizeOf(fd));
      errno = sync_error_;
      return sync_error_ == 0 ? 0 : -1;
    };
    releaser_.emplace(std::move(options));
  }
  static std::unique_ptr<File> Create(const std::string& path) {
    auto file = PosixEnv().Open(path, OpenMode::kCreate).value();
    EXPECT_OK(file->Preallocate(kSize));
    return file;
  }
  static int64_t SizeOf(int fd) {
    struct stat info = {};
    EXPECT_EQ(fstat(fd, &info), 0);
    return S_ISDIR(info.st_mode) ? kDirectory : info.st_size;
  }
  // Returns a descriptor that shows the file's size, but is not a reader.
  OwnedFd Observe() const { return OwnedFd(open(path_.c_str(), O_PATH)); }
  void Remove(const std::string& path) {
    EXPECT_EQ(releaser_->Unlink({.name = path}, [&] { return unlink(path.c_str()); }), 0);
  }
  // Runs all steps, and returns the size of the file at each sync.
  std::vector<int64_t> Release() {
    while (releaser_->Step()) {
    }
    return std::exchange(synced_, {});
  }
  struct statvfs Space() const {
    struct statvfs space = {};
    EXPECT_EQ(statvfs(dir_.path().c_str(), &space), 0);
    return space;
  }
  int64_t Pending() { return static_cast<int64_t>(releaser_->PendingBytes(Space())); }

  const TempDir dir_;
  const std::string path_ = dir_ / "file";
  const std::string other_ = dir_ / "other";
  std::vector<int64_t> synced_;
  int sync_error_ = 0;
  std::optional<FileReleaser> releaser_;
};

TEST_F(FileReleaserTest, ShrinksInStepsAfterTheRemovalIsDurable) {
  Remove(path_);
  EXPECT_THAT(synced_, IsEmpty()) << "the caller does not wait for the disk";
  EXPECT_THAT(Release(), ElementsAre(kDirectory, 2 * kStep, kStep, 0));
}

TEST_F(FileReleaserTest, HoldsNoFurtherFilesWhileAStepHangs) {
  const auto remove_other = [this](int /*fd*/) {
    Create(other_);
    Remove(other_);
    return 0;
  };
  releaser_.emplace(
      FileReleaser::Options{.max_step_time = {}, .threaded = false, .sync = remove_other});
  Remove(path_);
  ASSERT_TRUE(releaser_->Step());
  EXPECT_EQ(Pending(), kSize);
  remove_other(0);
  EXPECT_EQ(Pending(), 2 * kSize);
}

TEST_F(FileReleaserTest, PromisesSpaceOnlyOnTheSameFileSystemAndWhileEnoughIsFree) {
  Remove(path_);
  EXPECT_EQ(Pending(), kSize);
  std::vector spaces(3, Space());
  ++spaces[0].f_fsid;
  spaces[1].f_bavail = 1;
  spaces[2].f_favail = 1;
  for (const auto& space : spaces) EXPECT_EQ(releaser_->PendingBytes(space), 0u);
  Release();
  EXPECT_EQ(Pending(), 0);
}

TEST_F(FileReleaserTest, WaitsForDescriptorsAndMappingsWithoutDelayingOtherFiles) {
  const int reader = open(path_.c_str(), O_RDONLY);
  Remove(path_);
  EXPECT_EQ(Pending(), 0);
  Create(other_);
  Remove(other_);
  EXPECT_EQ(Release().size(), 4u);
  EXPECT_EQ(SizeOf(reader), kSize);
  void* const mapping = mmap(nullptr, kSize, PROT_READ, MAP_SHARED, reader, 0);
  close(reader);
  EXPECT_THAT(Release(), IsEmpty());
  munmap(mapping, kSize);
  EXPECT_EQ(Release().size(), 4u);
}

TEST_F(FileReleaserTest, BytesThatAFormerReaderHasSplicedStayIntact) {
  ASSERT_OK(PosixEnv().WriteFile(path_, std::string(kStep + 10, 'x')));
  int ends[2] = {};
  ASSERT_EQ(pipe(ends), 0);
  const OwnedFd out(ends[0]);
  const OwnedFd in(ends[1]);
  std::string bytes(20, '?');
  ASSERT_EQ(sendfile(in.get(), OwnedFd(open(path_.c_str(), O_RDONLY)).get(), nullptr, 20), 20);
  Remove(path_);
  EXPECT_THAT(Release(), ElementsAre(kDirectory, kStep, 0));
  ASSERT_EQ(read(out.get(), bytes.data(), bytes.size()), 20);
  EXPECT_EQ(bytes, std::string(20, 'x'));
}

TEST_F(FileReleaserTest, NeverShrinksAFileThatStillHasAName) {
  std::filesystem::create_hard_link(path_, other_);
  Remove(other_);
  std::filesystem::create_symlink(path_, other_);
  Remove(other_);
  EXPECT_EQ(releaser_->Unlink({.name = path_}, [] { return EACCES; }), EACCES);
  releaser_->Unlink({.name = path_}, [&] {
    std::filesystem::create_hard_link(path_, other_);
    return unlink(path_.c_str());
  });
  EXPECT_THAT(Release(), IsEmpty());
  EXPECT_EQ(std::filesystem::file_size(other_), uint64_t{kSize});
}

TEST_F(FileReleaserTest, AFailedSyncShrinksNothingAndIsReportedForItsDirectory) {
  const OwnedFd file = Observe();
  sync_error_ = EIO;
  Remove(path_);
  EXPECT_THAT(Release(), ElementsAre(kDirectory));
  EXPECT_EQ(SizeOf(file.get()), kSize);
  const OwnedFd dir(open(dir_.path().c_str(), O_RDONLY));
  EXPECT_EQ(releaser_->TakeSyncError(OwnedFd(open("/", O_RDONLY)).get()), 0);
  EXPECT_EQ(releaser_->TakeSyncError(dir.get()), EIO);
  EXPECT_EQ(releaser_->TakeSyncError(dir.get()), 0);
}

TEST_F(FileReleaserTest, HoldsNothingOnANearlyFullDisk) {
  Start({.min_free_bytes = Env::kUnlimitedBytes});
  Remove(path_);
  EXPECT_THAT(Release(), IsEmpty());
}

TEST_F(FileReleaserTest, ABacklogIsLimitedAndEnlargesTheSteps) {
  Start({.backlog_steps = 2, .max_files = 2});
  for (int i = 0; i < 3; ++i) {
    Create(path_);
    Remove(path_);
  }
  EXPECT_THAT(Release(), ElementsAre(kDirectory, 0, kDirectory, 2 * kStep, kStep, 0));
}

TEST_F(FileReleaserTest, ALateReaderIsNeitherBlockedNorFatal) {
  const OwnedFd file = Observe();
  Remove(path_);
  const std::string link = "/proc/self/fd/" + std::to_string(file.get());
  const OwnedFd reader(open(link.c_str(), O_RDONLY | O_NONBLOCK));
  EXPECT_GE(reader.get(), 0);
  EXPECT_THAT(Release(), IsEmpty());
  EXPECT_EQ(raise(SIGIO), 0);
}

TEST_F(FileReleaserTest, TheEnvReleasesRemovedAndReplacedFiles) {
  PinnedEnv pinned([](const std::string&) { return true; });
  for (Env* const env : {&PosixEnv(), static_cast<Env*>(&pinned)}) {
    Create(path_);
    Create(other_);
    const OwnedFd replaced = Observe();
    ASSERT_OK(env->Rename(other_, path_));
    const OwnedFd removed = Observe();
    ASSERT_OK(env->RemoveFile(path_));
    FileReleaser::Default().AwaitIdle();
    EXPECT_LT(SizeOf(replaced.get()), kSize);
    EXPECT_LT(SizeOf(removed.get()), kSize);
  }
}

}  // namespace
}  // namespace kvorum
