#include "server/peer/digest_report.h"

#include <gtest/gtest.h>

#include <future>

#include "tests/server/peer/cluster.h"

namespace kvorum::server::peer {
namespace {

TEST(DigestReportTest, ReadsTheReleasedFormatAndIgnoresUnknownParts) {
  const std::optional<DigestReport> report = ParseDigestReport(
      R"({"member":"1f","parts":["later","values","keys"],"more":1,)"
      R"("checkpoints":[[32,"x",18446744073709551615,5],[34,0,null,6]],"terms":[[4,2],[33,3]]})");
  ASSERT_TRUE(report);
  EXPECT_EQ(report->member, MemberId(0x1f));
  EXPECT_EQ(report->At(Index(32), DigestPart::kValues), UINT64_MAX);
  EXPECT_EQ(report->At(Index(34), DigestPart::kValues), std::nullopt);
  EXPECT_EQ(report->At(Index(34), DigestPart::kKeys), 6U);
  EXPECT_EQ(report->At(Index(33), DigestPart::kKeys), std::nullopt);
  EXPECT_EQ(report->At(Index(34), DigestPart::kLeases), std::nullopt);
  EXPECT_EQ(report->At(Index(3), DigestPart::kTerm), std::nullopt);
  EXPECT_EQ(report->At(Index(32), DigestPart::kTerm), 2U);
  EXPECT_EQ(report->At(Index(33), DigestPart::kTerm), 3U);
  EXPECT_EQ(report->At(Index(35), DigestPart::kTerm), std::nullopt);
}

TEST(DigestReportTest, RejectsMalformedReports) {
  const std::string start = R"({"member":"1","parts":["keys"],"terms":[],"checkpoints":)";
  ASSERT_TRUE(ParseDigestReport(start + "[[1,2]]}"));
  for (const std::string& json :
       {std::string("[]"), std::string("{}"), std::string(R"({"member":"1"})"), start,
        start + "[[1]]}", start + "[[1,-2]]}", start + "[[2,2],[1,2]]}", start + "[7]}",
        start + std::string(30000, '[') + std::string(30000, ']') + "}"}) {
    EXPECT_FALSE(ParseDigestReport(json)) << json.substr(0, 100);
  }
}

TEST(DigestReportTest, TravelsBetweenMembers) {
  TestMember one(1);
  TestMember two(2);
  two.handler.digest = {
      .member = two.id,
      .checkpoints = {{.index = Index(5), .parts = {1U, std::nullopt, 3U}}, {.index = Index(6)}},
      .terms = {{Term(1), Index(1)}, {Term(2), Index(4)}}};
  std::promise<Response<DigestReport>> promise;
  one.transport->QueryDigest({two.url()}, [&](const auto& result) { promise.set_value(result); });
  const Response<DigestReport> response = promise.get_future().get();
  EXPECT_EQ(response.error, Error::kOk);
  EXPECT_EQ(response.value, two.handler.digest);
  one.transport->Stop();
}

}  // namespace
}  // namespace kvorum::server::peer
