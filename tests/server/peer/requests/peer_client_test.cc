#include "server/peer/requests/peer_client.h"

#include <gtest/gtest.h>

#include <future>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "base/strings.h"
#include "tests/server/peer/cluster.h"
#include "tests/server/peer/raw_http.h"
#include "tests/testing/expect_ok.h"

namespace kvorum::server::peer {
namespace {

constexpr Duration kResponseWaitTimeout = std::chrono::minutes(2);

class PeerClientTest : public testing::Test {
 protected:
  // The first cannot be reached.
  PeerClient::Urls urls() const { return {"http://127.0.0.1:1", member_.url()}; }

  std::future<Response<int64_t>> StartRenewal(const PeerClient::Urls& urls,
                                              Duration timeout = kResponseWaitTimeout) {
    const auto response = std::make_shared<std::promise<Response<int64_t>>>();
    client_.RenewLease(urls, LeaseId(7), timeout,
                       [response](const auto& renewed) { response->set_value(renewed); });
    return response->get_future();
  }
  Response<int64_t> Renew(const PeerClient::Urls& urls, Duration timeout = kResponseWaitTimeout) {
    return StartRenewal(urls, timeout).get();
  }
  Response<LeaseTtl> TimeToLive(const PeerClient::Urls& urls) {
    const auto response = std::make_shared<std::promise<Response<LeaseTtl>>>();
    client_.LeaseTimeToLive(urls, LeaseId(8), true, kResponseWaitTimeout,
                            [response](const auto& ttl) { response->set_value(ttl); });
    return response->get_future().get();
  }
  Response<std::vector<MemberInfo>> Promote(const std::string& token) {
    const auto response = std::make_shared<std::promise<Response<std::vector<MemberInfo>>>>();
    client_.PromoteMember(urls(), MemberId(5), token, kResponseWaitTimeout,
                          [response](const auto& members) { response->set_value(members); });
    return response->get_future().get();
  }
  Response<SpaceReport> Space(const PeerClient::Urls& urls, ClusterId cluster = kTestCluster) {
    const auto response = std::make_shared<std::promise<Response<SpaceReport>>>();
    client_.Fetch(urls, Topic::kSpace, cluster, kResponseWaitTimeout,
                  [response](const auto& space) { response->set_value(ParseSpace(space)); });
    return response->get_future().get();
  }

