// Requests that etcd applies differently, on each way into the Raft log of a cluster.

#include "server/apply/etcd_differences.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

#include "base/strings.h"
#include "tests/server/apply/applier_fixture.h"
#include "tests/server/cluster_harness.h"
#include "tests/testing/captured_log.h"

namespace kvorum::server {
namespace {

using ::testing::HasSubstr;

constexpr char kReversedTxn[] =
    "txn { success { request_put { key: '/b/x' value: '1' } } "
    "success { request_range { key: '/b/x' range_end: '/' } } }";
constexpr char kDifferenceReport[] = "applied an entry that etcd applies differently";

std::string GrantText(const std::string& role, const std::string& permission) {
  return StrCat("auth_role_grant_permission { name: '", role, "' perm { ", permission, " } }");
}

std::string HashChangeText(const std::string& user, const std::string& hash) {
  return StrCat("auth_user_change_password { name: '", user, "' hashedPassword: '", hash, "' }");
}

// User u may use /a/ and /b/, and the role "wide" has 12 permissions.
std::vector<std::string> EtcdDifferencesSetup() {
  std::vector<std::string> requests = {
      "auth_user_add { name: 'root' }",
      "auth_user_grant_role { user: 'root' role: 'root' }",
      "auth_user_add { name: 'u' }",
      "auth_user_add { name: 'certified' options { no_password: true } }",
      "auth_role_add { name: 'r' }",
      "auth_user_grant_role { user: 'u' role: 'r' }",
      GrantText("r", "permType: READWRITE key: '/a/' range_end: '/a0'"),
      GrantText("r", "permType: READWRITE key: '/b/' range_end: '/b0'"),
      "auth_role_add { name: 'wide' }",
      GrantText("wide", "permType: READWRITE key: '/app' range_end: '/apq'")};
  for (int i = 10; i < 21; ++i) requests.push_back(GrantText("wide", StrCat("key: '/k", i, "'")));
  requests.push_back("auth_enable { }");
  return requests;
}

std::string SignedText(const AuthStore& auth, const std::string& user, const std::string& text) {
  return StrCat("header { ID: 1 username: '", user, "' auth_revision: ", auth.revision(), " } ",
                text);
}

class EtcdDifferencesTest : public ApplierTest {
 protected:
  void SetUp() override {
    ApplierTest::SetUp();
    for (const std::string& text : EtcdDifferencesSetup())
      ASSERT_EQ(ErrorOf(text), Error::kOk) << text;
  }
  EtcdDifference Find(const std::string& user, const std::string& text) {
    return FindEtcdDifference(Request(SignedText(auth_, user, text)), auth_, lessor_);
  }
  // Applies a request as an entry from another member and returns the server log.
  std::string LogOfEntry(const std::string& user, const std::string& text, Error expected) {
    return LogOf([&] { EXPECT_EQ(ErrorOf(SignedText(auth_, user, text)), expected); });
  }
};

TEST_F(EtcdDifferencesTest, ReadsOfReversedRangesGetEtcdsResult) {
  const AuthInfo user{.username = "u", .revision = auth_.revision()};
  EXPECT_EQ(auth_.MayRead(user, "/b/x", "/"), Error::kPermissionDenied);
  EXPECT_EQ(auth_.MayRead(user, "/a/x", "/"), Error::kOk);
  EXPECT_EQ(auth_.MayRead(user, "/b/x", "/b/x"), Error::kOk);
}

TEST_F(EtcdDifferencesTest, ReversedRangesAreFoundAndNormalizedAnywhereInATxn) {
  const std::string range = " { key: '/b/x' range_end: '/' }";
  for (const std::string& part : {"compare" + range, "success { request_range" + range + " }",
                                  "failure { request_delete_range" + range + " }",
                                  "failure { request_txn { compare" + range + " } }"}) {
    const std::string txn = "txn { " + part + " }";
    EXPECT_EQ(Find("u", txn), EtcdDifference::kReversedRange) << part;
    EXPECT_EQ(Find("root", txn), EtcdDifference::kNone) << part;
    EXPECT_EQ(Find("u", "txn { compare { key: '/c' } " + part + " }"), EtcdDifference::kNone)
        << part;
    auto request = Request(SignedText(auth_, "u", txn));
    EXPECT_TRUE(Normalize(&request));
    EXPECT_THAT(request.ShortDebugString(), HasSubstr(R"(key: "/b/x" range_end: "/b/x")"));
    EXPECT_EQ(FindEtcdDifference(request, auth_, lessor_), EtcdDifference::kNone) << part;
  }
}

TEST_F(EtcdDifferencesTest, OnlyGrantsThatEtcdReordersDiverge) {
  EXPECT_EQ(Find("root", GrantText("wide", "key: '/app'")), EtcdDifference::kPermissionOrder);
  EXPECT_EQ(Find("root", GrantText("r", "key: '/a/'")), EtcdDifference::kNone);
  for (const char* harmless : {"key: '/app' range_end: '/apq'", "key: '/b'",
                               "key: '/k20' range_end: '/l'", "key: '/app' range_end: '/'"}) {
    EXPECT_EQ(Find("root", GrantText("wide", harmless)), EtcdDifference::kNone) << harmless;
  }
}

TEST_F(EtcdDifferencesTest, UnknownFieldsOfAPermissionAreDropped) {
  const auto plain = Request(GrantText("r", "key: '/c'"));
  auto request = plain;
  ASSERT_TRUE(request.mutable_auth_role_grant_permission()->mutable_perm()->MergeFromString(
      "\xf8\x07\x01"));
  EXPECT_EQ(FindEtcdDifference(request, auth_, lessor_), EtcdDifference::kUnknownPermissionFields);
  EXPECT_TRUE(Normalize(&request));
  EXPECT_EQ(request.SerializeAsString(), plain.SerializeAsString());
}

TEST_F(EtcdDifferencesTest, PasswordHashesAreAcceptedAsInGo) {
  const auto result = [this](const std::string& user, const std::string& hash) {
    auto request = Request(SignedText(auth_, "root", HashChangeText(user, hash)));
    Normalize(&request);
    return applier_->Apply(request, {.kind = RequestKind::kAuthChange}).error;
  };
  for (const char* hash : {"eA==", "eB==", "e\\nA=\\r\\n=\\n"}) {
    EXPECT_EQ(Find("root", HashChangeText("u", hash)), EtcdDifference::kNone) << hash;
    EXPECT_EQ(result("u", hash), Error::kOk) << hash;
    EXPECT_EQ(auth_.FindUser("u")->password(), "x") << hash;
  }
  for (const char* hash : {"eA", "eHg", "eA..", "e A==", "eA== "}) {
    EXPECT_EQ(Find("root", HashChangeText("u", hash)), EtcdDifference::kPasswordEncoding) << hash;
    EXPECT_EQ(result("u", hash), Error::kNoPasswordUser) << hash;
    EXPECT_EQ(result("certified", hash), Error::kOk) << hash;
    EXPECT_EQ(result("absent", hash), Error::kUserNotFound) << hash;
  }
}

TEST_F(EtcdDifferencesTest, NamesAreLimitedToTheKeySizeOfBbolt) {
  for (const std::string kind : {"auth_user_add", "auth_role_add"}) {
    const std::string add = kind + " { name: '" + std::string(32768, 'n');
    EXPECT_EQ(Find("root", add + "' }"), EtcdDifference::kNone);
    EXPECT_EQ(Find("root", add + "n' }"), EtcdDifference::kNameTooLong);
  }
}

// An earlier release may have acknowledged these entries.
TEST_F(EtcdDifferencesTest, EntriesKeepTheirReleasedResultAndAreReported) {
  const std::string name(32769, 'n');
  EXPECT_THAT(LogOfEntry("u", kReversedTxn, Error::kOk), HasSubstr(kDifferenceReport));
  EXPECT_EQ(Value("/b/x"), "/b/x=1");
  for (const std::string& change : {GrantText("wide", "key: '/app'"), HashChangeText("u", "eA"),
                                    "auth_user_add { name: '" + name + "' }"}) {
    EXPECT_THAT(LogOfEntry("u", change, Error::kPermissionDenied), testing::IsEmpty());
    EXPECT_THAT(LogOfEntry("root", change, Error::kOk), HasSubstr(kDifferenceReport));
  }
  LogOfEntry("root", GrantText("wide", "key: '/app' range_end: '/apq'"), Error::kOk);
  EXPECT_EQ(auth_.FindRole("wide")->keypermission_size(), 13);
  LogOfEntry("root", "auth_user_delete { name: '" + name + "' }", Error::kOk);
}

class EtcdDifferencesClusterTest : public ::testing::Test {
 protected:
  void SetUp() override {
    cluster_.OpenAndWaitReady();
    ASSERT_TRUE(cluster_.StepUntil([this] { return cluster_.leader() != kNobody; }));
    leader_ = cluster_.leader();
    for (const std::string& text : EtcdDifferencesSetup())
      ASSERT_EQ(Propose(text), Error::kOk) << text;
  }
  Error Propose(const std::string& text) {
    TestCall call;
    cluster_.at(leader_).Propose(std::make_unique<etcdserverpb::InternalRaftRequest>(Request(text)),
                                 TimePoint::max(), &call);
    EXPECT_TRUE(cluster_.StepUntil([&] { return call.done(); }));
    return call.error;
  }
  // Delivers a proposal to the leader as an etcd follower would, and returns the server log.
  std::string Forward(const std::string& user, const std::string& text) {
    raft::Message message{.type = raft::MessageType::kProp,
                          .to = cluster_.IdOf(leader_),
                          .from = cluster_.IdOf((leader_ + 1) % 3)};
    const std::string data = Request(SignedText(auth(), user, text)).SerializeAsString();
    message.entries.push_back({.type = EntryType::kNormal, .data = SharedBytes(data)});
    return LogOf([&] {
      cluster_.network.Inject(message);
      cluster_.StepFor(std::chrono::milliseconds(200));
    });
  }
  const AuthStore& auth() { return cluster_.at(leader_).auth(); }

