#include "server/auth/permission_tree.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "tests/server/portable_random.h"

namespace kvorum::server {
namespace {

std::string LetterKey(int number) { return std::string(1, static_cast<char>('a' + number)); }

PermissionTree RandomTree(PortableRandom& random) {
  std::vector<authpb::Permission> permissions(random.Below(20) + 1);
  std::vector<const authpb::Permission*> order;
  for (authpb::Permission& permission : permissions) {
    const int begin = random.Below(20);
    const int form = random.Below(40);
    permission.set_key(LetterKey(begin));
    if (form == 0) permission.set_range_end(std::string(1, '\0'));
    if (form >= 10) permission.set_range_end(LetterKey(begin + 1 + form % 3));
    order.push_back(&permission);
  }
  return PermissionTree(order);
}

// The expected values are those of IntervalTree.Contains in etcd 3.7.4 on the same inputs.
TEST(PermissionTreeTest, DecidesReversedRangesLikeEtcd) {
  PortableRandom random;
  uint32_t checksum = 0;
  int permitted = 0;
  for (int round = 0; round < 300; ++round) {
    const PermissionTree tree = RandomTree(random);
    for (int key = 0; key < 23; ++key) {
      for (int end = 0; end < key; ++end) {
        const bool permits = tree.PermitsReversed(LetterKey(key), LetterKey(end));
        checksum = checksum * 31 + permits;
        permitted += permits;
      }
    }
  }
  EXPECT_EQ(permitted, 18464);
  EXPECT_EQ(checksum, 3025653638u);
}

TEST(PermissionTreeTest, EmptyTreePermitsNothing) {
  EXPECT_FALSE(PermissionTree({}).PermitsReversed("b", "a"));
}

}  // namespace
}  // namespace kvorum::server
