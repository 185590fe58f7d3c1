// Tests the join port of the real transport, over loopback.

#include "features/join/protocol/join_port.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>

#include "base/threads/notification.h"
#include "features/join/protocol/transport_port.h"
#include "tests/server/peer/cluster.h"
#include "tests/testing/expect_ok.h"

namespace kvorum::join {
namespace {

class JoinPortTest : public testing::Test {
 protected:
  JoinPortTest() {
    port_.ServeJoins({.on_request =
                          [this](const std::string& request, const JoinPort::Done& respond) {
                            last_request_bytes_ = request.size();
                            respond(request.empty()
                                        ? StatusOr<std::string>(absl::InvalidArgumentError("empty"))
                                        : "re: " + request);
                          },
                      .on_raft_request =
                          [this](const std::vector<std::string>& urls) {
                            if (urls == std::vector{member_.url()}) dialed_.Notify();
                          }});
  }

  std::string url() const { return "http://" + waiting_.addresses()[0]; }
  StatusOr<std::string> Send(const std::string& to, const std::string& request) {
    StatusOr<std::string> result;
    Notification done;
    sending_port_.SendJoinRequest(to, "", request, std::chrono::minutes(2), [&](auto response) {
      result = std::move(response);
      done.Notify();
    });
    done.Wait();
    return result;
  }

  server::peer::FakeHandler handler_;
  Notification dialed_;
  std::atomic<size_t> last_request_bytes_ = 0;
  server::peer::TestMember member_{1};
  server::peer::Transport waiting_{{.timing = server::peer::LongTimeouts()},
                                   http::Port::Bind({"http://127.0.0.1:0"}).value()};
  TransportPort port_{&waiting_};
  server::peer::Transport sender_{{.timing = server::peer::LongTimeouts()},
                                  http::Port::Bind({"http://127.0.0.1:0"}).value()};
  TransportPort sending_port_{&sender_};
};

TEST_F(JoinPortTest, ServesBeforeAndAfterTheMemberStarts) {
  EXPECT_EQ(Send(url(), "a").value_or(""), "re: a");
  const auto members = [this] {
    return member_.transport->QueryMembers({url()}, std::chrono::minutes(2),
                                           server::Peers::Silence::kExpected);
  };
  EXPECT_THAT(members().status().ToString(), testing::HasSubstr("503"));
  ASSERT_OK(waiting_.Open(MemberId(2), server::peer::kTestCluster));
  waiting_.Start(&handler_);
  EXPECT_EQ(Send(url(), "b").value_or(""), "re: b");
  EXPECT_THAT(members().status().ToString(), testing::Not(testing::HasSubstr("503")));
}

TEST_F(JoinPortTest, ReportsAMemberThatDialsItAndNeverLooksActive) {
  member_.transport->AddPeer(MemberId(2), {url()});
  dialed_.Wait();
  EXPECT_FALSE(member_.transport->ActiveSince(MemberId(2)));
}

TEST_F(JoinPortTest, DialsTheGivenAddressOfAName) {
  const std::string named = "http://group.invalid" + url().substr(url().rfind(':'));
  const auto send_to = [&](const char* address) {
    Status result;
    Notification done;
    sending_port_.SendJoinRequest(named, address, "a", std::chrono::minutes(2), [&](auto response) {
      result = response.status();
      done.Notify();
    });
    done.Wait();
    return result;
  };
  EXPECT_OK(send_to("127.0.0.1"));
  EXPECT_CODE(kUnavailable, send_to("127.0.0.2"));  // The first connection is not reused.
}

TEST_F(JoinPortTest, AMemberWithoutTheFlagServesNoJoinRequests) {
  EXPECT_CODE(kUnimplemented, Send(member_.url(), "a"));
}

TEST_F(JoinPortTest, LimitsRequestsAndResponses) {
  EXPECT_THAT(Send(url(), "").status().ToString(), testing::HasSubstr("400"));
  EXPECT_OK(Send(url(), std::string(kMaxJoinMessageBytes - 4, 'x')));
  EXPECT_FALSE(Send(url(), std::string(kMaxJoinMessageBytes, 'x')).ok());
  EXPECT_FALSE(Send(url(), std::string(kMaxJoinMessageBytes + 1, 'x')).ok());
  EXPECT_EQ(last_request_bytes_.load(), kMaxJoinMessageBytes);
}

}  // namespace
}  // namespace kvorum::join
