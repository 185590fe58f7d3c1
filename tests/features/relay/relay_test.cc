// Tests Sender and Receiver together, by passing their messages by hand.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <deque>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "features/relay/member_environment.h"
#include "features/relay/receiver.h"
#include "features/relay/sender.h"

namespace kvorum::relay {
namespace {

using grpc::StatusCode;
using http::Reply;
using http::Request;
using std::chrono::seconds;
using ::testing::HasSubstr;
using ::testing::Not;

// Records the operations of one member of the cluster of members 1, 2 and 3.
class FakeEnvironment final : public Environment {
 public:
  template <typename Input, typename Callback>
  struct Record {
    Input input;
    Callback done;
    std::weak_ptr<void> handle;
  };

  explicit FakeEnvironment(uint64_t id) : id(id) {}

  ClusterId cluster() const override { return cluster_id; }
  MemberId self() const override { return id; }
  std::optional<std::vector<std::string>> PeerUrls(MemberId member) override {
    const auto found = urls.find(member.value());
    return found == urls.end() ? std::nullopt : std::optional(found->second);
  }
  void Prefer(MemberId, const std::string& url) override { preferred = url; }
  bool auth_enabled() const override { return has_auth; }
  bool IsVerified(const Request&, const std::string&) const override { return verified; }
  Duration fetch_timeout() const override { return seconds(5); }

  Handle After(Duration delay, std::function<void()> work) override {
    return Add(&timers, delay, std::move(work));
  }
  Handle Send(const PeerRequest& request, std::function<void(StatusOr<Reply>)> done) override {
    return Add(&sent, request, std::move(done));
  }
  Handle Serve(const Forwarded& forwarded, MemberId by,
               std::function<void(Outcome)> done) override {
    relayed_by = by;
    return Add(&served, forwarded, std::move(done));
  }

  // Runs the running timers that have this delay.
  void Expire(Duration delay) {
    for (size_t i = 0, count = timers.size(); i < count; ++i) {
      if (timers[i].input == delay && !timers[i].handle.expired()) timers[i].done();
    }
  }
  Request LastRequest() const { return {.headers = sent.back().input.headers}; }

  ClusterId cluster_id{7};
  MemberId id;
  std::map<uint64_t, std::vector<std::string>> urls = {
      {1, {"http://one"}}, {2, {"http://two"}}, {3, {"http://three"}}};
  bool has_auth = true;
  bool verified = false;
  std::string preferred;
  MemberId relayed_by;
  std::deque<Record<Duration, std::function<void()>>> timers;
  std::deque<Record<PeerRequest, std::function<void(StatusOr<Reply>)>>> sent;
  std::deque<Record<Forwarded, std::function<void(Outcome)>>> served;

 private:
  template <typename Records, typename Input, typename Callback>
  static Handle Add(Records* records, const Input& input, Callback done) {
    Handle handle = std::make_shared<int>();
    records->push_back({input, std::move(done), handle});
    return handle;
  }
};

// Member 1 relays to member 2.
class RelayTest : public ::testing::Test {
 protected:
  static constexpr Duration kTimeout = seconds(70);

  void Ask(const Caller& caller = {}, uint64_t member = 2) {
    Forwarded forwarded = {.caller = caller, .timeout = kTimeout};
    forwarded.request.set_member_id(member);
    forwarded.request.mutable_audit_search()->set_key(key_);
    outcome_.reset();
    sender_.Send(++id_, forwarded, [this](Outcome outcome) { outcome_ = std::move(outcome); });
  }
  void Announce(const Request& request) {
    reply_.reset();
    announcements_.push_back(request);
    receiver_.Serve(++id_, &announcements_.back(),
                    [this](Reply reply) { reply_ = std::move(reply); });
  }
  void Fetch() { two_.sent.back().done(sender_.ServeFetch(two_.LastRequest())); }
  void AskAndFetch(const Caller& caller = {}) {
    Ask(caller);
    Announce(one_.LastRequest());
    Fetch();
  }
  void ReturnReply() { one_.sent.back().done(reply_.value()); }
  void ExpectError(StatusCode code, const std::string& text) {
    ASSERT_TRUE(outcome_.has_value());
    EXPECT_EQ(outcome_->status.error_code(), code);
    EXPECT_THAT(outcome_->status.error_message(), HasSubstr(text));
  }
  static Request Forged(uint64_t from, uint64_t to, const std::string& ticket) {
    return {.headers = EncodeEnvelope({ClusterId(7), MemberId(from), MemberId(to), ticket})};
  }

