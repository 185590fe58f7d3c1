#include "server/calls/directory_id_check.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <optional>

#include "tests/testing/expect_ok.h"
#include "tests/testing/fault_env.h"
#include "tests/testing/row_batch.h"

namespace kvorum::server {
namespace {

class DirectoryIdCheckTest : public ::testing::Test {
 protected:
  static constexpr MemberId kSelf{1};
  static constexpr MemberId kPeer{2};
  static constexpr peer::DirectoryId kReal{0xa1};
  static constexpr peer::DirectoryId kEmpty{0xb1};
  static constexpr char kPath[] = "/member/DIRECTORY-IDS";
  static constexpr char kQuarantinePath[] = "/member/QUARANTINE";

  DirectoryIdCheckTest() {
    EXPECT_OK(env_.CreateDir("/member", 0700));
    Change(raftpb::ConfChangeAddNode, kSelf);
    Change(raftpb::ConfChangeAddNode, kPeer);
    Restart(membership_);
  }

  void Restart(const Membership& membership) {
    quarantine_.emplace(env_, "/member", membership, conditions_,
                        [this](bool rejected, bool) { quarantined_ = rejected; });
    check_.emplace(env_, "/member", membership, conditions_, *quarantine_);
  }
  void DrawOwnId(bool is_restored) {
    ASSERT_OK(EnsureDirectoryId(env_, "/member", kSelf, /*is_new_wal=*/true, is_restored,
                                *NewSeededRandom(1)));
    Restart(membership_);
  }
  void Change(raftpb::ConfChangeType type, MemberId id) {
    raftpb::ConfChange change;
    change.set_type(type);
    change.set_node_id(id.value());
    change.set_context(EncodeMemberJson({.id = id, .peer_urls = {"http://m" + HexId(id) + ":1"}}));
    EXPECT_EQ(membership_.ApplyConfChange(change, batch_).value(), Error::kOk);
  }
  void Publish(MemberId id = kPeer) {
    membershippb::ClusterMemberAttrSetRequest request;
    request.set_member_id(id.value());
    request.mutable_member_attributes()->add_client_urls("http://m2:2");
    membership_.ApplyAttributes(request, batch_);
  }
  void Record(peer::DirectoryId directory) {
    Publish();
    EXPECT_TRUE(check_->Admits(kPeer, directory));
    EXPECT_EQ(check_->Step(TimePoint()), TimePoint::max());
  }
  bool Reported() const { return conditions_.HasAny(ConditionType::kDirectoryChanged); }

