#include "cmd/kvorumctl/console/rpc_relay.h"

#include <gmock/gmock.h>
#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/strings.h"
#include "proto/rpc.grpc.pb.h"

namespace kvorum::ctl::console {
namespace {

namespace pb = etcdserverpb;
using ::testing::HasSubstr;

// A member on a loopback port. It accepts only the token that it returns for a login.
class RelayedMember final : public pb::Auth::Service,
                            public pb::Cluster::Service,
                            public pb::Maintenance::Service,
                            public pb::Watch::Service {
 public:
  RelayedMember(uint64_t cluster, std::vector<std::string> advertised)
      : cluster_(cluster), advertised_(std::move(advertised)) {
    grpc::ServerBuilder builder;
    builder.AddListeningPort("127.0.0.1:0", grpc::InsecureServerCredentials(), &port_);
    builder.RegisterService(static_cast<pb::Auth::Service*>(this));
    builder.RegisterService(static_cast<pb::Cluster::Service*>(this));
    builder.RegisterService(static_cast<pb::Maintenance::Service*>(this));
    builder.RegisterService(static_cast<pb::Watch::Service*>(this));
    server_ = builder.BuildAndStart();
  }
  ~RelayedMember() override { Stop(); }

  std::string url() const { return StrCat("http://127.0.0.1:", port_); }
  int logins() const { return logins_; }
  int tokens() const { return tokens_; }
  void ExpireToken() { ++token_generation_; }
  void LoseQuorum() { has_quorum_ = false; }
  void Stop() { server_->Shutdown(); }

 private:
  std::string Token() const { return StrCat(cluster_, ".", token_generation_.load()); }

  grpc::Status Authorize(const grpc::ServerContext& context, pb::ResponseHeader* header) {
    header->set_cluster_id(cluster_);
    const auto token = context.client_metadata().find("token");
    if (token != context.client_metadata().end()) ++tokens_;
    if (token != context.client_metadata().end() && token->second == Token()) return {};
    return {grpc::StatusCode::UNAUTHENTICATED, "etcdserver: invalid auth token"};
  }

  grpc::Status Authenticate(grpc::ServerContext*, const pb::AuthenticateRequest*,
                            pb::AuthenticateResponse* response) override {
    ++logins_;
    if (!has_quorum_) return {grpc::StatusCode::UNAVAILABLE, "etcdserver: no leader"};
    response->set_token(Token());
    return {};
  }
  // etcd 3.4 accepts such a name.
  grpc::Status UserList(grpc::ServerContext* context, const pb::AuthUserListRequest*,
                        pb::AuthUserListResponse* response) override {
    for (const char* const name : {"alice", "invalid \xff", "zed"}) response->add_users(name);
    return Authorize(*context, response->mutable_header());
  }
  // As in etcd 3.4, the list needs no token.
  grpc::Status MemberList(grpc::ServerContext*, const pb::MemberListRequest*,
                          pb::MemberListResponse* response) override {
    response->mutable_header()->set_cluster_id(cluster_);
    for (const std::string& url : advertised_) response->add_members()->add_clienturls(url);
    return {};
  }
  grpc::Status Status(grpc::ServerContext* context, const pb::StatusRequest*,
                      pb::StatusResponse* response) override {
    return Authorize(*context, response->mutable_header());
  }
  grpc::Status Watch(
      grpc::ServerContext* context,
      grpc::ServerReaderWriter<pb::WatchResponse, pb::WatchRequest>* stream) override {
    pb::WatchResponse response;
    response.set_canceled(!Authorize(*context, response.mutable_header()).ok());
    stream->Write(response);
    return {};
  }

  const uint64_t cluster_;
  const std::vector<std::string> advertised_;
  std::atomic<int> logins_ = 0;
  std::atomic<int> tokens_ = 0;  // The number of RPCs that carried a token.
  std::atomic<int> token_generation_ = 0;
  std::atomic<bool> has_quorum_ = true;
  int port_ = 0;
  std::unique_ptr<grpc::Server> server_;
};

// The user's endpoint lists a second member, and a URL that leads to another cluster.
class RpcRelayTest : public ::testing::Test {
 protected:
  static constexpr char kForeignPeer[] = "http://127.0.0.1:1";

