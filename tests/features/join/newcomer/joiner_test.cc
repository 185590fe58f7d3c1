#include "features/join/newcomer/joiner.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <map>

#include "base/crc32c.h"
#include "base/files/durable_dirs.h"
#include "base/sha256.h"
#include "features/join/newcomer/restored_member.h"
#include "features/join/protocol/members.h"
#include "server/bootstrap/bootstrap.h"
#include "server/bootstrap/start_plan.h"
#include "tests/features/join/newcomer/fake_backup.h"
#include "tests/features/join/newcomer/joiner_fixture.h"
#include "tests/testing/captured_log.h"
#include "tests/testing/expect_ok.h"
#include "tests/testing/fault_env.h"
#include "tests/testing/manual_clock.h"
#include "wal/inspect.h"

namespace kvorum::join {
namespace {

using testing::HasSubstr;
using testing::StartsWith;

// A disk on which one directory is a mount point.
class EnvWithMount : public FaultEnv {
 public:
  EnvWithMount(const Clock& clock, std::string mount) : FaultEnv(clock), mount_(std::move(mount)) {}

  Status Rename(const std::string& from, const std::string& to) override {
    if (from == mount_) return absl::InternalError(std::strerror(EBUSY));
    if (from.starts_with(mount_ + "/") != to.starts_with(mount_ + "/")) {
      return absl::InternalError(std::strerror(EXDEV));
    }
    return FaultEnv::Rename(from, to);
  }

