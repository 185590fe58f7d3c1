#include "base/net/hosts_file.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace kvorum {
namespace {

TEST(HostsFileTest, NamesMatchInAnyCaseAndWithATrailingDot) {
  const std::string text =
      "10.0.0.1\tM1.test m1 # m2\r\n\nbad m1.test\n# 10.0.0.3 m1.test\nFD00:0::1 m1.test.";
  for (const char* name : {"m1.test", "m1.test.", "M1.TEST."}) {
    EXPECT_THAT(AddressesInHostsFile(text, name), ::testing::ElementsAre("10.0.0.1", "fd00::1"));
  }
  EXPECT_THAT(AddressesInHostsFile(text, "m2"), ::testing::IsEmpty());
}

}  // namespace
}  // namespace kvorum
