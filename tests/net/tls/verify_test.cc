#include "net/tls/verify/verify.h"

#include <gtest/gtest.h>

#include <map>
#include <string>

namespace kvorum::tls {
namespace {

using Table = std::map<std::string, std::vector<std::string>>;

class VerifyTest : public testing::Test {
 protected:
  std::string Check(const PeerIdentity& peer, const std::string& address) {
    const auto in = [](const Table* table) {
      return [table](const std::string& what) -> StatusOr<std::vector<std::string>> {
        const auto at = table->find(what);
        if (at == table->end()) return absl::NotFoundError("lookup " + what + ": no such host");
        return at->second;
      };
    };
    const Status status = VerifyAddress(
        peer, address, Lookup{.names_of = in(&names_of_), .addresses_of = in(&addresses_of_)});
    return std::string(status.message());
  }

  Table names_of_;
  Table addresses_of_;
};

TEST_F(VerifyTest, WithoutNamesAnyAddressIsFine) {
  EXPECT_EQ(Check({.common_name = "m0"}, "10.0.0.1:4711"), "");
  EXPECT_EQ(Check({.common_name = "m0"}, "@"), "");
}

TEST_F(VerifyTest, IpSanAloneDecides) {
  const PeerIdentity peer{.ip_addresses = {"127.0.0.1", "::1"}};
  EXPECT_EQ(Check(peer, "127.0.0.1:4711"), "");
  EXPECT_EQ(Check(peer, "[::1]:4711"), "");
  EXPECT_EQ(Check(peer, "10.0.0.1:4711"),
            "x509: certificate is valid for 127.0.0.1, ::1, not 10.0.0.1");
  EXPECT_EQ(Check(peer, "@"), "address @: missing port in address");
}

TEST_F(VerifyTest, DnsNamesByReverseLookup) {
  names_of_["10.0.0.1"] = {"m0.example.com."};
  EXPECT_EQ(Check({.dns_names = {"m0.example.com"}}, "10.0.0.1:4711"), "");
  EXPECT_EQ(Check({.dns_names = {"*.example.com"}}, "10.0.0.1:4711"), "");
  EXPECT_EQ(Check({.dns_names = {"*.example.org"}}, "10.0.0.1:4711"),
            "tls: \"10.0.0.1\" does not match any of DNSNames [\"*.example.org\"]");
}

TEST_F(VerifyTest, DnsNamesByLookup) {
  addresses_of_["m0"] = {"10.0.0.9", "10.0.0.1"};
  EXPECT_EQ(Check({.dns_names = {"gone", "m0"}}, "10.0.0.1:4711"), "");
  EXPECT_EQ(Check({.dns_names = {"gone", "m0"}, .ip_addresses = {"10.0.0.2"}}, "10.0.0.1:4711"),
            "");
  EXPECT_EQ(Check({.dns_names = {"m0", "gone"}}, "10.0.0.2:4711"),
            "tls: \"10.0.0.2\" does not match any of DNSNames [\"m0\" \"gone\"] (lookup gone: no "
            "such host)");
}

TEST_F(VerifyTest, NoLookupWhereNoneIsNeeded) {
  Status outcome;
  EXPECT_TRUE(VerifyAddressWithoutLookup({}, "10.0.0.1:1", &outcome));
  EXPECT_TRUE(outcome.ok());
  EXPECT_TRUE(VerifyAddressWithoutLookup({.ip_addresses = {"10.0.0.2"}}, "10.0.0.1:1", &outcome));
  EXPECT_FALSE(outcome.ok());
  EXPECT_TRUE(VerifyAddressWithoutLookup({.dns_names = {"m0"}, .ip_addresses = {"10.0.0.1"}},
                                         "10.0.0.1:1", &outcome));
  EXPECT_TRUE(outcome.ok());
  EXPECT_FALSE(VerifyAddressWithoutLookup({.dns_names = {"m0"}}, "10.0.0.1:1", &outcome));
}

TEST(VerifyWithSystemTest, LocalhostIsLoopback) {
  EXPECT_TRUE(VerifyAddress({.dns_names = {"localhost"}}, "127.0.0.1:4711").ok());
}

}  // namespace
}  // namespace kvorum::tls
