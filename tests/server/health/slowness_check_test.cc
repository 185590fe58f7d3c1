#include "server/health/slowness_check.h"

#include <gtest/gtest.h>

#include "base/strings.h"
#include "server/health/cpu_meter.h"

namespace kvorum::server {
namespace {

using namespace std::chrono_literals;  // NOLINT(google-build-using-namespace)

// Three members, which exchange reports as often as the checks request it.
class SlownessCheckTest : public ::testing::Test {
 protected:
  struct Host {
    Duration cpu = 1ms;
    Duration disk = 2ms;
    Duration link = 0ms;  // It adds to all round trips of this host.
    bool is_etcd = false;
    Conditions conditions;
    SlownessCheck check{MemberId(1), 1s, conditions};
    SlownessCheck::Total ticks;
    SlownessCheck::Total syncs;
    SlownessCheck::Needs needs;
    PeerMap peers;
  };

  void Sample(size_t self) {
    Host& host = hosts_[self];
    const TimePoint now(second_ * 1s);
    for (size_t i = 0; i < hosts_.size(); ++i) {
      if (i == self) continue;
      PeerFacts& facts = host.peers[MemberId(i)];
      facts.name = StrCat("m", i);
      facts.link.best_round_trip = i == 0 || self == 0 ? 300ms : 1ms;  // The first is far away.
      facts.link.round_trip =
          facts.link.best_round_trip + host.link + hosts_[i].link + hosts_[i].cpu;
      facts.link.has_incarnation = !hosts_[i].is_etcd;
      facts.report_age += 1s;
      if (!host.needs.reports || facts.report_age < SlownessCheck::kPollInterval) continue;
      ++polls_;
      facts.report_age = 0s;
      facts.report.emplace();
      if (!hosts_[i].is_etcd) hosts_[i].check.AddToReport(now, &*facts.report);
    }
    host.ticks = {host.ticks.count + 2, host.ticks.time + 2 * host.cpu};
    if (!is_idle_ || host.needs.disk_test || static_cast<size_t>(second_ % 60) == 20 * self) {
      host.syncs = {host.syncs.count + 1, host.syncs.time + host.disk};
    }
    host.needs = host.check.Sample(now, host.ticks, host.syncs, host.peers);
  }
  // Returns the findings after that time.
  std::string After(int seconds) {
    std::string found;
    for (int n = 0; n < seconds; ++n, ++second_) {
      found.clear();
      for (size_t i = 0; i < hosts_.size(); ++i) {
        Sample(i);
        for (const Condition& condition : hosts_[i].conditions.Active()) {
          StrAppend(&found, "m", i, ": ", condition.detail);
          ever_raised_ = true;
        }
      }
    }
    return found;
  }

  std::array<Host, 3> hosts_;
  int second_ = 0;
  int polls_ = 0;
  bool is_idle_ = false;
  bool ever_raised_ = false;
};

TEST_F(SlownessCheckTest, NamesASlowDiskUntilItRecovers) {
  hosts_[1].disk = 400ms;
  EXPECT_EQ(After(11), "");
  EXPECT_EQ(After(1), "m1: Its WAL syncs take 400 ms, compared with 2 ms on member m0.");
  After(10);
  hosts_[1].disk = 2ms;
  EXPECT_NE(After(7), "");
  EXPECT_EQ(After(1), "");
}

TEST_F(SlownessCheckTest, NamesOnlyTheCpuOfAStarvedMember) {
  hosts_[1].cpu = hosts_[1].disk = 500ms;
  EXPECT_EQ(
      After(12),
      "m1: It lacks CPU time: its timers are late by 500 ms, compared with 1 ms on member m0.");
  hosts_[2].cpu = 500ms;
  EXPECT_TRUE(After(30).starts_with("m1:")) << "the links of m0 are not at fault";
}

TEST_F(SlownessCheckTest, NamesTheMemberWhoseLinksHaveAllBecomeSlow) {
  hosts_[2].link = 200ms;
  EXPECT_EQ(
      After(12),
      "m2: Its round trips to all peers have grown by 201 ms, compared with 1 ms on member m0.");
}

TEST_F(SlownessCheckTest, DistanceAndSpikesCauseNeitherAFindingNorARequest) {
  for (int i = 0; i < 20; ++i) {
    hosts_[1].cpu = hosts_[1].disk = hosts_[1].link = i % 2 == 0 ? 900ms : 1ms;
    After(i % 2 == 0 ? 5 : 10);
  }
  EXPECT_FALSE(ever_raised_);
  EXPECT_EQ(polls_, 0);
}

TEST_F(SlownessCheckTest, AnEvenLoadRaisesNothingAsItBeginsAndEnds) {
  for (const bool is_idle : {false, true}) {
    is_idle_ = is_idle;
    for (const Duration delay : {1ms, 300ms, 1ms}) {
      for (Host& host : hosts_) {
        host.cpu = host.disk = host.link = delay;
        After(2);
      }
      After(1200);
    }
    EXPECT_FALSE(ever_raised_) << is_idle;
  }
}

TEST_F(SlownessCheckTest, TestsAnIdleDiskMoreOftenOnlyWhileItsSpeedChanges) {
  is_idle_ = true;
  hosts_[1].disk = 400ms;
  EXPECT_NE(After(120), "");
  const uint64_t syncs = hosts_[1].syncs.count;
  EXPECT_NE(After(600), "");
  EXPECT_EQ(hosts_[1].syncs.count, syncs + 10);
  hosts_[1].disk = 2ms;
  EXPECT_EQ(After(70), "");
}

TEST_F(SlownessCheckTest, BesideEtcdNamesOnlyAVerySlowDisk) {
  hosts_[0].is_etcd = hosts_[2].is_etcd = true;
  hosts_[1].peers[MemberId(9)] = {};  // A member that is down.
  hosts_[1].cpu = hosts_[1].disk = 200ms;
  EXPECT_EQ(After(30), "");
  hosts_[1].disk = 400ms;
  EXPECT_EQ(After(30), "m1: Its WAL syncs take 400 ms.");
}

TEST_F(SlownessCheckTest, AnIdleLearnerIsNoMeasureForBusyVoters) {
  for (const size_t i : {0, 1}) {
    hosts_[i].cpu = 80ms;
    hosts_[i].peers[MemberId(2)].is_learner = true;
  }
  EXPECT_EQ(After(30), "");
}

// The process runs for the first 10 ms of every 100, so the mean wait is 90 % of 45 ms.
TEST(CpuMeterTest, MeasuresACpuLimitInEveryPhase) {
  for (Duration phase = 0ms; phase < 100ms; phase += 7ms) {
    CpuMeter meter;
    for (TimePoint now(phase); now < TimePoint(15s);) {
      now = meter.Step(now);
      if (const Duration into = now.time_since_epoch() % 100ms; into >= 10ms) now += 100ms - into;
    }
    const Duration mean = meter.total().time / static_cast<int64_t>(meter.total().count);
    EXPECT_NEAR(static_cast<double>(mean / 1us), 40500, 2000);
  }
}

}  // namespace
}  // namespace kvorum::server
