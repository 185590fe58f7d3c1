#include "base/net/ip_address.h"

#include <gtest/gtest.h>

namespace kvorum {
namespace {

TEST(IpAddressTest, AllSpellingsHaveOneCanonicalForm) {
  for (const char* text : {"::1", "0:0:0:0:0:0:0:1", "0000::0001", "::0.0.0.1"}) {
    EXPECT_EQ(CanonicalIp(text), "::1") << text;
  }
  for (const char* text : {"10.0.0.1", "::ffff:10.0.0.1", "::FFFF:a00:1"}) {
    EXPECT_EQ(CanonicalIp(text), "10.0.0.1") << text;
  }
  EXPECT_EQ(CanonicalIp("FE80:0::1%Eth0"), "fe80::1%Eth0");
}

TEST(IpAddressTest, OtherHostsAreNotAddresses) {
  for (const char* text : {"", "localhost", "[::1]", "127.1", "010.0.0.1", "1.2.3.4%lo", "::1%"}) {
    EXPECT_EQ(CanonicalIp(text), std::nullopt) << text;
  }
}

TEST(IpAddressTest, OnlyIpv6HasZonesAndBrackets) {
  EXPECT_EQ(WithoutZone("fe80::1%eth0"), "fe80::1");
  EXPECT_EQ(WithoutZone("a%b"), "a%b");
  EXPECT_EQ(JoinHostPort("::1", "2"), "[::1]:2");
  EXPECT_EQ(JoinHostPort("a", "2"), "a:2");
}

}  // namespace
}  // namespace kvorum
