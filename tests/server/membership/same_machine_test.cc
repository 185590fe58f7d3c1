#include "server/membership/same_machine.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace kvorum::server {
namespace {

using ::testing::UnorderedElementsAre;

TEST(SameMachineTest, LoopbackUrlsAreLocal) {
  for (const char* url :
       {"http://localhost:2380", "https://127.0.0.1:1", "http://127.8.0.1:1", "http://[::1]:2380",
        "http://0.0.0.0:1", "http://a.localhost:1", "unix://localhost:m1", "http://LOCALHOST:1",
        "http://localhost.:1", "http://[::ffff:127.0.0.1]:1", "http://[::1%25lo]:1", "http://:1"}) {
    EXPECT_TRUE(OnlyOnSameMachine({url})) << url;
  }
  for (const char* url : {"http://10.0.0.1:2380", "http://m1:2380", "http://[2001:db8::1]:1"}) {
    EXPECT_FALSE(OnlyOnSameMachine({url})) << url;
    EXPECT_FALSE(OnlyOnSameMachine({"http://localhost:2380", url})) << url;
  }
}

TEST(SameMachineTest, RecognizesLocalAddressesAndNames) {
  const MachineNames machine{.addresses = {"10.0.0.1", "2001:db8::1"}, .hosts = {"m1"}};
  for (const char* url : {"http://10.0.0.1:9", "http://[2001:DB8:0::1]:9", "http://M1:9",
                          "http://localhost:9", "unix://a:1", "http://m1.:9",
                          "http://[::ffff:10.0.0.1]:9", "http://[2001:db8::1%25eth0]:9"}) {
    EXPECT_TRUE(LeadsTo({url}, machine)) << url;
    EXPECT_TRUE(LeadsTo({"http://10.0.0.2:9", url}, machine)) << url;
  }
  for (const char* url : {"http://10.0.0.2:9", "http://m2:9", "http://[2001:db8::2]:9"}) {
    EXPECT_FALSE(LeadsTo({url}, machine)) << url;
  }
}

TEST(SameMachineTest, NamesOfLocalAddressesAreLocal) {
  EXPECT_THAT(LocalHosts("127.0.0.1 localhost a # b\n127.0.1.1\tM1.test m1\r\n\n10.0.0.2 m2\n"
                         "10.0.0.1 front\n# 127.0.0.1 c\n::1 six\n",
                         {"10.0.0.1"}),
              UnorderedElementsAre("localhost", "a", "m1.test", "m1", "front", "six"));
  EXPECT_THAT(NamesOfThisMachine().addresses, ::testing::Contains("127.0.0.1"));
}

}  // namespace
}  // namespace kvorum::server
