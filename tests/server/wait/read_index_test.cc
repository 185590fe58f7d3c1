#include "server/wait/read_index.h"

#include <gtest/gtest.h>

#include <array>
#include <chrono>

#include "tests/testing/manual_clock.h"

namespace kvorum::server {
namespace {

class Read : public Waiter, private Resumer {
 public:
  Read() : Waiter(static_cast<Resumer&>(*this)) {}
  int resumed = 0;

 private:
  void Resume(std::span<Waiter* const>) override { ++resumed; }
};

using Added = ReadIndexQueue::Added;

class ReadIndexTest : public ::testing::Test {
 protected:
  TimePoint Never() { return TimePoint::max(); }
  bool Start(uint64_t id, bool retry = false) { return reads_.StartRound(clock_.Now(), id, retry); }
  void Respond(uint64_t id, Index index) { reads_.OnResponse(clock_.Now(), id, index); }

  ManualClock clock_;
  ReadIndexQueue reads_{std::chrono::seconds(7)};
  Read a_;
  Read b_;
};

TEST_F(ReadIndexTest, ReadWaitsForTheResponseAndThenForApply) {
  EXPECT_EQ(reads_.Add(Never(), &a_), Added::kWakeRaft);
  EXPECT_TRUE(Start(1));
  Respond(1, Index(5));
  EXPECT_EQ(a_.resumed, 0);
  reads_.OnApplied(Index(4));
  EXPECT_EQ(a_.resumed, 0);
  reads_.OnApplied(Index(6));
  EXPECT_EQ(a_.resumed, 1);
  EXPECT_EQ(a_.error, Error::kOk);
}

TEST_F(ReadIndexTest, CompletesImmediatelyIfAlreadyApplied) {
  reads_.OnApplied(Index(9));
  (void)reads_.Add(Never(), &a_);
  Start(1);
  Respond(1, Index(5));
  EXPECT_EQ(a_.resumed, 1);
}

TEST_F(ReadIndexTest, ReadsJoinTheNextRoundNotTheRunningOne) {
  (void)reads_.Add(Never(), &a_);
  Start(1);
  EXPECT_EQ(reads_.Add(Never(), &b_), Added::kQueued);
  EXPECT_FALSE(Start(2));
  Respond(1, Index(0));
  EXPECT_EQ(a_.resumed, 1);
  EXPECT_EQ(b_.resumed, 0);
  EXPECT_TRUE(Start(3));
  Respond(3, Index(0));
  EXPECT_EQ(b_.resumed, 1);
}

TEST_F(ReadIndexTest, RetriesARoundAndAcceptsAnyOfItsIds) {
  (void)reads_.Add(Never(), &a_);
  Start(1);
  EXPECT_FALSE(Start(2));
  clock_.Advance(ReadIndexQueue::kRetryInterval);
  EXPECT_TRUE(Start(3));
  Respond(2, Index(0));
  EXPECT_EQ(a_.resumed, 0);
  Respond(1, Index(0));
  EXPECT_EQ(a_.resumed, 1);
  Respond(3, Index(0));  // A late response to a finished round.
}

TEST_F(ReadIndexTest, FirstCommitOfATermRetriesAtOnce) {
  (void)reads_.Add(Never(), &a_);
  Start(1);
  EXPECT_TRUE(Start(2, /*retry=*/true));
}

TEST_F(ReadIndexTest, LeaderChangeKeepsAConfirmedIndex) {
  (void)reads_.Add(Never(), &a_);
  Start(1);
  Respond(1, Index(5));
  reads_.OnLeaderChange();
  EXPECT_FALSE(Start(2));
  reads_.OnApplied(Index(5));
  EXPECT_EQ(a_.resumed, 1);
  EXPECT_EQ(a_.error, Error::kOk);
}

TEST_F(ReadIndexTest, LeaderChangeRepeatsTheRoundAndDiscardsEarlierResponses) {
  reads_.OnApplied(Index(5));
  (void)reads_.Add(Never(), &a_);
  Start(1);
  reads_.OnLeaderChange();
  EXPECT_TRUE(Start(2));
  Respond(1, Index(5));
  EXPECT_EQ(a_.resumed, 0);
  Respond(2, Index(5));
  EXPECT_EQ(a_.resumed, 1);
  EXPECT_EQ(a_.error, Error::kOk);
  reads_.OnLeaderChange();
  EXPECT_FALSE(Start(3)) << "no round is running";
}

TEST_F(ReadIndexTest, RepeatedRoundKeepsItsDeadline) {
  (void)reads_.Add(Never(), &a_);
  Start(1);
  clock_.Advance(std::chrono::seconds(6));
  reads_.OnLeaderChange();
  Start(2);
  clock_.Advance(std::chrono::seconds(1));
  reads_.Expire(clock_.Now());
  EXPECT_EQ(a_.error, Error::kTimeout);
}

TEST_F(ReadIndexTest, StallFailsReadsInEveryPhaseButNoConfirmation) {
  Read confirmed;
  Read keepalive;
  (void)reads_.Add(Never(), &confirmed);
  Start(1);
  Respond(1, Index(5));
  (void)reads_.Add(Never(), &a_);
  (void)reads_.Add(Never(), &keepalive, ReadIndexQueue::Until::kConfirmed);
  Start(2);
  (void)reads_.Add(Never(), &b_);
  reads_.OnApplyStalled(Error::kDiskStalled);
  for (const Read* read : {&confirmed, &a_, &b_}) EXPECT_EQ(read->error, Error::kDiskStalled);
  Respond(2, Index(5));
  EXPECT_EQ(keepalive.resumed, 1);
  EXPECT_EQ(keepalive.error, Error::kOk);
}

TEST_F(ReadIndexTest, RoundWithoutAResponseTimesOut) {
  (void)reads_.Add(Never(), &a_);
  Start(1);
  clock_.Advance(std::chrono::seconds(7));
  reads_.Expire(clock_.Now());
  EXPECT_EQ(a_.error, Error::kTimeout);
  EXPECT_EQ(a_.resumed, 1);
}

TEST_F(ReadIndexTest, EachRoundWhoseIndexIsNotAppliedTimesOutSeparately) {
  (void)reads_.Add(Never(), &a_);
  Start(1);
  Respond(1, Index(5));
  clock_.Advance(std::chrono::seconds(6));
  (void)reads_.Add(Never(), &b_);
  Start(2);
  Respond(2, Index(5));
  reads_.Expire(clock_.Now());
  EXPECT_EQ(a_.resumed, 0);
  clock_.Advance(std::chrono::seconds(1));
  reads_.Expire(clock_.Now());
  EXPECT_EQ(a_.error, Error::kTimeout);
  reads_.OnApplied(Index(5));
  EXPECT_EQ(a_.resumed, 1);
  EXPECT_EQ(b_.resumed, 1);
  EXPECT_EQ(b_.error, Error::kOk);
}

TEST_F(ReadIndexTest, ClientDeadlineFailsAReadAtAnyStage) {
  Read waits_for_store;
  (void)reads_.Add(clock_.Now() + std::chrono::seconds(1), &waits_for_store);
  Start(1);
  Respond(1, Index(5));
  (void)reads_.Add(clock_.Now() + std::chrono::seconds(1), &a_);
  Start(2);
  (void)reads_.Add(clock_.Now() + std::chrono::seconds(2), &b_);
  clock_.Advance(std::chrono::seconds(1));
  reads_.Expire(clock_.Now());
  EXPECT_EQ(a_.error, Error::kDeadlineExceeded);
  EXPECT_EQ(waits_for_store.error, Error::kDeadlineExceeded);
  EXPECT_EQ(b_.resumed, 0);
  clock_.Advance(std::chrono::seconds(1));
  reads_.Expire(clock_.Now());
  EXPECT_EQ(b_.resumed, 1);
}

TEST_F(ReadIndexTest, AbandonedReadIsNotResumed) {
  (void)reads_.Add(Never(), &a_);
  EXPECT_TRUE(reads_.Abandon(&a_));
  EXPECT_FALSE(reads_.Abandon(&a_));
  Start(1);
  Respond(1, Index(0));
  EXPECT_EQ(a_.resumed, 0);
}

TEST_F(ReadIndexTest, CloseFailsAllReads) {
  (void)reads_.Add(Never(), &a_);
  reads_.Close(Error::kStopped);
  EXPECT_EQ(a_.error, Error::kStopped);
  EXPECT_EQ(reads_.Add(Never(), &b_), Added::kClosed);
}

TEST_F(ReadIndexTest, RetryDoesNotMakeNearbyMembersLookDistant) {
  (void)reads_.Add(Never(), &a_);
  Start(1);
  clock_.Advance(ReadIndexQueue::kRetryInterval);
  Start(2);
  clock_.Advance(RoundTrip::kDistant / 2);
  Respond(2, Index(0));
  (void)reads_.Add(Never(), &a_);
  Start(3);
  clock_.Advance(ReadIndexQueue::kRetryInterval / 2);
  EXPECT_EQ(reads_.Add(Never(), &b_), Added::kQueued);
  EXPECT_EQ(reads_.due(), Never());
  EXPECT_FALSE(Start(4));
}

class DistantReadIndexTest : public ReadIndexTest {
 protected:
  static constexpr Duration kInterval = std::chrono::milliseconds(2);

