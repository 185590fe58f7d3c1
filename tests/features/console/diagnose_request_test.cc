#include "features/console/diagnose_request.h"

#include <absl/strings/str_join.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include <nlohmann/json.hpp>

#include "base/strings.h"
#include "features/console/site.h"

namespace kvorum::console {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

http::Reply Post(const std::string& body) {
  return Site().Handle({.method = "POST", .path = "/ui/diagnose"}, body);
}

std::string RequestOf(const std::vector<std::string>& members) {
  return StrCat(R"({"committed":"9000","members":[)", absl::StrJoin(members, ","), "]}");
}

// Returns the member `id`, whose URL leads to `responder` of `cluster`. Member 1 leads.
std::string Responding(int id, int responder, int cluster = 7,
                       const std::string& more = R"("describe":{"version":"1.0"})") {
  return StrCat(R"({"member":{"ID":")", id, R"(","name":"m)", id, R"("},"endpoint":"http://m",)",
                R"("status":{"header":{"cluster_id":")", cluster, R"(","member_id":")", responder,
                R"("},"leader":"1","raftAppliedIndex":"9000","unknown":[{}]},)", more, "}");
}

// Returns the member `id`, with `count` errors.
std::string WithErrors(int id, int count) {
  return StrCat(R"({"member":{"ID":)", id, R"(},"status":{"header":{"member_id":)", id,
                R"(},"errors":[)", absl::StrJoin(std::vector<std::string>(count, "\"x\""), ","),
                "]}}");
}

std::vector<std::string> FindingCodes(const std::string& body) {
  const http::Reply reply = Post(body);
  EXPECT_EQ(reply.status, 200) << reply.body;
  const nlohmann::json report = nlohmann::json::parse(reply.body);
  std::vector<std::string> codes;
  for (const nlohmann::json& finding : report.at("findings")) codes.push_back(finding.at("code"));
  return codes;
}

TEST(DiagnoseRequestTest, AHealthyClusterHasNoFindings) {
  EXPECT_THAT(FindingCodes(RequestOf({Responding(3, 3), Responding(1, 1), Responding(2, 2)})),
              IsEmpty());
}

TEST(DiagnoseRequestTest, FailuresBecomeFindings) {
  const std::string down =
      R"({"member":{"ID":"3","name":"m3"},"failures":[{"endpoint":"e","cause":"refused"}]})";
  const std::string body = RequestOf({Responding(1, 1), Responding(2, 2), down});
  EXPECT_THAT(FindingCodes(body), ElementsAre("member-unreachable", "quorum-at-risk"));
  EXPECT_THAT(Post(body).body, HasSubstr("(e: refused)"));
  EXPECT_THAT(FindingCodes(RequestOf({Responding(1, 1, 7, R"("describe":{},"read_error":"x")")})),
              ElementsAre("no-quorum"));
  EXPECT_THAT(FindingCodes("{}"), ElementsAre("no-quorum"));
}

TEST(DiagnoseRequestTest, EtcdIsJudgedByItsServedCertificate) {
  const std::string etcd = R"("program":"etcd","served_certificate":{"not_after":"1"})";
  EXPECT_THAT(FindingCodes(RequestOf({Responding(1, 1, 7, etcd)})),
              ElementsAre("certificate-expired"));
  EXPECT_THAT(FindingCodes(RequestOf({Responding(1, 1, 7, R"("describe_error":"x")")})),
              ElementsAre("member-incomplete"));
}

TEST(DiagnoseRequestTest, AStatusCountsOnlyForTheMemberThatSentIt) {
  const std::string report =
      Post(RequestOf({Responding(2, 1), Responding(1, 1), Responding(3, 3, 8)})).body;
  EXPECT_THAT(report, HasSubstr("this URL leads to member 1"));
  EXPECT_THAT(report, HasSubstr("this URL leads to another cluster, 8"));
}

TEST(DiagnoseRequestTest, ExtremeNumbersAreClamped) {
  const std::string body = R"({"committed":"18446744073709551615","members":[{"member":{},
      "status":{"leader":"1","dbSize":"9223372036854775807","dbSizeInUse":"-9223372036854775808",
                "dbSizeQuota":"1"},
      "describe":{"certificates":[{"not_before":"9223372036854775807",
                                   "not_after":"-9223372036854775808"}],
                  "backup":{"age_milliseconds":"9223372036854775807"}}}]})";
  EXPECT_THAT(FindingCodes(body),
              ElementsAre("certificate-expired", "member-lagging", "quota-low", "backup-behind"));
  EXPECT_THAT(Post(body).body, HasSubstr("expired at 0000-01-01T00:00:00Z"));
}

TEST(DiagnoseRequestTest, MalformedBodiesAreRejected) {
  for (const std::string& body : std::vector<std::string>{
           "", "[]", "{", "{}{}", R"({"members":7})", R"({"members":[null]})",
           R"({"committed":"-1"})", R"({"committed":1e999})", "{\"list_error\":\"\xff\"}", "\xff",
           R"({"list_error":"\udc00"})", "{\"x\":" + std::string(200'000, '['),
           RequestOf({Responding(1, 1), Responding(1, 1)})}) {
    const http::Reply reply = Post(body);
    EXPECT_EQ(reply.status, 400) << body.substr(0, 100);
    EXPECT_EQ(nlohmann::json::parse(reply.body).at("code"), 3);
  }
  EXPECT_EQ(Post(std::string(kMaxBodyBytes, ' ') + "{}").status, 413);
}

TEST(DiagnoseRequestTest, MembersAndTheirListsAreLimited) {
  EXPECT_EQ(Post(RequestOf({WithErrors(1, kMaxEntriesPerMember)})).status, 200);
  EXPECT_EQ(Post(RequestOf({WithErrors(1, kMaxEntriesPerMember + 1)})).status, 400);

  std::vector<std::string> members;
  for (int id = 1; id <= kMaxMembers; ++id) {
    members.push_back(WithErrors(id, kMaxEntries / kMaxMembers));
  }
  EXPECT_EQ(Post(RequestOf(members)).status, 200);
  members.push_back(WithErrors(0, 0));
  EXPECT_THAT(Post(RequestOf(members)).body, HasSubstr("more than 64 members"));
  members.pop_back();
  members[0] = WithErrors(1, kMaxEntries / kMaxMembers + 1);
  EXPECT_THAT(Post(RequestOf(members)).body, HasSubstr("too many"));
}

}  // namespace
}  // namespace kvorum::console
