#include "server/health/peer_url_check.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/server/cluster_harness.h"

namespace kvorum::server {
namespace {

// The test decides the result of each dial, and their order.
class OutdatedPeerUrlsTest : public ::testing::Test, public PeerSource {
 public:
  peer::LinkState LinkTo(MemberId) const override { return {}; }
  void Fetch(const Urls&, peer::Topic, Duration, Fetched) override { ADD_FAILURE(); }
  void DialSelf(const std::string& url, const std::function<void(Status)>& done) override {
    dials_[url] = done;
  }

 protected:
  void Find(const Urls& recorded, const Urls& advertised, bool is_explicit = true) {
    config_.initial_advertise_peer_urls = advertised;
    config_.has_explicit_peer_urls = is_explicit;
    results_.clear();
    FindOutdatedPeerUrls(*this, config_, recorded,
                         [this](const std::string& evidence) { results_.push_back(evidence); });
  }
  void Finish(const std::string& url, const Status& result) {
    auto dial = dials_.extract(url);
    ASSERT_FALSE(dial.empty()) << url << " was not dialed";
    dial.mapped()(result);
  }
  void ExpectNoEvidence() {
    EXPECT_THAT(results_, ::testing::ElementsAre(""));
    EXPECT_TRUE(dials_.empty());
  }

  const Status timeout_ = absl::DeadlineExceededError("request timed out");
  Config config_;
  std::map<std::string, std::function<void(Status)>> dials_;
  std::vector<std::string> results_;
};

TEST_F(OutdatedPeerUrlsTest, NothingIsSentUnlessAnExplicitUrlIsUnrecorded) {
  Find({"b", "a"}, {"a", "b"});
  ExpectNoEvidence();
  Find({"a", "b"}, {"b"});
  ExpectNoEvidence();
  Find({"old"}, {"default"}, /*is_explicit=*/false);
  ExpectNoEvidence();
  Find({}, {"new"});
  ExpectNoEvidence();
  Find(Urls(1000, "old"), {"new"});
  ExpectNoEvidence();
}

TEST_F(OutdatedPeerUrlsTest, ALoopbackUrlOutdatesOnlyAnotherLoopbackUrl) {
  Find({"http://m1.test:2380"}, {"http://localhost:2380"});
  ExpectNoEvidence();
  Find({"http://127.0.0.1:2380"}, {"http://localhost:2390"});
  Finish("http://127.0.0.1:2380", timeout_);
  Finish("http://localhost:2390", absl::OkStatus());
  EXPECT_THAT(results_, ::testing::ElementsAre(::testing::HasSubstr("It responds at")));
}

TEST_F(OutdatedPeerUrlsTest, AllRecordedUrlsMustFailAndOneAdvertisedUrlMustWork) {
  Find({"old1", "old2"}, {"new1", "new2", "new3"});
  Finish("old1", absl::NotFoundError("another process responds"));
  Finish("old2", timeout_);
  Finish("new1", timeout_);
  EXPECT_TRUE(results_.empty());
  Finish("new2", absl::OkStatus());
  Finish("new3", absl::OkStatus());
  EXPECT_THAT(results_,
              ::testing::ElementsAre(::testing::HasSubstr("not at old1 or old2: request timed")));
}

TEST_F(OutdatedPeerUrlsTest, OneWorkingRecordedUrlEndsTheCheckAtOnce) {
  Find({"old1", "old2"}, {"new"});
  Finish("old2", absl::OkStatus());
  EXPECT_EQ(results_.size(), 1u);
  Finish("old1", timeout_);
  ExpectNoEvidence();
}

TEST_F(OutdatedPeerUrlsTest, AMemberThatCannotDialItselfHasNoEvidence) {
  const Status rejected = absl::UnavailableError("remote error: tls: bad certificate");
  for (const Status& result : {timeout_, rejected}) {
    Find({"old"}, {"new"});
    Finish("old", timeout_);
    Finish("new", result);
    ExpectNoEvidence();
  }
  Find({"old"}, {"new"});
  Finish("old", rejected);
  ExpectNoEvidence();
}

// A single-member cluster that has restarted at another address.
class PeerUrlCheckTest : public ::testing::Test, public ClusterHarness {
 protected:
  using Kind = MemberChange::Kind;
  static constexpr char kNewUrl[] = "http://10.0.1.1:2380";

