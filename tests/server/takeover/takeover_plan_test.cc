#include "server/takeover/takeover_plan.h"

#include <gmock/gmock.h>
#include <google/protobuf/text_format.h>
#include <google/protobuf/unknown_field_set.h>
#include <gtest/gtest.h>

#include "base/strings.h"
#include "mvcc/key_value_view.h"
#include "server/auth/password.h"
#include "server/bootstrap/start_plan.h"
#include "tests/mvcc/boltfile/bolt_image.h"
#include "tests/server/member_harness.h"
#include "wal/snap/snap_db.h"

namespace kvorum::server {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

// Builds the directory of a killed etcd. Its WAL adds member 1, which publishes its attributes and
// the cluster version. The bbolt file lists a member that never existed.
class OlderEtcdDirectory {
 public:
  explicit OlderEtcdDirectory(const std::string& version) {
    buckets = {{"auth", {{"authRevision", Number(1)}}},
               {"cluster", {{"clusterVersion", version}}},
               {"key", {}},
               {"members", {{"9", EncodeMemberJson(Member(9))}}},
               {"meta", {}}};
    Change(raftpb::ConfChangeAddNode, 1);
    V2("PUT", "/0/members/1/attributes", R"({"name":"m1","clientURLs":["http://c1"]})");
    V2("PUT", "/0/version", version);
  }

  static MemberInfo Member(uint64_t id) {
    return {.id = MemberId(id), .peer_urls = {StrCat("http://m", id, ":2380")}};
  }
  template <typename Message>
  static Message Parse(const std::string& text) {
    Message message;
    EXPECT_TRUE(google::protobuf::TextFormat::ParseFromString(text, &message)) << text;
    return message;
  }

  void Change(raftpb::ConfChangeType type, uint64_t id, const std::string& context = "") {
    raftpb::ConfChange change;
    change.set_type(type);
    change.set_node_id(id);
    change.set_context(context.empty() ? EncodeMemberJson(Member(id)) : context);
    Add(EntryType::kConfChange, change.SerializeAsString());
  }
  void Promote(uint64_t id) {
    Change(raftpb::ConfChangeAddNode, id, EncodePromoteContext(MemberId(id)));
  }
  void V2(const std::string& method, const std::string& path, const std::string& value = "") {
    google::protobuf::UnknownFieldSet fields;
    fields.AddVarint(1, entries_.size() + 1);
    fields.AddLengthDelimited(2, method);
    fields.AddLengthDelimited(3, path);
    fields.AddLengthDelimited(4, value);
    std::string data;
    EXPECT_TRUE(fields.SerializeToString(&data));
    Add(EntryType::kNormal, std::move(data));
  }
  void Request(const std::string& text, const std::string& user = "") {
    auto request = Parse<etcdserverpb::InternalRaftRequest>(text);
    request.mutable_header()->set_id(entries_.size() + 1);
    request.mutable_header()->set_username(user);
    request.mutable_header()->set_auth_revision(user.empty() ? 0 : 1);
    Add(EntryType::kNormal, request.SerializeAsString());
  }
  // Sets the consistent index to the last entry so far.
  void Applied() { buckets["meta"]["consistent_index"] = Number(entries_.size()); }

  // Enables authentication. The user "app" may read and write "rw", and only write "w". Lease 5
  // holds the key "rw", and lease 6 the key "other".
  void EnableAuth() {
    buckets["auth"]["authEnabled"] = "\1";
    buckets["authUsers"]["root"] =
        Parse<authpb::User>("name: 'root' roles: 'root'").SerializeAsString();
    buckets["authUsers"]["app"] =
        Parse<authpb::User>("name: 'app' roles: 'app'").SerializeAsString();
    buckets["authRoles"]["app"] = Parse<authpb::Role>(
                                      "name: 'app' keyPermission { permType: READWRITE key: 'rw' } "
                                      "keyPermission { permType: WRITE key: 'w' }")
                                      .SerializeAsString();
    Store("rw", Revision(2), LeaseId(5));
    Store("other", Revision(3), LeaseId(6));
  }

  // The last `uncommitted` entries are not known to be committed.
  void Write(MemberHarness& member, uint64_t uncommitted = 0) const {
    const DataPaths paths = DataPaths::Of(member.config);
    ASSERT_OK(member.env.CreateDirs(paths.snap));
    ASSERT_OK(member.env.WriteFile(paths.etcd_database(), *mvcc::boltfile::WriteImage(buckets)));
    auto log = wal::Wal::Create(member.env, paths.wal, {MemberId(1), ClusterId(77)});
    ASSERT_OK(log);
    const Index commit(entries_.size() - uncommitted);
    ASSERT_OK((*log)->Save({.term = Term(2), .vote = MemberId(1), .commit = commit}, entries_));
    ASSERT_OK((*log)->Close());
    member.env.SyncEverything();
  }
  TakeoverPlan Plan(uint64_t uncommitted = 0) const {
    MemberHarness member;
    Write(member, uncommitted);
    return PlanTakeover(member.env, DataPaths::Of(member.config), {}).value();
  }

  mvcc::boltfile::Buckets buckets;

 private:
  static std::string Number(uint64_t number) {
    std::string bytes;
    AppendBigEndian64(&bytes, number);
    return bytes;
  }
  void Add(EntryType type, std::string data) {
    entries_.push_back({.type = type,
                        .term = Term(2),
                        .index = Index(entries_.size() + 1),
                        .data = SharedBytes(std::move(data))});
  }
  void Store(std::string_view key, Revision revision, LeaseId lease) {
    const mvcc::KeyValueView kv{.key = key,
                                .create_revision = revision,
                                .mod_revision = revision,
                                .version = 1,
                                .value = "1",
                                .lease = lease};
    buckets["key"][mvcc::EncodeRowKey({revision})] = kv.Encode();
  }

  std::vector<LogEntry> entries_;
};

TEST(TakeoverPlanTest, MembersAreReplayedUpToTheConsistentIndex) {
  OlderEtcdDirectory etcd("3.5.0");
  etcd.Change(raftpb::ConfChangeAddLearnerNode, 2);
  etcd.Change(raftpb::ConfChangeAddLearnerNode, 3);  // etcd rejects a second learner.
  etcd.Promote(2);
  etcd.Change(raftpb::ConfChangeAddNode, 4);
  etcd.Change(raftpb::ConfChangeRemoveNode, 4);
  etcd.Applied();
  etcd.Change(raftpb::ConfChangeAddNode, 5);
  const TakeoverPlan plan = etcd.Plan();
  EXPECT_THAT(plan.obstacles, IsEmpty());
  ASSERT_TRUE(plan.members);
  EXPECT_THAT(plan.members->conf_state().voters(), ElementsAre(1, 2));
  EXPECT_THAT(plan.members->conf_state().learners(), IsEmpty());
  EXPECT_THAT(plan.members->removed, ElementsAre(MemberId(4)));
  EXPECT_EQ(plan.members->members.at(MemberId(1)).name, "m1");
  EXPECT_THAT(plan.peers, ElementsAre(etcd.Member(2), etcd.Member(5)));
}

TEST(TakeoverPlanTest, MaxLearnersDoesNotAdmitALearnerThatEtcdRejected) {
  OlderEtcdDirectory etcd("3.5.0");
  const auto plan = [&etcd] {
    MemberHarness member;
    etcd.Write(member);
    return PlanTakeover(member.env, DataPaths::Of(member.config), {.max_learners = 2}).value();
  };
  etcd.Change(raftpb::ConfChangeAddLearnerNode, 2);
  etcd.Applied();
  etcd.Change(raftpb::ConfChangeAddLearnerNode, 3);
  EXPECT_THAT(plan().obstacles, ElementsAre(HasSubstr("permits only one learner")));
  etcd.Applied();
  const TakeoverPlan applied = plan();
  EXPECT_THAT(applied.obstacles, IsEmpty());
  ASSERT_TRUE(applied.members);
  EXPECT_THAT(applied.members->conf_state().learners(), ElementsAre(2));

  // kvorum has admitted the second learner while it held the cluster at version 3.5.
  etcd.buckets["meta"]["confState"] = R"({"voters":[1],"learners":[2,3],"auto_leave":false})";
  const TakeoverPlan returned = plan();
  ASSERT_TRUE(returned.members);
  EXPECT_THAT(returned.members->conf_state().learners(), ElementsAre(2, 3));
}

TEST(TakeoverPlanTest, PromotionOfAnUpdatedLearnerIsAmbiguous) {
  OlderEtcdDirectory etcd("3.5.0");
  etcd.Change(raftpb::ConfChangeAddLearnerNode, 2);
  etcd.Change(raftpb::ConfChangeUpdateNode, 2);
  etcd.Applied();
  EXPECT_THAT(etcd.Plan().obstacles, IsEmpty());
  EXPECT_THAT(etcd.Plan().members->conf_state().learners(), ElementsAre(2));
  etcd.Promote(2);
  etcd.Applied();
  EXPECT_THAT(etcd.Plan().obstacles, ElementsAre(HasSubstr("WAL entry 6 differently")));
}

TEST(TakeoverPlanTest, V2DataInTheWalIsRefusedUntilItsDeletionIsCommitted) {
  OlderEtcdDirectory etcd("3.4.0");
  etcd.V2("PUT", "/1/service/leader", "a");
  etcd.V2("PUT", "/2/users/root", "{}");
  etcd.Applied();
  MemberHarness member;
  etcd.Write(member);
  const Status refused = member.Open();
  EXPECT_CODE(kFailedPrecondition, refused);
  EXPECT_THAT(std::string(refused.message()), HasSubstr("1 v2 key, 1 v2 user and 0 v2 roles"));
  EXPECT_THAT(member.env.List("/data/member").value(), ElementsAre("snap", "wal"));

  etcd.V2("DELETE", "/1/service/leader");
  etcd.V2("DELETE", "/2/users/root");
  EXPECT_THAT(etcd.Plan(/*uncommitted=*/1).obstacles, ElementsAre(HasSubstr("0 v2 keys, 1 v2")));
  EXPECT_THAT(etcd.Plan().obstacles, IsEmpty());
}

TEST(TakeoverPlanTest, AWriteIsAmbiguousAfterAlarmsOfBothTypes) {
  const auto obstacles = [](const std::string& version) {
    OlderEtcdDirectory etcd(version);
    const auto stored =
        OlderEtcdDirectory::Parse<etcdserverpb::AlarmMember>("memberID: 1 alarm: CORRUPT");
    etcd.buckets["alarm"][stored.SerializeAsString()] = "";
    etcd.Applied();
    etcd.Request("alarm { action: ACTIVATE alarm: NOSPACE }");
    etcd.Request("delete_range { key: 'a' }");
    return etcd.Plan().obstacles;
  };
  EXPECT_THAT(obstacles("3.5.0"), ElementsAre(HasSubstr("stops enforcing an alarm")));
  EXPECT_THAT(obstacles("3.6.0"), IsEmpty());
}

TEST(TakeoverPlanTest, UnappliedEntriesMustHaveTheSameResultInAllReleases) {
  const auto txn = [](const std::string& op) { return "txn { success { " + op + " } }"; };
  const std::string blind_put = txn("request_put { key: 'w' prev_kv: true }");
  const std::string leased_put = txn("request_put { key: 'rw' lease: 5 }");
  const std::string alarm = "alarm { action: ACTIVATE alarm: NOSPACE }";
  const std::string disarm = "alarm { action: DEACTIVATE alarm: NOSPACE }";
  struct Case {
    std::string before;  // Sent by root.
    std::string request;
    std::string refused_at;  // The minor versions.
  };
  const Case cases[] = {
      {"", blind_put, "456"},
      {"", txn("request_put { key: 'rw' prev_kv: true }"), ""},
      {"", txn("request_put { key: 'other' prev_kv: true }"), ""},  // Every release denies it.
      {"", txn("request_txn { success { request_put { key: 'other' } } }"), "456"},
      {"", leased_put, ""},
      {"", txn("request_put { key: 'rw' lease: 6 }"), "456"},
      {"put { key: 'other' lease: 5 }", leased_put, "456"},
      {"auth_role_revoke_permission { role: 'app' key: 'x' }", leased_put, "456"},
      {"", txn("request_put { key: 'w' } } success { request_range { key: 'w' }"), "456"},
      {"", txn("request_put { key: 'w' } } success { request_range { key: 'rw' }"), ""},
      {"", txn("request_put { key: 'w' } } success { request_range { key: 'rw' revision: 9 }"),
       "456"},
      {"", "auth_role_grant_permission { name: 'app' perm { key: 'b' range_end: 'a' } }", "45"},
      {alarm, "delete_range { key: 'other' }", "45"},
      {alarm, txn("request_txn { success { request_put { key: 'rw' } } }"), "4567"},
      {alarm, txn("request_put { key: 'rw' }"), "45"},
      {"put { key: 'a' }", disarm, "4"},
      {"put { key: 'a' lease: 8 }", "lease_grant { ID: 8 TTL: 60 }", "4"},
      {"put { key: 'a' lease: 5 }", "lease_grant { ID: 8 TTL: 60 }", ""},
  };
  for (const Case& c : cases) {
    for (const char minor : {'4', '5', '6', '7'}) {
      SCOPED_TRACE(StrCat("3.", std::string(1, minor), ": ", c.before, " ", c.request));
      OlderEtcdDirectory etcd(std::string("3.") + minor + ".0");
      etcd.EnableAuth();
      etcd.Applied();
      if (!c.before.empty()) etcd.Request(c.before, "root");
      etcd.Request(c.request, "app");
      const size_t expected = c.refused_at.find(minor) == std::string::npos ? 0 : 1;
      EXPECT_EQ(etcd.Plan(/*uncommitted=*/1).obstacles.size(), expected);
      etcd.Applied();
      EXPECT_THAT(etcd.Plan().obstacles, IsEmpty());
    }
  }
}

TEST(TakeoverPlanTest, RunningPeersMustBeAbleToShareTheCluster) {
  OlderEtcdDirectory etcd("3.5.0");
  etcd.Change(raftpb::ConfChangeAddNode, 2);
  etcd.EnableAuth();
  etcd.Applied();
  const auto obstacles_beside = [&](const StatusOr<std::string>& version) {
    TakeoverPlan plan = etcd.Plan();
    CheckRunningPeers([&](const std::vector<std::string>&, Duration) { return version; }, &plan);
    return plan.obstacles;
  };
  EXPECT_THAT(obstacles_beside("3.4.23"), ElementsAre(HasSubstr("Stop all members")));
  EXPECT_THAT(obstacles_beside("3.5.16"), ElementsAre(HasSubstr("\"app\" may write keys")));
  EXPECT_THAT(obstacles_beside("3.8.0"), ElementsAre(HasSubstr("newer than")));
  EXPECT_THAT(obstacles_beside("3.5.30"), IsEmpty());
  EXPECT_THAT(obstacles_beside(absl::UnavailableError("stopped")), IsEmpty());
}

TEST(TakeoverPlanTest, ASnapshotThatEtcdHasNotInstalledIsRefused) {
  OlderEtcdDirectory etcd("3.5.0");
  etcd.Applied();
  MemberHarness member;
  etcd.Write(member);
  const DataPaths paths = DataPaths::Of(member.config);
  ASSERT_OK(member.env.WriteFile(JoinPath(paths.snap, wal::snap::SnapDbName(Index(3))), ""));
  EXPECT_OK(PlanStart(InspectDirectory(member.env, paths)).refusal);
  ASSERT_OK(member.env.WriteFile(JoinPath(paths.snap, wal::snap::SnapDbName(Index(16))), ""));
  EXPECT_THAT(std::string(member.Open().message()), HasSubstr("has not installed it"));
}

// etcd 3.4 saves no consistent index until a key or a user is written.
TEST(TakeoverPlanTest, Etcd34KeepsUnappliedKeysAndPasswords) {
  for (const bool has_index : {false, true}) {
    OlderEtcdDirectory etcd("3.4.0");
    if (has_index) etcd.Applied();
    etcd.Request("auth_user_add { name: 'a' password: 'first' }");
    etcd.Request("auth_user_add { name: 'b' password: 'first' }");
    etcd.Request("auth_user_change_password { name: 'b' password: 'second' }");
    etcd.Request("put { key: 'k' value: 'v' }");
    MemberHarness member;
    etcd.Write(member, /*uncommitted=*/2);
    member.OpenAndWaitReady();
    EXPECT_EQ(member.Value("k"), "v");
    EXPECT_TRUE(IsPassword("first", member.server->auth().FindUser("a")->password()));
    EXPECT_TRUE(IsPassword("second", member.server->auth().FindUser("b")->password()));
    EXPECT_EQ(member.server->member_count(), 1u);
    EXPECT_TRUE(member.StepUntil([&] { return member.server->cluster_version() == "3.7.0"; }));
  }
}

TEST(TakeoverPlanTest, AfterAnyCrashTheRaftLogBeginsAtTheConsistentIndexOfEtcd34) {
  OlderEtcdDirectory etcd("3.4.0");
  etcd.Applied();
  etcd.Request("put { key: 'k' value: 'v' }");
  bool completed = false;
  for (int64_t calls = 1; !completed; calls += 7) {
    SCOPED_TRACE(StrCat("after ", calls, " calls"));
    ASSERT_LT(calls, 3000);
    MemberHarness member;
    etcd.Write(member);
    member.env.FailFromNthCall(FaultEnv::Op::kAny, calls, absl::InternalError("power cut"));
    completed = Bootstrap(member.config, member.env, member.clock).ok();
    member.env.Crash({.seed = static_cast<uint64_t>(calls)});
    ASSERT_OK_AND_ASSIGN(const Recovered recovered,
                         Bootstrap(member.config, member.env, member.clock));
    ASSERT_EQ(recovered.storage->FirstIndex(), Index(4));
    ASSERT_EQ(recovered.storage->LastIndex(), Index(4));
    ASSERT_THAT(recovered.membership->conf_state().voters(), ElementsAre(1));
  }
}

}  // namespace
}  // namespace kvorum::server
