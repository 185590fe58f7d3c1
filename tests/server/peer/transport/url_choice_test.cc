// Which URL the senders use for a member that has several.

#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <future>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "server/peer/requests/peer_client.h"
#include "server/peer/snapshots/http_upload.h"
#include "server/peer/transport/transport.h"
#include "tests/server/peer/cluster.h"
#include "tests/server/peer/raw_http.h"
#include "tests/testing/expect_ok.h"

namespace kvorum::server::peer {
namespace {

class UrlChoiceTest : public testing::Test, public UrlOrder {
 protected:
  static constexpr Duration kTimeout = std::chrono::seconds(30);
  static constexpr char kRefusingUrl[] = "http://127.0.0.1:1";  // It sorts before all others.

  UrlChoiceTest() {
    std::ranges::sort(listeners_, {}, &RawListener::address);
    for (const RawListener* listener : listeners_) urls_.push_back("http://" + listener->address());
    two_.handler.renewed.value = 60;
  }

  Peers::Urls InDialOrder(Peers::Urls urls) const override { return urls; }
  void Prefer(const std::string& url) override { preferred_ = url; }

  // Calls `send` with a completion, and waits for that.
  template <typename Result, typename Send>
  static Result Await(Send send) {
    const auto result = std::make_shared<std::promise<Result>>();
    send([result](const Result& value) { result->set_value(value); });
    return result->get_future().get();
  }
  Response<int64_t> Renew(const Peers::Urls& urls) {
    return Await<Response<int64_t>>(
        [&](auto done) { client_.RenewLease(urls, LeaseId(7), kTimeout, done); });
  }
  static bool HasPendingConnection(RawListener& listener) {
    RawConnection marker(listener.address());
    marker.Send("!");
    return listener.Accept()->Read(1) != "!";
  }

