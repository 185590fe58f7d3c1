#include "mvcc/backend/files/reserving_file_system.h"

#include <gtest/gtest.h>

#include <cerrno>
#include <cstring>
#include <filesystem>
#include <memory>
#include <string>
#include <thread>

#include "base/files/env.h"
#include "mvcc/backend/files/env_file_system.h"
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

TEST(ReservingFileSystemTest, NeverTruncatesThroughASymlink) {
  const TempDir dir;
  const auto files = NewReservingFileSystem(NewEnvFileSystem(PosixEnv()));
  const std::string bytes(3 << 20, 'x');
  ASSERT_OK(PosixEnv().WriteFile(dir / "target", bytes));
  std::filesystem::create_symlink("target", dir / "000012.sst");
  std::filesystem::create_symlink("target", dir / "000013.sst");
  EXPECT_TRUE(files->DeleteFile(dir / "000012.sst", {}, nullptr).ok());
  EXPECT_EQ(PosixEnv().Stat(dir / "target")->size, bytes.size());
  EXPECT_NE(Create(*files, (dir / "000013.sst").c_str()), nullptr);
  EXPECT_EQ(PosixEnv().Stat(dir / "target")->size, bytes.size());
}

}  // namespace
}  // namespace kvorum::mvcc