  void SetUp() override { ASSERT_EQ(Call(given_, "/v3/cluster/member/list").status, 200); }

  ClientOptions Options() const {
    ClientOptions options = {.max_request_bytes = 1 << 20, .max_response_bytes = 1 << 20};
    options.service.endpoints = {given_.url()};
    options.service.user = "root";
    options.service.password = "secret";
    options.service.dial_timeout = options.service.request_timeout = std::chrono::seconds(30);
    return options;
  }

  http::Reply Call(const RelayedMember& member, const char* path) {
    Cancellation cancellation;
    return relay_.Call({.route = *FindRpcRoute(path),
                        .connection = *endpoints_.Find(member.url()).value(),
                        .cancellation = cancellation});
  }
  int RequestStatus(const RelayedMember& member) {
    return Call(member, "/v3/maintenance/status").status;
  }

  RelayedMember foreign_{2, {kForeignPeer}};
  RelayedMember second_{1, {}};
  RelayedMember given_{1, {second_.url(), foreign_.url()}};
  Client client_{Options()};
  Endpoints endpoints_{client_};
  RpcRelay relay_{client_, endpoints_, std::nullopt};
};

TEST_F(RpcRelayTest, AnotherClusterNeverReceivesThePasswordOrAToken) {
  for (const char* const path : {"/v3/maintenance/status", "/v3/auth/authenticate", "/v3/kv/txn"}) {
    EXPECT_THAT(Call(foreign_, path).body, HasSubstr("leads to another cluster")) << path;
  }
  given_.Stop();
  EXPECT_NE(RequestStatus(foreign_), 200);
  EXPECT_EQ(foreign_.logins(), 0);
  EXPECT_EQ(foreign_.tokens(), 0);
}

TEST_F(RpcRelayTest, KeepsATokenThatOnlyAnotherClusterRejects) {
  given_.LoseQuorum();
  EXPECT_NE(RequestStatus(foreign_), 200);
  EXPECT_EQ(RequestStatus(given_), 200);
}

TEST_F(RpcRelayTest, IgnoresTheMemberListOfAnotherCluster) {
  RpcRelay anonymous(client_, endpoints_, "");
  Cancellation cancellation;
  const RpcCall call = {.route = *FindRpcRoute("/v3/cluster/member/list"),
                        .connection = *endpoints_.Find(foreign_.url()).value(),
                        .cancellation = cancellation};
  EXPECT_EQ(anonymous.Call(call).status, 200);
  EXPECT_FALSE(endpoints_.Find(kForeignPeer).ok());
}

TEST_F(RpcRelayTest, LogsInAtTheUsersEndpointForAnUnverifiedMember) {
  given_.ExpireToken();
  second_.ExpireToken();
  EXPECT_EQ(RequestStatus(second_), 200);
  EXPECT_EQ(second_.logins(), 0);
}

TEST_F(RpcRelayTest, LogsInAtAVerifiedMemberAfterAFailover) {
  EXPECT_EQ(RequestStatus(second_), 200);
  given_.Stop();
  second_.ExpireToken();
  EXPECT_EQ(RequestStatus(second_), 200);
  EXPECT_EQ(second_.logins(), 1);
}

TEST_F(RpcRelayTest, AResponseThatCannotBeParsedIsAnError) {
  const http::Reply reply = Call(given_, "/v3/auth/user/list");
  EXPECT_EQ(reply.status, 500);
  EXPECT_THAT(reply.body, HasSubstr("malformed"));
}

}  // namespace
}  // namespace kvorum::ctl::console
