// Tests the S3 store against a SeaweedFS server on loopback, which `./dev test --all` downloads.

#include "features/backup/catalog/catalog.h"
#include "features/backup/s3/s3_client.h"
#include "features/backup/s3/s3_store.h"
#include "tests/e2e/process.h"
#include "tests/features/backup/s3/variables.h"
#include "tests/features/backup/store/contract.h"
#include "tests/testing/missing_tool.h"
#include "tests/testing/temp_dir.h"

namespace kvorum::backup {
namespace {

constexpr char kWeed[] = KVORUM_SOURCE_DIR "/build/seaweedfs/bin/weed";
constexpr char kWeedUsers[] = R"({"identities": [{"name": "test", "actions": ["Admin"],
    "credentials": [{"accessKey": "test-user", "secretKey": "test-password"}]}]})";

// The parameter says whether the bucket is versioned.
class SeaweedFsTest : public ::testing::TestWithParam<bool> {
 protected:
  void SetUp() override {
    if (!PosixEnv().Exists(kWeed)) {
      KVORUM_MISSING_TOOL("SeaweedFS, which ./dev test --all installs with micromamba");
    }
    ASSERT_OK(PosixEnv().WriteFile(dir_ / "users.json", kWeedUsers));
    weed_ =
        std::make_unique<e2e::Process>(Command(), std::vector<std::string>{"HOME=" + dir_.path()});
    ASSERT_TRUE(weed_->WaitForOutput("Start Seaweed S3 API Server", std::chrono::minutes(2)))
        << weed_->output();

    ASSERT_OK_AND_ASSIGN(const S3Location location, ParseS3Url(UrlOf(""), login_));
    client_ = std::make_unique<S3Client>(location, login_, options_);
    ASSERT_OK(client_->Send({.method = "PUT"}));  // Creates the bucket.
    if (!GetParam()) return;
    ASSERT_OK(client_->Send(
        {.method = "PUT",
         .query = {{"versioning", ""}},
         .body = "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"}));
  }

  std::vector<std::string> Command() const {
    std::vector<std::string> command = {kWeed,
                                        "-logtostderr",
                                        "server",
                                        "-dir=" + dir_.path(),
                                        "-ip=127.0.0.1",
                                        "-ip.bind=127.0.0.1",
                                        "-master.telemetry=false",
                                        "-master.peers=none",
                                        "-master.volumeSizeLimitMB=64",
                                        "-volume.max=32",
                                        "-filer.localSocket=" + dir_ / "filer.sock",
                                        "-s3",
                                        "-s3.config=" + dir_ / "users.json",
                                        "-s3.localSocket=" + dir_ / "s3.sock",
                                        "-s3.port.iceberg=0",
                                        StrCat("-s3.port=", port_)};
    for (const char* const port :
         {"master.port", "master.port.grpc", "volume.port", "volume.port.grpc", "filer.port",
          "filer.port.grpc", "s3.port.grpc"}) {
      command.push_back(StrCat("-", port, "=", e2e::FreePort()));
    }
    return command;
  }
  std::string UrlOf(const std::string& path) const {
    return StrCat("s3://bucket", path, "?endpoint=http://127.0.0.1:", port_);
  }
  std::unique_ptr<ObjectStore> Open(const std::string& path = "") const {
    return *OpenS3Store(UrlOf(path), login_, options_);
  }

  const TempDir dir_;
  const int port_ = e2e::FreePort();
  const GetVariable login_ =
      Variables({{"AWS_ACCESS_KEY_ID", "test-user"}, {"AWS_SECRET_ACCESS_KEY", "test-password"}});
  const S3Options options_{.attempts = 10, .first_timeout = std::chrono::seconds(30)};
  std::unique_ptr<e2e::Process> weed_;
  std::unique_ptr<S3Client> client_;
};

TEST_P(SeaweedFsTest, KeepsTheContract) {
  CheckContract(*Open());
  CheckContract(*Open("/a%20prefix+with=signs/%C3%A4"));
  CheckLongListing(*Open("/p"));
}

TEST_P(SeaweedFsTest, ADeletedTimelineAndAFolderMarkerAreNoTimelines) {
  const auto store = Open();
  const std::string kept = "20260101T000000Z-00000001";
  const std::string deleted = "20260102T000000Z-00000002";
  const SegmentName segment{.first = Index(1), .last = Index(1)};
  ASSERT_OK(PutObject(*store, segment.Path(kept), "x"));
  ASSERT_OK(PutObject(*store, segment.Path(deleted), "x"));
  ASSERT_OK(store->Delete(segment.Path(deleted)));
  ASSERT_OK(client_->Send({.method = "PUT", .name = "v1/20260103T000000Z-00000003/"}));
  ASSERT_OK(client_->Send({.method = "PUT", .name = "v1/20260104T000000Z-00000004/base/"}));
  if (GetParam()) {
    EXPECT_THAT(Listing(*store, "v1"), ::testing::HasSubstr(deleted));
  }
  EXPECT_THAT(ListTimelines(*store).value(), ::testing::ElementsAre(kept));
  EXPECT_EQ(ListNewestSegments(*store, kept, Index(1), 1).value(), std::vector{segment});
}

INSTANTIATE_TEST_SUITE_P(Versioning, SeaweedFsTest, ::testing::Bool());

}  // namespace
}  // namespace kvorum::backup
