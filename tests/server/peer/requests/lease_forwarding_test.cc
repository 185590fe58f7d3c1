// The connections over which PeerClient forwards lease requests.

#include <gtest/gtest.h>

#include <atomic>
#include <future>
#include <memory>
#include <string>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

#include "server/peer/requests/peer_client.h"
#include "tests/server/peer/cluster.h"
#include "tests/server/peer/raw_http.h"

namespace kvorum::server::peer {
namespace {

// An etcd leader, which does not support batches. It renews kResponded for a TTL of 60 s, and does
// not respond to other lease requests.
class CountingLeader {
 public:
  static constexpr LeaseId kResponded{7};

  // REQUIRES: the client has closed its connections.
  ~CountingLeader() {
    stopping_ = true;
    const RawConnection wake(listener_.address());
    acceptor_.join();
    for (std::thread& thread : threads_) thread.join();
  }
  PeerClient::Urls urls() const { return {"http://" + listener_.address()}; }
  size_t connections() const { return connections_; }

 private:
  void Accept() {
    for (auto connection = listener_.Accept(); !stopping_; connection = listener_.Accept()) {
      ++connections_;
      threads_.emplace_back([connection = std::move(connection)] { Serve(*connection); });
    }
  }
  static void Serve(RawConnection& connection) {
    while (true) {
      const std::string head = connection.ReadUntil("\r\n\r\n");
      if (head.starts_with("POST /kvorum/leases ")) {
        constexpr std::string_view kLength = "Content-Length: ";
        connection.Read(std::stoul(head.substr(head.find(kLength) + kLength.size())));
        connection.Send("HTTP/1.1 404 Not Found\r\nContent-Length: 0\r\n\r\n");
      } else if (head.starts_with("POST /leases ") && connection.Read(2) == "\x08\x07") {
        connection.Send("HTTP/1.1 200 OK\r\nContent-Length: 4\r\n\r\n\x10\x07\x18\x3c");
      } else {
        break;
      }
    }
    connection.ReadToEnd();
  }

  RawListener listener_;
  std::atomic<bool> stopping_ = false;
  std::atomic<size_t> connections_ = 0;
  std::vector<std::thread> threads_;
  std::thread acceptor_{[this] { Accept(); }};
};

class LeaseForwardingTest : public testing::Test {
 protected:
  static constexpr Duration kTimeout = std::chrono::minutes(2);
  static constexpr LeaseId kUnanswered{8};

  std::future<Error> Renew(const PeerClient::Urls& urls, LeaseId id, Duration timeout = kTimeout) {
    const auto result = std::make_shared<std::promise<Error>>();
    client_.RenewLease(urls, id, timeout, [result](const Response<int64_t>& response) {
      result->set_value(response.error);
    });
    return result->get_future();
  }
  void ExpectResponsesToBurst(const PeerClient::Urls& urls, int size) {
    std::vector<std::future<Error>> results;
    for (int i = 0; i < size; ++i) results.push_back(Renew(urls, CountingLeader::kResponded));
    for (auto& result : results) ASSERT_EQ(result.get(), Error::kOk);
  }

