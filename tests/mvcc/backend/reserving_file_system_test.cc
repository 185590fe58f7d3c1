#include "mvcc/backend/reserving_file_system.h"

#include <gtest/gtest.h>

#include <cerrno>
#include <cstring>
#include <filesystem>
#include <memory>
#include <string>
#include <thread>

#include "base/files/env.h"
#include "mvcc/backend/env_file_system.h"
#include "tests/testing/expect_ok.h"
#include "tests/testing/temp_dir.h"

namespace kvorum::mvcc {
namespace {

using rocksdb::IOOptions;
using rocksdb::IOStatus;

// A file whose writes fail with `error`, in the wording of RocksDB's own file system.
class FailingFile : public rocksdb::FSWritableFile {
 public:
  explicit FailingFile(int error) : error_(error) {}
  using FSWritableFile::Append;
  IOStatus Append(const rocksdb::Slice&, const IOOptions&, rocksdb::IODebugContext*) override {
    return Failure();
  }
  IOStatus Close(const IOOptions&, rocksdb::IODebugContext*) override { return IOStatus::OK(); }
  IOStatus Flush(const IOOptions&, rocksdb::IODebugContext*) override { return IOStatus::OK(); }
  IOStatus Sync(const IOOptions&, rocksdb::IODebugContext*) override { return Failure(); }
  uint64_t GetFileSize(const IOOptions&, rocksdb::IODebugContext*) override { return 0; }

 private:
  IOStatus Failure() const {
    return IOStatus::IOError("While appending to file: /store/000012.sst", std::strerror(error_));
  }
  const int error_;
};

class FailingFileSystem : public rocksdb::FileSystemWrapper {
 public:
  explicit FailingFileSystem(int error)
      : FileSystemWrapper(rocksdb::FileSystem::Default()), error_(error) {}
  const char* Name() const override { return "FailingFileSystem"; }
  IOStatus NewWritableFile(const std::string&, const rocksdb::FileOptions&,
                           std::unique_ptr<rocksdb::FSWritableFile>* result,
                           rocksdb::IODebugContext*) override {
    *result = std::make_unique<FailingFile>(error_);
    return IOStatus::OK();
  }

 private:
  const int error_;
};

std::unique_ptr<rocksdb::FSWritableFile> Create(rocksdb::FileSystem& files, const char* path) {
  std::unique_ptr<rocksdb::FSWritableFile> file;
  const IOStatus created = files.NewWritableFile(path, {}, &file, nullptr);
  EXPECT_TRUE(created.ok() || created.IsNoSpace()) << created.ToString();
  return file;
}

TEST(ReservingFileSystemTest, ExceededDiskQuotaCountsAsAFullDisk) {
  const auto files = NewReservingFileSystem(std::make_shared<FailingFileSystem>(EDQUOT));
  const auto file = Create(*files, "/store/000012.sst");
  EXPECT_TRUE(file->Append("x", IOOptions(), nullptr).IsNoSpace());
  EXPECT_TRUE(file->Sync(IOOptions(), nullptr).IsNoSpace());
}

TEST(ReservingFileSystemTest, OtherErrorsAreUnchanged) {
  const auto files = NewReservingFileSystem(std::make_shared<FailingFileSystem>(EIO));
  const IOStatus failed = Create(*files, "/store/000012.sst")->Append("x", IOOptions(), nullptr);
  EXPECT_TRUE(failed.IsIOError());
  EXPECT_FALSE(failed.IsNoSpace());
}

TEST(ReservingFileSystemTest, ReservesSstFilesInSmallSteps) {
  const auto files = NewReservingFileSystem(std::make_shared<FailingFileSystem>(EIO));
  const auto reserved = [&files](const char* path) {
    const auto file = Create(*files, path);
    file->SetPreallocationBlockSize(64 << 20);
    size_t step = 0;
    size_t last = 0;
    file->GetPreallocationStatus(&step, &last);
    return step;
  };
  EXPECT_EQ(reserved("/store/000012.sst"), size_t{1} << 20);
  EXPECT_EQ(reserved("/store/MANIFEST-000013"), size_t{64} << 20);
}

TEST(ReservingFileSystemTest, RefusesSstFilesOnlyOnTheCallingThread) {
  const auto files = NewReservingFileSystem(std::make_shared<FailingFileSystem>(EIO));
  RefuseTablesHere(true);
  EXPECT_EQ(Create(*files, "/store/000012.sst"), nullptr);
  EXPECT_NE(Create(*files, "/store/MANIFEST-000013"), nullptr);
  std::thread([&files] { EXPECT_NE(Create(*files, "/store/000014.sst"), nullptr); }).join();
  RefuseTablesHere(false);
  EXPECT_NE(Create(*files, "/store/000015.sst"), nullptr);
}

// Counts truncations on the real file system.
class CountingFileSystem : public rocksdb::FileSystemWrapper {
 public:
  CountingFileSystem() : FileSystemWrapper(NewEnvFileSystem(PosixEnv())) {}
  const char* Name() const override { return "CountingFileSystem"; }
  IOStatus ReopenWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                              std::unique_ptr<rocksdb::FSWritableFile>* result,
                              rocksdb::IODebugContext* context) override {
    const IOStatus opened = FileSystemWrapper::ReopenWritableFile(path, options, result, context);
    if (opened.ok()) *result = std::make_unique<CountingFile>(std::move(*result), cuts);
    return opened;
  }
  int cuts = 0;