  RawListener unsorted_[2];
  std::vector<RawListener*> listeners_ = {&unsorted_[0], &unsorted_[1]};  // In the order of urls_.
  Peers::Urls urls_;
  TestMember one_{1};
  TestMember two_{2};
  std::string preferred_;
  PeerClient client_{{.dial_timeout = std::chrono::seconds(1), .order = this}};
};

TEST_F(UrlChoiceTest, RequestsStartAtTheUrlOfTheStreams) {
  TestMember stranger(3);
  const Peers::Urls urls = {stranger.url(), two_.url()};
  two_.handler.versions.server = "3.7.99";
  two_.handler.space.size_bytes = 4242;
  Transport& transport = *one_.transport;
  two_.transport->AddPeer(one_.id, {kRefusingUrl});
  transport.AddPeer(two_.id, urls);
  one_.AwaitActive(two_);

  const auto renew = [&](auto done) { transport.RenewLease(urls, LeaseId(7), kTimeout, done); };
  EXPECT_EQ(Await<Response<int64_t>>(renew).value, 60);
  ASSERT_OK_AND_ASSIGN(const Versions versions, transport.QueryVersions(urls, kTimeout));
  EXPECT_EQ(versions.server, "3.7.99");
  const auto fetch = [&](auto done) { transport.Fetch(urls, Topic::kSpace, kTimeout, done); };
  EXPECT_EQ(ParseSpace(Await<StatusOr<std::string>>(fetch)).value.size_bytes, 4242);
}

// The peers are updated after each snapshot from the leader.
TEST_F(UrlChoiceTest, AnUpdateKeepsTheUrlThatWorks) {
  one_.transport->AddPeer(two_.id, urls_);
  one_.transport->Prefer(urls_[1]);
  one_.transport->UpdatePeer(two_.id, urls_);
  EXPECT_EQ(one_.transport->InDialOrder(urls_).front(), urls_[1]);
}

TEST_F(UrlChoiceTest, AFailedProbeMovesAllSenders) {
  Timing timing = LongTimeouts();
  timing.probe_interval = std::chrono::milliseconds(5);
  TestMember prober(3, timing);
  prober.transport->AddPeer(two_.id, urls_);
  std::vector<std::unique_ptr<RawConnection>> held;
  do {
    held.push_back(listeners_[0]->Accept());
  } while (!held.back()->ReadUntil("\r\n\r\n").starts_with("GET /raft/probing "));
  held.pop_back();
  const auto next_probe = listeners_[1]->Accept();
  EXPECT_EQ(prober.transport->InDialOrder(urls_).front(), urls_[1]);
}

TEST_F(UrlChoiceTest, ASilentStreamIsDialedAgainAtTheNextUrl) {
  std::atomic<bool> stopping = false;
  std::thread acceptor([&] {
    std::vector<std::unique_ptr<RawConnection>> streams;
    while (!stopping) {
      streams.push_back(listeners_[0]->Accept());
      streams.back()->Send("HTTP/1.1 200 OK\r\nX-Server-Version: 3.7.1\r\n\r\n");
    }
  });
  Timing timing = LongTimeouts();
  timing.io_timeout = std::chrono::milliseconds(300);
  TestMember reader(3, timing);
  reader.transport->AddPeer(two_.id, urls_);
  EXPECT_TRUE(listeners_[1]->Accept()->ReadUntil("\r\n\r\n").starts_with("GET /raft/stream/"));
  stopping = true;
  const RawConnection wake(listeners_[0]->address());
  acceptor.join();
}

TEST_F(UrlChoiceTest, ARenewalLeavesASilentUrlAndRecordsTheNext) {
  EXPECT_EQ(Renew({urls_[0], two_.url()}).value, 60);
  EXPECT_EQ(preferred_, two_.url());
}

// The other URL may drop packets, and the caller must not wait for it.
TEST_F(UrlChoiceTest, ARefusalOfTheMemberIsNotRepeatedAtItsOtherUrl) {
  one_.handler.renewed.error = Error::kNotPrimaryLessor;
  EXPECT_EQ(Renew({one_.url(), two_.url()}).error, Error::kNotPrimaryLessor);

  const auto space = Await<StatusOr<std::string>>([&](auto done) {
    client_.Fetch({urls_[0], kRefusingUrl}, Topic::kSpace, kTestCluster, kTimeout, done);
    const auto etcd = listeners_[0]->Accept();
    etcd->ReadUntil("\r\n\r\n");
    etcd->Send("HTTP/1.1 404 Not Found\r\nContent-Length: 0\r\n\r\n");
  });
  EXPECT_CODE(kUnimplemented, space);
}

TEST_F(UrlChoiceTest, APromotionThatMayHaveArrivedIsNotSentAgain) {
  const auto response = Await<Response<std::vector<MemberInfo>>>([&](auto done) {
    client_.PromoteMember({kRefusingUrl, urls_[0], two_.url()}, MemberId(5), "", kTimeout, done);
    listeners_[0]->Accept()->ReadUntil("\r\n\r\n");
  });
  EXPECT_EQ(response.error, Error::kNoLeader);
  EXPECT_EQ(two_.handler.promote_id, MemberId(0));
}

TEST_F(UrlChoiceTest, AProposalThatNeverLeftIsPostedToTheNextUrl) {
  one_.transport->AddRemote(two_.id, {kRefusingUrl, two_.url()});
  one_.Send(raft::MessageType::kProp, two_, 1, "payload");
  while (two_.handler.message_count() + one_.handler.unreachable_count(two_.id) == 0) {
    std::this_thread::yield();
  }
  EXPECT_EQ(two_.handler.message_count(), 1u);
}

TEST_F(UrlChoiceTest, AProposalThatMayHaveArrivedIsNotPostedAgain) {
  one_.transport->AddRemote(two_.id, urls_);
  one_.Send(raft::MessageType::kProp, two_, 1, "payload");
  listeners_[0]->Accept()->ReadUntil("payload");
  one_.handler.AwaitUnreachable(two_.id);
  EXPECT_FALSE(HasPendingConnection(*listeners_[1]));
}

TEST_F(UrlChoiceTest, AnUploadThatCannotConnectUsesTheNextUrl) {
  const PeerContext context(LongTimeouts(), {});
  SendRate rate(0);
  ASSERT_OK_AND_ASSIGN(const auto urls, http::ParseEndpointUrls({kRefusingUrl, two_.url()}));
  HttpUpload upload(&context, &rate, two_.id, std::make_shared<UrlPicker>(urls));
  ASSERT_OK_AND_ASSIGN(const http::Reply reply, upload.Get("/version"));
  EXPECT_EQ(reply.status, http::kOk);
}

}  // namespace
}  // namespace kvorum::server::peer