  PeerUrlCheckTest() : ClusterHarness(1) {
    OpenAndWaitReady();
    config().has_explicit_peer_urls = true;
    MoveTo(kNewUrl);
  }
  Config& config() { return nodes[0]->config; }
  void MoveTo(const std::string& url) {
    Stop(0);
    config().initial_advertise_peer_urls = {url};
    OpenAndWaitReady();
  }
  bool IsRaised() { return at(0).conditions().HasAny(ConditionType::kPeerUrlOutdated); }
  Error Record(const std::string& url) {
    return Change(0, {.kind = Kind::kUpdate, .id = IdOf(0), .peer_urls = {url}});
  }
  static MemberChange Second(Kind kind) {
    return {.kind = kind, .id = MemberId(7), .peer_urls = {UrlOf(1)}};
  }
};

TEST_F(PeerUrlCheckTest, AVoterIsRefusedUntilTheUrlIsUpdated) {
  EXPECT_TRUE(IsRaised());
  EXPECT_EQ(Change(0, Second(Kind::kAdd)), Error::kMemberUrlOutdated);
  EXPECT_EQ(Record(kNewUrl), Error::kOk);
  EXPECT_FALSE(IsRaised());
  EXPECT_EQ(Change(0, Second(Kind::kAdd)), Error::kOk);
}

TEST_F(PeerUrlCheckTest, ALearnerIsAddedButNotPromoted) {
  EXPECT_EQ(Change(0, Second(Kind::kAddLearner)), Error::kOk);
  EXPECT_EQ(Change(0, Second(Kind::kPromote)), Error::kMemberUrlOutdated);
  EXPECT_EQ(Record(kNewUrl), Error::kOk);
  EXPECT_EQ(Change(0, Second(Kind::kPromote)), Error::kLearnerNotReady);
}

TEST_F(PeerUrlCheckTest, WithoutTheStrictCheckItIsOnlyReported) {
  config().strict_reconfig_check = false;
  MoveTo(kNewUrl);
  EXPECT_EQ(Change(0, Second(Kind::kAdd)), Error::kOk);
  EXPECT_TRUE(IsRaised());
}

TEST_F(PeerUrlCheckTest, TheConditionFollowsTheNetwork) {
  network.aliases[UrlOf(0)] = kNewUrl;
  StepFor(PeerUrlCheck::kInterval);
  EXPECT_FALSE(IsRaised());
  network.aliases.clear();
  StepFor(PeerUrlCheck::kInterval);
  EXPECT_TRUE(IsRaised());
}

TEST_F(PeerUrlCheckTest, AnAdditionWaitsForANewCheck) {
  network.aliases[UrlOf(0)] = kNewUrl;
  StepFor(PeerUrlCheck::kInterval);
  network.aliases.clear();
  ASSERT_FALSE(IsRaised());
  EXPECT_EQ(Change(0, Second(Kind::kAdd)), Error::kMemberUrlOutdated);
}

TEST_F(PeerUrlCheckTest, AnUpdateDuringTheCheckCounts) {
  TestCall add;
  TestCall update;
  at(0).ChangeMember(Second(Kind::kAdd), TimePoint::max(), &add);
  at(0).ChangeMember({.kind = Kind::kUpdate, .id = IdOf(0), .peer_urls = {kNewUrl}},
                     TimePoint::max(), &update);
  while (at(0).Step()) {  // The network delivers nothing meanwhile.
  }
  ASSERT_TRUE(update.done() && !add.done());
  ASSERT_TRUE(StepUntil([&] { return add.done(); }));
  EXPECT_EQ(add.error, Error::kOk);
  EXPECT_FALSE(IsRaised());
}

TEST_F(PeerUrlCheckTest, NoVoterIsAddedAfterTheDeadline) {
  network.aliases[UrlOf(0)] = kNewUrl;
  TestCall add;
  at(0).ChangeMember(Second(Kind::kAdd), clock.Now() + std::chrono::seconds(1), &add);
  clock.Advance(std::chrono::seconds(2));
  StepFor(std::chrono::seconds(1));
  EXPECT_EQ(add.error, Error::kTimeout);
  EXPECT_EQ(at(0).Members().size(), 1u);
}

}  // namespace
}  // namespace kvorum::server
