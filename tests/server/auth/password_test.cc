#include "server/auth/password.h"

#include <gtest/gtest.h>

#include "tests/testing/expect_ok.h"

namespace kvorum::server {
namespace {

TEST(PasswordTest, VerifiesAHashFromGo) {
  const std::string hash = "$2a$10$XajjQvNhvvRt5GSeFk1xFeyqRrsxkhBkUiQeg0dt.wU1qD4aFDcga";
  EXPECT_TRUE(IsPassword("allmine", hash));
  EXPECT_FALSE(IsPassword("allmin", hash));
  EXPECT_FALSE(IsPassword("", hash));
  EXPECT_FALSE(IsPassword(std::string("allmine\0x", 9), hash));
}

// libcrypt's own "$2a$" gives other hashes for both.
TEST(PasswordTest, HashesOfBytesAbove127MatchGo) {
  EXPECT_TRUE(
      IsPassword("\xff\xff\xa3", "$2a$04$MGCM4Bc9dj4SmNl0DSIVWusz6lp6K5ISIb9oUgbAM8pzyNNMN8j8a"));
  EXPECT_TRUE(
      IsPassword("\xff\xa3"
                 "34\xff\xff\xff\xa3"
                 "345",
                 "$2a$04$.dFGfdDOslJtFSlG0dM8C.GQ2UTjSEvhJtSobQX3cIaJuDi4TyITu"));
}

// Both look at 72 bytes.
TEST(PasswordTest, IgnoresPasswordBytesAfterThe72nd) {
  const std::string hash = "$2a$04$BNJh3OqtdUMB/A.z4DL0R.6Rc1AOsYWh38XIay8bcQPWnpyWROeca";
  EXPECT_TRUE(IsPassword(std::string(72, 'x'), hash));
  EXPECT_TRUE(IsPassword(std::string(1000, 'x'), hash));
  EXPECT_FALSE(IsPassword(std::string(71, 'x'), hash));
}

TEST(PasswordTest, InvalidHashMatchesNoPassword) {
  for (const char* hash : {"", "x", "$2a$10$short", "$1$salt$", "*0", "$2", "$2a$"}) {
    EXPECT_FALSE(IsPassword("", hash)) << hash;
    EXPECT_FALSE(IsPassword("x", hash)) << hash;
  }
}

TEST(PasswordTest, HashMatchesOnlyItsPassword) {
  for (const std::string& password :
       {std::string(), std::string("x"), std::string("caf\xc3\xa9 \xff"), std::string(72, 'y')}) {
    ASSERT_OK_AND_ASSIGN(const std::string hash, HashPassword(password, 4));
    EXPECT_EQ(hash.size(), 60u);
    EXPECT_EQ(hash.substr(0, 7), "$2a$04$");
    EXPECT_TRUE(IsPassword(password, hash));
    EXPECT_FALSE(IsPassword(password.substr(0, 71) + "z", hash));
    EXPECT_NE(*HashPassword(password, 4), hash) << "salted anew";
  }
}

TEST(PasswordTest, TheCostIsInTheHash) {
  EXPECT_EQ(HashPassword("x", 5)->substr(0, 7), "$2a$05$");
  for (const int cost : {-1, 0, 3, 32}) {
    const auto hash = HashPassword("x", cost);
    EXPECT_CODE(kInvalidArgument, hash) << cost;
    EXPECT_NE(hash.status().message().find("outside allowed range (4,31)"), std::string::npos);
  }
}

TEST(PasswordTest, RejectsInputThatBcryptCannotHandle) {
  const auto too_long = HashPassword(std::string(73, 'x'), 4);
  EXPECT_CODE(kInvalidArgument, too_long);
  EXPECT_EQ(too_long.status().message(), "bcrypt: password length exceeds 72 bytes");
  const auto with_nul = HashPassword(std::string("a\0b", 3), 4);
  EXPECT_CODE(kInvalidArgument, with_nul);
  EXPECT_EQ(with_nul.status().message(), "bcrypt: password contains a NUL character");
}

}  // namespace
}  // namespace kvorum::server
