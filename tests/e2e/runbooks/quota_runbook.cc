// Tests the runbook for a three-member cluster that exceeded its 16 MiB space quota: compact,
// defragment each member, disarm the alarm and resume writing.

#include <algorithm>

#include "tests/e2e/runbooks/runbook.h"

namespace kvorum::e2e {
namespace {

using ::testing::ContainsRegex;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

constexpr char kNoSpace[] = "etcdserver: mvcc: database space exceeded";
// Normalizes spaces, because Go's protobuf text format varies them between builds of etcdctl.
constexpr char kWithOneSpace[] = " | sed 's/  */ /g; s/ $//'";

class QuotaRunbook : public Runbook {
 protected:
  QuotaRunbook() {
    cluster_.Start();
    Set("ETCDCTL_ENDPOINTS", cluster_.endpoints());
  }

  // Overwrites one key with 1,048,576-byte values from `command` until a put is rejected. Returns
  // the number of successful puts, which must not depend on how well the values compress.
  int FillWith(const std::string& command) {
    const CommandResult full =
        Run("for n in {1..60}; do " + command +
            " > value; etcdctl put key < value || { echo $n; exit 1; }; done");
    EXPECT_EQ(full.exit_code, 1) << full.err;
    EXPECT_THAT(full.err, HasSubstr(std::string("Error: ") + kNoSpace + "\n"));
    const size_t last = full.out.find_last_of('\n', full.out.size() - 2);
    return std::stoi(full.out.substr(last == std::string::npos ? 0 : last + 1)) - 1;
  }
  void ExpectAllRefuseWritesButReadAndDelete() {
    EXPECT_THAT(Ok(std::string("etcdctl alarm list") + kWithOneSpace),
                ContainsRegex("^memberID:[0-9]+ alarm:NOSPACE\n"));
    for (size_t i = 0; i < cluster_.size(); ++i) {
      const std::string etcdctl = EtcdctlAt(cluster_.endpoint(i));
      Refused(etcdctl + " put small 1", kNoSpace);
      Refused(etcdctl + " lease grant 60", std::string("failed to grant lease (") + kNoSpace + ")");
      EXPECT_EQ(Ok(etcdctl + " get key --print-value-only | wc -c"), "1048577\n");
      EXPECT_EQ(Ok(etcdctl + " del key" + std::to_string(i)), "1\n");
    }
  }
  // Follows the procedure in etcd's documentation.
  void MakeSpaceAndDisarm() {
    const std::string out = Ok(R"(
      rev=$(ETCDCTL_ENDPOINTS=${ETCDCTL_ENDPOINTS%%,*} etcdctl endpoint status --write-out=json |
            egrep -o '"revision":[0-9]*' | egrep -o '[0-9].*')
      etcdctl compact $rev
      etcdctl defrag
      etcdctl alarm disarm)");
    EXPECT_THAT(out, ContainsRegex("^compacted revision [0-9]+\n"));
    EXPECT_THAT(out, HasSubstr("memberID:"));
    EXPECT_THAT(Ok("etcdctl alarm list"), IsEmpty());
  }
  void RunsOutOfSpaceAndRecovers(const std::string& value_command) {
    Ok("for n in 0 1 2; do etcdctl put key$n v; done");
    const int fitting = FillWith(value_command);
    EXPECT_GE(fitting, 8);
    EXPECT_LE(fitting, 18);
    ExpectAllRefuseWritesButReadAndDelete();
    MakeSpaceAndDisarm();
    for (size_t i = 0; i < cluster_.size(); ++i) {
      EXPECT_LT(Status(cluster_.endpoint(i), "dbSize"), 3 << 20) << "of member " << i;
      EXPECT_EQ(Ok(EtcdctlAt(cluster_.endpoint(i)) + " put key$RANDOM 1"), "OK\n");
    }
    EXPECT_THAT(Ok("etcdctl endpoint health 2>&1"), HasSubstr("is healthy"));
    EXPECT_GE(FillWith(value_command), fitting / 2) << "there is room again";
  }