  ClusterHarness cluster_{3};
  size_t leader_ = 0;
};

TEST_F(EtcdDifferencesClusterTest, ATxnThatEtcdDeniesIsNotProposed) {
  EXPECT_EQ(Propose(SignedText(auth(), "u", kReversedTxn)), Error::kPermissionDenied);
  EXPECT_EQ(cluster_.Get(leader_, "/b/x"), std::nullopt);
}

TEST_F(EtcdDifferencesClusterTest, TheLeaderNormalizesOrDropsForwardedProposals) {
  EXPECT_THAT(Forward("u", kReversedTxn), testing::Not(HasSubstr(kDifferenceReport)));
  EXPECT_EQ(cluster_.Get(leader_, "/b/x"), "1");
  const uint64_t revision = auth().revision();
  Forward("root", HashChangeText("u", "eA"));
  for (const std::string& dropped : {GrantText("wide", "key: '/app'"),
                                     "auth_role_add { name: '" + std::string(32769, 'n') + "' }"}) {
    EXPECT_THAT(Forward("root", dropped), HasSubstr("dropped a forwarded proposal"));
  }
  EXPECT_EQ(auth().revision(), revision);
  Forward("root", GrantText("wide", "key: '/b'"));
  EXPECT_EQ(auth().revision(), revision + 1);
}

TEST_F(EtcdDifferencesClusterTest, InvalidPeerUrlsAreNotProposed) {
  for (const std::vector<std::string>& urls : {std::vector<std::string>{}, {"no URL"}}) {
    const MemberChange update{
        .kind = MemberChange::Kind::kUpdate, .id = cluster_.IdOf(0), .peer_urls = urls};
    EXPECT_EQ(cluster_.Change(leader_, update), Error::kMemberBadUrls);
  }
}

}  // namespace
}  // namespace kvorum::server
