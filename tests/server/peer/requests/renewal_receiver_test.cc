#include "server/peer/requests/renewal_receiver.h"

#include <gtest/gtest.h>

#include <future>
#include <memory>
#include <utility>
#include <vector>

#include "server/peer/codec/renewal_codec.h"
#include "tests/server/peer/fake_handler.h"

namespace kvorum::server::peer {
namespace {

class RenewalReceiverTest : public testing::Test {
 protected:
  using Results = std::vector<int64_t>;
  // Every other lease is renewed, with its ID as its TTL.
  static constexpr LeaseId kMissing{1001};
  static constexpr LeaseId kHeld{1002};
  static constexpr LeaseId kDemoted{1003};

  RenewalReceiverTest() {
    handler_.renew = [this](LeaseId id, Completion<int64_t> done) {
      if (id == kHeld) return held_.push_back(std::move(done));
      if (id == kMissing) return done({.error = Error::kLeaseNotFound});
      if (id == kDemoted) return done({.error = Error::kNotPrimaryLessor});
      done({.value = id.value()});
    };
  }
  ~RenewalReceiverTest() override { io_.Stop(); }

  // A second response to one batch throws. `then` runs before the receiver's timer can fire.
  http::Reply Serve(const std::vector<LeaseId>& ids, const std::function<void()>& then = [] {}) {
    const auto reply = std::make_shared<std::promise<http::Reply>>();
    io_.loop().PostAndWait([&] {
      receiver_.Serve(ids, [reply](http::Reply sent) { reply->set_value(std::move(sent)); });
      then();
    });
    return reply->get_future().get();
  }
  std::optional<Results> ResultsOf(const std::vector<LeaseId>& ids) {
    return DecodeRenewalResults(ids, Serve(ids).body);
  }
  void ReleaseHeld() {
    for (const Completion<int64_t>& done : std::exchange(held_, {})) done({.value = 5});
  }

  FakeHandler handler_;
  std::vector<Completion<int64_t>> held_;
  http::IoThread io_{"test"};
  RenewalReceiver receiver_{&io_.loop(), &handler_};
};

TEST_F(RenewalReceiverTest, ReturnsEachResultInOrder) {
  EXPECT_EQ(ResultsOf({LeaseId(30), kMissing, LeaseId(10), LeaseId(30)}),
            (Results{30, kRenewalNotFound, 10, 30}));
}

TEST_F(RenewalReceiverTest, SlowRenewalIsPendingAndDoesNotBlockItsBatch) {
  for (int round = 0; round < 2; ++round) {
    EXPECT_EQ(ResultsOf({kHeld, LeaseId(10)}), (Results{kRenewalPending, 10}));
    ReleaseHeld();
  }
}

TEST_F(RenewalReceiverTest, IncludesAResultThatArrivesInTime) {
  const std::vector<LeaseId> ids = {kHeld, LeaseId(10)};
  EXPECT_EQ(DecodeRenewalResults(ids, Serve(ids, [&] { ReleaseHeld(); }).body), (Results{5, 10}));
}

TEST_F(RenewalReceiverTest, LostLeadershipFailsTheBatch) {
  const http::Reply reply = Serve({LeaseId(10), kDemoted, LeaseId(20)});
  EXPECT_EQ(reply.status, 400);
  EXPECT_EQ(reply.body, "not a primary lessor\n");
}

TEST_F(RenewalReceiverTest, BoundsTheRenewalsThatWait) {
  const std::vector<LeaseId> held(kMaxBatchRenewals, kHeld);
  for (size_t sent = 0; sent <= RenewalReceiver::kMaxUnfinished; sent += held.size()) Serve(held);
  EXPECT_EQ(held_.size(), RenewalReceiver::kMaxUnfinished);
  EXPECT_EQ(ResultsOf({LeaseId(10)}), Results{kRenewalPending});
  ReleaseHeld();
  EXPECT_EQ(ResultsOf({LeaseId(10)}), Results{10});
}

}  // namespace
}  // namespace kvorum::server::peer
