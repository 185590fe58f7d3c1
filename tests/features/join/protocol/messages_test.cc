#include "features/join/protocol/messages.h"

#include <absl/strings/str_replace.h>
#include <gtest/gtest.h>

#include "tests/features/join/fixture.h"
#include "tests/testing/expect_ok.h"

namespace kvorum::join {
namespace {

TEST(JoinMessagesTest, KeepEveryField) {
  const State state{.phase = Phase::kDamaged,
                    .id = MemberId(0xfedcba9876543210),
                    .name = "\"é\"",
                    .peer_urls = {UrlOf(1)},
                    .cluster = ClusterId(~uint64_t{0}),
                    .has_data = true,
                    .leader = MemberId(2),
                    .members = {StartedMember(1), StartedMember(2)},
                    .confirmed_list = "list",
                    .replaying = true,
                    .cluster_exists = true,
                    .size = 5,
                    .replaced = {MemberId(7), MemberId(~uint64_t{0})},
                    .stopping = true};
  const Verdict verdict{Verdict::Kind::kAssigned, StartedMember(3), Reason::kRefused, "detail"};
  ASSERT_OK_AND_ASSIGN(const Response response,
                       ParseResponse(Encode(Response{state, true, {}, verdict})));
  EXPECT_EQ(response.sender, state);
  EXPECT_TRUE(response.same_token);
  EXPECT_EQ(response.verdict.kind, verdict.kind);
  EXPECT_EQ(response.verdict.member, verdict.member);
  EXPECT_EQ(response.verdict.reason, verdict.reason);
  EXPECT_EQ(response.verdict.detail, verdict.detail);

  Request request = JoinRequestOf(1, MemberId(5));
  request.former = MemberId(6);
  request.max_learners = -1;
  request.obstacle = "obstacle";
  request.drain = {.member = "m2", .user = "root", .certificate_name = "cn", .address = "host:1"};
  request.waits_to_stop = true;
  ASSERT_OK_AND_ASSIGN(const Request parsed, ParseRequest(Encode(request)));
  EXPECT_TRUE(parsed.waits_to_stop);
  EXPECT_EQ(Encode(parsed), Encode(request));
}

TEST(JoinMessagesTest, AcceptTheStateOfThePreviousRelease) {
  const Request request = JoinRequestOf(1, MemberId(5));
  std::string json = Encode(request);
  ASSERT_EQ(
      absl::StrReplaceAll({{",\"stopping\":false", ""}, {",\"waits_to_stop\":false", ""}}, &json),
      2);
  ASSERT_OK_AND_ASSIGN(const Request parsed, ParseRequest(json));
  EXPECT_EQ(parsed.sender, request.sender);
}

TEST(JoinMessagesTest, ReadAFullClusterAsThePreviousReleaseSendsIt) {
  std::string json = Encode(Response{.sender = JoinRequestOf(1, MemberId(5)).sender,
                                     .verdict = {.reason = Reason::kClusterFull}});
  ASSERT_EQ(absl::StrReplaceAll({{R"("cluster_full")", R"("refused","cluster_full":true)"}}, &json),
            1);
  EXPECT_EQ(ParseResponse(json).value().verdict.reason, Reason::kClusterFull);
}

TEST(JoinMessagesTest, RejectInvalidInputAndIgnoreUnknownFields) {
  const std::string good = Encode(JoinRequestOf(1, MemberId(5)));
  const auto with = [&](const char* from, const std::string& to) {
    return absl::StrReplaceAll(good, {{from, to}});
  };
  EXPECT_OK(ParseRequest(with("\"join\"", "\"new\":[{}],\"join\"")));
  for (const std::string& bad :
       {std::string(), std::string("[]"), std::string("{}"), std::string(100'000, '['),
        good.substr(1), good + std::string(200'000, ' '), with("\"id\":5", "\"id\":0"),
        with("\"id\":5", "\"id\":-5"), with("\"id\":5", "\"id\":18446744073709551615"),
        with("\"id\":5", "\"id\":\"5\""), with("empty", "full"), with("\"m1\"", "\"\xff\""),
        with("http://m1:2380", "m1"), with("\"http://m1:2380\"", ""),
        with("\"http://m1:2380\"", "1"), with("\"members\":[]", "\"members\":[1]")}) {
    EXPECT_CODE(kInvalidArgument, ParseRequest(bad)) << bad.substr(0, 400);
    EXPECT_CODE(kInvalidArgument, ParseResponse(bad));
  }
}

}  // namespace
}  // namespace kvorum::join
