#include "features/backup/store/store_url.h"

#include <gmock/gmock.h>

#include "tests/features/backup/s3/variables.h"
#include "tests/testing/expect_ok.h"

namespace kvorum::backup {
namespace {

// Returns the parsed fields, separated by spaces.
std::string Located(const std::string& url, const GetVariable& variable = Variables()) {
  const StatusOr<S3Location> parsed = ParseS3Url(url, variable);
  if (!parsed.ok()) return parsed.status().ToString();
  return parsed->endpoint.text + " " + parsed->host_header + " " + parsed->region + " " +
         (parsed->path_style ? parsed->bucket : "") + "/" + parsed->prefix + " " + parsed->ca_file;
}

TEST(StoreUrlTest, ChoosesTheEndpointAndStyle) {
  EXPECT_EQ(Located("s3://b"),
            "https://b.s3.us-east-1.amazonaws.com:443 b.s3.us-east-1.amazonaws.com us-east-1 / ");
  EXPECT_EQ(Located("s3://b.c/p%20q/r/?region=eu-1"),
            "https://s3.eu-1.amazonaws.com:443 s3.eu-1.amazonaws.com eu-1 b.c/p q/r/ ");
  EXPECT_EQ(Located("s3://b/p?endpoint=http://[::1]:9000/"),
            "http://[::1]:9000 [::1]:9000 us-east-1 b/p/ ");
  EXPECT_EQ(Located("s3://b?endpoint=http://[::1]"), "http://[::1]:80 [::1] us-east-1 b/ ");
  EXPECT_EQ(Located("s3://b?endpoint=https%3A%2F%2Fs3.test&style=virtual-host&ca-file=/ca"),
            "https://b.s3.test:443 b.s3.test us-east-1 / /ca");
}

TEST(StoreUrlTest, ParsesServerSideEncryption) {
  ASSERT_OK_AND_ASSIGN(
      const S3Location location,
      ParseS3Url("s3://b?sse=aws:kms:dsse&sse-kms-key-id=arn:aws:kms:r:1:alias%2Fa", Variables()));
  EXPECT_EQ(location.sse, "aws:kms:dsse");
  EXPECT_EQ(location.sse_kms_key_id, "arn:aws:kms:r:1:alias/a");
}

TEST(StoreUrlTest, ParametersOverrideVariables) {
  const GetVariable variable = Variables({{"AWS_ENDPOINT_URL", "https://general"},
                                          {"AWS_ENDPOINT_URL_S3", "https://s3"},
                                          {"AWS_DEFAULT_REGION", "r"},
                                          {"AWS_CA_BUNDLE", "/bundle"}});
  EXPECT_EQ(Located("s3://b", variable), "https://s3:443 s3 r b/ /bundle");
  EXPECT_EQ(Located("s3://b?endpoint=https://e&region=q&ca-file=/ca", variable),
            "https://e:443 e q b/ /ca");
}

TEST(StoreUrlTest, RejectsInvalidUrlsWithoutQuotingThem) {
  for (const char* url : {"s3://",
                          "s3:/b",
                          "s3://key:SECRET@b/p",
                          "s3://key:SECRET/x@b/p",
                          "s3://b?key=SECRET",
                          "s3://b?SECRET",
                          "s3://b?endpoint=http://key:SECRET@h",
                          "s3://b?endpoint=h:9000",
                          "s3://b?endpoint=http://h/path",
                          "s3://b?endpoint=http://h:99999",
                          "s3://b?endpoint=",
                          "s3://b?endpoint=unix://h",
                          "s3://b?region=a/SECRET",
                          "s3://b?region=a&region=b",
                          "s3://b?style=SECRET",
                          "s3://b?sse=SECRET",
                          "s3://b?sse-kms-key-id=SECRET",
                          "s3://b?sse=AES256&sse-kms-key-id=SECRET",
                          "s3://b?sse=aws:kms&sse-kms-key-id=a%20SECRET",
                          "s3://b?style=virtual-host&endpoint=http://127.0.0.1",
                          "s3://b?endpoint=http://h&ca-file=/ca",
                          "s3://b/a//b",
                          "s3://b/../c",
                          "s3://b/%zz",
                          "s3://b/a%0A",
                          "s3://b/p#SECRET"}) {
    EXPECT_CODE(kInvalidArgument, ParseS3Url(url, Variables())) << url;
    EXPECT_THAT(Located(url), ::testing::Not(::testing::HasSubstr("SECRET")));
  }
}

}  // namespace
}  // namespace kvorum::backup
