#include "net/dial/srv_lookup.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/testing/expect_ok.h"
#include "tests/testing/name_server.h"

namespace kvorum::dial {
namespace {

using ::testing::ElementsAre;

constexpr char kName[] = "_etcd-server._tcp.example.com";

NameServers Asking(const NameServer& server) { return {.addresses = server.address()}; }

TEST(SrvLookupTest, RecordsComeByPriorityAndThenByTarget) {
  const NameServer server({{kName,
                            {{.priority = 1, .target = "a.example.com", .port = 1},
                             {.priority = 0, .target = "c.example.com", .port = 2},
                             {.priority = 0, .target = "b.example.com", .port = 4},
                             {.priority = 0, .target = "b.example.com", .port = 3}}}});
  ASSERT_OK_AND_ASSIGN(const auto records, LookUpSrv(kName, Asking(server)));
  EXPECT_THAT(records, ElementsAre(SrvRecord{"b.example.com", 3}, SrvRecord{"b.example.com", 4},
                                   SrvRecord{"c.example.com", 2}, SrvRecord{"a.example.com", 1}));
}

TEST(SrvLookupTest, ANameWithoutRecordsIsNotFound) {
  const NameServer server({{kName, {{.target = "", .port = 1}}}});
  EXPECT_EQ(LookUpSrv("_etcd-server._tcp.example.org", Asking(server)).status(),
            absl::NotFoundError("lookup _etcd-server._tcp.example.org: no such host"));
  EXPECT_CODE(kNotFound, LookUpSrv(kName, Asking(server))) << "the root means that there is none";
}

TEST(SrvLookupTest, TimesOutOnAnUnresponsiveServer) {
  for (const auto mood : {NameServer::Mood::kSilent, NameServer::Mood::kUnreachable}) {
    const NameServer server({{kName, {{.target = "a.example.com", .port = 1}}}}, mood);
    const Status status =
        LookUpSrv(kName, {.addresses = server.address(), .timeout = std::chrono::milliseconds(50)})
            .status();
    EXPECT_EQ(status, absl::UnavailableError("lookup _etcd-server._tcp.example.com: i/o timeout"));
  }
}

}  // namespace
}  // namespace kvorum::dial
