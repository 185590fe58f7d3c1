#include "server/auth/ineffective_grant.h"

#include <google/protobuf/text_format.h>
#include <gtest/gtest.h>

#include <string>

namespace kvorum::server {
namespace {

bool IsIneffective(const std::string& held, const std::string& granted) {
  authpb::Role role;
  authpb::Permission permission;
  EXPECT_TRUE(google::protobuf::TextFormat::ParseFromString(held, &role));
  EXPECT_TRUE(google::protobuf::TextFormat::ParseFromString(granted, &permission));
  return IsIneffectiveGrant(role, permission);
}

TEST(IneffectiveGrantTest, OnlyTheFirstPermissionOfAKeyCanBeNarrowed) {
  const std::string held =
      "keyPermission { permType: READWRITE key: 'a' } "
      "keyPermission { permType: READWRITE key: 'a' range_end: 'b' } "
      "keyPermission { permType: READ key: 'a' range_end: 'c' }";
  EXPECT_TRUE(IsIneffective(held, "permType: READ key: 'a' range_end: 'b'"));
  EXPECT_TRUE(IsIneffective(held, "permType: WRITE key: 'a' range_end: 'c'"));
  EXPECT_FALSE(IsIneffective(held, "permType: READ key: 'a'"));
  EXPECT_FALSE(IsIneffective(held, "permType: READ key: 'a' range_end: 'c'"));
  EXPECT_FALSE(IsIneffective(held, "permType: READWRITE key: 'a' range_end: 'c'"));
  EXPECT_FALSE(IsIneffective(held, "permType: READ key: 'a' range_end: 'd'"));
}

TEST(IneffectiveGrantTest, ADuplicateKeepsTheAccessOfTheFirstPermission) {
  const std::string twice = "keyPermission { permType: READWRITE key: 'a' } ";
  EXPECT_TRUE(IsIneffective(twice + twice, "permType: READ key: 'a'"));
}

}  // namespace
}  // namespace kvorum::server
