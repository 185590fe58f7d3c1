// Accidents with the volumes and addresses of members that run with --auto-join or
// --cluster-exists.

#include <signal.h>

#include <filesystem>

#include "tests/e2e/runbooks/runbook.h"

namespace kvorum::e2e {
namespace {

using ::testing::Not;

class AutoJoinRunbook : public Runbook {
 protected:
  static constexpr char kServing[] = "ready to serve client requests";

  void Start(size_t i) { cluster_.StartMember(i, "new"); }
  void Kill(size_t i) {
    cluster_.member(i).Signal(SIGKILL);
    cluster_.member(i).Wait();
  }
  // Fails the test unless member `i` logs `text` before it serves clients.
  void Await(size_t i, const std::string& text) {
    Process& member = cluster_.member(i);
    member.WaitForAnyOutput({text, kServing}, kWaitTimeout);
    ASSERT_THAT(member.output(), ::testing::HasSubstr(text));
  }
  std::string Ctl(size_t i, const std::string& args) const {
    return EtcdctlAt(cluster_.endpoint(i)) + " " + args;
  }
  // Repeats a command that may fail during an election, and returns its output.
  std::string Retry(const std::string& command) const {
    return Ok("until out=$(" + command + "); do sleep 0.2; done; echo \"$out\"");
  }
  // Waits until member `i` is a voter that serves, and returns its ID.
  std::string VoterId(size_t i) const {
    Retry(Ctl(i, "get key"));
    return Retry(Ctl(i, "member list | grep ', " + Cluster::name(i) + ", .*false$' | cut -d, -f1"));
  }
  void SaveCopy(size_t i) const { Ok("cp -aT " + cluster_.data_dir(i) + " copy"); }
  void RevertToCopy(size_t i) const {
    Ok("rm -r " + cluster_.data_dir(i) + "; cp -aT copy " + cluster_.data_dir(i));
  }
  // Starts all members. Then reverts member 2, while it is a follower, to a state that lacks
  // a write which it has acknowledged, and restarts it. Returns its ID.
  std::string RevertAFollower() {
    cluster_.Start();
    std::string id = VoterId(2);
    Kill(2);
    SaveCopy(2);
    Retry(Ctl(0, "put key old"));
    Start(2);
    Retry(Ctl(2, "put key new"));
    Retry(Ctl(2, "put key new"));
    Kill(2);
    RevertToCopy(2);
    Start(2);
    return id;
  }

