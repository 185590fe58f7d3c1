// Tests the search for a complete version, and the view of it and the rollback to it.

#include "mvcc/backend/directory/store_version.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/strings.h"
#include "mvcc/backend/directory/store_dir.h"
#include "mvcc/backend/directory/store_rollback.h"
#include "mvcc/backend/directory/version_view.h"
#include "mvcc/backend/files/manifest_format.h"
#include "tests/server/rocksdb_jobs.h"
#include "tests/testing/expect_ok.h"
#include "tests/testing/fault_env.h"

namespace kvorum::mvcc {
namespace {

class StoreVersionTest : public ::testing::Test {
 protected:
  using Contents = std::map<std::string, std::string>;
  static constexpr char kStore[] = "/m/store-0";

  // Creates a store with one SST file for its identity, and one for each of the entries 1 to 3.
  void SetUp() override {
    ASSERT_OK_AND_ASSIGN(backend_, CreateStoreDir(OptionsOn(env_), 0));
    ASSERT_OK(PublishStoreDir(env_, "/m", 0));
    // The second edit spans a block boundary.
    for (const size_t key_bytes : {10, 40'000, 10}) Flush(key_bytes);
    backend_.reset();
  }
  static StoreDirOptions OptionsOn(Env& env) {
    return {.env = &env, .member_dir = "/m", .identity = {ClusterId(1), MemberId(2)}};
  }
  void Flush(size_t key_bytes) {
    backend_->batch().Put(Bucket::kAlarm, std::string(key_bytes, 'k'), "value");
    ASSERT_OK(backend_->Commit({.index = Index(++flushes_), .term = Term(2)}, {}));
    ASSERT_OK(backend_->Flush());
  }
  Contents ContentsOf(const std::string& dir) {
    Contents contents;
    const std::vector<std::string> names = *env_.List(dir);
    for (const std::string& name : names) contents[name] = *env_.ReadFile(JoinPath(dir, name));
    return contents;
  }
  std::vector<std::string> Paths(const std::string& part) {
    std::vector<std::string> paths;
    const std::vector<std::string> names = *env_.List(kStore);
    for (const std::string& name : names) {
      if (name.find(part) != std::string::npos) paths.push_back(JoinPath(kStore, name));
    }
    return paths;
  }
  void CutShort(const std::string& path, size_t bytes) {
    ASSERT_OK(env_.WriteFile(path, env_.ReadFile(path)->substr(0, bytes)));
  }
  std::optional<IncompleteStore> Inspect(bool imported = false) {
    return InspectIncompleteStore(env_, kStore, imported).value();
  }
  // Returns the applied index of the store on `env`, or -1 if it cannot be opened.
  static int AppliedOn(Env& env) {
    StoreDirOptions options = OptionsOn(env);
    options.backend.read_only = true;
    const StatusOr<std::unique_ptr<Backend>> backend = OpenStoreDir(options);
    return backend.ok() ? static_cast<int>((*backend)->FlushedIndex()->value()) : -1;
  }
  // Returns the applied index of the newest complete version, or -1 if there is none.
  int NewestComplete(bool imported = false) {
    const IncompleteStore store = Inspect(imported).value();
    if (!store.newest_complete) return -1;
    return AppliedOn(*NewVersionView(env_, kStore, *store.newest_complete));
  }
  Status RollBack() {
    ASSIGN_OR_RETURN(const auto store, InspectIncompleteStore(env_, kStore, false));
    if (!store) return absl::OkStatus();
    RETURN_IF_ERROR(KeepIncompleteStore(env_, "/m").status());
    return RollBackStore(OptionsOn(env_), store->newest_complete);
  }
  // Cuts the power at each step of a rollback in turn, and then repeats the rollback.
  void ExpectRollbackSurvivesPowerCuts(int applied) {
    const Contents before = ContentsOf(kStore);
    for (int64_t step = 1;; ++step) {
      SCOPED_TRACE(step);
      ASSERT_OK(env_.RemoveAll("/m"));
      ASSERT_OK(env_.CreateDirs(kStore));
      for (const auto& [name, bytes] : before) {
        ASSERT_OK(env_.WriteFile(JoinPath(kStore, name), bytes));
      }
      ASSERT_OK(PublishStoreDir(env_, "/m", 0));
      env_.SyncEverything();
      env_.Inject({.nth = step, .power_off = true});
      const bool finished = RollBack().ok();
      env_.Crash({.files = Unsynced::kSectorsKept,
                  .names = step % 2 == 0 ? Unsynced::kPrefixKept : Unsynced::kLost,
                  .seed = static_cast<uint64_t>(step)});
      if (!finished) {
        ASSERT_OK(RollBack());
      }
      ASSERT_EQ(AppliedOn(env_), applied);
      ASSERT_OK(OpenStoreDir(OptionsOn(env_)));
      ASSERT_TRUE(ContentsOf(StrCat(kStore, ".incomplete")) == before);
      if (finished) break;
    }
  }

  FaultEnv env_;
  std::unique_ptr<Backend> backend_;
  uint64_t flushes_ = 0;
};

TEST_F(StoreVersionTest, AMissingOrShortSstFileEndsTheCompleteVersions) {
  EXPECT_FALSE(Inspect());
  const std::vector<std::string> files = Paths(".sst");
  ASSERT_EQ(files.size(), 4u);
  CutShort(files[3], 100);
  EXPECT_EQ(Inspect()->cause, files[3] + " is cut short");
  EXPECT_EQ(NewestComplete(), 2);
  ASSERT_OK(env_.RemoveFile(files[1]));
  EXPECT_EQ(Inspect()->cause, files[1] + " is missing");
  EXPECT_EQ(NewestComplete(), 0);
  EXPECT_EQ(*HighestIndexInSstFiles(env_, kStore), Index(2));
  ASSERT_OK(env_.RemoveFile(files[0]));
  EXPECT_EQ(NewestComplete(), -1);
}

TEST_F(StoreVersionTest, ACompactionNeedsEitherItsInputsOrItsOutput) {
  ASSERT_OK_AND_ASSIGN(backend_, OpenStoreDir(OptionsOn(env_)));
  for (int i = 0; i < 3; ++i) Flush(10);
  const Contents inputs = ContentsOf(kStore);
  backend_.reset();
  // The eighth file in level 0 starts a compaction.
  ASSERT_OK_AND_ASSIGN(backend_, OpenStoreDir(OptionsOn(env_)));
  Flush(10);
  server::WaitForRocksDbJobs();
  const std::vector<std::string> output = Paths(".sst");
  ASSERT_EQ(output.size(), 1u);
  Flush(10);
  backend_.reset();
  ASSERT_OK(env_.RemoveFile(Paths(".sst").back()));
  EXPECT_EQ(NewestComplete(), 7);
  ASSERT_OK(env_.RemoveFile(output[0]));
  EXPECT_EQ(NewestComplete(), -1);
  for (const auto& [name, bytes] : inputs) {
    if (!name.ends_with(".sst")) continue;
    ASSERT_OK(env_.WriteFile(JoinPath(kStore, name), bytes));
  }
  EXPECT_EQ(NewestComplete(), 6);
}

TEST_F(StoreVersionTest, AManifestThatHasLostACompactionIsNamed) {
  ASSERT_OK_AND_ASSIGN(backend_, OpenStoreDir(OptionsOn(env_)));
  for (int i = 0; i < 3; ++i) Flush(10);
  const std::string manifest = Paths("MANIFEST").back();
  const size_t bytes_before_compaction = env_.ReadFile(manifest)->size();
  const std::string first_input = Paths(".sst").front();
  Flush(10);
  server::WaitForRocksDbJobs();
  backend_.reset();
  const std::vector<std::string> output = Paths(".sst");
  ASSERT_EQ(output.size(), 1u);
  CutShort(manifest, bytes_before_compaction);
  EXPECT_EQ(Inspect()->cause, StrCat(first_input, " is missing, or ", manifest,
                                     " is cut short, since it does not list ", output[0]));
}

TEST_F(StoreVersionTest, AnotherManifestReplacesAMissingOne) {
  ASSERT_OK(env_.WriteFile(JoinPath(kStore, "CURRENT"), "MANIFEST-000099\n"));
  EXPECT_EQ(Inspect()->file, JoinPath(kStore, "MANIFEST-000099"));
  EXPECT_EQ(NewestComplete(), 3);
  ASSERT_OK(env_.RemoveFile(JoinPath(kStore, "CURRENT")));
  EXPECT_EQ(NewestComplete(), 3);
  const std::vector<std::string> manifests = Paths("MANIFEST");
  for (const std::string& path : manifests) ASSERT_OK(env_.RemoveFile(path));
  EXPECT_FALSE(Inspect()) << "the directory may be a mount point";
}

TEST_F(StoreVersionTest, EveryPrefixOfTheManifestOpensOrIsIncomplete) {
  const std::string path = Paths("MANIFEST").back();
  const std::string whole = *env_.ReadFile(path);
  for (size_t bytes = 0; bytes < whole.size(); bytes += bytes < 400 ? 7 : 5003) {
    ASSERT_OK(env_.WriteFile(path, whole.substr(0, bytes)));
    EXPECT_EQ(Inspect().has_value(), AppliedOn(env_) < 0) << bytes;
  }
}

TEST_F(StoreVersionTest, ACorruptManifestIsNotIncomplete) {
  ASSERT_OK(env_.RemoveFile(Paths(".sst").back()));
  const std::string path = Paths("MANIFEST").back();
  std::string bytes = *env_.ReadFile(path);
  bytes[1000] ^= 1;
  ASSERT_OK(env_.WriteFile(path, bytes));
  EXPECT_FALSE(Inspect());
}

// Such a record is cut at the end of the file or of its block, where its checksum still matches.
TEST_F(StoreVersionTest, ARecordWhoseLengthIsTooLargeIsReadAsByRocksDb) {
  const std::string path = Paths("MANIFEST").back();
  const std::string whole = *env_.ReadFile(path);
  ASSERT_OK_AND_ASSIGN(const std::vector<ManifestEdit> edits, ParseManifest(whole));
  // Returns the MANIFEST up to `edit`, with 256 added to the length of that edit's first record.
  const auto damage = [&](auto edit) {
    std::string bytes = whole.substr(0, edit->end_offset);
    ++bytes[(edit - 1)->end_offset + kManifestTypeOffset - 1];
    EXPECT_OK(env_.WriteFile(path, bytes));
    return bytes;
  };

  auto last_flush = edits.end() - 1;
  while (last_flush->added.empty()) --last_flush;
  ASSERT_OK_AND_ASSIGN(const std::vector<ManifestEdit> kept, ParseManifest(damage(last_flush)));
  EXPECT_EQ(std::ssize(kept), last_flush - edits.begin());
  EXPECT_EQ(AppliedOn(env_), 2);

  const auto spanning =
      std::ranges::upper_bound(edits, kManifestBlockBytes, {}, &ManifestEdit::end_offset);
  EXPECT_TRUE(absl::IsDataLoss(ParseManifest(damage(spanning)).status()));
  EXPECT_EQ(AppliedOn(env_), -1);
}

TEST_F(StoreVersionTest, VersionsFromDuringAnImportAreIgnored) {
  const std::string last = Paths(".sst").back();
  ASSERT_OK(env_.Rename(last, "/m/aside"));
  EXPECT_EQ(NewestComplete(/*imported=*/true), -1);
  ASSERT_OK(env_.Rename("/m/aside", last));
  ASSERT_OK_AND_ASSIGN(backend_, OpenStoreDir(OptionsOn(env_)));
  Flush(10);
  backend_.reset();
  ASSERT_OK(env_.RemoveFile(Paths(".sst").back()));
  EXPECT_EQ(NewestComplete(/*imported=*/true), 3);
}

TEST_F(StoreVersionTest, RollbackToAVersionSurvivesPowerCuts) {
  ASSERT_OK(env_.RemoveFile(Paths(".sst")[2]));
  ExpectRollbackSurvivesPowerCuts(1);
}

TEST_F(StoreVersionTest, RollbackToAnEmptyStoreSurvivesPowerCuts) {
  ASSERT_OK(env_.RemoveFile(Paths(".sst")[0]));
  ExpectRollbackSurvivesPowerCuts(0);
}

}  // namespace
}  // namespace kvorum::mvcc
