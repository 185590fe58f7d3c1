#include "server/peer/requests/renewal_batcher.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <deque>
#include <functional>
#include <map>
#include <thread>
#include <utility>
#include <vector>

#include "server/peer/codec/renewal_codec.h"
#include "tests/testing/manual_clock.h"

namespace kvorum::server::peer {
namespace {

// The batcher's timer cannot fire within one OnLoop call.
class RenewalBatcherTest : public testing::Test {
 protected:
  using Results = RenewalBatcher::Results;
  using Ids = std::vector<int64_t>;
  static constexpr Duration kTimeout = std::chrono::seconds(7);

  struct SentBatch {
    Ids ids;
    Duration timeout;
    Completion<Results> done;
  };

  ~RenewalBatcherTest() override { io_.Stop(); }

  void OnLoop(const std::function<void()>& work) { io_.loop().PostAndWait(work); }
  void Await(const std::function<bool()>& condition) {
    for (bool met = false; !met; std::this_thread::yield()) OnLoop([&] { met = condition(); });
  }
  void Renew(int64_t id, Duration timeout = kTimeout, const std::string& url = "leader") {
    batcher_.Renew({url}, LeaseId(id), clock_.Now() + timeout,
                   [this, id](const Response<int64_t>& result) { done_[id].push_back(result); });
  }
  // Fills the slots for batches that are sent immediately, with the leases 101 and 102.
  void Saturate() {
    static_assert(RenewalBatcher::kEagerBatches == 2);
    Renew(101);
    Renew(102);
  }
  void Respond(size_t batch, const Ids& results) { batches_.at(batch).done({.value = results}); }
  // Returns the only result for the lease.
  Response<int64_t> ResultOf(int64_t id) {
    EXPECT_EQ(done_[id].size(), 1u) << id;
    return done_[id].empty() ? Response<int64_t>{.error = Error::kStopped} : done_[id][0];
  }