 private:
  class CountingFile : public rocksdb::FSWritableFileOwnerWrapper {
   public:
    CountingFile(std::unique_ptr<rocksdb::FSWritableFile> target, int& cuts)
        : FSWritableFileOwnerWrapper(std::move(target)), cuts_(cuts) {}
    IOStatus Truncate(uint64_t size, const IOOptions& options,
                      rocksdb::IODebugContext* context) override {
      const IOStatus cut = target()->Truncate(size, options, context);
      if (cut.ok()) ++cuts_;
      return cut;
    }

   private:
    int& cuts_;
  };
};

TEST(ReservingFileSystemTest, RemovesSstFilesInStepsUnlessHardLinked) {
  const TempDir dir;
  const std::string table = JoinPath(dir.path(), "000012.sst");
  const std::string other = JoinPath(dir.path(), "000013.sst");
  const auto counting = std::make_shared<CountingFileSystem>();
  const auto files = NewReservingFileSystem(counting);
  const auto remove = [&](const std::string& path) {
    counting->cuts = 0;
    EXPECT_TRUE(files->DeleteFile(path, {}, nullptr).ok());
    EXPECT_FALSE(PosixEnv().Exists(path));
    return counting->cuts;
  };
  const std::string bytes(3 << 20, 'x');
  std::thread([&] {
    ASSERT_OK(PosixEnv().WriteFile(table, bytes));
    EXPECT_EQ(remove(table), 0) << "somebody may wait for this thread";
    RemoveTablesInStepsHere();
    ASSERT_OK(PosixEnv().WriteFile(table, bytes));
    ASSERT_OK(PosixEnv().Link(table, other));
    EXPECT_EQ(remove(table), 0);
    EXPECT_EQ(*PosixEnv().ReadFile(other), bytes);
    EXPECT_EQ(remove(other), 2);
  }).join();
}

TEST(ReservingFileSystemTest, NeverTruncatesThroughASymlink) {
  const TempDir dir;
  const auto files = NewReservingFileSystem(NewEnvFileSystem(PosixEnv()));
  const std::string bytes(3 << 20, 'x');
  ASSERT_OK(PosixEnv().WriteFile(dir / "target", bytes));
  std::filesystem::create_symlink("target", dir / "000012.sst");
  std::filesystem::create_symlink("target", dir / "000013.sst");
  std::thread([&] {
    RemoveTablesInStepsHere();
    EXPECT_TRUE(files->DeleteFile(dir / "000012.sst", {}, nullptr).ok());
  }).join();
  EXPECT_EQ(PosixEnv().Stat(dir / "target")->size, bytes.size());
  EXPECT_NE(Create(*files, (dir / "000013.sst").c_str()), nullptr);
  EXPECT_EQ(PosixEnv().Stat(dir / "target")->size, bytes.size());
}

}  // namespace
}  // namespace kvorum::mvcc