  const std::string guess_ = std::string(kTicketBytes, 'x');
  std::string key_ = "/key";
  FakeEnvironment one_{1};
  FakeEnvironment two_{2};
  std::deque<Request> announcements_;
  Sender sender_{&one_};
  Receiver receiver_{&two_};
  uint64_t id_ = 0;
  std::optional<Outcome> outcome_;
  std::optional<Reply> reply_;
};

TEST_F(RelayTest, TheMemberServesTheRequestWithTheCallersToken) {
  AskAndFetch({.address = "10.0.0.9:5", .token = "to\r\nken"});
  EXPECT_EQ(one_.sent.back().input.url, "http://two");
  EXPECT_EQ(two_.sent.back().input.url, "http://one");
  const Forwarded& served = two_.served.at(0).input;
  EXPECT_EQ(served.request.audit_search().key(), "/key");
  EXPECT_EQ(served.caller.address, "10.0.0.9:5");
  EXPECT_EQ(served.caller.token, "to\r\nken");
  EXPECT_EQ(served.timeout, kTimeout);
  EXPECT_EQ(two_.relayed_by, MemberId(1));
  two_.served[0].done({.response = "records"});
  ReturnReply();
  EXPECT_TRUE(outcome_.value().status.ok());
  EXPECT_EQ(outcome_->response, "records");
}

TEST_F(RelayTest, TheMembersErrorIsUnchanged) {
  AskAndFetch();
  two_.served.at(0).done({.status = {StatusCode::PERMISSION_DENIED, "etcdserver: denied"}});
  ReturnReply();
  ExpectError(StatusCode::PERMISSION_DENIED, "");
  EXPECT_EQ(outcome_->status.error_message(), "etcdserver: denied");
}

TEST_F(RelayTest, AForgedAnnouncementIsNotServed) {
  Ask({.token = "secret"});
  Announce(Forged(1, 2, guess_));
  Fetch();
  EXPECT_EQ(reply_.value().status, 502);
  EXPECT_TRUE(two_.served.empty());

  Announce(Forged(9, 2, guess_));
  EXPECT_EQ(reply_.value().status, 412);
  Announce(Forged(1, 2, "short"));
  EXPECT_EQ(reply_.value().status, 400);
  EXPECT_EQ(two_.sent.size(), 1u);
}

TEST_F(RelayTest, OnlyTheTicketFetchesARequestAndOnlyOnce) {
  Ask({.token = "secret"});
  const std::string ticket = DecodeEnvelope(one_.LastRequest()).value().ticket;
  EXPECT_EQ(sender_.ServeFetch(Forged(2, 1, guess_)).status, 403);
  EXPECT_EQ(sender_.ServeFetch(Forged(3, 1, ticket)).status, 403);
  EXPECT_EQ(sender_.ServeFetch(Forged(2, 1, ticket)).status, 200);
  EXPECT_EQ(sender_.ServeFetch(Forged(2, 1, ticket)).status, 403);
  EXPECT_EQ(sender_.ServeFetch(Forged(2, 1, "")).status, 400);
}

TEST_F(RelayTest, AnotherClusterOrMemberAtTheUrlGetsNoCredentials) {
  for (const bool same_cluster : {false, true}) {
    two_.cluster_id = ClusterId(same_cluster ? 7 : 8);
    two_.id = MemberId(same_cluster ? 3 : 2);
    Ask({.token = "secret", .certificate_name = "root"});
    EXPECT_EQ(one_.LastRequest().headers.size(), EncodeEnvelope({}).size());
    Announce(one_.LastRequest());
    ReturnReply();
    ExpectError(StatusCode::UNAVAILABLE, same_cluster ? "another member" : "of this cluster");
    EXPECT_TRUE(two_.sent.empty());
  }
}

TEST_F(RelayTest, AnOutcomeWithoutAFetchIsRejected) {
  Ask();
  one_.sent.back().done(EncodeOutcome({.response = "invented"}));
  ExpectError(StatusCode::UNAVAILABLE, "unexpected response");
}

TEST_F(RelayTest, ACertificateUserCountsOnlyFromAVerifiedPeer) {
  const Caller root = {.certificate_name = "root", .is_certificate_user = true};
  AskAndFetch(root);
  ReturnReply();
  ExpectError(StatusCode::FAILED_PRECONDITION, "mTLS");
  EXPECT_TRUE(two_.served.empty());

  two_.has_auth = false;
  AskAndFetch(root);
  EXPECT_FALSE(two_.served.at(0).input.caller.is_certificate_user);
  EXPECT_EQ(two_.served.at(0).input.caller.certificate_name, "");

  two_.has_auth = two_.verified = true;
  AskAndFetch(root);
  EXPECT_TRUE(two_.served.at(1).input.caller.is_certificate_user);
  EXPECT_EQ(two_.served.at(1).input.caller.certificate_name, "root");
}

TEST(IsMutuallyVerifiedTest, RequiresVerifiedCertificatesInBothDirections) {
  const tls::Options mutual = {.trusted_ca_file = "ca.pem"};
  EXPECT_TRUE(IsMutuallyVerified(mutual, {.secure = true}, "https://one"));
  EXPECT_FALSE(IsMutuallyVerified(mutual, {.secure = false}, "https://one"));
  EXPECT_FALSE(IsMutuallyVerified(mutual, {.secure = true}, "http://one"));
  EXPECT_FALSE(IsMutuallyVerified({}, {.secure = true}, "https://one"));
  EXPECT_FALSE(IsMutuallyVerified({.client_cert_auth = true, .skip_server_verification = true},
                                  {.secure = true}, "https://one"));
}

TEST_F(RelayTest, OnlyAServerOfThisClusterCountsAsAnEarlierRelease) {
  for (const char* const cluster : {"7", "8"}) {
    Ask();
    one_.sent.back().done(Reply{.status = 404});
    EXPECT_EQ(one_.sent.back().input.path, "/members");
    one_.sent.back().done(Reply{.headers = {{"X-Etcd-Cluster-Id", cluster}}});
    ExpectError(*cluster == '7' ? StatusCode::UNIMPLEMENTED : StatusCode::UNAVAILABLE, "member 2");
  }
}

TEST_F(RelayTest, EachUrlIsTriedWithItsOwnTicket) {
  one_.urls[2] = {"http://silent", "http://two"};
  two_.urls[1] = {"http://refusing", "http://one"};
  Ask();
  const std::string first = DecodeEnvelope(one_.LastRequest()).value().ticket;
  one_.Expire(one_.fetch_timeout());
  EXPECT_TRUE(one_.sent.at(0).handle.expired());
  EXPECT_EQ(sender_.ServeFetch(Forged(2, 1, first)).status, 403);
  Announce(one_.LastRequest());
  two_.sent.back().done(absl::UnavailableError("connection refused"));
  Fetch();
  EXPECT_EQ(two_.served.size(), 1u);
  EXPECT_EQ(one_.preferred, "http://two");
  EXPECT_EQ(two_.preferred, "http://one");
}

TEST_F(RelayTest, AFetchedRequestRunsUntilItsOwnTimeout) {
  AskAndFetch();
  one_.Expire(one_.fetch_timeout());
  two_.Expire(two_.fetch_timeout());
  EXPECT_FALSE(outcome_ || reply_);
  one_.Expire(kTimeout);
  ExpectError(StatusCode::UNAVAILABLE, "in time");
  EXPECT_TRUE(one_.sent.at(0).handle.expired());
  two_.Expire(kTimeout);
  EXPECT_TRUE(two_.served.at(0).handle.expired());
}

TEST_F(RelayTest, AnErrorMasksThePasswordOfAPeerUrl) {
  one_.urls[2] = {"http://user:secret@two"};
  Ask();
  one_.sent.back().done(absl::UnavailableError("connection refused"));
  ExpectError(StatusCode::UNAVAILABLE, "connection refused");
  EXPECT_THAT(outcome_->status.error_message(), Not(HasSubstr("secret")));
}

TEST_F(RelayTest, ASilentMemberDoesNotUseUpTheOthersRequests) {
  for (size_t i = 0; i < Sender::kMaxRequestsPerMember; ++i) Ask();
  Ask();
  ExpectError(StatusCode::RESOURCE_EXHAUSTED, "too many");
  Ask({}, 3);
  EXPECT_FALSE(outcome_);
  sender_.Cancel(1, grpc::Status::CANCELLED);
  Ask();
  EXPECT_FALSE(outcome_);
}

TEST_F(RelayTest, BothSidesLimitTheirRequests) {
  for (uint64_t member = 10; member <= 10 + Sender::kMaxRequests; ++member) {
    one_.urls[member] = {"http://many"};
    Ask({}, member);
  }
  ExpectError(StatusCode::RESOURCE_EXHAUSTED, "too many");
  for (size_t i = 0; i <= Receiver::kMaxRequests; ++i) Announce(Forged(1, 2, guess_));
  EXPECT_EQ(reply_.value().status, 429);
  EXPECT_EQ(two_.sent.size(), Receiver::kMaxRequests);
}

TEST_F(RelayTest, SizesAreLimited) {
  AskAndFetch();
  two_.served.at(0).done({.response = std::string(kMaxResponseBytes + 1, 'r')});
  ReturnReply();
  ExpectError(StatusCode::RESOURCE_EXHAUSTED, "lower limit");
  Ask({.token = std::string(kMaxCallerBytes + 1, 't')});
  ExpectError(StatusCode::INVALID_ARGUMENT, "too large");
  key_.resize(kMaxRequestBytes);
  Ask();
  ExpectError(StatusCode::INVALID_ARGUMENT, "too large");
}

TEST_F(RelayTest, OwnAndUnknownMembersNeedNoNetwork) {
  Ask({}, 9);
  ExpectError(StatusCode::NOT_FOUND, "kvorum: relay: member 9");
  Ask({.certificate_name = "root", .is_certificate_user = true}, 1);
  EXPECT_TRUE(one_.served.at(0).input.caller.is_certificate_user);
  EXPECT_TRUE(one_.sent.empty());
}

}  // namespace
}  // namespace kvorum::relay
