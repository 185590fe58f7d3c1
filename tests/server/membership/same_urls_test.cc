#include "server/membership/same_urls.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>

#include "server/bootstrap/cluster_plan.h"
#include "tests/testing/expect_ok.h"
#include "tests/testing/manual_clock.h"

namespace kvorum::server {
namespace {

class SameUrlsTest : public ::testing::Test {
 protected:
  using List = std::vector<std::string>;

  Status Compare(const List& a, const List& b) {
    return CheckSameUrls(a, b, UrlMatch::kAnyAddress, resolve_, clock_, clock_.Now());
  }

  // Returns the IDs that members with the URLs `ours` get from members 1, 2... at `existing`.
  StatusOr<std::vector<uint64_t>> Join(const List& existing, const List& ours) {
    std::vector<MemberInfo> theirs;
    std::vector<MemberInfo> mine;
    for (const std::string& url : existing) {
      theirs.push_back({.id = MemberId(theirs.size() + 1), .peer_urls = {url}});
    }
    for (const std::string& url : ours) mine.push_back({.peer_urls = {url}});
    RETURN_IF_ERROR(AssignExistingIds(theirs, {.clock = &clock_, .resolve = resolve_}, &mine));
    std::vector<uint64_t> ids;
    for (const MemberInfo& member : mine) ids.push_back(member.id.value());
    return ids;
  }

  ManualClock clock_;
  int lookups_ = 0;
  const std::map<std::string, List> hosts_ = {{"six", {"fd00::6"}},
                                              {"six.", {"fd00::6"}},
                                              {"both", {"fd00::1", "10.0.0.1", "10.0.0.2"}},
                                              {"a", {"10.0.1.1", "172.17.0.1"}},
                                              {"b", {"10.0.1.2", "172.17.0.1"}},
                                              {"LOCALHOST", {"127.0.0.1"}}};
  const Resolve resolve_ = [this](const std::string& host) -> StatusOr<List> {
    ++lookups_;
    if (!hosts_.contains(host)) return absl::UnavailableError("no such host");
    return hosts_.at(host);
  };
};

TEST_F(SameUrlsTest, SpellingsMatchWithoutALookup) {
  for (const auto& [a, b] : std::vector<std::pair<std::string, std::string>>{
           {"http://[::1]:2380", "http://[0:0:0:0:0:0:0:1]:2380"},
           {"http://[fd00::a]:2380", "HTTP://[FD00::A]:2380"},
           {"http://[fe80::1%25eth0]:2380", "http://[FE80:0::1%25eth0]:2380"},
           {"http://10.0.0.1:2380", "http://[::ffff:10.0.0.1]:2380"},
           {"http://10.0.0.1:2380", "http://10.0.0.1:02380"},
           {"http://unknown:2380", "http://UNKNOWN:2380"},
           {"http://unknown:2380", "http://user:password@unknown:2380?a=b:c#d"},
           {"unix:///run/m1", "unix:/run/m1"}}) {
    EXPECT_OK(Compare({a}, {b})) << b;
  }
  EXPECT_EQ(lookups_, 0);
}

TEST_F(SameUrlsTest, ANameMatchesEachOfItsAddresses) {
  EXPECT_OK(Compare({"http://six:1"}, {"http://[fd00:0::6]:1"}));
  EXPECT_OK(Compare({"http://six.:1"}, {"http://six:1"}));
  EXPECT_OK(Compare({"http://LOCALHOST:1"}, {"http://127.0.0.1:1"}));
  for (const char* url : {"http://[fd00::1]:1", "http://10.0.0.1:1", "http://10.0.0.2:1"}) {
    EXPECT_OK(Compare({"http://both:1"}, {url})) << url;
    EXPECT_OK(Compare({url}, {"http://both:1"})) << url;
  }
}

TEST_F(SameUrlsTest, OtherEndpointsDoNotMatch) {
  for (const char* url :
       {"https://both:1", "http://both:2", "http://10.0.0.3:1", "unix://both:1"}) {
    EXPECT_CODE(kInvalidArgument, Compare({"http://both:1"}, {url}));
  }
  EXPECT_CODE(kInvalidArgument, Compare({"http://[fe80::1%25a]:1"}, {"http://[fe80::1%25b]:1"}));
  EXPECT_CODE(kInvalidArgument, Compare({"http://localhost:1"}, {"http://127.0.0.1:1"}));
  EXPECT_CODE(kUnavailable, Compare({"http://unknown:1"}, {"http://10.0.0.1:1"}));
  EXPECT_EQ(Compare({"http://six:1"}, {"http://[fd00::7]:1"}).message(),
            "resolved urls: \"http://[fd00::6]:1\" != \"http://[fd00::7]:1\"");
}

TEST_F(SameUrlsTest, EachUrlNeedsItsOwnPartner) {
  const List urls = {"http://both:1", "http://10.0.0.1:1"};
  EXPECT_OK(Compare(urls, {"http://10.0.0.1:1", "http://10.0.0.2:1"}));
  EXPECT_CODE(kInvalidArgument, Compare(urls, {"http://10.0.0.1:1", "http://10.0.0.3:1"}));
}

TEST_F(SameUrlsTest, ASharedAddressDoesNotSwapTheIdsOfMembers) {
  for (const List& ours :
       {List{"http://b:1", "http://a:1"}, List{"http://b:1", "http://10.0.1.1:1"},
        List{"http://172.17.0.1:1", "http://a:1"}}) {
    ASSERT_OK_AND_ASSIGN(const auto ids, Join({"http://a:1", "http://b:1"}, ours));
    EXPECT_THAT(ids, ::testing::ElementsAre(2, 1)) << ours[0] << " " << ours[1];
  }
}

TEST_F(SameUrlsTest, AnAmbiguousOrUnknownMemberCannotJoin) {
  const List existing = {"http://both:1", "http://six:1"};
  EXPECT_EQ(
      Join(existing, {"http://10.0.0.1:1", "http://10.0.0.2:1"}).status().message(),
      "the peer URLs of two members in --initial-cluster resolve to the same existing member");
  EXPECT_THAT(std::string(Join(existing, {"http://both:1", "http://a:1"}).status().message()),
              ::testing::StartsWith("PeerURLs: no match found for existing member (2, "));
}

TEST_F(SameUrlsTest, JoiningDoesNotResolveNamesThatAreEqual) {
  EXPECT_OK(Join({"http://dead:1", "http://new:1"}, {"http://new:1", "http://dead:1"}));
  EXPECT_EQ(lookups_, 0);
}

}  // namespace
}  // namespace kvorum::server
