// Tests BackendOptions::read_only and verify_sst.h on the real file system, where RocksDB bypasses
// Env.

#include <gtest/gtest.h>

#include "mvcc/backend/backend.h"
#include "mvcc/backend/directory/verify_sst.h"
#include "tests/testing/expect_ok.h"
#include "tests/testing/temp_dir.h"
#include "tests/testing/tree_state.h"

namespace kvorum::mvcc {
namespace {

// The parameter is the number of SST files. RocksDB has a separate read-only implementation for a
// database that consists of one sorted run.
class ReadOnlyBackendTest : public ::testing::TestWithParam<size_t> {
 protected:
  void SetUp() override {
    ASSERT_OK_AND_ASSIGN(const auto backend,
                         OpenBackend({.env = &env_, .directory = dir_.path(), .create = true}));
    for (size_t i = 1; i <= GetParam(); ++i) {
      backend->batch().Put(Bucket::kLease, std::to_string(i), "value");
      ASSERT_OK(backend->Commit({.index = Index(i), .term = Term(1)}, {}));
      ASSERT_OK(backend->Flush());
    }
    // A read-write open would remove this leftover and create the lock file.
    ASSERT_OK(env_.WriteFile(dir_ / "000001.sst", "incomplete"));
    ASSERT_OK(env_.RemoveFile(dir_ / "LOCK"));
  }
  StatusOr<std::unique_ptr<Backend>> OpenReadOnly(const std::string& directory) {
    return OpenBackend({.env = &env_, .directory = directory, .read_only = true});
  }

  Env& env_ = PosixEnv();
  const TempDir dir_;
};

TEST_P(ReadOnlyBackendTest, ReadsEverythingAndChangesNothing) {
  const auto before = TreeState(dir_.path());
  {
    ASSERT_OK_AND_ASSIGN(const auto backend, OpenReadOnly(dir_.path()));
    EXPECT_EQ(*backend->Get(Bucket::kLease, "1"), "value");
    size_t records = 0;
    for (const auto it = backend->NewIterator(Bucket::kLease); it->Valid(); it->Next()) ++records;
    EXPECT_EQ(records, GetParam());
    backend->batch().Put(Bucket::kLease, "new", "value");
    EXPECT_FALSE(backend->Commit({.index = Index(9), .term = Term(1)}, {}).ok());
    EXPECT_FALSE(backend->Flush().ok());
  }
  EXPECT_FALSE(OpenReadOnly(dir_ / "missing").ok());
  ASSERT_OK_AND_ASSIGN(const auto files, ListLiveSstFiles(env_, dir_.path()));
  EXPECT_EQ(files.size(), GetParam());
  for (const std::string& path : files) EXPECT_OK(VerifySstFile(env_, path));
  EXPECT_EQ(TreeState(dir_.path()), before);
}

TEST_P(ReadOnlyBackendTest, ADamagedBlockIsAnErrorAndNotAMissingRecord) {
  const std::string path = ListLiveSstFiles(env_, dir_.path())->front();
  std::string bytes = *env_.ReadFile(path);
  bytes[10] ^= 1;
  ASSERT_OK(env_.WriteFile(path, bytes));
  EXPECT_CODE(kDataLoss, VerifySstFile(env_, path));
  ASSERT_OK_AND_ASSIGN(const auto backend, OpenReadOnly(dir_.path()));
  EXPECT_CODE(kDataLoss, backend->Get(Bucket::kLease, "1"));
}

TEST_P(ReadOnlyBackendTest, AFailedOpenNamesTheDamagedSstFile) {
  const std::string path = ListLiveSstFiles(env_, dir_.path())->front();
  const std::string intact = *env_.ReadFile(path);
  constexpr size_t kZeros = 64;
  int failed = 0;
  for (size_t offset = 0; offset + kZeros <= intact.size(); offset += kZeros) {
    ASSERT_OK(env_.WriteFile(path, std::string(intact).replace(offset, kZeros, kZeros, '\0')));
    const Status opened = OpenReadOnly(dir_.path()).status();
    if (opened.ok()) continue;
    ++failed;
    EXPECT_NE(opened.ToString().find(path), std::string::npos) << opened;
  }
  EXPECT_GT(failed, 0);
}

INSTANTIATE_TEST_SUITE_P(SstFiles, ReadOnlyBackendTest, ::testing::Values(1, 3));

}  // namespace
}  // namespace kvorum::mvcc
