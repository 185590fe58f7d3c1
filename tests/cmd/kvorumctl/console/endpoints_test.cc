#include "cmd/kvorumctl/console/endpoints.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "base/strings.h"
#include "tests/testing/expect_ok.h"
#include "tests/testing/manual_clock.h"

namespace kvorum::ctl::console {
namespace {

using ::testing::ElementsAre;

// A connection is dialed only by an RPC, so these tests contact nothing.
Client ClientOf(const std::vector<std::string>& endpoints, bool tls = false) {
  return Client({.service = {.endpoints = endpoints, .skip_verification = tls}});
}

etcdserverpb::MemberListResponse ListOf(const std::vector<std::string>& urls) {
  etcdserverpb::MemberListResponse list;
  for (const std::string& url : urls) list.add_members()->add_clienturls(url);
  return list;
}

TEST(EndpointsTest, GivenEndpointsBecomeUrls) {
  const std::vector<std::string> given = {"127.0.0.1:1", "http://127.0.0.1:1/", "[::1]:2", ":3",
                                          "unix:/none/s"};
  const Client plain = ClientOf(given);
  EXPECT_THAT(Endpoints(plain).given(), ElementsAre("http://127.0.0.1:1", "http://[::1]:2",
                                                    "http://localhost:3", "unix:///none/s"));
  const Client secure = ClientOf(given, /*tls=*/true);
  EXPECT_THAT(Endpoints(secure).given(),
              ElementsAre("https://127.0.0.1:1", "http://127.0.0.1:1", "https://[::1]:2",
                          "https://localhost:3", "unixs:///none/s"));
}

TEST(EndpointsTest, FindsOnlyGivenAndAdvertisedUrls) {
  const Client client = ClientOf({"127.0.0.1:1"});
  Endpoints endpoints(client);
  EXPECT_CODE(kPermissionDenied, endpoints.Find("http://127.0.0.1:2"));
  etcdserverpb::MemberListResponse list = ListOf({"http://127.0.0.1:2"});
  list.mutable_members(0)->add_peerurls("http://127.0.0.1:3");
  endpoints.Learn(list);

  ASSERT_OK_AND_ASSIGN(const auto connection, endpoints.Find("http://127.0.0.1:2/"));
  EXPECT_EQ(connection->endpoint(), "http://127.0.0.1:2");
  EXPECT_EQ(endpoints.Find("http://127.0.0.1:2").value_or(nullptr), connection);
  EXPECT_OK(endpoints.Find("http://127.0.0.1:1"));
  for (const char* url : {"", "http://127.0.0.1:3", "https://127.0.0.1:2", "http://127.0.0.1:20",
                          "http://127.0.0.1:2@127.0.0.1:3", "unix:///none/s"}) {
    EXPECT_CODE(kPermissionDenied, endpoints.Find(url)) << url;
  }
}

TEST(EndpointsTest, DropsARemovedMemberButToleratesAnOutdatedList) {
  const Client client = ClientOf({"127.0.0.1:1"});
  ManualClock clock;
  Endpoints endpoints(client, &clock);
  endpoints.Learn(ListOf({"http://127.0.0.1:1", "http://127.0.0.1:2"}));
  endpoints.Learn(ListOf({"http://127.0.0.1:3"}));
  clock.Advance(2 * Endpoints::kUnlistedGrace);
  EXPECT_OK(endpoints.Find("http://127.0.0.1:2"));

  endpoints.Learn(ListOf({"http://127.0.0.1:3"}));
  EXPECT_OK(endpoints.Find("http://127.0.0.1:1"));
  EXPECT_CODE(kPermissionDenied, endpoints.Find("http://127.0.0.1:2"));
  EXPECT_OK(endpoints.Find("http://127.0.0.1:3"));
}

TEST(EndpointsTest, LimitsTheAdvertisedUrls) {
  const Client client = ClientOf({"127.0.0.1:1"});
  Endpoints endpoints(client);
  std::vector<std::string> urls;
  for (size_t i = 0; i <= Endpoints::kMaxAdvertisedUrls; ++i) {
    urls.push_back(StrCat("http://127.0.0.1:", i + 2));
  }
  endpoints.Learn(ListOf(urls));
  EXPECT_OK(endpoints.Find(urls[urls.size() - 2]));
  EXPECT_CODE(kPermissionDenied, endpoints.Find(urls.back()));
}

TEST(EndpointsTest, TokenNeedsTlsIfAllGivenEndpointsHaveIt) {
  const Client secure = ClientOf({"https://127.0.0.1:1"});
  EXPECT_OK(secure.CheckMaySendToken("https://127.0.0.1:2"));
  EXPECT_CODE(kFailedPrecondition, secure.CheckMaySendToken("http://127.0.0.1:2"));
  EXPECT_OK(ClientOf({"https://127.0.0.1:1", "127.0.0.1:3"}).CheckMaySendToken("http://[::1]:2"));
}

}  // namespace
}  // namespace kvorum::ctl::console
