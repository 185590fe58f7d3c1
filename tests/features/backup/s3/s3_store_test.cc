// Tests the S3 store against scripted responses. minio_test.cc runs it against a real server.

#include "features/backup/s3/s3_store.h"

#include <future>

#include "features/backup/s3/s3_transfer.h"
#include "net/http/client/resolver.h"
#include "tests/features/backup/s3/scripted_server.h"
#include "tests/features/backup/s3/variables.h"
#include "tests/features/backup/store/contract.h"
#include "tests/testing/certificates.h"
#include "tests/testing/temp_dir.h"

namespace kvorum::backup {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

std::string ErrorXml(const std::string& code, const std::string& message = "") {
  return StrCat("<Error><Code>", code, "</Code><Message>", message, "</Message></Error>");
}

std::string PageXml(const std::string& entries, const std::string& token = "") {
  return StrCat("<ListBucketResult>", entries, "<IsTruncated>", token.empty() ? "false" : "true",
                "</IsTruncated><NextContinuationToken>", token,
                "</NextContinuationToken></ListBucketResult>");
}

class S3StoreTest : public ::testing::Test {
 protected:
  // Every host name resolves to loopback.
  StatusOr<std::unique_ptr<ObjectStore>> Open(const std::string& parameters) {
    return OpenS3Store("s3://bucket/p?" + parameters, Variables(variables_), options_);
  }
  void Reopen() { store_ = *Open("endpoint=http://" + server_.address()); }
  void SetUp() override { Reopen(); }

  // Returns the request lines since the previous call.
  std::vector<std::string> Requests() {
    std::vector<std::string> lines;
    for (const auto& one : server_.Take()) {
      lines.push_back(StrCat(one.method, " ", one.path, "?", one.query));
    }
    return lines;
  }
  void AddUploadStart(int parts) {
    server_.Add(200,
                "<InitiateMultipartUploadResult><UploadId>u</UploadId>"
                "</InitiateMultipartUploadResult>");
    for (int i = 0; i < parts; ++i) server_.Add(200, "", {{"ETag", "\"e\""}});
  }

