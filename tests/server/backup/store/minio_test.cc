// Tests the S3 store against a MinIO server on loopback, which `./dev test` downloads.

#include <cstdlib>

#include "server/backup/store/s3_client.h"
#include "server/backup/store/s3_store.h"
#include "tests/e2e/process.h"
#include "tests/server/backup/store/contract.h"
#include "tests/server/backup/store/variables.h"
#include "tests/testing/missing_tool.h"
#include "tests/testing/temp_dir.h"

namespace kvorum::server::backup {
namespace {

using ::testing::HasSubstr;

constexpr char kMinio[] = KVORUM_SOURCE_DIR "/build/minio/bin/minio";
constexpr char kMinioUser[] = "test-user";
constexpr char kMinioPassword[] = "test-password";

class MinioTest : public ::testing::Test {
 protected:
  void SetUp() override {
    if (!PosixEnv().Exists(kMinio)) {
      KVORUM_MISSING_TOOL("MinIO, which ./dev test installs with micromamba");
    }
    address_ = StrCat("127.0.0.1:", e2e::FreePort());
    minio_ = std::make_unique<e2e::Process>(
        std::vector<std::string>{kMinio, "server", "--address", address_, "--certs-dir",
                                 dir_ / "certs", dir_ / "data"},
        std::vector<std::string>{
            StrCat("MINIO_ROOT_USER=", kMinioUser), StrCat("MINIO_ROOT_PASSWORD=", kMinioPassword),
            "MINIO_UPDATE=off", "MINIO_BROWSER=off", "MINIO_CALLHOME_ENABLE=off",
            "MINIO_SITE_REGION=us-east-1", "MINIO_CI_CD=on", "HOME=" + dir_.path()});
    ASSERT_TRUE(minio_->WaitForOutput("API:", std::chrono::minutes(2))) << minio_->output();

    ASSERT_OK_AND_ASSIGN(const S3Location location, ParseS3Url(UrlOf("bucket"), Variables()));
    ASSERT_OK_AND_ASSIGN(
        client_,
        S3Client::New(location,
                      std::make_unique<CredentialSource>(Credentials{kMinioUser, kMinioPassword}),
                      {.attempts = 10}));
    ASSERT_OK(client_->Send({.method = "PUT"}));  // Creates the bucket.
  }

  std::string UrlOf(const std::string& path) const {
    return StrCat("s3://", path, "?endpoint=http://", address_);
  }
  static std::unique_ptr<ObjectStore> Open(const std::string& url,
                                           const std::string& password = kMinioPassword) {
    return *OpenS3Store(
        url, Variables({{"AWS_ACCESS_KEY_ID", kMinioUser}, {"AWS_SECRET_ACCESS_KEY", password}}));
  }

  const TempDir dir_;
  std::string address_;
  std::unique_ptr<e2e::Process> minio_;
  std::unique_ptr<S3Client> client_;
};

TEST_F(MinioTest, KeepsTheContract) {
  CheckContract(*Open(UrlOf("bucket")));
  CheckContract(*Open(UrlOf("bucket/a%20prefix+with=signs/%C3%A4")));
}

TEST_F(MinioTest, ListsMoreThanOnePage) {
  const auto store = Open(UrlOf("bucket/p"));
  RunThreads(8, [&](int thread) {
    for (int i = thread; i < 1010; i += 8) EXPECT_OK(PutObject(*store, StrCat("d/", 1000 + i), ""));
  });
  ASSERT_OK_AND_ASSIGN(const auto listed, store->List("d", "1004"));
  ASSERT_EQ(listed.size(), 1005);
  EXPECT_EQ(listed.front().name, "1005");
  EXPECT_EQ(listed.back().name, "2009");
}

TEST_F(MinioTest, ExplainsConfigurationErrors) {
  const auto no_bucket = Open(UrlOf("missing"));
  EXPECT_THAT(Listing(*no_bucket, "a"), HasSubstr("create the bucket"));
  EXPECT_CODE(kFailedPrecondition, GetObject(*no_bucket, "a"));
  EXPECT_CODE(kFailedPrecondition, PutObject(*no_bucket, "a", "x"));
  EXPECT_CODE(kFailedPrecondition, no_bucket->Delete("a"));
  EXPECT_CODE(kUnauthenticated, Open(UrlOf("bucket"), "wrong-password")->List("", ""));
  EXPECT_THAT(Listing(*Open(UrlOf("bucket") + "&region=eu-west-1"), ""),
              HasSubstr("the bucket's region is \"us-east-1\""));
}

}  // namespace
}  // namespace kvorum::server::backup
