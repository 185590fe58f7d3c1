// Tests the server against the inputs of published HTTP/2 vulnerabilities. SECURITY.md lists them.

#include <fcntl.h>
#include <gtest/gtest.h>
#include <sys/resource.h>
#include <unistd.h>

#include <memory>
#include <string>
#include <vector>

#include "api/listener/port_mux.h"
#include "proto/rpc.grpc.pb.h"
#include "tests/api/front_end_fixture.h"
#include "tests/api/raw_http2.h"

namespace kvorum::api {
namespace {

class KnownVulnerabilitiesTest : public FrontEndTest {
 protected:
  void SetUp() override {
    FrontEndTest::SetUp();
    kv_ = etcdserverpb::KV::NewStub(NewChannel());
    ExpectServing();
  }
  // Checks that the server still serves another client on an existing connection.
  void ExpectServing() {
    etcdserverpb::PutRequest request;
    request.set_key("a");
    etcdserverpb::PutResponse response;
    grpc::ClientContext context;
    context.set_wait_for_ready(true);
    const grpc::Status status = kv_->Put(&context, request, &response);
    EXPECT_TRUE(status.ok()) << status.error_message();
  }
  // Returns the frames of a put of the key "a" on `stream`, with `lines` added to its headers.
  static std::string Put(uint32_t stream, const std::string& lines) {
    const std::string head = CallHead("/etcdserverpb.KV/Put") + lines;
    return Frame(FrameType::kHeaders, kEndHeaders, stream, head) + Frame(FrameType::kData,
                                                                         kEndStream, stream,
                                                                         Message("\x0a\x01"
                                                                                 "a"));
  }

  std::unique_ptr<etcdserverpb::KV::Stub> kv_;
};

// CVE-2023-44487 (Rapid Reset): RPCs that are reset as soon as they start.
TEST_F(KnownVulnerabilitiesTest, SurvivesRapidReset) {
  for (const char* const method : {"/etcdserverpb.KV/Put", "/etcdserverpb.Watch/Watch"}) {
    RawHttp2Client client(address());
    const std::string head = CallHead(method);
    for (uint32_t stream = 1; stream < 20000; stream += 2) {
      const bool open = client.Send(Frame(FrameType::kHeaders, kEndHeaders, stream, head) +
                                    Frame(FrameType::kRstStream, 0, stream, BigEndian(8, 4)));
      if (!open) break;
    }
    ExpectServing();
  }
}

// Opens more connections than the file descriptor limit allows.
class FewDescriptorsTest : public KnownVulnerabilitiesTest {
 protected:
  static constexpr int kFew = 40;

  void SetUp() override {
    ASSERT_EQ(getrlimit(RLIMIT_NOFILE, &before_), 0);
    const int lowest_free = open("/dev/null", O_RDONLY | O_CLOEXEC);
    close(lowest_free);
    rlimit few = before_;
    few.rlim_cur = static_cast<rlim_t>(lowest_free) + kFew + kReservedDescriptors;
    ASSERT_EQ(setrlimit(RLIMIT_NOFILE, &few), 0);
    KnownVulnerabilitiesTest::SetUp();
  }
  void TearDown() override {
    KnownVulnerabilitiesTest::TearDown();
    setrlimit(RLIMIT_NOFILE, &before_);
  }

  rlimit before_ = {};
};

TEST_F(FewDescriptorsTest, AcceptResumesWhenDescriptorsAreAvailable) {
  std::vector<std::unique_ptr<RawHttp2Client>> clients;
  for (int i = 0; i < 2 * kFew; ++i) {
    clients.push_back(std::make_unique<RawHttp2Client>(address()));
  }
  ExpectServing();
  clients.clear();
  kv_ = etcdserverpb::KV::NewStub(NewChannel());
  ExpectServing();
}

}  // namespace
}  // namespace kvorum::api