  TestMember member_{1};
  PeerClient client_{PeerClient::Options()};
};

TEST_F(PeerClientTest, MembersComeWithTheIdOfTheCluster) {
  member_.handler.members = {{.id = MemberId(UINT64_MAX - 1),
                              .name = "one",
                              .peer_urls = {"http://a:1"},
                              .client_urls = {"http://a:2"},
                              .is_learner = true}};
  ASSERT_OK_AND_ASSIGN(const auto membership, client_.GetMembers(urls(), kResponseWaitTimeout));
  EXPECT_EQ(membership.id, kTestCluster);
  EXPECT_EQ(membership.members, member_.handler.members);
}

TEST_F(PeerClientTest, RequestWithoutAUsableUrlReportsTheReason) {
  const Status status = client_.GetMembers({"http://127.0.0.1:1"}, kResponseWaitTimeout).status();
  EXPECT_CODE(kUnavailable, status);
  EXPECT_NE(status.message().find("http://127.0.0.1:1/members"), absl::string_view::npos);
  EXPECT_CODE(kUnavailable, client_.GetMembers({}, kResponseWaitTimeout));
  EXPECT_CODE(kInvalidArgument, client_.GetMembers({"ftp://127.0.0.1:1"}, kResponseWaitTimeout));
}

// As when all members of a new cluster start at once.
TEST_F(PeerClientTest, ExpectedTimeoutIsNotLogged) {
  testing::internal::CaptureStderr();
  EXPECT_CODE(kUnavailable, client_.GetMembers({"http://127.0.0.1:1"}, kResponseWaitTimeout,
                                               Peers::Silence::kExpected));
  EXPECT_EQ(testing::internal::GetCapturedStderr(), "");
  testing::internal::CaptureStderr();
  EXPECT_CODE(kUnavailable, client_.GetMembers({"http://127.0.0.1:1"}, kResponseWaitTimeout));
  EXPECT_NE(testing::internal::GetCapturedStderr().find("failed to get cluster response"),
            std::string::npos);
}

TEST_F(PeerClientTest, VersionsThatAreNotDecidedYet) {
  member_.handler.versions = {.server = "3.7.1"};
  ASSERT_OK_AND_ASSIGN(const Versions versions, client_.GetVersions(urls(), kResponseWaitTimeout));
  EXPECT_EQ(versions.server, "3.7.1");
  EXPECT_EQ(versions.cluster, "not_decided");
  EXPECT_EQ(versions.storage, "unknown");
}

TEST_F(PeerClientTest, PromotionAndItsRefusals) {
  member_.handler.promoted.value = {{.id = MemberId(5), .peer_urls = {"http://a:1"}}};
  auto response = Promote("secret");
  EXPECT_EQ(response.error, Error::kOk);
  EXPECT_EQ(response.value, member_.handler.promoted.value);
  EXPECT_EQ(member_.handler.promote_token, "secret");
  for (const Error error :
       {Error::kMemberNotFound, Error::kMemberNotLearner, Error::kLearnerNotReady,
        Error::kInvalidAuthToken, Error::kPermissionDenied, Error::kTimeout, Error::kStopped}) {
    member_.handler.promoted.error = error;
    EXPECT_EQ(Promote("").error, error);
  }
  member_.handler.promoted.error = Error::kUnhealthy;
  EXPECT_EQ(Promote("").error, Error::kNotLeader) << "a cause that is not reported";
}

TEST_F(PeerClientTest, HashesAndTheirRefusals) {
  member_.handler.hash.value = {
      .hash = 4000000000, .revision = 9, .compact_revision = -1, .hash_revision = 8};
  ASSERT_OK_AND_ASSIGN(auto response,
                       client_.HashKv(urls(), kTestCluster, Revision(8), kResponseWaitTimeout));
  EXPECT_EQ(response.error, Error::kOk);
  EXPECT_EQ(response.value.hash, 4000000000);
  EXPECT_EQ(response.value.revision, 9);
  EXPECT_EQ(response.value.compact_revision, -1);
  EXPECT_EQ(response.value.hash_revision, 8);
  EXPECT_EQ(member_.handler.hash_revision, Revision(8));
  ASSERT_OK_AND_ASSIGN(response,
                       client_.HashKv(urls(), ClusterId(1), Revision(8), kResponseWaitTimeout));
  EXPECT_EQ(response.error, Error::kClusterIdMismatch);
  member_.handler.hash.error = Error::kFutureRevision;
  ASSERT_OK_AND_ASSIGN(response,
                       client_.HashKv(urls(), kTestCluster, Revision(8), kResponseWaitTimeout));
  EXPECT_EQ(response.error, Error::kFutureRevision);
}

TEST_F(PeerClientTest, LeasesAndTheirRefusals) {
  member_.handler.renewed.value = 60;
  const auto renewed = Renew(urls());
  EXPECT_EQ(renewed.error, Error::kOk);
  EXPECT_EQ(renewed.value, 60);
  member_.handler.ttl.value = {.ttl_seconds = 4, .granted_ttl_seconds = 9, .keys = {"k"}};
  const auto ttl = TimeToLive(urls());
  EXPECT_EQ(ttl.error, Error::kOk);
  EXPECT_EQ(ttl.value.ttl_seconds, 4);
  EXPECT_EQ(ttl.value.granted_ttl_seconds, 9);
  EXPECT_EQ(ttl.value.keys, std::vector<std::string>{"k"});
  for (const Error error :
       {Error::kLeaseNotFound, Error::kNotPrimaryLessor, Error::kTimeoutWaitAppliedIndex}) {
    member_.handler.renewed.error = error;
    EXPECT_EQ(Renew(urls()).error, error);
    member_.handler.ttl.error = error;
    EXPECT_EQ(TimeToLive(urls()).error, error);
  }
}

// A mismatch between the two sides would go unnoticed, because the client falls back to /leases.
TEST_F(PeerClientTest, RenewsInABatch) {
  RawListener proxy;
  auto renewal = StartRenewal({"http://" + proxy.address()});
  const auto from_client = proxy.Accept();
  const std::string head = from_client->ReadUntil("\r\n\r\n");
  ASSERT_TRUE(head.starts_with("POST /kvorum/leases ")) << head;
  member_.handler.renewed.value = 60;
  const RawReply reply =
      Ask(member_.address(), "POST /kvorum/leases HTTP/1.1\r\n", from_client->Read(8));
  from_client->Send("HTTP/1.1 200 OK\r\nContent-Length: 16\r\n\r\n" + reply.body);
  EXPECT_EQ(renewal.get().value, 60);
  EXPECT_EQ(member_.handler.lease, LeaseId(7));
}

// Nobody accepts on a port that is bound and not served: the kernel takes the connection.
TEST_F(PeerClientTest, UnresponsivePeerTimesOut) {
  ASSERT_OK_AND_ASSIGN(const auto silent, http::Port::Bind({"http://127.0.0.1:0"}));
  const PeerClient::Urls urls = {"http://" + silent->addresses()[0]};
  EXPECT_CODE(kDeadlineExceeded, client_.GetMembers(urls, std::chrono::milliseconds(20)));
  EXPECT_EQ(Renew(urls, std::chrono::milliseconds(20)).error, Error::kTimeout);
}

TEST_F(PeerClientTest, StopCancelsInFlightRequests) {
  ASSERT_OK_AND_ASSIGN(const auto silent, http::Port::Bind({"http://127.0.0.1:0"}));
  const PeerClient::Urls urls = {"http://" + silent->addresses()[0], member_.url()};
  Status status;
  std::thread call([&] { status = client_.GetMembers(urls, kResponseWaitTimeout).status(); });
  auto renewal = StartRenewal(urls);
  client_.Stop();
  call.join();
  EXPECT_CODE(kCancelled, status);
  EXPECT_EQ(renewal.get().error, Error::kStopped);
  EXPECT_EQ(Renew(urls).error, Error::kStopped);
}

// As when a leader's machine has died and there is another leader.
TEST_F(PeerClientTest, UnresponsivePeerDoesNotBlockRequestsToOthers) {
  ASSERT_OK_AND_ASSIGN(const auto silent, http::Port::Bind({"http://127.0.0.1:0"}));
  const PeerClient::Urls urls = {"http://" + silent->addresses()[0]};
  std::vector<std::future<Response<int64_t>>> unanswered;
  for (size_t i = 0; i < PeerClient::kMaxQueries; ++i) unanswered.push_back(StartRenewal(urls));
  EXPECT_EQ(Renew(urls).error, Error::kTooManyRequests);
  EXPECT_EQ(Renew({member_.url()}).error, Error::kOk);
  client_.Stop();
  for (auto& renewal : unanswered) EXPECT_EQ(renewal.get().error, Error::kStopped);
}

// A member that answers one question so, whatever it was.
class Responder {
 public:
  explicit Responder(std::string response) : response_(std::move(response)) {}
  ~Responder() { thread_.join(); }
  PeerClient::Urls urls() const { return {"http://" + listener_.address()}; }

