#include "tests/sim/check/history_fixture.h"

namespace kvorum::sim {
namespace {

using testing::IsEmpty;

// Lease 7 has just been granted for 10 seconds.
class LeaseCheckTest : public HistoryFixture {
 protected:
  LeaseCheckTest() {
    const OperationId grant = Begin<etcdserverpb::LeaseGrantRequest>("ID: 7 TTL: 10");
    ApplyGrant(7);
    Succeed<etcdserverpb::LeaseGrantResponse>(grant, 1, "ID: 7 TTL: 10");
  }
  void Wait(int seconds) { clock_.Advance(std::chrono::seconds(seconds)); }
  OperationId BeginRenewal() { return Begin<etcdserverpb::LeaseKeepAliveRequest>("ID: 7"); }
  void EndRenewal(OperationId id, int ttl) {
    Succeed<etcdserverpb::LeaseKeepAliveResponse>(id, 1, StrCat("ID: 7 TTL: ", ttl));
  }
  Violations Check(double rate = 1) { return CheckLeases(history_, ledger_, rate); }
};

TEST_F(LeaseCheckTest, CountsFromTheStartOfTheLastAcknowledgedRenewal) {
  ApplyPut("a", "1", 7);
  Wait(5);
  const OperationId slow = BeginRenewal();
  Wait(4);
  EndRenewal(slow, 10);
  TimeOut(BeginRenewal());
  Wait(6);
  ApplyRevoke(7);
  ApplyDelete("a");
  EndRenewal(BeginRenewal(), 0);
  EXPECT_THAT(Check(), IsEmpty());
}

TEST_F(LeaseCheckTest, RejectsAnEarlyExpiryBeyondTheClockDrift) {
  Wait(9);
  ApplyRevoke(7);
  EXPECT_THAT(Check(), Violates("lease expiry", "9 s after its start"));
  EXPECT_THAT(Check(1.2), IsEmpty());
}

TEST_F(LeaseCheckTest, RejectsAnExpiryThatIgnoresTheNewLeadersRenewal) {
  Wait(8);
  caller_.member = MemberId(2);
  EndRenewal(BeginRenewal(), 10);
  Wait(3);
  ApplyRevoke(7);
  EXPECT_THAT(Check(), Violates("lease expiry", "3 s after its start"));
}

TEST_F(LeaseCheckTest, AcceptsAnIndeterminateRevocation) {
  TimeOut(Begin<etcdserverpb::LeaseRevokeRequest>("ID: 7"));
  ApplyRevoke(7);
  EXPECT_THAT(Check(), IsEmpty());
}

TEST_F(LeaseCheckTest, ARejectedRevocationJustifiesNothing) {
  history_.Fail(Begin<etcdserverpb::LeaseRevokeRequest>("ID: 7"), absl::PermissionDeniedError(""));
  ApplyRevoke(7);
  EXPECT_THAT(Check(), Violates("lease expiry", "expired"));
}

TEST_F(LeaseCheckTest, RejectsALiveLeaseThatIsReportedAsMissing) {
  EndRenewal(BeginRenewal(), 0);
  EXPECT_THAT(Check(), Violates("lease lookup", "was missing"));
}

TEST_F(LeaseCheckTest, RejectsStaleLookups) {
  const auto look_up = [this](const char* response) {
    Succeed<etcdserverpb::LeaseTimeToLiveResponse>(
        Begin<etcdserverpb::LeaseTimeToLiveRequest>("ID: 7"), 1, response);
  };
  look_up("ID: 7 TTL: 9 grantedTTL: 10");
  EXPECT_THAT(Check(), IsEmpty());
  look_up("ID: 7 TTL: -1");
  EXPECT_THAT(Check(), Violates("lease lookup", "was missing"));
  look_up("ID: 7 TTL: -1 grantedTTL: 10");
  EXPECT_THAT(Check(), Violates("lease lookup", "had expired"));
  Wait(10);
  ApplyRevoke(7);
  look_up("ID: 7 TTL: 1 grantedTTL: 10");
  EXPECT_THAT(Check(), Violates("lease lookup", "was revoked at"));
}

TEST_F(LeaseCheckTest, AcceptsARenewalOfALapsedLeaseThatWasNotRevoked) {
  Wait(12);
  Succeed<etcdserverpb::LeaseTimeToLiveResponse>(
      Begin<etcdserverpb::LeaseTimeToLiveRequest>("ID: 7"), 1, "ID: 7 TTL: -1 grantedTTL: 10");
  EndRenewal(BeginRenewal(), 10);
  EXPECT_THAT(Check(), IsEmpty());
}

TEST_F(LeaseCheckTest, RejectsAcknowledgementsWithoutEffect) {
  Succeed<etcdserverpb::LeaseGrantResponse>(Begin<etcdserverpb::LeaseGrantRequest>("ID: 8"), 1,
                                            "ID: 8");
  Succeed<etcdserverpb::LeaseRevokeResponse>(Begin<etcdserverpb::LeaseRevokeRequest>("ID: 7"), 1);
  EXPECT_THAT(Check(), Violates("durability", "LeaseGrantRequest"));
  EXPECT_THAT(Check(), Violates("durability", "LeaseRevokeRequest"));
}

TEST_F(LeaseCheckTest, RejectsKeysThatOutliveTheirLease) {
  ApplyPut("a", "1", 7);
  Wait(10);
  ApplyRevoke(7);
  ApplyPut("b", "2", 7);
  EXPECT_THAT(Check(), Violates("lease keys", "the next revision is not"));
  EXPECT_THAT(Check(), Violates("lease keys", "does not exist"));
}

}  // namespace
}  // namespace kvorum::sim