  ManualClock clock_;
  std::deque<SentBatch> batches_;
  std::map<int64_t, std::pair<Duration, Completion<int64_t>>> singles_;
  std::map<int64_t, std::vector<Response<int64_t>>> done_;
  http::IoThread io_{"test"};
  RenewalBatcher batcher_{
      &io_.loop(),
      &clock_,
      {.batch =
           [this](const auto&, const std::vector<LeaseId>& leases, Duration timeout,
                  Completion<Results> done) {
             Ids ids;
             for (const LeaseId lease : leases) ids.push_back(lease.value());
             batches_.push_back({.ids = ids, .timeout = timeout, .done = std::move(done)});
           },
       .single =
           [this](const auto&, LeaseId id, Duration timeout, Completion<int64_t> done) {
             singles_[id.value()] = {timeout, std::move(done)};
           }}};
};

TEST_F(RenewalBatcherTest, CombinesRenewalsThatArriveWhileBatchesAreInFlight) {
  OnLoop([&] {
    Saturate();
    for (const int64_t id : {1, 2, 3}) Renew(id);
    ASSERT_EQ(batches_.size(), 2u);
    Respond(0, {60});
    ASSERT_EQ(batches_.size(), 3u);
    EXPECT_EQ(batches_[2].ids, (Ids{1, 2, 3}));
    Respond(2, {10, kRenewalNotFound, 30});
    EXPECT_EQ(ResultOf(1).value, 10);
    EXPECT_EQ(ResultOf(2).error, Error::kLeaseNotFound);
    EXPECT_EQ(ResultOf(3).value, 30);
    EXPECT_TRUE(singles_.empty());
  });
}

TEST_F(RenewalBatcherTest, SendsMoreBatchesAtOnceOnlyToADistantLeader) {
  OnLoop([&] {
    EXPECT_EQ(batcher_.SetRoundTrip("near", std::chrono::milliseconds(2)), 2u);
    EXPECT_EQ(batcher_.SetRoundTrip("far", std::chrono::seconds(1)), 8u);
    EXPECT_EQ(batcher_.SetRoundTrip("leader", std::chrono::milliseconds(20)), 4u);
    for (const int64_t id : {1, 2, 3, 4, 5, 6}) Renew(id);
    ASSERT_EQ(batches_.size(), 4u);
    Respond(0, {60});
    EXPECT_EQ(batches_.at(4).ids, (Ids{5, 6}));
    for (const int64_t id : {7, 8, 9}) Renew(id, kTimeout, "near");
    EXPECT_EQ(batches_.size(), 7u);
  });
}

// The leader may have renewed the lease before the second keepalive arrived.
TEST_F(RenewalBatcherTest, DoesNotAcknowledgeARenewalWithAnEarlierResult) {
  OnLoop([&] {
    Saturate();
    Renew(101);
    Respond(0, {60});
    EXPECT_EQ(done_[101].size(), 1u);
    ASSERT_EQ(batches_.size(), 3u);
    EXPECT_EQ(batches_[2].ids, Ids{101});
  });
}

TEST_F(RenewalBatcherTest, RepeatsAPendingRenewalAloneWithItsRemainingTime) {
  OnLoop([&] {
    Renew(1);
    clock_.Advance(std::chrono::seconds(2));
    Respond(0, {kRenewalPending});
    EXPECT_TRUE(done_.empty());
    ASSERT_TRUE(singles_.contains(1));
    EXPECT_EQ(singles_[1].first, std::chrono::seconds(5));
    singles_[1].second({.value = 60});
    EXPECT_EQ(ResultOf(1).value, 60);
    Renew(2);
    EXPECT_EQ(batches_.size(), 2u);
  });
}

TEST_F(RenewalBatcherTest, UsesEtcdsProtocolUntilTheNextProbe) {
  OnLoop([&] {
    Saturate();
    Renew(1);
    batches_[0].done({.value = std::nullopt});
    Renew(2);
    EXPECT_THAT(singles_,
                testing::ElementsAre(testing::Key(1), testing::Key(2), testing::Key(101)));
    EXPECT_TRUE(done_.empty());
    EXPECT_EQ(batches_.size(), 2u);
    Renew(3, kTimeout, "next leader");
    EXPECT_EQ(batches_.size(), 3u);
    clock_.Advance(RenewalBatcher::kProbeInterval);
    Renew(4);
    EXPECT_EQ(batches_.size(), 4u);
  });
}

TEST_F(RenewalBatcherTest, AnErrorFailsOnlyItsOwnBatch) {
  OnLoop([&] {
    Saturate();
    Renew(1);
    batches_[0].done({.error = Error::kNotPrimaryLessor});
    EXPECT_EQ(ResultOf(101).error, Error::kNotPrimaryLessor);
    Respond(2, {60});
    EXPECT_EQ(ResultOf(1).error, Error::kOk);
  });
}

TEST_F(RenewalBatcherTest, StalledBatchesDoNotBlockLaterRenewals) {
  OnLoop([&] {
    Saturate();
    Renew(1);
  });
  Await([&] { return batches_.size() == 3; });
  OnLoop([&] { Renew(2); });
  Await([&] { return batches_.size() == 4; });
}

TEST_F(RenewalBatcherTest, DoesNotReplaceTheExtraBatchOfATick) {
  OnLoop([&] {
    Saturate();
    Renew(1);
  });
  Await([&] { return batches_.size() == 3; });
  OnLoop([&] {
    Renew(2);
    Respond(0, {60});
    EXPECT_EQ(batches_.size(), 3u);
    Renew(3);
    Respond(1, {60});
    EXPECT_EQ(batches_.at(3).ids, (Ids{2, 3}));
  });
}

TEST_F(RenewalBatcherTest, EachRenewalHasItsOwnDeadline) {
  OnLoop([&] {
    Saturate();
    Renew(1);
    Renew(2, std::chrono::seconds(1));
    Respond(0, {60});
    EXPECT_EQ(batches_.at(2).timeout, kTimeout);
    clock_.Advance(std::chrono::seconds(1));
  });
  Await([&] { return done_.contains(2); });
  OnLoop([&] {
    Respond(2, {10, 20});
    EXPECT_EQ(ResultOf(1).value, 10);
    EXPECT_EQ(ResultOf(2).error, Error::kTimeout);
  });
}

TEST_F(RenewalBatcherTest, BoundsTheRenewalsForOneLeader) {
  OnLoop([&] {
    for (size_t i = 0; i < kMaxBatchRenewals; ++i) Renew(1);
    Renew(2);
    EXPECT_EQ(ResultOf(2).error, Error::kTooManyRequests);
    Respond(0, {60});
    Renew(3);
    EXPECT_FALSE(done_.contains(3));
  });
}

}  // namespace
}  // namespace kvorum::server::peer
