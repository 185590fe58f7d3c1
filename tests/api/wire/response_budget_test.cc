#include "api/wire/response_budget.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <deque>
#include <optional>
#include <string>

#include "api/transport/call_context.h"

namespace kvorum::api {
namespace {

using Reservation = ResponseBudget::Reservation;

constexpr int64_t kBudgetMiB = 1 << 20;

// The capacity is 40 MiB, so a share is 10 MiB.
class ResponseBudgetTest : public testing::Test {
 protected:
  Reservation& Reserve(int client, int64_t bytes) {
    Reservation& reservation = reservations_.emplace_back(&clients_[client]);
    reservation.Request(&budget_, bytes);
    return reservation;
  }
  // Clients 0 to 3 fill the capacity, and client 4 takes the overdraft.
  void Exhaust() {
    for (int client = 0; client <= 4; ++client) {
      ASSERT_TRUE(Reserve(client, 10 * kBudgetMiB).granted());
    }
  }
  static Slice Take(Reservation& reservation, size_t bytes) {
    char* ignored = nullptr;
    return reservation.NewSlice(bytes, &ignored);
  }

  std::array<ClientIdentity, 8> clients_;
  ResponseBudget budget_{40 * kBudgetMiB};
  std::deque<Reservation> reservations_;
};

TEST_F(ResponseBudgetTest, SlicesTakeOverTheReservation) {
  Reservation& reservation = Reserve(0, 1000);
  EXPECT_EQ(budget_.held_bytes(), 1000);
  std::optional<Slice> slice(Take(reservation, 300));
  const Slice shared = reservation.ShareSlice(SharedBytes(std::string(200, 'x')));
  EXPECT_EQ(budget_.held_bytes(), 1000);
  reservation.Release();
  EXPECT_EQ(budget_.held_bytes(), 500);
  slice.reset();
  EXPECT_EQ(budget_.held_bytes(), 200);
}

TEST_F(ResponseBudgetTest, BytesBeyondTheReservationAreCharged) {
  const ByteBuffer message = Reserve(0, 100).Attach(ByteBuffer(std::string(300, 'x')));
  EXPECT_EQ(message.ToString(), std::string(300, 'x'));
  EXPECT_EQ(budget_.held_bytes(), 300);
}

TEST_F(ResponseBudgetTest, AClientAtItsShareWaitsAndOthersDoNot) {
  Reservation& first = Reserve(0, 10 * kBudgetMiB);
  Reservation& second = Reserve(0, kBudgetMiB);
  EXPECT_FALSE(second.granted());
  EXPECT_TRUE(Reserve(1, 10 * kBudgetMiB).granted());
  EXPECT_TRUE(budget_.holders().at(&clients_[0]).at_share);
  EXPECT_FALSE(budget_.holders().at(&clients_[0]).contended);
  first.Release();
  EXPECT_TRUE(second.granted());
}

TEST_F(ResponseBudgetTest, AResponseLargerThanTheBudgetBlocksOnlyOtherOversizedResponses) {
  Reservation& huge = Reserve(0, 500 * kBudgetMiB);
  EXPECT_TRUE(huge.granted());
  Reservation& next = Reserve(1, 31 * kBudgetMiB);
  EXPECT_FALSE(next.granted()) << "it would not leave a share free";
  EXPECT_TRUE(budget_.holders().at(&clients_[0]).contended);
  EXPECT_TRUE(Reserve(2, 30 * kBudgetMiB).granted());
  EXPECT_TRUE(Reserve(3, 10 * kBudgetMiB).granted());
  huge.Release();
  EXPECT_TRUE(next.granted());
}

TEST_F(ResponseBudgetTest, AnOverdraftLastsUntilItsSlicesAreSent) {
  Reservation& first = Reserve(0, 50 * kBudgetMiB);
  std::optional<Slice> unsent(Take(first, kBudgetMiB));
  first.Release();
  Reservation& second = Reserve(1, 50 * kBudgetMiB);
  EXPECT_FALSE(second.granted());
  unsent.reset();
  EXPECT_TRUE(second.granted());
}

TEST_F(ResponseBudgetTest, EveryClientCanReserveOneSmallResponse) {
  Exhaust();
  EXPECT_TRUE(Reserve(5, kSmallResponseBytes).granted());
  EXPECT_FALSE(Reserve(5, kSmallResponseBytes).granted());
  EXPECT_FALSE(budget_.holders().contains(&clients_[5]));
}

TEST_F(ResponseBudgetTest, WaitingClientsTakeTurns) {
  Exhaust();
  Reservation& first = Reserve(5, 5 * kBudgetMiB);
  Reservation& second = Reserve(5, 5 * kBudgetMiB);
  Reservation& other = Reserve(6, 5 * kBudgetMiB);
  reservations_[0].Release();
  EXPECT_TRUE(first.granted());
  EXPECT_TRUE(other.granted());
  EXPECT_FALSE(second.granted());
}

TEST_F(ResponseBudgetTest, ACancelledWaiterUnblocksTheNextOne) {
  Reserve(0, 500 * kBudgetMiB);
  Reservation& blocked = Reserve(1, 500 * kBudgetMiB);
  Reservation& next = Reserve(1, kBudgetMiB);
  EXPECT_FALSE(next.granted());
  blocked.Release();
  EXPECT_TRUE(next.granted());
}

TEST_F(ResponseBudgetTest, AReplacedReservationKeepsItsTurn) {
  Reservation& measured = Reserve(0, 10 * kBudgetMiB);
  Reservation& later = Reserve(0, kBudgetMiB);
  EXPECT_TRUE(measured.Request(&budget_, 20 * kBudgetMiB));
  EXPECT_FALSE(later.granted());
  EXPECT_EQ(budget_.held_bytes(), 20 * kBudgetMiB);
}

TEST_F(ResponseBudgetTest, LargeSlicesAreFullyWritable) {
  Reservation& reservation = Reserve(0, 0);
  for (const size_t size : {size_t{1}, size_t{128 << 10}, size_t{256 << 10} + 1}) {
    char* bytes = nullptr;
    const Slice slice = reservation.NewSlice(size, &bytes);
    std::fill_n(bytes, size, 'x');
    EXPECT_EQ(slice.view().back(), 'x');
    EXPECT_EQ(budget_.held_bytes(), static_cast<int64_t>(size));
  }
}

TEST_F(ResponseBudgetTest, SlicesOutliveTheBudget) {
  std::optional<Slice> slice;
  {
    ResponseBudget budget(10);
    Reservation reservation(&clients_[0]);
    ASSERT_TRUE(reservation.Request(&budget, 100));
    slice = Take(reservation, 100);
  }
  slice.reset();
}

}  // namespace
}  // namespace kvorum::api
