#include "base/net/socket_address.h"

#include <gtest/gtest.h>

#include "tests/testing/expect_ok.h"

namespace kvorum {
namespace {

TEST(ParsePortTest, AcceptsValidPorts) {
  EXPECT_EQ(*ParsePort("2379"), 2379);
  EXPECT_EQ(*ParsePort("0080"), 80);
  EXPECT_EQ(*ParsePort("65535"), 65535);
  EXPECT_EQ(*ParsePort(""), 0);
}

TEST(ParsePortTest, DoesNotTruncateInvalidPorts) {
  for (const char* text :
       {"65536", "99999", "99999999999999999999999", "-1", "+1", "80x", "http"}) {
    EXPECT_EQ(ParsePort(text).status().message(),
              "address " + std::string(text) + ": invalid port");
  }
}

}  // namespace
}  // namespace kvorum