 private:
  const std::string mount_;
};

// ---- Founding ----

TEST_F(JoinerTest, FoundsAClusterWithAFreshIdOnceAllMembersAreUp) {
  std::set<ClusterId> ids;
  for (const uint64_t late : {1, 2, 3}) {
    Reset();
    StartAll({late % 3 + 1, (late + 1) % 3 + 1});
    Run();
    EXPECT_FALSE(hosts_[1].HasWal() || hosts_[2].HasWal() || hosts_[3].HasWal());
    Start(late);
    Run();
    ASSERT_NO_FATAL_FAILURE(ExpectOneCluster({1, 2, 3}));
    ids.insert(hosts_[1].Identity().cluster);
  }
  EXPECT_EQ(ids.size(), 3u);
}

TEST_F(JoinerTest, NeverFoundsWithAnotherListOrToken) {
  hosts_[3].config.initial_cluster = ListOf({2, 3});
  StartAll({1, 2, 3});
  Run();
  for (const uint64_t n : {1, 2, 3}) ExpectWaiting(n, "settings_differ");
  Reset();
  hosts_[3].config.initial_cluster_token = "other";
  StartAll({1, 2, 3});
  Run();
  for (const uint64_t n : {1, 2, 3}) ExpectWaiting(n, "settings_differ");
}

TEST_F(JoinerTest, AListOfOneFoundsOnlyOnRequest) {
  hosts_[1].config.initial_cluster = ListOf({1});
  Start(1);
  Run();
  ExpectWaiting(1, "single_member");
  hosts_[1].options.bootstrap = true;
  Start(1);
  Run();
  ExpectOneCluster({1});
}

TEST_F(JoinerTest, AStaleListOfOneJoinsTheClusterThatDialsIt) {
  LoseMember3();
  hosts_[3].config.initial_cluster = ListOf({3});
  hosts_[3].options.bootstrap = true;
  Start(3);
  clock_.Advance(std::chrono::seconds(2));
  for (int i = 0; i < 5; ++i) Step(3);
  hosts_[3].handlers.on_raft_request({UrlOf(2)});
  Run();
  ExpectJoined(3);
}

// The cluster no longer dials a member that it has removed.
TEST_F(JoinerTest, AStaleListOfOneRemembersItsClusterAfterTheRemoval) {
  for (const bool damaged : {false, true}) {
    SCOPED_TRACE(damaged);
    Reset();
    LoseMember3();
    hosts_[3].config.initial_cluster = ListOf({3});
    hosts_[3].options.bootstrap = true;
    if (damaged) GiveData(3);
    Start(3, damaged ? Damage() : absl::OkStatus());
    hosts_[3].handlers.on_raft_request({UrlOf(2)});
    Run([this] { return !cluster_.table.removed.empty(); });
    Start(3);
    Run();
    ExpectJoined(3);
  }
}

TEST_F(JoinerTest, AnUnlistedPeerThatDialedOneFounderVetoesForAll) {
  StartAll({1, 2, 3});
  hosts_[2].handlers.on_raft_request({UrlOf(4)});
  Run();
  ExpectWaiting(1, "starting");
  ExpectWaiting(2, "peer_unreachable: " + UrlOf(4));
  ExpectWaiting(3, "starting");
}

TEST_F(JoinerTest, ADamagedPeerVetoes) {
  GiveData(1);
  Start(1, Damage());
  StartAll({2, 3});
  Run();
  ExpectWaiting(2, "peer_has_data");
  EXPECT_EQ(hosts_[1].Identity().node, MemberId(1));
}

TEST_F(JoinerTest, WaitsUntilDnsListsTheExpectedNumber) {
  StatusOr<std::vector<uint64_t>> records = absl::NotFoundError("no such host");
  for (const uint64_t self : {1, 2, 3}) {
    hosts_[self].options.expect = 3;
    hosts_[self].hooks.discover = [&records, self]() -> StatusOr<std::string> {
      RETURN_IF_ERROR(records.status());
      std::string list;
      for (const uint64_t n : *records) {
        StrAppend(&list, n == self ? NameOfMember(n) : StrCat(n), "=", UrlOf(n), ",");
      }
      return list;
    };
    Start(self);
  }
  Run();
  ExpectWaiting(1, "no_list: no such host");
  records = std::vector<uint64_t>{1, 2};
  Run();
  ExpectWaiting(1, "wrong_size");
  ExpectWaiting(3, "not_listed");
  records->push_back(3);
  Run();
  ExpectOneCluster({1, 2, 3});
}

// Member 1 has founded a cluster with the former member 2, which may have served.
TEST_F(JoinerTest, ADelayedConfirmationFoundsNoSecondCluster) {
  StartAll({1, 2, 3});
  Run([this] { return !StateOf(3).confirmed_list.empty(); });
  Wipe(3);
  const std::string confirmation = ResponseOfHost(1);
  Stop(1);
  Wipe(2);
  StartAll({2, 3});
  Run();
  delayed_[1] = confirmation;
  Step(3);
  Run();
  ExpectWaiting(3, "peer_unreachable");
}

TEST_F(JoinerTest, AnIdConfirmsOnlyOneList) {
  std::string list = ListOf({1, 2, 3});
  hosts_[1].hooks.discover = [&list] { return list; };
  Start(1);
  Run();
  const State first = StateOf(1);
  ASSERT_NE(first.confirmed_list, "");
  list = ListOf({1, 4, 5});
  Run();
  EXPECT_THAT(StateOf(1).confirmed_list, HasSubstr(UrlOf(4)));
  EXPECT_NE(StateOf(1).id, first.id);
}

TEST_F(JoinerTest, ALogOfOnlyBootstrapEntriesCountsAsNoData) {
  StartAll({1, 2, 3});
  Run([this] { return hosts_[1].HasWal() || hosts_[2].HasWal() || hosts_[3].HasWal(); });
  const uint64_t first = hosts_[1].HasWal() ? 1 : (hosts_[2].HasWal() ? 2 : 3);
  const wal::Metadata abandoned = hosts_[first].Identity();
  for (const uint64_t n : {first % 3 + 1, (first + 1) % 3 + 1}) Wipe(n);
  Run();
  EXPECT_EQ(hosts_[first].Identity(), abandoned) << "silent founders may have data";
  EXPECT_FALSE(hosts_[first].started());
  StartAll({1, 2, 3});
  Run();
  ASSERT_NO_FATAL_FAILURE(ExpectOneCluster({1, 2, 3}));
  EXPECT_NE(hosts_[first].Identity().cluster, abandoned.cluster);
  EXPECT_NE(hosts_[first].Identity().node, abandoned.node);
}

TEST_F(JoinerTest, ResumesABootstrapAfterACrashAtAnyPoint) {
  ForEachCrash([this](const auto& arm) {
    arm(hosts_[2]);
    StartAll({1, 2, 3});
    Run();
    const bool crashed = Reboot(2);
    if (crashed) Start(2);
    Run();
    ExpectOneCluster({1, 2, 3});
    return crashed;
  });
}

// ---- Joining ----

TEST_F(JoinerTest, AMemberWithDataStartsWithoutItsPeers) {
  GiveData(1);
  Start(1);
  ASSERT_TRUE(hosts_[1].started());
  EXPECT_TRUE(hosts_[1].joiner->outcome()->has_data);
  EXPECT_FALSE(hosts_[1].handlers.on_request);
}

TEST_F(JoinerTest, WarnsIfTheDataIsInANearbyDirectory) {
  GiveData(1);
  hosts_[1].config.data_dir = "/data/kvorum";
  EXPECT_THAT(LogOf([this] { Start(1); }), HasSubstr("check --data-dir"));
}

TEST_F(JoinerTest, ForceNewClusterRequiresData) {
  running_ = {{1, {}}, {2, {}}, {3, {}}};
  Host& host = hosts_[4];
  host.config.force_new_cluster = true;
  Start(4);
  Run();
  EXPECT_THAT(host.error.ToString(), HasSubstr("has no data"));
  EXPECT_EQ(cluster_.table.members.size(), 3u);

  host.config.force_new_cluster = false;
  Start(4);
  Run();
  ExpectJoined(4);
  host.config.force_new_cluster = true;
  Start(4);
  EXPECT_THAT(host.error.ToString(), HasSubstr("has no data")) << "the WAL has no entries";

  Wipe(4);
  GiveData(4);
  Start(4);
  EXPECT_TRUE(host.started());
}

TEST_F(JoinerTest, JoinsThroughAFollowerWithAListThatDoesNotNameIt) {
  running_ = {{1, {}}, {2, {}}, {3, {}}};
  hosts_[4].config.initial_cluster = ListOf({2});
  Start(4);
  Run();
  EXPECT_TRUE(IsPromotable(ExpectJoined(4)));
}

TEST_F(JoinerTest, ReplacesItsFormerSelfOnceAfterACrashAtAnyPoint) {
  ForEachCrash([this](const auto& arm) {
    LoseMember3();
    arm(hosts_[3]);
    Start(3);
    Run();
    const bool crashed = Reboot(3);
    if (crashed) Start(3);
    Run();
    ExpectJoined(3);
    EXPECT_EQ(cluster_.table.members.size(), 3u);
    EXPECT_THAT(cluster_.table.removed, testing::ElementsAre(MemberId(3)));
    return crashed;
  });
}

TEST_F(JoinerTest, StaysOutIfAnOperatorRemovedItBeforeItHadAWal) {
  running_ = {{1, {}}, {2, {}}, {3, {}}};
  Start(4);
  cluster_.table.removed.insert(StateOf(4).id);
  Run();
  EXPECT_THAT(hosts_[4].error.ToString(), HasSubstr("move its data directory aside"));
  EXPECT_TRUE(hosts_[4].reported_removal);
  Wipe(4);
  Start(4);
  Run();
  ExpectJoined(4);
}

TEST_F(JoinerTest, TwoOfThreeWaitAndLogTheRecoverySteps) {
  running_ = {{1, {}}};
  cluster_.self = MemberId(0);
  StartAll({2, 3});
  EXPECT_THAT(LogOf([this] { Run(); }), HasSubstr("recover-quorum"));
  for (const uint64_t n : {2, 3}) ExpectWaiting(n, "quorum_lost");
  running_.clear();
  Run();
  for (const uint64_t n : {2, 3}) ExpectWaiting(n, "peer_unreachable");
}

TEST_F(JoinerTest, WaitsWhilePeersReportDifferentClustersOrAnotherToken) {
  LoseMember3();
  running_[2].cluster = ClusterId(2);
  Start(3);
  Run();
  ExpectWaiting(3, "different_clusters");
  running_[2] = {};
  cluster_.token_digest = HexSha256("other");
  Run();
  ExpectWaiting(3, "settings_differ");
  EXPECT_TRUE(cluster_.table.removed.empty());
}

TEST_F(JoinerTest, NeedsMemberAddIfAnyMemberLacksTheFlag) {
  running_ = {{1, {}}, {2, {}}, {3, {.has_flag = false}}};
  hosts_[4].config.initial_cluster = ListOf({1});
  Start(4);
  EXPECT_THAT(LogOf([this] { Run(); }), HasSubstr("etcdctl member add"));
  server::MemberInfo& added = cluster_.table.members[MemberId(44)];
  added = {.id = MemberId(44), .peer_urls = {UrlOf(4)}};
  Run();
  ExpectWaiting(4, "unsupported_member");  // A voter may have voted already.
  added.is_learner = true;
  Run();
  EXPECT_EQ(ExpectJoined(4), MemberId(44));
}

TEST_F(JoinerTest, ALearnerFromMemberAddStaysALearnerEvenAfterAWipe) {
  running_ = {{1, {}}, {2, {}}, {3, {}}};
  cluster_.table.members[MemberId(44)] = {
      .id = MemberId(44), .peer_urls = {UrlOf(4)}, .is_learner = true};
  Observe(&cluster_, 11, {44});
  Start(4);
  Run();
  EXPECT_EQ(ExpectJoined(4), MemberId(44));
  cluster_.table.members[MemberId(44)].name = NameOfMember(4);
  Wipe(4);
  Start(4);
  Run([this] { return !cluster_.table.removed.empty(); });
  Start(4);
  Run();
  const MemberId id = ExpectJoined(4);
  EXPECT_NE(id, MemberId(44));
  EXPECT_FALSE(IsPromotable(id));
}

// ---- Damaged files ----

TEST_F(JoinerTest, MovesDamagedFilesOnlyAfterTheRemoval) {
  running_ = {{1, {}}, {2, {}}};
  GiveData(3);
  Start(3, Damage());
  Run();
  EXPECT_EQ(hosts_[3].Identity().node, MemberId(3));
  EXPECT_FALSE(hosts_[3].env->Exists("/data/damaged"));
  LoseMember3();
  Run();
  ExpectJoined(3);
  ASSERT_OK_AND_ASSIGN(const auto copy, wal::Inspect(*hosts_[3].env, "/data/damaged/member/wal"));
  EXPECT_EQ(copy.replay.metadata.node, MemberId(3));
}

TEST_F(JoinerTest, ResumesTheReplacementOfDamagedFilesAfterACrashAtAnyPoint) {
  for (const std::string wal_dir : {"", "/wal"}) {
    ForEachCrash([&](const auto& arm) {
      Host& host = hosts_[3];
      host.config.wal_dir = wal_dir;
      LoseMember3();
      GiveData(3);
      arm(host);
      Start(3, Damage());
      Run();
      const bool crashed = Reboot(3);
      if (crashed) Start(3);
      // Without a record, the start goes on to read the files, and finds the damage again.
      if (host.started() && host.joiner->outcome()->has_data) Start(3, Damage());
      Run();
      ExpectJoined(3);
      EXPECT_THAT(cluster_.table.removed, testing::ElementsAre(MemberId(3)));
      // FaultEnv can lose a file that is moved between directories, as no journal would.
      const std::string copy = wal_dir.empty() ? "/data/damaged/member/wal" : "/wal/damaged";
      EXPECT_TRUE(power_loss_ || wal::Exists(*host.env, copy));
      return crashed;
    });
  }
}

TEST_F(JoinerTest, KeepsDamagedFilesOnTheirOwnVolume) {
  Host& host = hosts_[3];
  const std::string member = "/data/member";
  for (const std::string& mount : {member, member + "/wal", member + "/snap"}) {
    SCOPED_TRACE(mount);
    Reset();
    host.env = std::make_unique<EnvWithMount>(clock_, mount);
    LoseMember3();
    GiveData(3);
    ASSERT_OK(host.env->WriteFile(member + "/snap/db", "snapshot"));
    ASSERT_OK(host.env->WriteFile(member + "/STORE", "store-0"));
    ASSERT_OK(host.env->CreateDir(mount + "/lost+found"));
    Start(3, Damage());
    Run();
    ExpectJoined(3);
    const auto copy_of = [&](const std::string& dir) {
      return dir.starts_with(mount) ? dir + "/damaged" : "/data/damaged" + dir.substr(5);
    };
    EXPECT_TRUE(wal::Exists(*host.env, copy_of(member + "/wal")));
    EXPECT_TRUE(host.env->Exists(copy_of(member + "/snap") + "/db"));
    EXPECT_TRUE(host.env->Exists(copy_of(member) + "/STORE"));
    EXPECT_TRUE(host.env->Exists(mount + "/lost+found"));
    EXPECT_TRUE(Directory(host.env.get(), host.paths()).ReadBlankLog());
    ASSERT_OK(host.env->RemoveAll("/data/damaged"));
    EXPECT_FALSE(Directory(host.env.get(), host.paths()).CheckNoDamagedCopy().ok());
  }
}

TEST_F(JoinerTest, StopsIfADamagedCopyExists) {
  LoseMember3();
  GiveData(3);
  ASSERT_OK(hosts_[3].env->CreateDir("/data/damaged"));
  Start(3, Damage());
  Run();
  EXPECT_THAT(hosts_[3].error.ToString(), HasSubstr("already holds a damaged copy"));
  EXPECT_FALSE(hosts_[3].reported_removal);
  EXPECT_TRUE(cluster_.table.removed.empty());
  EXPECT_TRUE(hosts_[3].HasWal());
}

TEST_F(JoinerTest, ADamagedMemberThatAnOperatorRemovedStaysOut) {
  LoseMember3();
  cluster_.table.members.erase(MemberId(3));
  cluster_.table.removed.insert(MemberId(3));
  GiveData(3);
  Start(3, Damage());
  Run();
  EXPECT_THAT(hosts_[3].error.ToString(), HasSubstr("move its data directory aside"));
  EXPECT_TRUE(hosts_[3].reported_removal);
  EXPECT_EQ(hosts_[3].Identity().node, MemberId(3));
}

TEST_F(JoinerTest, DamageFoundWhileRunningIsRepairedAtTheNextStartIfThereIsALeader) {
  Host& host = hosts_[3];
  GiveData(3);
  ASSERT_OK(RecordDamage(host.config, *host.env, *random_, server::DamageKind::kChecksum));
  Start(3);
  Run();
  ASSERT_TRUE(host.started());
  EXPECT_EQ(host.Identity().node, MemberId(3));
  ASSERT_OK(RecordDamage(host.config, *host.env, *random_, server::DamageKind::kChecksum));
  LoseMember3();
  Start(3);
  Run();
  ExpectJoined(3);
}

TEST_F(JoinerTest, TheOnlyMemberKeepsItsDamagedFilesAndReportsTheError) {
  hosts_[1].config.initial_cluster = ListOf({1});
  hosts_[1].options.bootstrap = true;
  GiveData(1);
  Start(1, Damage());
  Run();
  EXPECT_EQ(hosts_[1].error, Damage());
  EXPECT_EQ(hosts_[1].Identity().node, MemberId(1));
}

TEST_F(JoinerTest, ADamagedRecordYieldsANewId) {
  Start(1);
  const MemberId first = StateOf(1).id;
  FaultEnv& env = *hosts_[1].env;
  std::string text = env.ReadFile("/data/member/JOIN").value();
  text[text.find("removed=0") + 8] = '1';
  ASSERT_OK(env.WriteFile("/data/member/JOIN", text));
  Start(1);
  EXPECT_NE(StateOf(1).id, first);
  EXPECT_FALSE(env.Exists("/data/damaged"));
}

TEST_F(JoinerTest, ADamagedVoterReturnsAlthoughAPermanentLearnerHasTheOnlySlot) {
  (cluster_.table.members[MemberId(4)] = StartedMember(4)).is_learner = true;
  LoseMember3();
  GiveData(3);
  Start(3, Damage());
  Run();
  ASSERT_TRUE(hosts_[3].started()) << hosts_[3].reason;
  EXPECT_FALSE(cluster_.table.members.at(hosts_[3].Identity().node).is_learner);
  EXPECT_THAT(cluster_.table.removed, testing::ElementsAre(MemberId(3)));
}

TEST_F(JoinerTest, AMemberThatHasLostEntriesNeverStartsOnItsFilesAgain) {
  Host& host = hosts_[3];
  GiveData(3);
  ASSERT_OK(RecordDamage(host.config, *host.env, *random_, server::DamageKind::kLostEntries));
  Start(3);
  Run();
  EXPECT_FALSE(host.started());
  LoseMember3();
  Start(3);
  Run();
  ExpectJoined(3);
  EXPECT_TRUE(wal::Exists(*host.env, "/data/damaged/member/wal"));
}

// Earlier releases accept a record only if it has exactly these lines.
TEST_F(JoinerTest, TheRecordKeepsTheLinesOfEarlierReleases) {
  FaultEnv& env = *hosts_[1].env;
  Directory directory(&env, hosts_[1].paths());
  const auto file_with = [](const std::string& list) {
    const std::string text =
        StrCat("id=a\nlist=", list, "\nformer=b\ndamaged=1\nremoved=0\npeers=\n");
    return StrCat(text, "crc=", HexId(Crc32c(0, text)), "\n");
  };
  Record record{.id = MemberId(0xa),
                .list_digest = "d1",
                .former = MemberId(0xb),
                .old_files = OldFiles::kDamaged};
  for (const char* const list : {"d1", "d1 cluster:c1 lost-entries"}) {
    ASSERT_OK(directory.WriteRecord(record));
    EXPECT_EQ(env.ReadFile(directory.record_path()).value(), file_with(list));
    EXPECT_EQ(directory.ReadRecord().value(), record);
    record.cluster = kCluster;
    record.old_files = OldFiles::kLostEntries;
  }
  // Version 0.3.0 keeps the cause in the record while it moves the files.
  const std::string moving = "id=a\nlist= lost-entries\nformer=b\ndamaged=1\nremoved=1\npeers=\n";
  ASSERT_OK(env.WriteFile(directory.record_path(),
                          StrCat(moving, "crc=", HexId(Crc32c(0, moving)), "\n")));
  EXPECT_EQ(directory.ReadRecord().value().value().old_files, OldFiles::kObsolete);
}

// ---- Old copies and clones ----

class CopyJoinerTest : public JoinerTest {
 protected:
  static constexpr char kRecord[] = "/data/member/JOIN";