  std::map<std::string, std::string> variables_ = {{"AWS_ACCESS_KEY_ID", "id"},
                                                   {"AWS_SECRET_ACCESS_KEY", "secret"},
                                                   {"AWS_SESSION_TOKEN", "TOKEN"}};
  S3Options options_ = {
      .first_backoff = std::chrono::milliseconds(1),
      .max_backoff = std::chrono::milliseconds(1),
      .first_timeout = std::chrono::hours(1),
      .min_part_bytes = 4,
      .range_bytes = 4,
      .resolver = std::make_shared<http::Resolver>([](const std::string&) {
        return http::Resolver::Found{.addresses = {boost::asio::ip::address_v4::loopback()}};
      })};
  ScriptedServer server_;
  std::unique_ptr<ObjectStore> store_;
};

TEST_F(S3StoreTest, RetriesTransientErrorsUpToALimit) {
  server_.Add(503, ErrorXml("SlowDown"));
  server_.Add(400, ErrorXml("RequestTimeout"));
  server_.Add(200);
  EXPECT_OK(PutObject(*store_, "a", "abc"));
  const auto received = server_.Take();
  ASSERT_EQ(received.size(), 3);
  EXPECT_EQ(received[2].body, "abc");
  EXPECT_EQ(received[2].HeaderText("Content-MD5"), "kAFQmDzST7DWlj99KOF/cg==");
  EXPECT_THAT(received[2].HeaderText("Authorization"), HasSubstr(";x-amz-security-token,"));

  for (int i = 0; i < 5; ++i) server_.Add(500);
  EXPECT_CODE(kUnavailable, store_->Delete("a"));
  EXPECT_EQ(Requests().size(), 4);
}

TEST_F(S3StoreTest, SendsTheChecksumsThatObjectLockRequiresWithoutMd5) {
  const std::string abc = "ungWv48Bz+pBQUDeXa4iI7ADYaOWF3qctBD/YfIAFa0=";
  options_.avoid_md5 = true;
  options_.min_part_bytes = 3;
  Reopen();
  server_.Add(200);
  ASSERT_OK(PutObject(*store_, "a", "abc"));
  AddUploadStart(2);
  server_.Add(200, "<CompleteMultipartUploadResult/>");
  ASSERT_OK(PutObject(*store_, "b", "abcabc"));
  const auto received = server_.Take();
  std::vector<std::string> headers;
  for (const auto& request : received) {
    EXPECT_EQ(request.HeaderText("Content-MD5"), "");
    headers.push_back(StrCat(request.HeaderText("x-amz-checksum-algorithm"), ":",
                             request.HeaderText("x-amz-checksum-sha256")));
  }
  EXPECT_THAT(headers, ElementsAre(":" + abc, "SHA256:", ":" + abc, ":" + abc, ":"));
  EXPECT_THAT(received.back().body,
              HasSubstr("</ETag><ChecksumSHA256>" + abc + "</ChecksumSHA256></Part>"));
}

TEST_F(S3StoreTest, RetryPolicyOutlastsThrottling) {
  int warnings = 0;
  store_->SetRetryPolicy(
      {.timeout = std::chrono::hours(1), .on_first_retry = [&](const Status&) { ++warnings; }});
  for (int i = 0; i < 20; ++i) server_.Add(503, ErrorXml("SlowDown"));
  server_.Add(200, "abc");
  EXPECT_EQ(GetObject(*store_, "a").value_or(""), "abc");
  EXPECT_EQ(warnings, 1);

  server_.Add(403, ErrorXml("AccessDenied"));
  EXPECT_CODE(kPermissionDenied, GetObject(*store_, "a"));
  store_->SetRetryPolicy({.timeout = std::chrono::nanoseconds(1)});
  for (int i = 0; i < 4; ++i) server_.Add(503, ErrorXml("SlowDown"));
  EXPECT_CODE(kUnavailable, GetObject(*store_, "a"));
}

TEST_F(S3StoreTest, RetryPolicyDoesNotWaitForAWrongEndpoint) {
  store_->SetRetryPolicy({.timeout = std::chrono::hours(1)});
  for (int i = 0; i < 4; ++i) server_.Add(200, "<html/>");
  EXPECT_CODE(kUnavailable, store_->List("", ""));
}

TEST_F(S3StoreTest, BrokenDownloadResumesWithShorterRanges) {
  constexpr size_t kRange = 1 << 20;
  options_.range_bytes = kRange;
  Reopen();
  const auto add_range = [&](size_t first, size_t size) {
    server_.Add(206, std::string(size, 'x'),
                {{"Content-Range", StrCat("bytes ", first, "-", first + size - 1, "/1310721")}});
  };
  add_range(0, kRange);
  server_.AddDisconnect();
  add_range(kRange, kRange / 4);
  add_range(kRange + kRange / 4, 1);
  EXPECT_EQ(GetObject(*store_, "a").value_or("").size(), 1310721);
  const auto received = server_.Take();
  ASSERT_EQ(received.size(), 4);
  EXPECT_EQ(received[1].HeaderText("Range"), "bytes=1048576-2097151");
  EXPECT_EQ(received[2].HeaderText("Range"), "bytes=1048576-1310719");
  EXPECT_EQ(received[3].HeaderText("Range"), "bytes=1310720-1638400");
}

TEST_F(S3StoreTest, HungRequestIsRetriedEarly) {
  options_.attempts = 20;
  options_.first_timeout = std::chrono::milliseconds(20);
  options_.stall_timeout = options_.request_timeout = std::chrono::hours(1);
  for (const bool upload : {true, false}) {
    ScriptedServer server;
    ASSERT_OK_AND_ASSIGN(const auto store, Open("endpoint=http://" + server.address()));
    auto result = std::async(std::launch::async, [&] {
      return upload ? PutObject(*store, "a", "x") : store->List("", "").status();
    });
    server.WaitForStall();
    for (int i = 0; i < options_.attempts; ++i) server.Add(200, PageXml(""));
    EXPECT_OK(result.get());
  }
}

TEST_F(S3StoreTest, RequestsEncryptionOnlyWhenAnUploadBegins) {
  ASSERT_OK_AND_ASSIGN(store_,
                       Open("sse=aws:kms&sse-kms-key-id=k&endpoint=http://" + server_.address()));
  server_.Add(200, "", {{"x-amz-server-side-encryption", "aws:kms"}});
  EXPECT_OK(PutObject(*store_, "a", "0"));
  AddUploadStart(2);
  server_.Add(200, "<CompleteMultipartUploadResult/>");
  EXPECT_OK(PutObject(*store_, "b", "01234"));
  std::vector<std::string> headers;
  for (const auto& one : server_.Take()) {
    headers.push_back(one.HeaderText("x-amz-server-side-encryption") +
                      one.HeaderText("x-amz-server-side-encryption-aws-kms-key-id"));
  }
  EXPECT_THAT(headers, ElementsAre("aws:kmsk", "aws:kmsk", "", "", ""));

  server_.Add(200);
  EXPECT_THAT(PutObject(*store_, "c", "0").ToString(), HasSubstr("without confirming"));
  server_.Add(204);
  EXPECT_OK(store_->Delete("c"));
  EXPECT_THAT(store_->LatentError().ToString(), HasSubstr("without confirming"));
  server_.Add(200, "", {{"x-amz-server-side-encryption", "aws:kms"}});
  EXPECT_OK(PutObject(*store_, "d", "0"));
  EXPECT_OK(store_->LatentError());
}

TEST_F(S3StoreTest, OnlyTheRequestedEncryptionOrAStrongerOneCountsAsConfirmed) {
  const auto confirms = [this](const std::string& wanted, const char* sse, const char* key = "") {
    server_.Add(200, "",
                {{"x-amz-server-side-encryption", sse},
                 {"x-amz-server-side-encryption-aws-kms-key-id", key}});
    const auto store = *Open(StrCat("sse=", wanted, "&endpoint=http://", server_.address()));
    return PutObject(*store, "a", "0").ok();
  };
  EXPECT_FALSE(confirms("aws:kms", "AES256"));
  EXPECT_FALSE(confirms("aws:kms:dsse", "aws:kms"));
  EXPECT_FALSE(confirms("AES256", "none"));
  EXPECT_TRUE(confirms("AES256", "AES256"));
  constexpr char kArn[] = "arn:aws:kms:us-east-1:1:key/one";
  EXPECT_TRUE(confirms("AES256", "aws:kms", kArn));
  EXPECT_TRUE(confirms("aws:kms", "aws:kms:dsse", kArn));
  EXPECT_TRUE(confirms("aws:kms&sse-kms-key-id=one", "aws:kms", kArn));
  EXPECT_TRUE(confirms("aws:kms&sse-kms-key-id=alias/backup", "aws:kms", kArn));
  EXPECT_FALSE(confirms("aws:kms&sse-kms-key-id=two", "aws:kms", kArn));
}

TEST_F(S3StoreTest, AFolderMarkerDoesNotHideItsDirectory) {
  server_.Add(200, PageXml("<Contents><Key>p/d</Key><Size>0</Size></Contents>"
                           "<CommonPrefixes><Prefix>p/d/</Prefix></CommonPrefixes>"));
  EXPECT_EQ(Listing(*store_, ""), "d/");
}

TEST_F(S3StoreTest, KeysBesideARoleAreUsedWithAWarning) {
  const TempDir dir;
  variables_ = {{"AWS_SHARED_CREDENTIALS_FILE", dir / "keys"}, {"AWS_CONFIG_FILE", dir / "config"}};
  const auto warning_for = [&](const std::string& beside_keys, const std::string& config) {
    EXPECT_OK(PosixEnv().WriteFile(
        dir / "keys",
        "[default]\naws_access_key_id=base\naws_secret_access_key=s\n" + beside_keys));
    EXPECT_OK(PosixEnv().WriteFile(dir / "config", config));
    Reopen();
    return store_->Warning();
  };
  EXPECT_EQ(warning_for("", "[profile other]\nrole_arn=r"), "");
  EXPECT_THAT(warning_for("", "[default]\nsso_session=s"), HasSubstr("ignores sso_session"));
  EXPECT_THAT(warning_for("", "[default]\nrole_arn=r"), HasSubstr("ignores role_arn"));
  EXPECT_THAT(warning_for("role_arn=r", ""), HasSubstr("ignores role_arn"));
  server_.Add(204);
  EXPECT_OK(store_->Delete("a"));
  EXPECT_THAT(server_.Take().at(0).HeaderText("Authorization"), HasSubstr("Credential=base/"));
  EXPECT_OK(store_->LatentError());
}

TEST_F(S3StoreTest, RecognizesARejectedSessionToken) {
  for (const char* code : {"InvalidToken", "InvalidTokenId"}) {
    server_.Add(403, ErrorXml(code));
    EXPECT_CODE(kUnauthenticated, store_->Delete("a"));
  }
}

TEST_F(S3StoreTest, ExplainsArchivedObjectsAndKmsErrors) {
  server_.Add(403, ErrorXml("InvalidObjectState"));
  EXPECT_THAT(GetObject(*store_, "a").status().ToString(), HasSubstr("the object is archived"));
  server_.Add(400, ErrorXml("KMS.ThrottlingException"));
  server_.Add(400, ErrorXml("KMS.DisabledException"));
  EXPECT_THAT(PutObject(*store_, "a", "x").ToString(), HasSubstr("check the KMS key"));
}

TEST_F(S3StoreTest, UsesAProxyOnlyOnRequest) {
  const std::string host = "s3.test" + server_.address().substr(server_.address().find(':'));
  const auto list = [&] { return Listing(**Open("endpoint=http://" + host), ""); };
  variables_["HTTP_PROXY"] = server_.address();
  for (int i = 0; i < 4; ++i) server_.AddDisconnect();
  EXPECT_THAT(list(), HasSubstr("HTTP_PROXY is ignored without --use-proxy-environment"));
  EXPECT_EQ(server_.Take().at(0).method, "GET");

  options_.use_proxy_environment = true;
  for (int i = 0; i < 4; ++i) server_.Add(403);
  EXPECT_THAT(list(), HasSubstr("responded to CONNECT " + host));
}

TEST_F(S3StoreTest, DeferredLocalErrorsFailCallsUntilTheyAreFixed) {
  const TempDir dir;
  variables_ = {{"AWS_SHARED_CREDENTIALS_FILE", dir / "credentials"}, {"HOME", dir.path()}};
  const std::string parameters = "endpoint=http://" + server_.address();
  EXPECT_CODE(kFailedPrecondition, Open(parameters));
  options_.defer_local_errors = true;
  ASSERT_OK_AND_ASSIGN(store_, Open(parameters));
  // NotFound would mean that the object does not exist.
  EXPECT_CODE(kFailedPrecondition, GetObject(*store_, "a"));
  EXPECT_CODE(kFailedPrecondition, store_->Delete("a"));
  EXPECT_THAT(store_->LatentError().ToString(), HasSubstr(dir / "credentials"));

  ASSERT_OK(PosixEnv().WriteFile(dir / "credentials",
                                 "[default]\naws_access_key_id=a\naws_secret_access_key=b"));
  while (!store_->LatentError().ok()) Notification().WaitFor(std::chrono::milliseconds(5));
  server_.Add(204);
  EXPECT_OK(store_->Delete("a"));

  ASSERT_OK_AND_ASSIGN(store_,
                       Open("endpoint=https://" + server_.address() + "&ca-file=" + dir / "ca"));
  EXPECT_CODE(kFailedPrecondition, GetObject(*store_, "a"));
}

TEST_F(S3StoreTest, ExpiredTokenIsReplacedAtOnce) {
  ScriptedServer agent;
  for (const char* id : {"old", "new"}) {
    agent.Add(200, StrCat(R"({"SecretAccessKey":"s","Token":"t","AccessKeyId":")", id, R"("})"));
  }
  const TempDir home;
  variables_ = {{"AWS_CONTAINER_CREDENTIALS_FULL_URI", "http://" + agent.address()},
                {"HOME", home.path()}};
  Reopen();
  server_.Add(400, ErrorXml("ExpiredToken"));
  server_.Add(204);
  EXPECT_OK(store_->Delete("a"));
  EXPECT_THAT(server_.Take().at(1).HeaderText("Authorization"), HasSubstr("Credential=new/"));
}

TEST_F(S3StoreTest, ExplainsPermanentErrorsWithoutRetrying) {
  server_.Add(301, ErrorXml("PermanentRedirect"),
              {{"Location", "http://" + server_.address()}, {"x-amz-bucket-region", "eu-1"}});
  EXPECT_THAT(Listing(*store_, ""), HasSubstr("the bucket's region is \"eu-1\""));
  server_.Add(403, ErrorXml("RequestTimeTooSkewed"));
  EXPECT_THAT(Listing(*store_, ""), HasSubstr("correct this host's clock"));
  server_.Add(404, "a proxy's page");
  EXPECT_CODE(kFailedPrecondition, GetObject(*store_, "a"));
  server_.Add(400, ErrorXml("Odd", "TOKEN\n" + std::string(100'000, 'x')));
  const std::string message = Listing(*store_, "");
  EXPECT_THAT(message, HasSubstr("listing s3://bucket/p/: HTTP 400 \"Odd: ...\\nxxx"));
  EXPECT_LT(message.size(), 400);
  EXPECT_EQ(Requests().size(), 4);
}

TEST_F(S3StoreTest, SortsAndFiltersAllPages) {
  server_.Add(200, PageXml("<Contents><Key>p/d/z</Key><Size>1</Size></Contents>"
                           "<Contents><Key>p/d/a</Key><Size>1</Size></Contents>"
                           "<Contents><Key>p/d/</Key><Size>0</Size></Contents>"
                           "<Contents><Key>other/key</Key><Size>1</Size></Contents>",
                           "t/1"));
  server_.Add(200, PageXml("", "t2"));
  server_.Add(200, PageXml("<CommonPrefixes><Prefix>p/d/c/</Prefix></CommonPrefixes>"));
  EXPECT_EQ(Listing(*store_, "d", "a"), "c/ z:1");
  EXPECT_THAT(
      Requests(),
      ElementsAre("GET /bucket?delimiter=%2F&list-type=2&prefix=p%2Fd%2F&start-after=p%2Fd%2Fa",
                  "GET /bucket?continuation-token=t%2F1&delimiter=%2F&list-type=2&prefix=p%2Fd%2F",
                  "GET /bucket?continuation-token=t2&delimiter=%2F&list-type=2&prefix=p%2Fd%2F"));
}

TEST_F(S3StoreTest, InvalidListingIsNeverEmpty) {
  for (const char* token : {"a", "b", "a"}) server_.Add(200, PageXml("", token));
  EXPECT_CODE(kInternal, store_->List("", ""));
  for (const char* body : {"", "<html/>", "<ListBucketResult>", "<ListAllMyBucketsResult/>"}) {
    server_.Add(200, body);
  }
  EXPECT_CODE(kUnavailable, store_->List("", ""));
  server_.Add(404, ErrorXml("NoSuchKey"));
  EXPECT_CODE(kFailedPrecondition, store_->List("", ""));
  server_.Add(200, std::string(9 << 20, ' '));
  EXPECT_CODE(kResourceExhausted, store_->List("", ""));
}

TEST_F(S3StoreTest, ChecksRanges) {
  server_.Add(206, "0123", {{"Content-Range", "bytes 0-3/10"}});
  server_.Add(200, "4567", {{"Content-Range", "bytes 4-7/10"}});
  server_.Add(200, "0123456789");
  EXPECT_EQ(GetObject(*store_, "a").value_or(""), "0123456789");
  EXPECT_EQ(server_.Take().at(1).HeaderText("Range"), "bytes=4-7");

  for (const char* range : {"bytes 1-4/10", "bytes 0-5/10", "bytes 0-3/2", "bytes 0-3/*", "x"}) {
    server_.Add(206, "0123", {{"Content-Range", range}});
    EXPECT_CODE(kInternal, GetObject(*store_, "a")) << range;
  }
  server_.Add(206, "0123", {{"Content-Range", "bytes 0-3/10"}});
  server_.Add(206, "4", {{"Content-Range", "bytes 4-4/5"}});
  EXPECT_CODE(kDataLoss, GetObject(*store_, "a"));
}

TEST_F(S3StoreTest, RetriesACompletionThatFailsWithStatus200) {
  AddUploadStart(2);
  server_.Add(200, ErrorXml("InternalError"));
  server_.Add(200, "<CompleteMultipartUploadResult/>");
  EXPECT_OK(PutObject(*store_, "a", "01234567"));
  EXPECT_THAT(Requests(),
              ElementsAre("POST /bucket/p/a?uploads=", "PUT /bucket/p/a?partNumber=1&uploadId=u",
                          "PUT /bucket/p/a?partNumber=2&uploadId=u", "POST /bucket/p/a?uploadId=u",
                          "POST /bucket/p/a?uploadId=u"));
}

TEST_F(S3StoreTest, MissingUploadIsCompleteOnlyIfTheObjectExists) {
  AddUploadStart(2);
  server_.Add(504);
  server_.Add(404, ErrorXml("NoSuchUpload"));
  server_.Add(206, "0", {{"Content-Range", "bytes 0-0/5"}});
  EXPECT_OK(PutObject(*store_, "a", "01234"));

  AddUploadStart(2);
  server_.Add(404, ErrorXml("NoSuchUpload"));
  server_.Add(404, ErrorXml("NoSuchKey"));
  server_.Add(204);
  EXPECT_CODE(kAborted, PutObject(*store_, "b", "01234"));
}

TEST_F(S3StoreTest, AbortsAnUploadEvenAfterCancel) {
  AddUploadStart(1);
  ASSERT_OK_AND_ASSIGN(auto writer, store_->NewWriter("a", 0));
  ASSERT_OK(writer->Append("01234"));
  store_->Cancel();
  writer.reset();
  server_.WaitForStall();
  EXPECT_EQ(Requests().back(), "DELETE /bucket/p/a?uploadId=u");
}

TEST_F(S3StoreTest, AbortsOnlyTheBackupsOldUploads) {
  const auto upload = [](const char* key, const char* year) {
    return StrCat("<Upload><Key>", key, "</Key><UploadId>u</UploadId><Initiated>", year,
                  "-01-01T00:00:00.000Z</Initiated></Upload>");
  };
  server_.Add(200, StrCat("<ListMultipartUploadsResult>", upload("p/v1/old", "1971"),
                          upload("p/v1/new", "1973"), upload("p/foreign", "1971"),
                          "</ListMultipartUploadsResult>"));
  server_.Add(404, ErrorXml("NoSuchUpload"));
  EXPECT_OK(store_->DeleteAbandonedUploads(WallTime(std::chrono::years(2))));
  EXPECT_THAT(Requests(), ElementsAre("GET /bucket?prefix=p%2Fv1%2F&uploads=",
                                      "DELETE /bucket/p/v1/old?uploadId=u"));
}

TEST_F(S3StoreTest, PartSizeGrowsWithTheObject) {
  EXPECT_EQ(S3PartBytes(1 << 30, 8 << 20), 8 << 20);
  EXPECT_GE(S3PartBytes(uint64_t{1} << 40, 8 << 20) * 10'000, uint64_t{2} << 40);
}

TEST_F(S3StoreTest, CancelEndsAStallThatBlocksNoOtherCall) {
  auto stalled = std::async(std::launch::async, [&] { return store_->List("", ""); });
  server_.WaitForStall();
  server_.Add(200);
  EXPECT_OK(PutObject(*store_, "a", "x"));
  store_->Cancel();
  EXPECT_CODE(kCancelled, stalled.get());
}

TEST_F(S3StoreTest, StallTimesOut) {
  options_.stall_timeout = std::chrono::hours(1);
  options_.request_timeout = std::chrono::milliseconds(20);
  Reopen();
  EXPECT_CODE(kDeadlineExceeded, store_->List("", ""));
}

TEST_F(S3StoreTest, VerifiesTheCertificateOfAVirtualHost) {
  const TempDir dir;
  const CertificateAuthority ca("ca");
  const CertificatePair pair = ca.Issue({.common_name = "s3", .dns_names = {"*.s3.test"}});
  ASSERT_OK(PosixEnv().WriteFile(dir / "ca", ca.cert_pem()));
  ASSERT_OK(PosixEnv().WriteFile(dir / "cert", pair.cert_pem));
  ASSERT_OK(PosixEnv().WriteFile(dir / "key", pair.key_pem));
  ASSERT_OK_AND_ASSIGN(const auto context,
                       tls::Context::New({.cert_file = dir / "cert", .key_file = dir / "key"}));
  ScriptedServer secure(context);
  const std::string host = "s3.test" + secure.address().substr(secure.address().find(':'));
  const auto list = [&](const std::string& parameters) {
    const auto store = Open("endpoint=https://" + host + parameters);
    return store.ok() ? Listing(**store, "") : store.status().ToString();
  };

  secure.Add(200, PageXml(""));
  EXPECT_THAT(list("&style=virtual-host"), HasSubstr("unknown authority"));
  EXPECT_THAT(list("&ca-file=" + dir / "ca"), HasSubstr("not s3.test"));
  EXPECT_THAT(list("&ca-file=" + dir / "missing"), HasSubstr("loading the CA bundle"));
  EXPECT_EQ(list("&style=virtual-host&ca-file=" + dir / "ca"), "");
  const auto received = secure.Take();
  ASSERT_EQ(received.size(), 1);
  EXPECT_EQ(received[0].HeaderText("Host"), "bucket." + host);
  EXPECT_EQ(received[0].path, "/");
}

}  // namespace
}  // namespace kvorum::backup
