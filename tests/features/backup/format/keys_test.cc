#include "features/backup/format/keys.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/strings.h"
#include "tests/testing/expect_ok.h"
#include "tests/testing/temp_dir.h"

namespace kvorum::backup {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

const std::string kHexKey = "000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f";
const std::string kBase64Key = "AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=";

TEST(BackupKeys, AcceptsHexAndBase64WithComments) {
  ASSERT_OK_AND_ASSIGN(const KeyRing ring,
                       KeyRing::Parse("\xEF\xBB\xBF# Keys\r\n\r\n " + std::string(64, 'F') +
                                      "\r\n" + kHexKey + " # Old\n\t" + kBase64Key));
  ASSERT_EQ(ring.keys.size(), 3);
  EXPECT_EQ(ring.keys[0].secret, std::string(32, '\xff'));
  EXPECT_NE(ring.keys[0].id, ring.keys[1].id);
  EXPECT_EQ(ring.keys[1].id, "1f593012cde88082");
  EXPECT_EQ(ring.keys[2].id, ring.keys[1].id);
  EXPECT_EQ(ring.keys[2].secret, ring.keys[1].secret);
  EXPECT_FALSE(ring.accept_unencrypted);
}

TEST(BackupKeys, NamesABadLineWithoutQuotingIt) {
  for (const std::string& line :
       {kHexKey.substr(1), kHexKey + "0", kHexKey.substr(1) + "g", kHexKey.substr(32),
        kBase64Key.substr(0, 43), kBase64Key + kBase64Key, std::string("a long passphrase")}) {
    const Status status = KeyRing::Parse(StrCat("# Comment\n", line, "\n", kBase64Key)).status();
    EXPECT_CODE(kInvalidArgument, status) << line;
    EXPECT_THAT(status.ToString(), HasSubstr("line 2 "));
    EXPECT_THAT(status.ToString(), Not(HasSubstr(line.substr(0, 8))));
  }
  EXPECT_CODE(kInvalidArgument, KeyRing::Parse(""));
  EXPECT_CODE(kInvalidArgument, KeyRing::Parse("# " + kHexKey + "\n\n"));
}

TEST(BackupKeys, LoadsAFileOfBoundedSize) {
  const TempDir dir;
  const std::string path = dir / "keys";
  EXPECT_CODE(kNotFound, KeyRing::Load(PosixEnv(), path));
  EXPECT_FALSE(KeyRing::Load(PosixEnv(), dir.path()).ok());
  ASSERT_OK(PosixEnv().WriteFile(path, ""));
  EXPECT_THAT(KeyRing::Load(PosixEnv(), path).status().ToString(), HasSubstr(path + ": no key"));
  ASSERT_OK(PosixEnv().WriteFile(path, kHexKey + "\n"));
  EXPECT_OK(KeyRing::Load(PosixEnv(), path));
  ASSERT_OK(PosixEnv().WriteFile(path, kHexKey + std::string(1 << 20, '\n')));
  EXPECT_THAT(KeyRing::Load(PosixEnv(), path).status().ToString(), HasSubstr("larger than 1 MiB"));
}

}  // namespace
}  // namespace kvorum::backup