  Cluster cluster_{{.dir = dir(), .extra_args = {"--quota-backend-bytes=16777216"}}};
};

TEST_F(QuotaRunbook, CompressibleValues) {
  RunsOutOfSpaceAndRecovers("head -c 1048576 /dev/zero | tr '\\0' b");
}

TEST_F(QuotaRunbook, RandomValues) { RunsOutOfSpaceAndRecovers("head -c 1048576 /dev/urandom"); }

// Only one of the three members reaches its quota, and no client connects to that member.
class LowerQuotaRunbook : public Runbook {
 protected:
  static constexpr size_t kLower = 1;
  // Returns that member's alarm as etcdctl prints it.
  std::string ItsAlarm() const {
    const std::string hex =
        Ok("etcdctl member list | grep ', " + Cluster::name(kLower) + ", ' | cut -d , -f 1");
    return "memberID:" + std::to_string(std::stoull(hex, nullptr, 16)) + " alarm:NOSPACE";
  }
  void ExpectAllRefuse() const {
    EXPECT_EQ(Ok(std::string("etcdctl alarm list") + kWithOneSpace), ItsAlarm() + "\n");
    for (size_t i = 0; i < cluster_.size(); ++i) {
      Refused(EtcdctlAt(cluster_.endpoint(i)) + " put small 1", kNoSpace);
      EXPECT_EQ(Ok(EtcdctlAt(cluster_.endpoint(i)) + " get key --print-value-only | wc -c"),
                "524289\n");
    }
  }

  Cluster cluster_{{.dir = dir(), .env = [](size_t i) -> std::vector<std::string> {
                      if (i != kLower) return {};
                      return {"ETCD_QUOTA_BACKEND_BYTES=4194304"};
                    }}};
};

TEST_F(LowerQuotaRunbook, OneMemberOverQuotaBlocksWritesClusterWide) {
  cluster_.Start();
  Set("ETCDCTL_ENDPOINTS", cluster_.endpoint(0));
  const CommandResult full = Run(
      "for n in {1..60}; do head -c 524288 /dev/urandom > value; etcdctl put key < value; done");
  EXPECT_EQ(full.exit_code, 1) << full.err;
  EXPECT_THAT(full.err, HasSubstr(std::string("Error: ") + kNoSpace + "\n"));
  ExpectAllRefuse();
  cluster_.Stop();
  cluster_.Start();
  ExpectAllRefuse();
  Ok("rev=$(etcdctl endpoint status -w json | egrep -o '\"revision\":[0-9]*' | "
     "egrep -o '[0-9].*'); etcdctl compact $rev");
  Ok(EtcdctlAt(cluster_.endpoints()) + " defrag");
  EXPECT_EQ(Ok(std::string("etcdctl alarm disarm") + kWithOneSpace), ItsAlarm() + "\n");
  EXPECT_THAT(Ok("etcdctl alarm list"), IsEmpty());
  for (size_t i = 0; i < cluster_.size(); ++i) {
    EXPECT_EQ(Ok(EtcdctlAt(cluster_.endpoint(i)) + " put small 1"), "OK\n");
  }
}

TEST_F(QuotaRunbook, AlarmSurvivesAFullClusterRestart) {
  Ok("for n in 0 1 2; do etcdctl put key$n v; done");
  FillWith("head -c 1048576 /dev/urandom");
  const std::string raised = Ok("etcdctl alarm list | sort");
  cluster_.Stop();
  cluster_.Start();
  EXPECT_EQ(Ok("etcdctl alarm list | sort"), raised);
  ExpectAllRefuseWritesButReadAndDelete();
  MakeSpaceAndDisarm();
  EXPECT_EQ(Ok("etcdctl put small 1"), "OK\n");
}

}  // namespace
}  // namespace kvorum::e2e
