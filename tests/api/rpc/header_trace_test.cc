#include "api/rpc/header_trace.h"

#include <gtest/gtest.h>

#include "proto/rpc.grpc.pb.h"
#include "tests/api/front_end_fixture.h"

namespace kvorum::api {
namespace {

TEST(HeaderTraceTest, IsEnabledOnlyAtLevelTwo) {
  EXPECT_FALSE(WantsHeaderTrace(nullptr));
  EXPECT_FALSE(WantsHeaderTrace(""));
  EXPECT_FALSE(WantsHeaderTrace("http2debug=1"));
  EXPECT_TRUE(WantsHeaderTrace("http2debug=2"));
  EXPECT_TRUE(WantsHeaderTrace("madvdontneed=1,http2debug=2"));
}

TEST(HeaderTraceTest, LinesMatchGo) {
  ::setenv("TZ", "UTC", 1);
  const WallTime time{std::chrono::seconds(1'700'000'000)};
  CallContext context;
  context.Add(":authority", "localhost:20000");
  context.Add("hasleader", "true");
  context.Add("x", "a\"b");
  EXPECT_EQ(HeaderTrace(time, context),
            "2023/11/14 22:13:20 http2: decoded hpack field header field \":authority\" = "
            "\"localhost:20000\"\n"
            "2023/11/14 22:13:20 http2: decoded hpack field header field \"hasleader\" = "
            "\"true\"\n"
            "2023/11/14 22:13:20 http2: decoded hpack field header field \"x\" = \"a\\\"b\"\n");
}

TEST(HeaderTraceTest, HidesTokens) {
  CallContext context;
  context.Add("token", "tok3n");
  context.Add("grpcgateway-authorization", "tok3n");
  context.Add("cookie", "tok3n");
  context.Add("authorization", "Bearer tok3n");
  const std::string lines = HeaderTrace(WallTime(), context);
  EXPECT_NE(lines.find("\"authorization\" = \"(hidden)\""), std::string::npos);
  EXPECT_EQ(lines.find("tok3n"), std::string::npos);
}

class TracedCallTest : public FrontEndTest {
 protected:
  void SetUp() override {
    ::setenv("GODEBUG", "http2debug=2", 1);
    FrontEndTest::SetUp();
    ::unsetenv("GODEBUG");
  }
};

TEST_F(TracedCallTest, ShowsTheClientsAuthorityHeader) {
  auto cluster = etcdserverpb::Cluster::NewStub(NewChannel());
  grpc::ClientContext context;
  context.set_authority("some.host:1");
  etcdserverpb::MemberListResponse response;
  testing::internal::CaptureStderr();
  ASSERT_TRUE(cluster->MemberList(&context, etcdserverpb::MemberListRequest(), &response).ok());
  EXPECT_NE(testing::internal::GetCapturedStderr().find("\":authority\" = \"some.host:1\"\n"),
            std::string::npos);
}

}  // namespace
}  // namespace kvorum::api