 private:
  const std::string response_;
  RawListener listener_;
  std::thread thread_{[this] {
    const auto connection = listener_.Accept();
    connection->ReadUntil("\r\n\r\n");
    connection->Send(response_);
  }};
};

TEST_F(PeerClientTest, SpaceIsAcceptedOnlyFromTheSameCluster) {
  member_.handler.space = {.size_bytes = 3,
                           .in_use_bytes = 2,
                           .quota_bytes = -1,
                           .applied = Index(9),
                           .reclaims_space = true};
  const Response<SpaceReport> response = Space(urls());
  EXPECT_EQ(response.error, Error::kOk);
  EXPECT_EQ(response.value, member_.handler.space);
  EXPECT_EQ(Space(urls(), ClusterId(kTestCluster.value() + 1)).error, Error::kNoLeader);
}

TEST_F(PeerClientTest, MissingSpaceIsNotMistakenForAnEmptyDatabase) {
  const Responder etcd("HTTP/1.1 404 Not Found\r\nContent-Length: 0\r\n\r\n");
  EXPECT_EQ(Space(etcd.urls()).error, Error::kUnimplemented);
  const Responder empty("HTTP/1.1 200 OK\r\nX-Etcd-Cluster-ID: 1\r\nContent-Length: 2\r\n\r\n{}");
  EXPECT_EQ(Space(empty.urls(), ClusterId(1)).error, Error::kNoLeader);
}

TEST_F(PeerClientTest, RejectsADeeplyNestedResponse) {
  constexpr size_t kDepth = 400'000;
  const std::string body = R"([{"id":3,"peerURLs":["http://a:1"],"later":)" +
                           std::string(kDepth, '[') + std::string(kDepth, ']') + "}]";
  const Responder other("HTTP/1.1 200 OK\r\nX-Etcd-Cluster-ID: abc\r\nContent-Length: " +
                        std::to_string(body.size()) + "\r\n\r\n" + body);
  EXPECT_CODE(kUnavailable, client_.GetMembers(other.urls(), kResponseWaitTimeout));
}

// At 64 KiB Beast's store of fields would throw.
TEST_F(PeerClientTest, AcceptsResponsesWithLongFieldsAndTrailers) {
  const std::string large = "A: " + std::string(70'000, 'x') + "\r\n";
  const auto ask = [&](const std::string& response) {
    const Responder other(response);
    return client_.GetVersions(other.urls(), kResponseWaitTimeout);
  };
  EXPECT_CODE(kUnavailable, ask("HTTP/1.1 200 OK\r\n" + large + "Content-Length: 2\r\n\r\n{}"));
  const std::string chunks =
      "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2\r\n{}\r\n0\r\n";
  EXPECT_OK(ask(chunks + "A: " + std::string(60'000, 'x') + "\r\n\r\n"));
  // Recent versions of Beast apply the header limit to trailers too.
  const Status oversized = ask(chunks + large + "\r\n").status();
  EXPECT_TRUE(oversized.ok() || oversized.message().find("header limit") != std::string::npos)
      << oversized;
}

TEST_F(PeerClientTest, ConsecutiveRequestsShareAConnection) {
  RawListener listener;
  std::thread leader([&] {
    const auto connection = listener.Accept();
    for (int i = 0; i < 100; ++i) {
      connection->ReadUntil("\r\n\r\n");
      const std::string id = connection->Read(8);
      const std::string not_found(8, '\xff');
      connection->Send(StrCat("HTTP/1.1 200 OK\r\nContent-Length: 16\r\n\r\n", id, not_found));
    }
  });
  for (int i = 0; i < 100; ++i) {
    EXPECT_EQ(Renew({"http://" + listener.address()}).error, Error::kLeaseNotFound);
  }
  leader.join();
}

}  // namespace
}  // namespace kvorum::server::peer