  std::string RecordOf(uint64_t n) { return hosts_[n].env->ReadFile(kRecord).value(); }
  // Replaces the disk of host `n` with one that has only `record`.
  void Revert(uint64_t n, const std::string& record) {
    Wipe(n);
    ASSERT_OK(CreateDurableDirs(*hosts_[n].env, "/data/member"));
    ASSERT_OK(hosts_[n].env->WriteFile(kRecord, record));
  }
  // Makes `id` the voter at host 3, which has published its client URLs and has been silent since.
  void MakeVoter3(MemberId id) {
    cluster_.table.members.erase(MemberId(3));
    (cluster_.table.members[id] = StartedMember(3)).id = id;
    Observe(&cluster_, 11, {id.value()});
  }
  // Returns the members as a peer sees them that has not applied the attributes of `id`.
  std::vector<server::MemberInfo> MembersBefore(MemberId id) {
    std::vector<server::MemberInfo> members = Listing().members;
    std::ranges::find(members, id, &server::MemberInfo::id)->client_urls.clear();
    return members;
  }
};

TEST_F(CopyJoinerTest, AnIdThatHasRunIsReplaced) {
  for (const std::string copy : {"memory", "record", "WAL"}) {
    SCOPED_TRACE(copy);
    Reset();
    Start(3);
    const MemberId id = StateOf(3).id;
    if (copy == "WAL") {
      Wipe(3);
      ASSERT_OK(server::CreateMemberLog(hosts_[3].config, *hosts_[3].env, clock_,
                                        {.cluster = kCluster, .self = id, .joins = true}));
    }
    if (copy != "memory") Start(3);
    MakeVoter3(id);

    // The only peer that responds has applied just the entry that added this member.
    std::vector<server::MemberInfo> only_this = MembersBefore(id);
    std::erase_if(only_this, [id](const server::MemberInfo& member) { return member.id != id; });
    for (const bool replaying : {true, false}) {
      running_ = {{2, {.stale_members = only_this, .replaying = replaying}}};
      Run();
      EXPECT_FALSE(hosts_[3].started());
    }

    // The only peer that responds is behind, and the other may have committed writes with the ID.
    running_ = {{2, {.stale_members = MembersBefore(id)}}};
    Run();
    EXPECT_FALSE(hosts_[3].started());
    EXPECT_THAT(hosts_[3].reason, StartsWith("id_unverified"));
    running_[1] = {.stale_members = MembersBefore(id), .replaying = true};
    Run();
    EXPECT_FALSE(hosts_[3].started());

    running_[1] = {};
    Run([this] { return !cluster_.table.removed.empty(); });
    running_[2] = {};
    Run();
    EXPECT_NE(ExpectJoined(3), id);
    EXPECT_THAT(cluster_.table.removed, testing::ElementsAre(id));
  }
}

TEST_F(CopyJoinerTest, AVoterThatHasNeverRunKeepsItsId) {
  Start(3);
  const MemberId id = StateOf(3).id;
  MakeVoter3(id);
  cluster_.table.members[id].client_urls.clear();
  running_ = {{1, {}}, {2, {}}};
  for (int start = 0; start < 2; ++start) {  // The second start finds the WAL.
    Start(3);
    Run();
    ASSERT_TRUE(hosts_[3].started());
    EXPECT_EQ(hosts_[3].Identity().node, id);
  }
}

TEST_F(CopyJoinerTest, ALearnerThatAwaitsItsFirstEntryKeepsItsId) {
  running_ = {{1, {}}, {2, {}}, {3, {}}};
  Start(4);
  Run();
  const MemberId id = ExpectJoined(4);
  cluster_.table.members[id].client_urls = StartedMember(4).client_urls;
  Start(4);
  Run();
  EXPECT_EQ(ExpectJoined(4), id);
}

// Members 2 and 3 may have served without member 1, which has never seen a leader.
TEST_F(CopyJoinerTest, AFounderDoesNotResumeWhileAnotherIsDown) {
  StartAll({1, 2, 3});
  std::string record;
  Run([&] {
    if (hosts_[3].env->Exists(kRecord)) record = RecordOf(3);
    return false;
  });
  ASSERT_NO_FATAL_FAILURE(ExpectOneCluster({1, 2, 3}));
  Stop(2);
  for (const bool has_wal : {true, false}) {
    if (!has_wal) Revert(3, record);
    StartAll({1, 3});
    Run();
    EXPECT_FALSE(hosts_[1].started() || hosts_[3].started());
    EXPECT_THAT(hosts_[3].reason, StartsWith("id_unverified"));
  }
  Start(2);
  Run();
  ExpectOneCluster({1, 2, 3});
}

TEST_F(CopyJoinerTest, CopiesOfAllFoundersFoundAClusterWithAnotherId) {
  StartAll({1, 2, 3});
  const std::vector<std::string> records = {RecordOf(1), RecordOf(2), RecordOf(3)};
  Run();
  const ClusterId first = hosts_[1].Identity().cluster;
  for (const uint64_t n : {1, 2, 3}) Revert(n, records[n - 1]);
  StartAll({1, 2, 3});
  Run();
  ASSERT_NO_FATAL_FAILURE(ExpectOneCluster({1, 2, 3}));
  EXPECT_NE(hosts_[1].Identity().cluster, first);
}

TEST_F(CopyJoinerTest, ClonesOfOneWaitingMemberFoundACluster) {
  Start(1);
  for (const uint64_t n : {2, 3}) Revert(n, RecordOf(1));
  StartAll({2, 3});
  Run();
  ExpectOneCluster({1, 2, 3});
}

TEST_F(CopyJoinerTest, ACloneDoesNotTakeThePlaceOfTheOriginal) {
  running_ = {{1, {}}, {2, {}}, {3, {}}};
  cluster_.table.max_learners = hosts_[4].config.max_learners = hosts_[5].config.max_learners = 2;
  Start(4);
  Revert(5, RecordOf(4));
  Run();
  Start(5);
  Run();
  EXPECT_NE(ExpectJoined(5), ExpectJoined(4));
}

TEST_F(CopyJoinerTest, ASecondRevertReplacesTheSuccessor) {
  Start(3);
  const std::string record = RecordOf(3);
  cluster_.table.removed.insert(StateOf(3).id);
  LoseMember3();
  Revert(3, record);
  Start(3);
  Run();
  ExpectJoined(3);
  EXPECT_FALSE(hosts_[3].reported_removal);
}

TEST_F(CopyJoinerTest, ADamagedMemberWhoseNextIdHasJoinedDrawsAnother) {
  GiveData(3);
  ASSERT_OK(
      RecordDamage(hosts_[3].config, *hosts_[3].env, *random_, server::DamageKind::kLostEntries));
  Start(3);
  const MemberId id = StateOf(3).id;
  MakeVoter3(id);
  running_ = {{1, {}}, {2, {}}};
  Run();
  EXPECT_NE(ExpectJoined(3), id);
}

// ---- Reused addresses ----

TEST_F(JoinerTest, StaysOutOfAClusterThatHasTakenOverAListedAddress) {
  running_ = {{1, {}}, {2, {}}, {3, {}}};
  hosts_[4].config.initial_cluster = ListOf({2, 4, 5});
  Start(4);
  Run();
  ExpectWaiting(4, "different_clusters");
  EXPECT_EQ(cluster_.table.members.size(), 3u);
}

TEST_F(JoinerTest, StaysOutOfAClusterThatStillDialsItsAddress) {
  LoseMember3();
  hosts_[3].config.initial_cluster = ListOf({3, 4, 5});
  Start(3);
  hosts_[3].handlers.on_raft_request({UrlOf(2)});
  Run();
  ExpectWaiting(3, "different_clusters");
  EXPECT_TRUE(cluster_.table.removed.empty());
}

TEST_F(JoinerTest, ADamagedMemberAcceptsOnlyTheClusterOfItsWal) {
  LoseMember3();
  running_[1].cluster = running_[2].cluster = cluster_.cluster = ClusterId(2);
  GiveData(3);
  Start(3, Damage());
  Run();
  EXPECT_THAT(hosts_[3].reason, StartsWith("different_clusters"));
  EXPECT_TRUE(cluster_.table.removed.empty());
}

TEST_F(JoinerTest, ACorruptWalStillIdentifiesItsCluster) {
  LoseMember3();
  GiveData(3);
  Host& host = hosts_[3];
  ASSERT_OK(host.env->WriteFile(JoinPath(host.paths().wal, "0000000000000001-0000000000000002.wal"),
                                std::string(512, 'x')));
  host.env->SyncEverything();
  host.config.initial_cluster = ListOf({2, 3, 4, 5});  // The list alone would not match.
  Start(3, Damage());
  Run();
  ExpectJoined(3);
}

TEST_F(JoinerTest, JoinsAClusterThatIsGrowing) {
  cluster_ = HealthyCluster(1);
  running_ = {{1, {}}};
  hosts_[4].config.initial_cluster = ListOf({1, 2, 3, 4, 5});
  Start(4);
  Run();
  ExpectJoined(4);
}

// After the removal, the cluster has only one of the three listed members.
TEST_F(JoinerTest, AnOutdatedListStillMatchesAfterTheRemoval) {
  LoseMember3();
  hosts_[3].config.initial_cluster = ListOf({2, 3, 5});
  Start(3);
  Run([this] { return !cluster_.table.removed.empty(); });
  Start(3);
  Run();
  ExpectJoined(3);
}

// ---- --cluster-exists ----

TEST_F(JoinerTest, OneMemberWithClusterExistsVetoesAndWritesNothing) {
  hosts_[2].config.cluster_exists = true;
  StartAll({1, 2, 3});
  Run();
  for (const uint64_t n : {1, 2, 3}) ExpectWaiting(n, "cluster_exists");
  EXPECT_FALSE(hosts_[2].env->Exists("/data"));
}

TEST_F(JoinerTest, ClusterExistsOverridesTheRequestToFoundAlone) {
  hosts_[1].config.initial_cluster = ListOf({1});
  hosts_[1].options.bootstrap = true;
  hosts_[1].config.cluster_exists = true;
  Start(1);
  Run();
  ExpectWaiting(1, "cluster_exists");
}

TEST_F(JoinerTest, ClusterExistsDoesNotCompleteABootstrap) {
  StartAll({1, 2, 3});
  Run();
  for (const uint64_t n : {1, 2, 3}) hosts_[n].config.cluster_exists = true;
  StartAll({1, 2, 3});
  Run();
  for (const uint64_t n : {1, 2, 3}) EXPECT_FALSE(hosts_[n].started());
}

TEST_F(JoinerTest, ClusterExistsAllowsAReplacementAfterACrashAtAnyPoint) {
  hosts_[3].config.cluster_exists = true;
  ForEachCrash([this](const auto& arm) {
    LoseMember3();
    arm(hosts_[3]);
    Start(3);
    Run();
    const bool crashed = Reboot(3);
    if (crashed) Start(3);
    Run();
    ExpectJoined(3);
    EXPECT_THAT(cluster_.table.removed, testing::ElementsAre(MemberId(3)));
    return crashed;
  });
}

TEST_F(JoinerTest, TheInitialClusterStateIsIgnored) {
  for (const uint64_t n : {1, 2, 3}) hosts_[n].config.initial_cluster_state = "existing";
  StartAll({1, 2, 3});
  Run();
  ExpectOneCluster({1, 2, 3});
}

// ---- A first start from a backup ----

class BackupJoinerTest : public JoinerTest {
 protected:
  BackupJoinerTest() {
    for (const uint64_t n : {1, 2, 3}) {
      hosts_[n].hooks.backup = &backups_.try_emplace(n, &hosts_[n].env).first->second;
    }
  }

