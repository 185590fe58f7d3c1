// Tests users and roles in a cluster, for each way that they can enter the Raft log, and
// downgrades.

#include <gmock/gmock.h>
#include <google/protobuf/text_format.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

#include "base/check.h"
#include "server/auth/forwarded_credential.h"
#include "tests/server/cluster_harness.h"
#include "wal/wal.h"

namespace kvorum::server {
namespace {

std::string Entry(const std::string& text) {
  etcdserverpb::InternalRaftRequest request;
  CHECK(google::protobuf::TextFormat::ParseFromString("header { ID: 1 } " + text, &request))
      << text;
  return request.SerializeAsString();
}

class AuthenticationTest : public ::testing::Test {
 protected:
  AuthenticationTest() {
    cluster_.Configure([](Config* config) {
      config->snapshot_count = 50;
      config->snapshot_catchup_entries = 10;
      config->client_tls.client_cert_auth = true;
    });
    cluster_.OpenAndWaitReady();
    FindLeader();
  }

  void FindLeader() {
    ASSERT_TRUE(cluster_.StepUntil([this] { return cluster_.leader() != kNobody; }));
    leader_ = cluster_.leader();
    late_ = (leader_ + 1) % 3;
  }
  void PutMany(const std::string& value) {
    for (int i = 0; i < 200; ++i) {
      ASSERT_EQ(cluster_.Put(leader_, "k" + std::to_string(i % 50), value), Error::kOk);
    }
  }
  // Appends requests to every member's WAL while all are stopped, as if an etcd leader had done so.
  void CommitAsEtcd(const std::vector<std::string>& requests) {
    cluster_.StepFor(std::chrono::seconds(1));
    for (size_t i = 0; i < 3; ++i) cluster_.Stop(i);
    for (size_t i = 0; i < 3; ++i) {
      ASSERT_OK_AND_ASSIGN(auto opened, OpenLog(i));
      const LogEntry& last = opened.replay.entries.back();
      std::vector<LogEntry> entries;
      for (const std::string& request : requests) {
        entries.push_back({.term = last.term,
                           .index = last.index + entries.size() + 1,
                           .data = SharedBytes(request)});
      }
      HardState state = opened.replay.hard_state;
      state.commit = entries.back().index;
      ASSERT_OK(opened.wal->Save(state, entries));
      ASSERT_OK(opened.wal->Close());
    }
    cluster_.OpenAndWaitReady();
    FindLeader();
  }
  StatusOr<wal::Wal::OpenResult> OpenLog(size_t i) {
    Env& env = cluster_.nodes[i]->env;
    ASSIGN_OR_RETURN(const auto snapshots, wal::ValidSnapshotEntries(env, "/data/member/wal"));
    return wal::Wal::Open(env, "/data/member/wal", wal::FurthestSnapshot(snapshots));
  }
  void EnableAuthentication() {
    CommitAsEtcd({Entry("auth_user_add { name: 'root' }"),
                  Entry("auth_user_grant_role { user: 'root' role: 'root' }"),
                  Entry("auth_enable { }")});
  }
  // Applies a request as root at the leader, and returns the completed call.
  std::unique_ptr<TestCall> ProposeAsRoot(const std::string& text) {
    auto request = std::make_unique<etcdserverpb::InternalRaftRequest>();
    CHECK(request->ParseFromString(Entry(text)));
    request->mutable_header()->set_username("root");
    request->mutable_header()->set_auth_revision(cluster_.at(leader_).auth().revision());
    auto call = std::make_unique<TestCall>();
    cluster_.at(leader_).Propose(std::move(request), TimePoint::max(), call.get());
    EXPECT_TRUE(cluster_.StepUntil([&] { return call->done(); }));
    EXPECT_EQ(call->error, Error::kOk) << text;
    return call;
  }
  std::string LogIn(const std::string& user) {
    return ProposeAsRoot("authenticate { name: '" + user + "' simple_token: 'abcdefghijklmnop' }")
        ->As<etcdserverpb::AuthenticateResponse>()
        .token();
  }
  Error CheckToken(size_t member, const std::string& token) {
    AuthInfo user;
    return cluster_.at(member).auth().FindToken(token, &user);
  }
  // Applies `changes` while `late_` is partitioned, and then lets it catch up from a snapshot.
  void InstallSnapshotWith(const std::vector<std::string>& changes) {
    cluster_.StepFor(std::chrono::seconds(1));
    cluster_.network.Cut(cluster_.IdOf(late_));
    for (const std::string& change : changes) ProposeAsRoot(change);
    for (int i = 0; i < 200; ++i) ProposeAsRoot("put { key: 'k' }");
    const auto old_store = cluster_.at(late_).state().store().Get();
    const Revision revision = cluster_.at(leader_).revision();
    cluster_.network.Heal(cluster_.IdOf(late_));
    ASSERT_TRUE(cluster_.StepUntil([&] { return cluster_.at(late_).revision() == revision; }));
    ASSERT_NE(cluster_.at(late_).state().store().Get(), old_store);
  }
  bool AllAre(bool enabled) {
    for (size_t i = 0; i < 3; ++i) {
      if (cluster_.at(i).auth().enabled() != enabled) return false;
    }
    return true;
  }
  // Returns a proposal as an etcd member would forward it.
  raft::Message Proposal(const std::vector<std::string>& requests) {
    raft::Message message{.type = raft::MessageType::kProp,
                          .to = cluster_.IdOf(leader_),
                          .from = cluster_.IdOf(late_)};
    for (const std::string& request : requests) {
      message.entries.push_back({.type = EntryType::kNormal, .data = SharedBytes(request)});
    }
    return message;
  }

