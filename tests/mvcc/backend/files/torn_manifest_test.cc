#include "mvcc/backend/files/torn_manifest.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <bit>
#include <string>

#include "base/bytes.h"
#include "base/crc32c.h"
#include "mvcc/backend/backend.h"
#include "tests/testing/expect_ok.h"
#include "tests/testing/fault_env.h"

namespace kvorum::mvcc {
namespace {

class TornManifestTest : public ::testing::Test {
 protected:
  static constexpr size_t kSector = 512;

  void SetUp() override {
    ASSERT_OK_AND_ASSIGN(backend_, OpenBackend({.env = &env_, .directory = "/s", .create = true}));
    const std::string current = env_.ReadFile("/s/CURRENT").value();
    path_ = "/s/" + current.substr(0, current.size() - 1);
  }
  // Appends an edit, which names the smallest key of the new SST file.
  void Flush(size_t key_bytes) {
    last_edit_ = env_.Stat(path_)->size;
    backend_->batch().Put(Bucket::kAlarm, std::string(key_bytes, 'k'), "value");
    ASSERT_OK(backend_->Commit({.index = Index(++flushes_), .term = Term(1)}, {}));
    ASSERT_OK(backend_->Flush());
    manifest_ = env_.ReadFile(path_).value();
  }
  // Returns the MANIFEST with zeros from `offset` to the end of its sector.
  std::string ZeroedFrom(size_t offset) const {
    const size_t bytes = std::min(kSector - offset % kSector, manifest_.size() - offset);
    return std::string(manifest_).replace(offset, bytes, bytes, '\0');
  }
  // Opens the database with this MANIFEST and returns the number of flushes that it contains.
  StatusOr<uint64_t> FlushesWith(const std::string& manifest) {
    backend_.reset();
    RETURN_IF_ERROR(env_.WriteFile(path_, manifest));
    ASSIGN_OR_RETURN(const auto backend,
                     OpenBackend({.env = &env_, .directory = "/s", .read_only = true}));
    ASSIGN_OR_RETURN(const Index index, backend->FlushedIndex());
    return index.value();
  }

  FaultEnv env_;
  std::unique_ptr<Backend> backend_;
  std::string path_;
  std::string manifest_;
  size_t last_edit_ = 0;
  uint64_t flushes_ = 0;
};

TEST_F(TornManifestTest, AnyLostSectorDropsOnlyTheLastEdit) {
  // The last edit crosses the second block boundary.
  for (const size_t key_bytes : {31'000, 31'000, 5000}) Flush(key_bytes);
  ASSERT_LT(last_edit_, 64u << 10);
  ASSERT_GT(manifest_.size(), 64u << 10);
  EXPECT_EQ(FlushesWith(manifest_).value(), 3u);
  const size_t end_of_key = manifest_.rfind("kkkkkkkk");
  for (size_t at = last_edit_; at < end_of_key; at += kSector - at % kSector) {
    ASSERT_OK_AND_ASSIGN(const uint64_t flushes, FlushesWith(ZeroedFrom(at)));
    EXPECT_EQ(flushes, 2u) << at;
  }
}

TEST_F(TornManifestTest, ASectorBoundaryMayCutTheHeader) {
  const auto record = [](size_t bytes) {
    const std::string body = "\x01" + std::string(bytes - 7, 'x');  // The type and the payload.
    const uint32_t crc = Crc32c(0, body);
    std::string header;
    AppendLittleEndian64(&header, uint64_t{bytes - 7} << 32 | (std::rotr(crc, 15) + 0xa282ead8));
    return header.substr(0, 6) + body;
  };
  for (size_t start = kSector - 8; start <= kSector; ++start) {
    manifest_ = record(start) + record(300);
    EXPECT_EQ(FindTornManifestRecord(manifest_), std::nullopt);
    EXPECT_EQ(FindTornManifestRecord(ZeroedFrom(start)), start);
    EXPECT_EQ(FindTornManifestRecord(ZeroedFrom(kSector)), start);
  }
}

TEST(TornManifestCrashTest, OpensAfterAPowerCutAtTheSyncOfAnyEdit) {
  for (uint64_t seed = 0; seed < 60; ++seed) {
    SCOPED_TRACE(seed);
    FaultEnv env;
    ASSERT_OK_AND_ASSIGN(auto backend,
                         OpenBackend({.env = &env, .directory = "/s", .create = true}));
    ASSERT_OK(env.SyncDir("/"));
    env.Inject({.op = FaultEnv::Op::kSync,
                .nth = static_cast<int64_t>(1 + seed % 3),
                .path_part = "MANIFEST",
                .power_off = true});
    uint64_t flushed = 0;
    for (;; ++flushed) {
      backend->batch().Put(Bucket::kAlarm, std::string(1 + 37 * seed, 'k'), "value");
      ASSERT_OK(backend->Commit({.index = Index(flushed + 1), .term = Term(1)}, {}));
      if (!backend->Flush().ok()) break;
    }
    backend.reset();
    env.PowerOn({.files = Unsynced::kSectorsKept, .seed = seed});
    ASSERT_OK_AND_ASSIGN(backend, OpenBackend({.env = &env, .directory = "/s"}));
    EXPECT_GE(backend->FlushedIndex().value(), Index(flushed));
  }
}

TEST_F(TornManifestTest, OtherDamageIsCorruption) {
  Flush(2000);
  const size_t earlier_edit = last_edit_;
  Flush(2000);
  EXPECT_CODE(kDataLoss, FlushesWith(ZeroedFrom((earlier_edit / kSector + 2) * kSector)));
  manifest_[last_edit_ + 1000] ^= 1;
  EXPECT_CODE(kDataLoss, FlushesWith(manifest_));
}

}  // namespace
}  // namespace kvorum::mvcc