  FakeBackup& backup(uint64_t n) { return backups_.at(n); }
  void SetPoint(const StatusOr<std::string>& point) {
    for (auto& [n, source] : backups_) source.point = point;
  }
  // Expects that the members have started from a snapshot, or that all have started empty.
  void ExpectFounded(bool restored, const std::vector<uint64_t>& members = {1, 2, 3}) {
    ASSERT_NO_FATAL_FAILURE(ExpectOneCluster(members));
    for (const uint64_t n : members) {
      Host& host = hosts_[n];
      const server::DirectoryFacts facts = server::InspectDirectory(*host.env, host.paths());
      ASSERT_OK(server::PlanStart(facts).refusal);
      EXPECT_EQ(facts.wal->start.index, Index(restored ? 3 : 0)) << n;
      EXPECT_EQ(facts.backend.has_value(), restored) << n;
      EXPECT_FALSE(host.joiner->outcome()->has_data) << n;
      EXPECT_FALSE(host.env->Exists(RestoreDir(host.paths()))) << n;
    }
  }
  // Runs until only member 1 has written its WAL, and returns its cluster ID.
  ClusterId FoundHalfway() {
    StartAll({1, 2, 3});
    Run([this] {
      return !StateOf(2).confirmed_list.empty() && !StateOf(3).confirmed_list.empty();
    });
    while (!hosts_[1].HasWal() && hosts_[1].joiner) Step(1);
    EXPECT_FALSE(hosts_[2].HasWal() || hosts_[3].HasWal());
    return hosts_[1].Identity().cluster;
  }

