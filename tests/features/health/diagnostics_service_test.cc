#include "features/health/diagnostics_service.h"

#include <gmock/gmock.h>

#include "api/rpc/registry.h"
#include "proto/kvorum.pb.h"
#include "tests/api/front_end_fixture.h"
#include "tests/api/http/raw_client.h"

namespace kvorum::health {
namespace {

struct UrlQuoter final : server::Extension {
  void Describe(kvorumpb::DescribeResponse* response) const override {
    response->add_conditions()->set_detail("http://anna:secret@a:1 is down");
    response->mutable_replacement()->set_obstacle("http://anna:secret@b:1 is down");
  }
};

class DiagnosticsServiceTest : public api::FrontEndTest {
 protected:
  DiagnosticsServiceTest() {
    extensions_.Add(std::make_unique<UrlQuoter>());
    options_.extend = [this](api::Registry& registry) {
      registry.Add(std::make_unique<DiagnosticsService>(registry.context, extensions_, nullptr));
    };
  }

  server::Extensions extensions_;
};

TEST_F(DiagnosticsServiceTest, MasksThePasswordsOfUrls) {
  api::RawClient client = api::RawClient::Connect(address());
  client.Send(
      "POST /v3/kvorum/describe HTTP/1.1\r\nHost: x\r\nConnection: close\r\n"
      "Content-Length: 2\r\n\r\n{}");
  EXPECT_THAT(client.ReadAll(), testing::AllOf(testing::HasSubstr("http://***@a:1"),
                                               testing::HasSubstr("http://***@b:1")));
}

}  // namespace
}  // namespace kvorum::health
