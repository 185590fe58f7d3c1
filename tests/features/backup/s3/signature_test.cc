// The requests and signatures are the examples in the Amazon S3 API Reference, "Signature
// Calculations for the Authorization Header: Transferring Payload in a Single Chunk".

#include "features/backup/s3/signature.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/sha256.h"
#include "tests/testing/expect_ok.h"
#include "tests/testing/no_openssl_algorithms.h"

namespace kvorum::backup {
namespace {

using ::testing::EndsWith;

std::string SignExample(SignableRequest request, std::string_view body = "") {
  request.headers["host"] = "examplebucket.s3.amazonaws.com";
  request.payload_sha256 = HexSha256(body);
  const WallTime may_24_2013(std::chrono::seconds(1369353600));
  EXPECT_OK(SignRequest({"AKIAIOSFODNN7EXAMPLE", "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY"},
                        "us-east-1", may_24_2013, &request));
  return request.headers["authorization"];
}

TEST(SignatureTest, MatchesTheExamplesOfAws) {
  EXPECT_EQ(
      SignExample({.method = "GET", .path = "/test.txt", .headers = {{"range", "bytes=0-9"}}}),
      "AWS4-HMAC-SHA256 Credential=AKIAIOSFODNN7EXAMPLE/20130524/us-east-1/s3/aws4_request, "
      "SignedHeaders=host;range;x-amz-content-sha256;x-amz-date, "
      "Signature=f0e8bdb87c964420e857bd35b5d6ed310bd44f0170aba48dd91039c6036bdb41");
  EXPECT_THAT(SignExample({.method = "PUT",
                           .path = "/test$file.text",
                           .headers = {{"date", "Fri, 24 May 2013 00:00:00 GMT"},
                                       {"x-amz-storage-class", "REDUCED_REDUNDANCY"}}},
                          "Welcome to Amazon S3."),
              EndsWith("=98ad721746da40c64f1a55b78f14c238d841ea1380cd77a1b5971af0ece108bd"));
  EXPECT_THAT(SignExample({.method = "GET", .path = "/", .query = {{"lifecycle", ""}}}),
              EndsWith("=fea454ca298b7da1c68078a5d1bdbfbbe0d65c699e0f91ac7a200a0136783543"));
  EXPECT_THAT(
      SignExample({.method = "GET", .path = "/", .query = {{"prefix", "J"}, {"max-keys", "2"}}}),
      EndsWith("=34b48302e7b5fa45bde8084f4b7868a86f0a534bc59db6670ed5711ef69dc6f7"));
}

TEST(SignatureTest, FailsIfOpenSslRejectsTheKey) {
  SignableRequest request;
  const NoOpenSslAlgorithms refusal;
  EXPECT_CODE(kFailedPrecondition, SignRequest({"id", "short"}, "r", WallTime(), &request));
}

TEST(SignatureTest, EncodesTheTarget) {
  const SignableRequest request = {.path = "/a b/c:\xc3\xa4~", .query = {{"p", "a/b+"}, {"a", ""}}};
  EXPECT_EQ(request.Target(), "/a%20b/c%3A%C3%A4~?a=&p=a%2Fb%2B");
}

}  // namespace
}  // namespace kvorum::backup