  std::map<uint64_t, FakeBackup> backups_;
};

TEST_F(BackupJoinerTest, RestoresOnlyOnceEveryListedMemberIsKnownToBeEmpty) {
  StartAll({1, 2});
  Run();
  ExpectWaiting(1, "peer_unreachable");
  EXPECT_EQ(backup(1).checks, 0);
  Start(3);
  Run();
  ExpectFounded(/*restored=*/true);
  EXPECT_EQ(backup(1).restores, 1);
}

TEST_F(BackupJoinerTest, AWipedMemberOfARunningClusterIgnoresTheBackup) {
  LoseMember3();
  Start(3);
  Run();
  ExpectJoined(3);
  EXPECT_EQ(backup(3).checks, 0);
}

TEST_F(BackupJoinerTest, ClusterExistsForbidsARestore) {
  hosts_[3].config.cluster_exists = true;
  StartAll({1, 2, 3});
  Run();
  for (const uint64_t n : {1, 2, 3}) {
    ExpectWaiting(n, "cluster_exists");
    EXPECT_EQ(backup(n).restores, 0);
  }
}

TEST_F(BackupJoinerTest, ARestoredFounderWhoseIdHasRunKeepsItsData) {
  const ClusterId cluster = FoundHalfway();
  const MemberId id = hosts_[1].Identity().node;
  cluster_.cluster = cluster;
  cluster_.self = MemberId(2);
  cluster_.table.members.erase(MemberId(1));
  (cluster_.table.members[id] = StartedMember(1)).id = id;
  Observe(&cluster_, 11, {id.value()});
  for (const uint64_t n : {2, 3}) {
    Stop(n);
    running_[n].cluster = cluster;
  }
  Start(1);
  Run();
  ASSERT_TRUE(hosts_[1].started()) << hosts_[1].reason << hosts_[1].error;
  EXPECT_NE(hosts_[1].Identity().node, id);
  EXPECT_TRUE(hosts_[1].env->Exists("/data/damaged/member/STORE"));
}

TEST_F(BackupJoinerTest, WaitsUntilItKnowsThatThereIsNoBackup) {
  hosts_[3].hooks.backup = nullptr;
  SetPoint(absl::UnavailableError("timeout"));
  StartAll({1, 2, 3});
  Run();
  ExpectWaiting(1, "backup_failed: timeout");
  SetPoint(absl::AlreadyExistsError("found"));
  Run();
  ExpectWaiting(1, "backup_exists");
  ExpectWaiting(3, "starting");
  EXPECT_LE(backup(1).checks, 9);
  SetPoint("");
  Run();
  ExpectFounded(/*restored=*/false);
}

TEST_F(BackupJoinerTest, FoundersMustAgreeOnThePoint) {
  StartAll({1, 2, 3});
  for (const char* const other : {"", "point 2"}) {
    backup(3).point = other;
    Run();
    for (const uint64_t n : {1, 2, 3}) EXPECT_FALSE(hosts_[n].HasWal());
    Run([this] { return hosts_[1].reason.starts_with("settings_differ"); });
    EXPECT_THAT(hosts_[1].reason, HasSubstr("this member restores point 1"));
  }
  SetPoint("point 2");
  Run();
  ExpectFounded(/*restored=*/true);
}

TEST_F(BackupJoinerTest, ABackupThatIsStillGrowingIsNotUsed) {
  hosts_[1].config.initial_cluster = ListOf({1});
  hosts_[1].options.bootstrap = true;
  backup(1).during_restore = [this] { backup(1).point->append("0"); };
  Start(1);
  Run();
  EXPECT_FALSE(hosts_[1].HasWal());
  EXPECT_GT(backup(1).restores, 1);
}

TEST_F(BackupJoinerTest, AClusterThatAppearsCancelsTheRestore) {
  hosts_[3].config.initial_cluster = ListOf({3});
  hosts_[3].options.bootstrap = true;
  backup(3).during_restore = [this] {
    EXPECT_EQ(hosts_[3].reason, "restoring: point 1");
    LoseMember3();
    hosts_[3].handlers.on_raft_request({UrlOf(2)});
  };
  Start(3);
  Run([this] { return backup(3).restores > 0; });
  EXPECT_THAT(hosts_[3].reason, HasSubstr("has contacted this member"));
  Run();
  ExpectJoined(3);
  EXPECT_FALSE(hosts_[3].env->Exists(RestoreDir(hosts_[3].paths())));
}

TEST_F(BackupJoinerTest, RestartedFoundersResumeTheSameCluster) {
  const ClusterId cluster = FoundHalfway();
  StartAll({1, 2, 3});
  Run();
  ExpectFounded(/*restored=*/true);
  EXPECT_EQ(hosts_[1].Identity().cluster, cluster);
}

// Either would have the ID and the Raft log of a founder, but other data.
TEST_F(BackupJoinerTest, AFounderThatRestartsWithOtherFlagsStaysOut) {
  FoundHalfway();
  hosts_[2].hooks.backup = nullptr;
  backup(3).point = "point 2";
  StartAll({2, 3});
  Run();
  EXPECT_FALSE(hosts_[2].HasWal() || hosts_[3].HasWal());
}

TEST_F(BackupJoinerTest, AnUnusedRestoreIsDiscardedOnlyWhileTheBackupExists) {
  const ClusterId first = FoundHalfway();
  Wipe(2);
  Wipe(3);
  SetPoint("");
  StartAll({1, 2, 3});
  Run();
  EXPECT_EQ(hosts_[1].Identity().cluster, first);
  EXPECT_THAT(hosts_[1].reason, HasSubstr("keeps its restored copy"));
  SetPoint("point 1");
  StartAll({2, 3});
  Run();
  ExpectFounded(/*restored=*/true);
  EXPECT_NE(hosts_[1].Identity().cluster, first);
}

TEST_F(BackupJoinerTest, AFounderSurvivesACrashAtEveryStep) {
  ForEachCrash([this](const auto& arm) {
    arm(hosts_[1]);
    StartAll({1, 2, 3});
    Run();
    // A failed restore is retried instead of ending the process.
    if (hosts_[1].reason.starts_with("backup_failed")) hosts_[1].error = absl::AbortedError("");
    Stop(1);
    if (!Reboot(1)) return false;
    Start(1);
    Run();
    ExpectFounded(/*restored=*/true);
    return true;
  });
}

TEST_F(BackupJoinerTest, DiscardingARestoreSurvivesACrashAtEveryStep) {
  ForEachCrash([this](const auto& arm) {
    FoundHalfway();
    Wipe(2);
    Wipe(3);
    StartAll({2, 3});
    arm(hosts_[1]);
    Run([this] { return !hosts_[1].joiner || StateOf(1).phase == Phase::kEmpty; });
    if (!Reboot(1)) return false;
    Start(1);
    Run();
    ExpectFounded(/*restored=*/true);
    return true;
  });
}

}  // namespace
}  // namespace kvorum::join
