#include "cmd/kvorum/failpoint_port.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>

#include "base/failpoint/failpoint_registry.h"
#include "tests/server/peer/raw_http.h"
#include "tests/testing/expect_ok.h"

namespace kvorum {
namespace {

using server::peer::RawReply;
using ::testing::AllOf;
using ::testing::Field;
using ::testing::HasSubstr;

auto Responses(int status, const std::string& body) {
  return AllOf(Field(&RawReply::status, status), Field(&RawReply::body, body));
}

class FailpointPortTest : public ::testing::Test {
 protected:
  FailpointPortTest() {
    auto port = FailpointPort::Open("127.0.0.1:0");
    EXPECT_OK(port.status());
    port_ = *std::move(port);
  }

  RawReply Get(const std::string& path) { return Ask("GET", path, ""); }
  RawReply Put(const std::string& path, const std::string& body) { return Ask("PUT", path, body); }
  RawReply Delete(const std::string& path) { return Ask("DELETE", path, ""); }
  RawReply Ask(const std::string& method, const std::string& path, const std::string& body) {
    return server::peer::Ask(port_->address(), method + " " + path + " HTTP/1.1\r\n", body);
  }

  failpoint::Point& point_ = failpoint::Register("portPoint");
  std::unique_ptr<FailpointPort> port_;
};

TEST_F(FailpointPortTest, SetsReportsAndDisablesAFailpoint) {
  EXPECT_THAT(Get("/portPoint"),
              Responses(404, "failed to GET: failpoint: failpoint is disabled\n"));
  EXPECT_THAT(Put("/portPoint", "2*return(7)->off"), Responses(204, ""));
  EXPECT_EQ(point_.Pass(), failpoint::Value(int64_t{7}));
  EXPECT_THAT(Get("/portPoint"), Responses(200, "2*return(7)->off\n"));
  EXPECT_THAT(Get("/portPoint/count"), Responses(200, "1"));
  EXPECT_THAT(Get("/").body, HasSubstr("portPoint=2*return(7)->off\n"));
  EXPECT_THAT(Delete("/portPoint"), Responses(204, ""));
  EXPECT_EQ(point_.Pass(), std::nullopt);
  EXPECT_THAT(Get("/").body, HasSubstr("portPoint=\n"));
}

TEST_F(FailpointPortTest, SetsSeveral) {
  EXPECT_THAT(Put("/failpoints", "portPoint=off;portPoint=print"), Responses(204, ""));
  EXPECT_THAT(Get("/portPoint"), Responses(200, "print\n"));
  EXPECT_THAT(Delete("/portPoint"), Responses(204, ""));
}

TEST_F(FailpointPortTest, ErrorMessagesMatchGofail) {
  const std::string unknown = "failpoint: failpoint does not exist\n";
  EXPECT_THAT(Get("/none"), Responses(404, "failed to GET: " + unknown));
  EXPECT_THAT(Get("/none/count"), Responses(404, "failed to GET: " + unknown));
  EXPECT_THAT(Get("/portPoint/count"),
              Responses(500, "failed to GET: failpoint: failpoint is disabled\n"));
  EXPECT_THAT(Put("/none", "off"), Responses(400, "fail to set failpoint: " + unknown));
  EXPECT_THAT(Put("/portPoint", "offf"),
              Responses(400, "fail to set failpoint: failpoint: could not parse terms\n"));
  EXPECT_THAT(Delete("/portPoint"),
              Responses(400, "failed to delete failpoint failpoint: failpoint is disabled\n"));
  EXPECT_THAT(Ask("POST", "/portPoint", "off"), Responses(405, "Method not allowed\n"));
}

TEST_F(FailpointPortTest, AddressInUseIsAnError) {
  EXPECT_CODE(kUnavailable, FailpointPort::Open(port_->address()));
}

}  // namespace
}  // namespace kvorum
