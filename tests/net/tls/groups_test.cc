// Tests the choice of key exchange groups. tests/deploy/test-on uses a real FIPS provider.

#include "net/tls/session/groups.h"

#include <gtest/gtest.h>

#include <set>
#include <string>

namespace kvorum::tls {
namespace {

std::string GroupsWithout(const std::set<std::string>& unavailable) {
  return OpenSslGroups([&](const char* list) { return !unavailable.contains(list); });
}

TEST(GroupsTest, KeepsTheOrderAndOmitsUnavailableGroups) {
  EXPECT_EQ(GroupsWithout({}), "*X25519MLKEM768/*X25519:P-256:P-384:P-521");
  EXPECT_EQ(GroupsWithout({"*X25519MLKEM768"}), "X25519:P-256:P-384:P-521");
  EXPECT_EQ(GroupsWithout({"X25519"}), "*X25519MLKEM768/*P-256:P-384:P-521");
  EXPECT_EQ(GroupsWithout({"*X25519MLKEM768", "X25519"}), "P-256:P-384:P-521");
}

}  // namespace
}  // namespace kvorum::tls