  DistantReadIndexTest() { Measure(kInterval * ReadIndexQueue::kRoundsPerRoundTrip); }

  void Measure(Duration round_trip) {
    Read read;
    (void)reads_.Add(Never(), &read);
    Start(1000);
    clock_.Advance(round_trip);
    Respond(1000, Index(0));
  }
  // Starts round `id` for `read`, one interval from now.
  void StartFor(Read* read, uint64_t id) {
    clock_.Advance(kInterval);
    EXPECT_EQ(reads_.Add(Never(), read), Added::kWakeRaft);
    EXPECT_TRUE(Start(id));
  }

  Read c_;
};

TEST_F(DistantReadIndexTest, EarlyReadsShareARoundWhenTheIntervalEnds) {
  StartFor(&a_, 1);
  EXPECT_EQ(reads_.due(), Never());
  EXPECT_EQ(reads_.Add(Never(), &b_), Added::kWakeRaft);
  EXPECT_EQ(reads_.Add(Never(), &c_), Added::kQueued);
  EXPECT_EQ(reads_.due(), clock_.Now() + kInterval);
  clock_.Advance(kInterval - Duration(1));
  EXPECT_FALSE(Start(2));
  clock_.Advance(Duration(1));
  EXPECT_TRUE(Start(3));
  EXPECT_EQ(reads_.due(), Never());
  Respond(1, Index(0));
  Respond(1, Index(0));
  EXPECT_EQ(a_.resumed, 1);
  EXPECT_EQ(b_.resumed + c_.resumed, 0) << "they arrived after request 1";
  Respond(3, Index(0));
  EXPECT_EQ(b_.resumed + c_.resumed, 2);
}

TEST_F(DistantReadIndexTest, IntervalHasAMinimum) {
  Measure(RoundTrip::kDistant);
  StartFor(&a_, 1);
  (void)reads_.Add(Never(), &b_);
  EXPECT_EQ(reads_.due(), clock_.Now() + ReadIndexQueue::kMinStartInterval);
}

TEST_F(DistantReadIndexTest, NothingStaysDueForAnAbandonedRead) {
  StartFor(&a_, 1);
  (void)reads_.Add(Never(), &b_);
  reads_.Abandon(&b_);
  clock_.Advance(kInterval);
  EXPECT_FALSE(Start(2));
  EXPECT_EQ(reads_.due(), Never());
}

TEST_F(DistantReadIndexTest, ResponseCompletesEarlierRoundsButNoLaterOne) {
  StartFor(&a_, 1);
  StartFor(&b_, 2);
  StartFor(&c_, 3);
  Respond(2, Index(0));
  EXPECT_EQ(a_.resumed + b_.resumed, 2);
  Respond(1, Index(0));
  Respond(2, Index(0));
  EXPECT_EQ(a_.resumed + b_.resumed, 2);
  EXPECT_EQ(c_.resumed, 0);
}

TEST_F(DistantReadIndexTest, LaterRoundWithALowerIndexDoesNotDelayATimeout) {
  const TimePoint began = clock_.Now() + kInterval;
  StartFor(&a_, 1);
  StartFor(&b_, 2);
  Respond(1, Index(9));
  Respond(2, Index(5));
  clock_.Advance(began + std::chrono::seconds(7) - clock_.Now());
  reads_.Expire(clock_.Now());
  EXPECT_EQ(a_.error, Error::kTimeout);
  EXPECT_EQ(b_.resumed, 0);
  reads_.OnApplied(Index(5));
  EXPECT_EQ(b_.resumed, 1);
  EXPECT_EQ(b_.error, Error::kOk);
}

TEST_F(DistantReadIndexTest, LeaderChangeRepeatsAllRoundsWithOneRequest) {
  StartFor(&a_, 1);
  StartFor(&b_, 2);
  reads_.OnLeaderChange();
  EXPECT_TRUE(Start(3));
  EXPECT_FALSE(Start(4));
  Respond(1, Index(0));
  Respond(2, Index(0));
  EXPECT_EQ(a_.resumed + b_.resumed, 0);
  Respond(3, Index(0));
  EXPECT_EQ(a_.resumed + b_.resumed, 2);
}

TEST_F(DistantReadIndexTest, RoundsWithoutResponsesAreLimitedAndTimeOutSeparately) {
  const TimePoint began = clock_.Now() + kInterval;
  std::array<Read, ReadIndexQueue::kMaxRounds> reads;
  uint64_t id = 0;
  for (Read& read : reads) StartFor(&read, ++id);
  clock_.Advance(kInterval);
  EXPECT_EQ(reads_.Add(Never(), &a_), Added::kQueued);
  EXPECT_EQ(reads_.due(), Never());
  EXPECT_FALSE(Start(++id));
  clock_.Advance(began + std::chrono::seconds(7) - clock_.Now());
  reads_.Expire(clock_.Now());
  EXPECT_EQ(reads[0].error, Error::kTimeout);
  EXPECT_EQ(reads[1].resumed, 0);
  EXPECT_TRUE(Start(++id));
  Respond(id, Index(0));
  EXPECT_EQ(reads[1].resumed + a_.resumed, 2);
}

}  // namespace
}  // namespace kvorum::server
