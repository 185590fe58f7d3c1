#include "features/console/console_endpoint.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "base/strings.h"
#include "tests/api/front_end_fixture.h"
#include "tests/api/http/raw_client.h"
#include "tests/testing/missing_tool.h"

namespace kvorum::console {
namespace {

using ::testing::EndsWith;
using ::testing::HasSubstr;
using ::testing::Not;
using ::testing::StartsWith;

class ConsoleEndpointTest : public api::FrontEndTest {
 protected:
  void SetUp() override {
    if (!console::CheckAvailable().ok()) KVORUM_MISSING_TOOL(console::CheckAvailable());
    options_.extend = [](api::Registry& registry) {
      registry.Add(std::make_unique<ConsoleEndpoint>(registry.context.server));
    };
  }

  static std::string HeadOf(const std::string& line, const std::string& headers) {
    return StrCat(line, " HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n", headers, "\r\n");
  }
  static std::string SendTo(const std::string& address, const std::string& request) {
    api::RawClient client = api::RawClient::Connect(address);
    client.Send(request);
    return client.ReadAll();
  }
  std::string Fetch(const std::string& line, const std::string& headers = "") const {
    return SendTo(address(), HeadOf(line, headers));
  }
  std::string PostDiagnose(const std::string& body) const {
    const std::string length = StrCat("Content-Length: ", body.size(), "\r\n");
    return SendTo(address(), HeadOf("POST /ui/diagnose", length) + body);
  }
};

TEST_F(ConsoleEndpointTest, IsAbsentIfDisabled) {
  options_.extend = [](api::Registry& registry) {
    registry.Add(std::make_unique<DisabledConsole>());
  };
  options_.cors_origins = {"*"};
  StartFrontEnd();
  EXPECT_THAT(Fetch("GET /ui"), HasSubstr("--enable-console"));
  EXPECT_THAT(Fetch("GET /ui/"), HasSubstr("--enable-console"));
  for (const char* const line :
       {"GET /", "GET /ui", "GET /ui/", "GET /ui/config", "POST /ui/diagnose"}) {
    const std::string response = Fetch(line);
    EXPECT_THAT(response, StartsWith("HTTP/1.1 404"));
    EXPECT_THAT(response, HasSubstr("Access-Control-Allow-Origin: *"));
  }
}

TEST_F(ConsoleEndpointTest, TheRootRedirectsToThePage) {
  StartFrontEnd();
  const std::string response = Fetch("GET /");
  EXPECT_THAT(response, StartsWith("HTTP/1.1 307"));
  EXPECT_THAT(response, HasSubstr("Location: ui/\r\n"));
  EXPECT_THAT(Fetch("GET /other"), StartsWith("HTTP/1.1 404"));
}

TEST_F(ConsoleEndpointTest, OtherSitesCannotReadItsResponses) {
  options_.cors_origins = {"*"};
  StartFrontEnd();
  for (const char* const line :
       {"GET /ui", "GET /ui/", "GET /ui/config", "OPTIONS /ui/config", "OPTIONS /ui/diagnose",
        "POST /ui/diagnose", "POST /ui/diagnose/../config", "GET /ui/../version"}) {
    const std::string response = Fetch(line, "Origin: http://other.example\r\n");
    EXPECT_THAT(response, Not(HasSubstr("Access-Control-"))) << line;
    EXPECT_THAT(response, HasSubstr("frame-ancestors 'none'")) << line;
  }
  EXPECT_THAT(Fetch("GET /version"), HasSubstr("Access-Control-Allow-Origin: *"));
  EXPECT_THAT(Fetch("GET /uix"), Not(HasSubstr("frame-ancestors")));
}

TEST_F(ConsoleEndpointTest, ThePageMayCallOnlyItsOwnOrigin) {
  server_.members = {{.client_urls = {"http://a:2379"}}};
  StartFrontEnd();
  EXPECT_THAT(Fetch("GET /ui/"), HasSubstr("connect-src 'self'; "));
  const std::string config = Fetch("GET /ui/config");
  EXPECT_THAT(config, HasSubstr(R"({"host":"member",)"));
  EXPECT_THAT(config, HasSubstr(StrCat(R"("member_id":")", server_.member_id().value(), "\"")));
  EXPECT_THAT(config, Not(HasSubstr("a:2379")));
}

TEST_F(ConsoleEndpointTest, HeadAndNotModifiedHaveNoBody) {
  StartFrontEnd();
  const std::string head = Fetch("HEAD /ui/console.js");
  EXPECT_THAT(head, StartsWith("HTTP/1.1 200"));
  EXPECT_THAT(head, EndsWith("\r\n\r\n"));
  const size_t start = head.find("ETag: ") + 6;
  const std::string tag = head.substr(start, head.find('\r', start) - start);
  const std::string cached = Fetch("GET /ui/console.js", StrCat("If-None-Match: ", tag, "\r\n"));
  EXPECT_THAT(cached, StartsWith("HTTP/1.1 304"));
  EXPECT_THAT(cached, Not(HasSubstr("Content-Length")));
}

TEST_F(ConsoleEndpointTest, TheHostWhitelistApplies) {
  options_.host_whitelist = {"console.example"};
  StartFrontEnd();
  EXPECT_THAT(Fetch("GET /ui/"), StartsWith("HTTP/1.1 421"));
}

TEST_F(ConsoleEndpointTest, MetricsPortsDoNotServeIt) {
  options_.client_urls = options_.metrics_urls = {"http://127.0.0.1:0"};
  front_end_ = *api::FrontEnd::Listen(options_);
  front_end_->ServeMetrics(&server_);
  ASSERT_TRUE(front_end_->Start(&server_).ok());
  EXPECT_THAT(SendTo(front_end_->metrics_addresses()[0], HeadOf("GET /ui/", "")),
              StartsWith("HTTP/1.1 404"));
}

TEST_F(ConsoleEndpointTest, DiagnosesABodyUpToItsLimit) {
  StartFrontEnd();
  const std::string largest = std::string(console::kMaxBodyBytes - 2, ' ') + "{}";
  EXPECT_THAT(PostDiagnose(largest), HasSubstr(R"("code":"no-quorum")"));
  EXPECT_THAT(PostDiagnose(largest + " "), StartsWith("HTTP/1.1 413"));
}

TEST_F(ConsoleEndpointTest, StalledUploadsOfOneHostAreBounded) {
  StartFrontEnd();
  std::vector<api::RawClient> stalled;
  std::string response;
  do {
    ASSERT_LE(stalled.size(), ConsoleEndpoint::kMaxHeldBytesPerHost / console::kMaxBodyBytes);
    stalled.push_back(api::RawClient::Connect(address()));
    stalled.back().Send(
        HeadOf("POST /ui/diagnose", "Content-Length: 2\r\nExpect: 100-continue\r\n"));
    response = stalled.back().ReadUntil("\r\n\r\n");
  } while (response.starts_with("HTTP/1.1 100"));
  EXPECT_THAT(response, StartsWith("HTTP/1.1 503"));

  for (size_t i = 0; i + 1 < stalled.size(); ++i) {
    stalled[i].Send("{}");
    EXPECT_THAT(stalled[i].ReadAll(), StartsWith("HTTP/1.1 200"));
  }
  EXPECT_THAT(PostDiagnose("{}"), StartsWith("HTTP/1.1 200"));
}

}  // namespace
}  // namespace kvorum::console
