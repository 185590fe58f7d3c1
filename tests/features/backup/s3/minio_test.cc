// Tests the S3 store against a MinIO server on loopback, which `./dev test --all` downloads.

#include <cstdlib>

#include "features/backup/s3/s3_client.h"
#include "features/backup/s3/s3_store.h"
#include "tests/e2e/process.h"
#include "tests/features/backup/s3/variables.h"
#include "tests/features/backup/store/contract.h"
#include "tests/testing/missing_tool.h"
#include "tests/testing/temp_dir.h"

namespace kvorum::backup {
namespace {

using ::testing::HasSubstr;

constexpr char kMinio[] = KVORUM_SOURCE_DIR "/build/minio/bin/minio";
constexpr char kMinioUser[] = "test-user";
constexpr char kMinioPassword[] = "test-password";

class MinioTest : public ::testing::Test {
 protected:
  void SetUp() override {
    if (!PosixEnv().Exists(kMinio)) {
      KVORUM_MISSING_TOOL("MinIO, which ./dev test --all installs with micromamba");
    }
    address_ = StrCat("127.0.0.1:", e2e::FreePort());
    minio_ = std::make_unique<e2e::Process>(
        std::vector<std::string>{kMinio, "server", "--address", address_, "--certs-dir",
                                 dir_ / "certs", dir_ / "data"},
        std::vector<std::string>{
            StrCat("MINIO_ROOT_USER=", kMinioUser), StrCat("MINIO_ROOT_PASSWORD=", kMinioPassword),
            "MINIO_UPDATE=off", "MINIO_BROWSER=off", "MINIO_CALLHOME_ENABLE=off",
            "MINIO_SITE_REGION=us-east-1", "MINIO_CI_CD=on", "HOME=" + dir_.path(),
            "MINIO_KMS_SECRET_KEY=test-key:" + std::string(43, 'A') + "="});
    ASSERT_TRUE(minio_->WaitForOutput("API:", std::chrono::minutes(2))) << minio_->output();

    ASSERT_OK_AND_ASSIGN(const S3Location location, ParseS3Url(UrlOf("bucket"), Variables()));
    client_ =
        std::make_unique<S3Client>(location, Login(kMinioPassword), S3Options{.attempts = 10});
    ASSERT_OK(client_->Send({.method = "PUT"}));  // Creates the bucket.
  }

  std::string UrlOf(const std::string& path) const {
    return StrCat("s3://", path, "?endpoint=http://", address_);
  }
  static GetVariable Login(const std::string& password) {
    return Variables({{"AWS_ACCESS_KEY_ID", kMinioUser}, {"AWS_SECRET_ACCESS_KEY", password}});
  }
  static std::unique_ptr<ObjectStore> Open(const std::string& url,
                                           const std::string& password = kMinioPassword) {
    return *OpenS3Store(url, Login(password));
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

TEST_F(MinioTest, EncryptsSingleAndMultipartUploads) {
  const auto header_of = [&](const std::string& name, const char* header) -> std::string {
    const auto response = client_->Send(
        {.method = "GET", .name = name, .range = S3Request::Range{.offset = 0, .bytes = 1}});
    if (!response.ok()) return response.status().ToString();
    const std::string* const value = http::FindHeader(response->reply.headers, header);
    return value == nullptr ? "" : *value;
  };
  ASSERT_OK(PutObject(*Open(UrlOf("bucket") + "&sse=AES256"), "aes", "x"));
  EXPECT_EQ(header_of("aes", "x-amz-server-side-encryption"), "AES256");

  const auto kms = Open(UrlOf("bucket") + "&sse=aws:kms&sse-kms-key-id=test-key");
  for (const size_t size : {1, 9 << 20}) {
    const std::string name = StrCat("kms-", size);
    const std::string bytes(size, 'x');
    ASSERT_OK(PutObject(*kms, name, bytes));
    EXPECT_TRUE(GetObject(*Open(UrlOf("bucket")), name).value_or("") == bytes);
    EXPECT_THAT(header_of(name, "x-amz-server-side-encryption-aws-kms-key-id"),
                HasSubstr("test-key"));
  }
}

TEST_F(MinioTest, AcceptsSha256ChecksumsInsteadOfMd5) {
  ASSERT_OK_AND_ASSIGN(const auto store,
                       OpenS3Store(UrlOf("bucket"), Login(kMinioPassword), {.avoid_md5 = true}));
  for (const size_t size : {0, 1, 9 << 20}) {
    const std::string bytes(size, 'x');
    ASSERT_OK(PutObject(*store, StrCat("object-", size), bytes));
    EXPECT_TRUE(GetObject(*store, StrCat("object-", size)).value_or("missing") == bytes);
  }
}

TEST_F(MinioTest, ListsMoreThanOnePage) { CheckLongListing(*Open(UrlOf("bucket/p"))); }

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
}  // namespace kvorum::backup