  FaultEnv env_;
  RowBatch batch_;
  Membership membership_{kSelf};
  Conditions conditions_;
  bool quarantined_ = false;
  std::optional<Quarantine> quarantine_;
  std::optional<DirectoryIdCheck> check_;
};

TEST_F(DirectoryIdCheckTest, RejectsAnotherDirectoryUntilTheRealOneReturns) {
  Record(kReal);
  EXPECT_FALSE(check_->Admits(kPeer, kEmpty));
  EXPECT_TRUE(Reported());
  EXPECT_TRUE(check_->Admits(kPeer, kReal));
  EXPECT_FALSE(Reported());
}

TEST_F(DirectoryIdCheckTest, RejectsBeforeTheMembershipHasBeenReplayed) {
  Record(kReal);
  const Membership unreplayed(kSelf);
  Restart(unreplayed);
  check_->Step(TimePoint());
  EXPECT_FALSE(check_->Admits(kPeer, kEmpty));
}

TEST_F(DirectoryIdCheckTest, ProtectsDirectoriesOfEarlierReleases) {
  Record(peer::kNoDirectoryId);
  Restart(membership_);
  EXPECT_FALSE(check_->Admits(kPeer, kEmpty));
}

TEST_F(DirectoryIdCheckTest, AdmitsAPeerThatHasLostItsFileAndKeepsItsRecord) {
  Record(kReal);
  Record(peer::kNoDirectoryId);
  EXPECT_TRUE(check_->Admits(kPeer, kReal));
}

TEST_F(DirectoryIdCheckTest, APeerMayStartAgainUntilItHasPublished) {
  EXPECT_TRUE(check_->Admits(kPeer, kEmpty));
  EXPECT_EQ(check_->Step(TimePoint()), TimePoint() + DirectoryIdCheck::kPublishInterval);
  Record(kReal);
  EXPECT_FALSE(check_->Admits(kPeer, kEmpty));
}

TEST_F(DirectoryIdCheckTest, RecordsAPeerThatConnectedBeforeItsAdditionWasApplied) {
  constexpr MemberId kFounder{3};
  EXPECT_TRUE(check_->Admits(kFounder, kReal));
  EXPECT_EQ(check_->Step(TimePoint()), TimePoint::max());
  Change(raftpb::ConfChangeAddNode, kFounder);
  EXPECT_EQ(check_->Step(TimePoint()), TimePoint() + DirectoryIdCheck::kPublishInterval);
  Publish(kFounder);
  check_->Step(TimePoint());
  Restart(membership_);
  EXPECT_FALSE(check_->Admits(kFounder, kEmpty));
}

TEST_F(DirectoryIdCheckTest, KeepsFewUnknownSendersAndStillRecordsMembers) {
  constexpr MemberId kLast{1000};
  for (uint64_t id = 3; id <= kLast.value(); ++id) EXPECT_TRUE(check_->Admits(MemberId(id), kReal));
  Change(raftpb::ConfChangeAddNode, kLast);
  Publish(kLast);
  Record(kReal);
  EXPECT_EQ(ParseDirectoryIds(env_.ReadFile(kPath).value()).value(),
            (DirectoryIds{{kPeer, kReal}}));
}

TEST_F(DirectoryIdCheckTest, ForgetsARemovedPeer) {
  Record(kReal);
  EXPECT_FALSE(check_->Admits(kPeer, kEmpty));
  Change(raftpb::ConfChangeRemoveNode, kPeer);
  check_->Step(TimePoint());
  EXPECT_FALSE(Reported());
  EXPECT_THAT(ParseDirectoryIds(env_.ReadFile(kPath).value()).value(), testing::IsEmpty());
}

TEST_F(DirectoryIdCheckTest, ARejectedMemberReportsItselfUntilThePeerIsRemoved) {
  check_->OnRejectedBy(kPeer);
  Record(kReal);
  ASSERT_EQ(conditions_.Active().size(), 1U);
  EXPECT_THAT(conditions_.Active()[0].members, testing::ElementsAre(kSelf));
  Change(raftpb::ConfChangeRemoveNode, kPeer);
  check_->Step(TimePoint());
  EXPECT_FALSE(Reported());
}

TEST_F(DirectoryIdCheckTest, ARejectionEndsWhenThatPeerAcceptsTheMember) {
  check_->OnRejectedBy(kPeer);
  check_->OnAcceptedBy(MemberId(3));
  EXPECT_TRUE(Reported());
  EXPECT_TRUE(check_->IsRejectedBy(kPeer));
  EXPECT_FALSE(check_->IsRejectedBy(MemberId(3)));
  check_->OnAcceptedBy(kPeer);
  EXPECT_FALSE(check_->IsRejectedBy(kPeer));
  EXPECT_FALSE(Reported());
}

TEST_F(DirectoryIdCheckTest, DoesNotRecordTheOldIdOfAPeerThatMissedARestore) {
  EXPECT_TRUE(check_->Admits(kPeer, kReal));
  check_->OnRejectedBy(kPeer);
  Record(kReal);  // The peer is restored, and publishes before it reaches this member again.
  check_->OnAcceptedBy(kPeer);
  Record(kEmpty);
  EXPECT_FALSE(check_->Admits(kPeer, kReal));
}

TEST_F(DirectoryIdCheckTest, TheMessagesOfAnUnknownPeerAwaitItsVerdict) {
  EXPECT_TRUE(check_->Admits(kPeer, peer::kNoDirectoryId));
  EXPECT_FALSE(check_->IgnoresMessagesOf(kPeer)) << "etcd gives no verdict";
  EXPECT_TRUE(check_->Admits(kPeer, kReal));
  EXPECT_TRUE(check_->IgnoresMessagesOf(kPeer));
  check_->OnAcceptedBy(kPeer);
  EXPECT_TRUE(check_->Admits(kPeer, kReal));
  EXPECT_FALSE(check_->IgnoresMessagesOf(kPeer));
}

TEST_F(DirectoryIdCheckTest, APeerThatCannotBeDialedIsTrustedAfterATimeout) {
  EXPECT_TRUE(check_->Admits(kPeer, kReal));
  check_->Step(TimePoint());
  EXPECT_TRUE(check_->IgnoresMessagesOf(kPeer));
  check_->Step(TimePoint() + DirectoryIdCheck::kVerdictTimeout);
  EXPECT_FALSE(check_->IgnoresMessagesOf(kPeer));
}

TEST_F(DirectoryIdCheckTest, ReadsFormat1AndIgnoresItIfAnyByteIsDamaged) {
  const std::string fixture = "kvorum directory IDs 1\n1 c1\n2 a1\n2faee70b\n";
  ASSERT_OK(env_.WriteFile(kPath, fixture));
  Restart(membership_);
  EXPECT_EQ(check_->own(), peer::DirectoryId(0xc1));
  EXPECT_FALSE(check_->Admits(kPeer, kEmpty));
  for (size_t i = 0; i < fixture.size(); ++i) {
    std::string damaged = fixture;
    damaged[i] ^= 2;
    ASSERT_OK(env_.WriteFile(kPath, damaged));
    Restart(membership_);
    EXPECT_EQ(check_->own(), peer::kNoDirectoryId) << i;
    EXPECT_TRUE(check_->Admits(kPeer, kEmpty)) << i;
  }
}

TEST_F(DirectoryIdCheckTest, AnEmptyBootstrapIsQuarantinedUntilTheRejectingPeerIsRemoved) {
  DrawOwnId(/*is_restored=*/false);
  check_->OnRejectedBy(kPeer);
  EXPECT_TRUE(quarantined_);
  quarantine_->Step(TimePoint());
  quarantined_ = false;
  Restart(membership_);
  quarantine_->Step(TimePoint());
  EXPECT_TRUE(quarantined_) << "the peer may be down at the restart";
  Change(raftpb::ConfChangeRemoveNode, kPeer);
  EXPECT_EQ(quarantine_->Step(TimePoint()), TimePoint::max());
  EXPECT_FALSE(quarantined_);
  EXPECT_FALSE(env_.Exists(kQuarantinePath));
}

TEST_F(DirectoryIdCheckTest, TheQuarantineEndsWhenThatPeerAcceptsTheMember) {
  DrawOwnId(/*is_restored=*/false);
  check_->OnRejectedBy(kPeer);
  check_->OnAcceptedBy(MemberId(3));
  EXPECT_TRUE(quarantined_);
  check_->OnAcceptedBy(kPeer);
  EXPECT_FALSE(quarantined_);
  EXPECT_FALSE(Reported());
}

TEST_F(DirectoryIdCheckTest, NeitherARestoreNorAnEarlierReleaseCountsAsAnEmptyBootstrap) {
  check_->OnRejectedBy(kPeer);
  EXPECT_FALSE(quarantined_) << "it has no ID";
  ASSERT_OK(env_.WriteFile(kPath, EncodeDirectoryIds({{kSelf, kReal}})));
  Restart(membership_);
  check_->OnRejectedBy(kPeer);
  EXPECT_FALSE(quarantined_) << "0.5.0 has drawn the ID";
  DrawOwnId(/*is_restored=*/true);
  check_->OnRejectedBy(kPeer);
  EXPECT_FALSE(quarantined_);
}

TEST_F(DirectoryIdCheckTest, APeerThatHasRunInTheClusterQuarantinesNobody) {
  DrawOwnId(/*is_restored=*/false);
  Publish();
  check_->OnRejectedBy(kPeer);
  EXPECT_FALSE(quarantined_);
  check_->OnAcceptedBy(kPeer);
  Record(kReal);
  const Membership unreplayed(kSelf);
  Restart(unreplayed);
  check_->OnRejectedBy(kPeer);
  EXPECT_FALSE(quarantined_);
}

TEST_F(DirectoryIdCheckTest, ReadsQuarantineFormat1AndIgnoresItIfAnyByteIsDamaged) {
  const std::string fixture = "kvorum quarantine 1\nrejected 2 0\noutvoted 3 1f\nb4e032b1\n";
  ASSERT_OK(env_.WriteFile(kQuarantinePath, fixture));
  Restart(membership_);
  EXPECT_EQ(quarantine_->proof(), (Quarantine::Proof{{kPeer}, {MemberId(3)}, Index(31)}));
  for (size_t i = 0; i < fixture.size(); ++i) {
    std::string damaged = fixture;
    damaged[i] ^= 2;
    ASSERT_OK(env_.WriteFile(kQuarantinePath, damaged));
    Restart(membership_);
    EXPECT_EQ(quarantine_->proof(), Quarantine::Proof()) << i;
  }
}

}  // namespace
}  // namespace kvorum::server