  CountingLeader leader_;
  PeerClient client_{{.dial_timeout = kTimeout, .dial = {}}};
};

TEST_F(LeaseForwardingTest, BurstsShareABoundedNumberOfConnections) {
  for (int burst = 0; burst < 4; ++burst) ExpectResponsesToBurst(leader_.urls(), 500);
  EXPECT_LE(leader_.connections(), PeerClient::kMaxRenewalConnections);
}

// The leader holds back the renewal of an expired lease until the lease is revoked.
TEST_F(LeaseForwardingTest, SlowRenewalsDoNotBlockOthers) {
  for (int i = 0; i < 50; ++i) Renew(leader_.urls(), kUnanswered);
  ExpectResponsesToBurst(leader_.urls(), 1);
}

TEST_F(LeaseForwardingTest, SlowRenewalsDoNotBlockTheirBatchAtAKvorumLeader) {
  std::vector<Completion<int64_t>> held;  // A handler may drop these only after the shutdown.
  TestMember leader(1);
  leader.handler.renew = [&held](LeaseId id, Completion<int64_t> done) {
    if (id == kUnanswered) return held.push_back(std::move(done));
    done({.value = 60});
  };
  for (int i = 0; i < 20; ++i) Renew({leader.url()}, kUnanswered);
  ExpectResponsesToBurst({leader.url()}, 500);
  client_.Stop();
}

TEST_F(LeaseForwardingTest, RenewalsDoNotWaitBehindTimeToLiveRequests) {
  for (int i = 0; i < 300; ++i) {
    client_.LeaseTimeToLive(leader_.urls(), kUnanswered, true, kTimeout, [](const auto&) {});
  }
  ExpectResponsesToBurst(leader_.urls(), 1);
}

TEST_F(LeaseForwardingTest, QueuedRenewalTimesOut) {
  ExpectResponsesToBurst(leader_.urls(), 1);  // Later renewals are sent alone, in order.
  for (size_t i = 0; i < PeerClient::kMaxRenewalConnections; ++i) {
    Renew(leader_.urls(), kUnanswered);
  }
  const Duration timeout = std::chrono::milliseconds(200);
  EXPECT_EQ(Renew(leader_.urls(), CountingLeader::kResponded, timeout).get(), Error::kTimeout);
}

TEST_F(LeaseForwardingTest, QueuedRenewalsMoveOnFromAnUnreachableUrl) {
  ExpectResponsesToBurst({"http://127.0.0.1:1", leader_.urls()[0]}, 100);
}

// The tests hang if a request arrives on another connection than they expect.
class PreparedRenewalsTest : public LeaseForwardingTest {
 protected:
  static constexpr size_t kPrepared = RenewalBatcher::kEagerBatches + 1;

  static void AnswerProbe(RawConnection& connection) {
    EXPECT_TRUE(connection.ReadUntil("\r\n\r\n").starts_with("GET /raft/probing "));
    connection.Send("HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n");
  }
  static bool ReceivesRenewal(RawConnection& connection) {
    return connection.ReadUntil("\r\n\r\n").starts_with("POST /kvorum/leases ");
  }
  std::string url() const { return "http://" + listener_.address(); }
  // Returns the connections in the order of their opening. The last one still awaits a response.
  std::vector<std::unique_ptr<RawConnection>> Prepare() {
    client_.PrepareRenewals(url(), PeerClient::kDistantPeer);
    std::vector<std::unique_ptr<RawConnection>> connections;
    while (true) {
      connections.push_back(listener_.Accept());
      if (connections.size() == kPrepared) return connections;
      AnswerProbe(*connections.back());
    }
  }

  RawListener listener_;
};

TEST_F(PreparedRenewalsTest, RenewalsUseOpenConnectionsWhileAnotherIsBusy) {
  const auto connections = Prepare();
  Renew({url()}, LeaseId(1));
  Renew({url()}, LeaseId(2));
  EXPECT_TRUE(ReceivesRenewal(*connections[1]));
  EXPECT_TRUE(ReceivesRenewal(*connections[0]));
  client_.Stop();
}

TEST_F(PreparedRenewalsTest, RefreshesTheConnectionThatHasBeenIdleForLongest) {
  const auto connections = Prepare();
  client_.PrepareRenewals(url(), PeerClient::kDistantPeer);
  for (const size_t i : {0, 1, 0}) AnswerProbe(*connections[i]);
  client_.Stop();
}

TEST_F(PreparedRenewalsTest, OpensNoConnectionToANearbyMember) {
  client_.PrepareRenewals(url(), PeerClient::kDistantPeer - Duration(1));
  Renew({url()}, LeaseId(1));
  EXPECT_TRUE(ReceivesRenewal(*listener_.Accept()));
  client_.Stop();
}

}  // namespace
}  // namespace kvorum::server::peer
