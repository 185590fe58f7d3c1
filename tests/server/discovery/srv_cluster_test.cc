#include "server/discovery/srv_cluster.h"

#include <gtest/gtest.h>

#include <map>

#include "tests/testing/expect_ok.h"

namespace kvorum::server::discovery {
namespace {

constexpr char kSecure[] = "_etcd-server-ssl._tcp.example.com";
constexpr char kPlain[] = "_etcd-server._tcp.example.com";

class SrvClusterTest : public ::testing::Test {
 protected:
  SrvClusterTest() {
    service_.records = [this](const std::string& name) -> StatusOr<std::vector<dial::SrvRecord>> {
      const auto found = records_.find(name);
      if (found != records_.end()) return found->second;
      return absl::NotFoundError("lookup " + name + ": no such host");
    };
    service_.addresses = [this](const std::string& host) -> StatusOr<std::vector<std::string>> {
      if (host.find_first_not_of("0123456789.") == std::string::npos) return std::vector{host};
      const auto found = addresses_.find(host);
      if (found != addresses_.end()) return std::vector{std::string("fd00::1"), found->second};
      return absl::UnavailableError("lookup " + host + ": no such host");
    };
  }

  StatusOr<std::string> Find(const std::string& advertised, const std::string& suffix = "") {
    return ClusterOfDomain({.domain = "example.com",
                            .service_suffix = suffix,
                            .name = "me",
                            .advertised_urls = {advertised}},
                           service_);
  }
  std::string Refusal(const std::string& advertised) {
    return std::string(Find(advertised).status().message());
  }

  const std::vector<dial::SrvRecord> three_ = {
      {"1.example.com", 2480}, {"2.example.com", 2480}, {"3.example.com", 2480}};
  std::map<std::string, std::vector<dial::SrvRecord>> records_;
  std::map<std::string, std::string> addresses_ = {
      {"1.example.com", "10.0.0.1"}, {"2.example.com", "10.0.0.2"}, {"3.example.com", "10.0.0.3"}};
  NameService service_;
};

TEST_F(SrvClusterTest, MemberIdentifiesItselfByItsAddress) {
  records_[kSecure] = three_;
  ASSERT_OK_AND_ASSIGN(const std::string cluster, Find("https://10.0.0.2:2480"));
  EXPECT_EQ(cluster,
            "0=https://1.example.com:2480,me=https://2.example.com:2480,"
            "1=https://3.example.com:2480");
}

TEST_F(SrvClusterTest, TheAdvertisedUrlMayHaveAnySpelling) {
  records_[kPlain] = three_;
  for (const char* url :
       {"http://10.0.0.2:02480", "http://[::ffff:10.0.0.2]:2480", "http://2.Example.com.:2480"}) {
    EXPECT_NE(Find(url).value_or("").find("me=http://2.example.com:2480"), std::string::npos)
        << url;
  }
}

TEST_F(SrvClusterTest, MemberIdentifiesItselfByANameThatDoesNotResolveYet) {
  records_[kPlain] = three_;
  addresses_.clear();
  ASSERT_OK_AND_ASSIGN(const std::string cluster, Find("http://3.Example.com:2480"));
  EXPECT_EQ(cluster,
            "0=http://1.example.com:2480,1=http://2.example.com:2480,me=http://3.example.com:2480")
      << "nobody is left out";
}

TEST_F(SrvClusterTest, BothKindsOfRecordsCount) {
  records_[kSecure] = {three_[0]};
  records_[kPlain] = {three_[1], three_[2]};
  ASSERT_OK_AND_ASSIGN(const std::string cluster, Find("http://10.0.0.3:2480"));
  EXPECT_EQ(cluster,
            "0=https://1.example.com:2480,1=http://2.example.com:2480,me=http://3.example.com:2480")
      << "each has a name of its own";
}

TEST_F(SrvClusterTest, TheSuffixIsPartOfTheService) {
  records_["_etcd-server-x._tcp.example.com"] = {three_[0]};
  EXPECT_OK(Find("http://10.0.0.1:2480", "x"));
  EXPECT_CODE(kNotFound, Find("http://10.0.0.1:2480", "y"));
}

TEST_F(SrvClusterTest, ReportsADomainWithoutRecords) {
  EXPECT_EQ(Refusal("http://10.0.0.1:2480"),
            "error querying DNS SRV records for _etcd-server-ssl lookup "
            "_etcd-server-ssl._tcp.example.com: no such host\n"
            "error querying DNS SRV records for _etcd-server lookup "
            "_etcd-server._tcp.example.com: no such host");
}

TEST_F(SrvClusterTest, AJoiningMemberNeedsNoRecord) {
  records_[kPlain] = three_;
  EXPECT_OK(
      ClusterOfDomain({.domain = "example.com", .name = "me", .requires_self = false}, service_));
}

TEST_F(SrvClusterTest, RejectsAMemberWithoutARecord) {
  records_[kPlain] = three_;
  const std::string refusal = "cannot find local etcd member \"me\" in SRV records";
  EXPECT_EQ(Refusal("http://10.0.0.4:2480"), refusal);
  EXPECT_EQ(Refusal("http://10.0.0.1:2380"), refusal) << "another port";
  EXPECT_EQ(Refusal("https://10.0.0.1:2480"), refusal) << "another scheme";
  records_[kPlain] = {three_[0]};
  EXPECT_EQ(Refusal("https://10.0.0.1:2480"),
            "error querying DNS SRV records for _etcd-server-ssl lookup "
            "_etcd-server-ssl._tcp.example.com: no such host\n"
            "error querying DNS SRV records for _etcd-server bootstrap at "
            "http://1.example.com:2480 from DNS for etcd-server has scheme mismatch with expected "
            "peer https://10.0.0.1:2480");
}

// An attacker can obtain a valid certificate for another domain.
TEST_F(SrvClusterTest, HostsMustBeUnderTheDomainWithSystemCas) {
  DomainQuery query = {.domain = "example.com",
                       .name = "me",
                       .advertised_urls = {"https://10.0.0.1:2480"},
                       .by_system_cas = true};
  records_[kSecure] = {three_[0], {"2.Example.com", 2480}};
  EXPECT_OK(ClusterOfDomain(query, service_));
  records_[kSecure].push_back({"not-example.com", 2480});
  EXPECT_EQ(ClusterOfDomain(query, service_).status(),
            absl::FailedPreconditionError(
                "not-example.com:2480 in SRV records is outside the domain "
                "--discovery-srv=example.com, which requires --peer-trusted-ca-file"));
  query.by_system_cas = false;
  EXPECT_OK(ClusterOfDomain(query, service_));
}

}  // namespace
}  // namespace kvorum::server::discovery