  std::vector<std::string> flags_ = {"--auto-join"};
  Cluster cluster_{{.dir = dir(), .member_args = [this](size_t) { return flags_; }}};
};

TEST_F(AutoJoinRunbook, AFounderThatIsRevertedToItsWaitingStateDoesNotVote) {
  Start(2);
  Await(2, "auto-join is waiting");
  SaveCopy(2);
  Start(0);
  Start(1);
  const std::string id = VoterId(2);
  VoterId(1);
  // Member 1 lacks the write, and member 0 is down while the empty member 2 starts.
  Kill(1);
  Retry(Ctl(0, "put key acknowledged"));
  Kill(0);
  Kill(2);
  RevertToCopy(2);
  Start(1);
  Start(2);
  ASSERT_NO_FATAL_FAILURE(Await(2, "auto-join gave up its member ID"));
  Start(0);
  EXPECT_NE(VoterId(2), id);
  EXPECT_EQ(Retry(Ctl(2, "get key --print-value-only")), "acknowledged\n");
}

TEST_F(AutoJoinRunbook, ARevertedMemberReplacesItselfAndKeepsItsFiles) {
  const std::string id = RevertAFollower();
  ASSERT_NO_FATAL_FAILURE(Await(2, "is out of range"));
  EXPECT_EQ(cluster_.member(2).Wait(), 1);
  Start(2);
  ASSERT_NO_FATAL_FAILURE(Await(2, "auto-join moved the damaged files aside"));
  EXPECT_NE(VoterId(2), id);
  EXPECT_EQ(Retry(Ctl(2, "get key --print-value-only")), "new\n");
  Ok("kvorumutl check " + cluster_.data_dir(2) + "/damaged");
}

TEST_F(AutoJoinRunbook, WithoutTheFlagARevertedMemberGivesASafeRemedy) {
  flags_.clear();
  RevertAFollower();
  Await(2, "If the other members have a quorum, remove this member, move its data directory aside");
}

// Member 1 is at least as new as the reverted member 2, whose vote would elect it.
TEST_F(AutoJoinRunbook, WithoutTheFlagARevertedMemberIsNoPartOfAQuorum) {
  flags_.clear();
  RevertAFollower();
  ASSERT_NO_FATAL_FAILURE(Await(2, "is out of range"));
  EXPECT_EQ(cluster_.member(2).Wait(), 1);
  Kill(0);
  Kill(1);
  Ok("cp -aT " + cluster_.data_dir(2) + " marked");
  Start(2);
  Start(1);
  ASSERT_NO_FATAL_FAILURE(Await(2, "does not vote until it has caught up"));
  const auto recover = [&](size_t i) {
    return "kvorumutl recover-quorum --yes --data-dir " + cluster_.data_dir(i);
  };
  EXPECT_THAT(Ok(recover(1)), ::testing::HasSubstr("The member serves alone"));
  Kill(1);
  Kill(2);

  // The reverted member can be the survivor too.
  Ok("rm -r " + cluster_.data_dir(2) + "; cp -aT marked " + cluster_.data_dir(2));
  Start(2);
  Ok(recover(2));
  Retry(Ctl(2, "put key recovered"));
  EXPECT_FALSE(std::filesystem::exists(cluster_.data_dir(2) + "/member/LOST-ENTRIES"));
}

TEST_F(AutoJoinRunbook, AMemberWhoseWalIsOlderThanItsBackendReplacesItself) {
  cluster_.Start();
  const std::string id = VoterId(2);
  Kill(2);
  SaveCopy(2);
  Start(2);
  Retry(Ctl(2, "put key new"));
  cluster_.member(2).Signal(SIGTERM);
  cluster_.member(2).Wait();
  Ok("cp copy/member/wal/*.wal " + cluster_.data_dir(2) + "/member/wal/");
  Start(2);
  ASSERT_NO_FATAL_FAILURE(Await(2, "auto-join moved the damaged files aside"));
  EXPECT_NE(VoterId(2), id);
}

TEST_F(AutoJoinRunbook, ADamagedVoterReturnsBesideAPermanentLearner) {
  cluster_.Start();
  const std::string id = VoterId(2);
  Retry(Ctl(0, "member add learner --learner --peer-urls=http://127.0.0.1:" +
                   std::to_string(FreePort())));
  Kill(2);
  Ok("printf damaged | dd conv=notrunc bs=1 seek=200 of=$(ls " + cluster_.data_dir(2) +
     "/member/wal/*.wal)");
  Start(2);
  cluster_.member(2).WaitForAnyOutput({"learner_limit", kServing}, kWaitTimeout);
  ASSERT_THAT(cluster_.member(2).output(), Not(::testing::HasSubstr("learner_limit")));
  EXPECT_NE(VoterId(2), id);
}

// Both clusters have the default token and the same names.
TEST_F(AutoJoinRunbook, ANewMemberStaysOutOfTheClusterThatHadItsAddress) {
  cluster_.Start();
  Kill(2);
  std::filesystem::remove_all(cluster_.data_dir(2));
  const Cluster other({.dir = dir()});
  flags_.push_back("--initial-cluster=m0=" + other.peer_url(0) + ",m1=" + other.peer_url(1) +
                   ",m2=" + cluster_.peer_url(2));
  Start(2);
  Await(2, "different_clusters");
}

TEST_F(AutoJoinRunbook, ClusterExistsWaitsForTheVolumes) {
  cluster_.Start();
  Retry(Ctl(0, "put key value"));
  cluster_.Stop();
  Ok("mkdir volumes; mv m? volumes");
  flags_.emplace_back("--cluster-exists");
  for (size_t i = 0; i < 3; ++i) Start(i);
  for (size_t i = 0; i < 3; ++i) ASSERT_NO_FATAL_FAILURE(Await(i, "\"cluster_exists\""));
  for (size_t i = 0; i < 3; ++i) Kill(i);
  EXPECT_EQ(Ok("find m? -type f -size +0"), "");
  Ok("rm -r m?; mv volumes/* .");
  cluster_.Start();
  EXPECT_EQ(Retry(Ctl(0, "get key --print-value-only")), "value\n");
}

TEST_F(AutoJoinRunbook, ClusterExistsRefusesEveryOtherBootstrapBeforeItWrites) {
  const std::string start = ServerBinary() +
                            " --data-dir=data --peer-auto-tls --listen-client-urls=http://" +
                            cluster_.endpoint(0) + " --advertise-client-urls=http://" +
                            cluster_.endpoint(0) + " --listen-peer-urls=" + cluster_.peer_url(0) +
                            " --initial-advertise-peer-urls=" + cluster_.peer_url(0);
  Set("ETCD_CLUSTER_EXISTS", "true");
  for (const std::string& flags :
       {std::string(), std::string("--force-new-cluster"),
        "--name=m0 --initial-cluster=" + cluster_.initial_cluster(),
        "--discovery-token=token --discovery-endpoints=http://" + cluster_.endpoint(1)}) {
    std::string command = "exec timeout 30 " + start;
    command.append(" ").append(flags);
    const CommandResult result = Run(command);
    ASSERT_EQ(result.exit_code, 1) << flags << result.err;
    EXPECT_THAT(result.err, ::testing::HasSubstr("--cluster-exists is set")) << flags;
    EXPECT_FALSE(std::filesystem::exists(dir() + "/data")) << flags;
  }
}

}  // namespace
}  // namespace kvorum::e2e