  ClusterHarness cluster_{3};
  size_t leader_ = 0;
  size_t late_ = 0;
};

TEST_F(AuthenticationTest, PersistsAcrossRestartsUntilRootDisablesIt) {
  EnableAuthentication();
  ASSERT_TRUE(AllAre(true));
  // A write without a user.
  EXPECT_EQ(cluster_.Put(leader_, "a", "1"), Error::kUserEmpty);
  cluster_.Crash(late_);
  ASSERT_OK(cluster_.Open(late_));
  ASSERT_TRUE(cluster_.StepUntil([this] { return cluster_.AllReady(); }));
  ASSERT_TRUE(AllAre(true));
  cluster_.network.Inject(Proposal({Entry("auth_disable { }")}));  // The entry has no user.
  cluster_.StepFor(std::chrono::seconds(1));
  ASSERT_TRUE(AllAre(true));
  etcdserverpb::InternalRaftRequest disable;
  disable.mutable_header()->set_id(2);
  disable.mutable_header()->set_username("root");
  disable.mutable_auth_disable();
  cluster_.network.Inject(Proposal({disable.SerializeAsString()}));
  ASSERT_TRUE(cluster_.StepUntil([this] { return AllAre(false); }));
  EXPECT_EQ(cluster_.Put(leader_, "a", "1"), Error::kOk);
  EXPECT_EQ(cluster_.Get(late_, "a"), "1");
}

// The revocation is also a write, so it must carry a user.
TEST_F(AuthenticationTest, LeasesWithKeysExpireUnderAKvorumLeader) {
  TestCall granted;
  auto grant = std::make_unique<etcdserverpb::InternalRaftRequest>();
  grant->mutable_lease_grant()->set_id(5);
  grant->mutable_lease_grant()->set_ttl(20);
  cluster_.at(leader_).Propose(std::move(grant), TimePoint::max(), &granted);
  ASSERT_TRUE(cluster_.StepUntil([&] { return granted.done(); }));
  TestCall put;
  cluster_.at(leader_).Propose(std::make_unique<etcdserverpb::InternalRaftRequest>(
                                   MemberHarness::PutRequest("leased", "1", 5)),
                               TimePoint::max(), &put);
  ASSERT_TRUE(cluster_.StepUntil([&] { return put.done(); }));
  EnableAuthentication();
  EXPECT_EQ(cluster_.Get(late_, "leased"), "1");
  EXPECT_TRUE(cluster_.StepUntil([this] { return cluster_.Get(late_, "leased") == std::nullopt; }));
}

TEST_F(AuthenticationTest, IsEnabledByAReceivedSnapshot) {
  PutMany("before");
  cluster_.Crash(late_);
  // Enables auth without a Raft entry, as a database imported from etcd would.
  cluster_.at(leader_).state().store().Get()->backend().batch().Put(mvcc::Bucket::kAuth,
                                                                    mvcc::kAuthEnabledKey, "\x01");
  PutMany("after");
  for (int start = 0; start < 2; ++start) {
    ASSERT_OK(cluster_.Open(late_));
    ASSERT_TRUE(cluster_.StepUntil([this] { return cluster_.AllReady(); }));
    EXPECT_TRUE(cluster_.at(late_).auth().enabled());
    if (start == 0) cluster_.Crash(late_);
  }
  EXPECT_EQ(cluster_.Put(leader_, "goes", "on"), Error::kOk);
}

TEST_F(AuthenticationTest, LeaderDropsProposalsOfUnknownKinds) {
  const std::string unknown = "\xa2\x06\x02\x08\x01\xf2\x3f\x01x";  // a header, and field 1022
  const Index before = cluster_.at(leader_).status().raft_index;
  cluster_.network.Inject(Proposal({unknown}));
  cluster_.StepFor(std::chrono::seconds(1));
  EXPECT_EQ(cluster_.at(leader_).status().raft_index, before);
  // A valid entry in the same proposal is still applied.
  cluster_.network.Inject(Proposal({unknown, Entry("put { key: 'beside' value: '1' }")}));
  ASSERT_TRUE(cluster_.StepUntil([this] { return cluster_.Get(late_, "beside") == "1"; }));
}

// Every member accepts the token, whichever member handled the login.
TEST_F(AuthenticationTest, TokenIsValidOnEveryMember) {
  EnableAuthentication();
  const std::string prefix = cluster_.at(late_).auth().tokens().NewPrefix();
  TestCall login;
  auto request = std::make_unique<etcdserverpb::InternalRaftRequest>();
  request->mutable_authenticate()->set_name("root");
  request->mutable_authenticate()->set_simple_token(prefix);
  cluster_.at(late_).Propose(std::move(request), TimePoint::max(), &login);
  ASSERT_TRUE(cluster_.StepUntil([&] { return login.done(); }));
  ASSERT_EQ(login.error, Error::kOk);
  const std::string token = login.As<etcdserverpb::AuthenticateResponse>().token();
  EXPECT_TRUE(token.starts_with(prefix + "."));
  for (size_t i = 0; i < 3; ++i) {
    AuthInfo user;
    EXPECT_TRUE(cluster_.StepUntil(
        [&] { return cluster_.at(i).auth().FindToken("Bearer " + token, &user) == Error::kOk; }));
    EXPECT_EQ(user.username, "root");
  }
}

TEST_F(AuthenticationTest, ATokenSurvivesASnapshotIfThePasswordIsUnchanged) {
  EnableAuthentication();
  for (const std::string name : {"kept", "changed", "deleted"}) {
    ProposeAsRoot("auth_user_add { name: '" + name + "' hashedPassword: 'b2xk' }");
  }
  const std::string kept = LogIn("kept");
  const std::string changed = LogIn("changed");
  const std::string deleted = LogIn("deleted");
  InstallSnapshotWith({"auth_user_change_password { name: 'changed' hashedPassword: 'bmV3' }",
                       "auth_user_delete { name: 'deleted' }"});
  EXPECT_EQ(CheckToken(late_, kept), Error::kOk);
  EXPECT_EQ(CheckToken(late_, changed), Error::kInvalidAuthToken);
  EXPECT_EQ(CheckToken(late_, deleted), Error::kInvalidAuthToken);
}

TEST_F(AuthenticationTest, ASnapshotWithAuthenticationDisabledRevokesAllTokens) {
  EnableAuthentication();
  const std::string token = LogIn("root");
  InstallSnapshotWith({"auth_disable { }"});
  EXPECT_EQ(CheckToken(late_, token), Error::kInvalidAuthToken);
}

TEST_F(AuthenticationTest, LoginsFromBeforeAStartCreateNoTokens) {
  EnableAuthentication();
  const std::string replayed = LogIn("root");
  cluster_.StepFor(std::chrono::seconds(1));
  cluster_.Crash(late_);
  const std::string missed = LogIn("root");
  ASSERT_OK(cluster_.Open(late_));
  ASSERT_TRUE(cluster_.StepUntil([this] { return cluster_.AllReady(); }));
  EXPECT_EQ(CheckToken(late_, replayed), Error::kInvalidAuthToken);
  EXPECT_EQ(CheckToken(late_, missed), Error::kInvalidAuthToken);
  const std::string fresh = LogIn("root");
  EXPECT_TRUE(cluster_.StepUntil([&] { return CheckToken(late_, fresh) == Error::kOk; }));
}

TEST_F(AuthenticationTest, TheLeaderAuthorizesAForwardedCertificateUser) {
  EnableAuthentication();
  ProposeAsRoot("auth_user_add { name: 'guest' }");
  const auto promote = [this](const std::string& credential) {
    return cluster_.Change(
        late_,
        {.kind = MemberChange::Kind::kPromote, .id = cluster_.IdOf(late_), .token = credential});
  };
  EXPECT_EQ(promote(ForwardCertificateUser("root")), Error::kMemberNotLearner);
  EXPECT_EQ(promote(ForwardCertificateUser("guest")), Error::kPermissionDenied);
  EXPECT_EQ(promote(ForwardCertificateUser("")), Error::kUserEmpty);
  EXPECT_EQ(promote(ForwardToken(ForwardCertificateUser("root"))), Error::kUserEmpty);
}

TEST_F(AuthenticationTest, ADowngradeLowersTheVersionUntilItIsCancelled) {
  const auto all_at = [this](const std::string& version) {
    for (size_t i = 0; i < 3; ++i) {
      if (cluster_.at(i).cluster_version() != version) return false;
    }
    return true;
  };
  ASSERT_TRUE(cluster_.StepUntil([&] { return all_at("3.7.0"); }));
  cluster_.network.Inject(Proposal({Entry("downgrade_info_set { enabled: true ver: '3.6.0' }")}));
  ASSERT_TRUE(cluster_.StepUntil([&] { return all_at("3.6.0"); }));
  EXPECT_EQ(cluster_.at(late_).status().downgrade_target, "3.6.0");
  EXPECT_EQ(cluster_.Put(leader_, "a", "1"), Error::kOk);
  cluster_.StepFor(3 * VersionMonitor::kInterval);
  EXPECT_TRUE(all_at("3.6.0"));
  cluster_.network.Inject(Proposal({Entry("downgrade_info_set { }")}));
  EXPECT_TRUE(cluster_.StepUntil([&] { return all_at("3.7.0"); }));
}

}  // namespace
}  // namespace kvorum::server
