// Tests transports that share a member ID.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <thread>

#include "tests/server/peer/cluster.h"
#include "tests/server/peer/raw_http.h"

namespace kvorum::server::peer {
namespace {

class DuplicateGuardTest : public ::testing::Test {
 protected:
  static Timing QuickReports() {
    Timing timing = LongTimeouts();
    timing.duplicate_probe_interval = std::chrono::milliseconds(20);
    timing.duplicate_timeout = std::chrono::seconds(2);
    return timing;
  }
  // Starts a process with the ID of the original, which dials `leader_` but is not dialed.
  std::unique_ptr<TestMember> BootClone() {
    auto clone = std::make_unique<TestMember>(2, QuickReports());
    clone->transport->AddPeer(leader_.id, {leader_.url()});
    return clone;
  }
  // Sends heartbeats until one reaches `to`.
  void AwaitDelivery(TestMember& to) {
    for (const size_t before = to.handler.message_count(); to.handler.message_count() == before;) {
      leader_.Send(raft::MessageType::kHeartbeat, to, 1);
      std::this_thread::yield();
    }
  }
  // Requests a stream as member 2 with `headers`, and returns the status line.
  static std::string Dial(RawConnection& connection, const std::string& headers) {
    connection.Send(
        "GET /raft/stream/message/2 HTTP/1.1\r\nHost: test\r\nX-Server-From: 2\r\n"
        "X-Server-Version: 3.7.1\r\nX-Min-Cluster-Version: 3.0.0\r\nX-Etcd-Cluster-ID: abc\r\n"
        "X-Raft-To: 1\r\n" +
        headers + "\r\n");
    return connection.ReadUntil("\r\n");
  }
  void ConnectOriginal() {
    leader_.Meet(*original_);
    leader_.AwaitActive(*original_);
    original_->AwaitActive(leader_);
  }

  TestMember leader_{1, QuickReports()};
  std::unique_ptr<TestMember> original_ = std::make_unique<TestMember>(2, QuickReports());
};

TEST_F(DuplicateGuardTest, TheOriginalKeepsItsStreamsAndAllThreeReportTheClone) {
  ConnectOriginal();
  std::unique_ptr<TestMember> clone = BootClone();
  EXPECT_THAT(leader_.handler.AwaitDuplicate(clone->id), testing::HasSubstr("127.0.0.1"));
  EXPECT_THAT(original_->handler.AwaitDuplicate(clone->id), testing::HasSubstr("127.0.0.1"));
  EXPECT_THAT(clone->handler.AwaitDuplicate(clone->id), testing::HasSubstr("rejects this process"));
  for (uint64_t i = 0; i < 20; ++i) leader_.Send(raft::MessageType::kApp, *original_, i, "entry");
  original_->handler.AwaitMessages(20);
  EXPECT_EQ(clone->handler.message_count(), 0U);

  clone.reset();
  leader_.handler.AwaitNoDuplicate();
  original_->handler.AwaitNoDuplicate();
}

TEST_F(DuplicateGuardTest, RejectsTheVotesAndSnapshotsOfAClone) {
  ConnectOriginal();
  const std::unique_ptr<TestMember> clone = BootClone();
  clone->Send(raft::MessageType::kVoteResp, leader_, 1);
  clone->handler.AwaitUnreachable(leader_.id);
  raft::Snapshot snapshot;
  snapshot.metadata.index = Index(5);
  snapshot.metadata.term = Term(1);
  clone->transport->SendSnapshot({.type = raft::MessageType::kSnap,
                                  .to = leader_.id,
                                  .from = clone->id,
                                  .term = Term(1),
                                  .snapshot = std::make_shared<const raft::Snapshot>(snapshot)},
                                 std::make_unique<FakeSource>(10));
  EXPECT_FALSE(clone->handler.AwaitSnapshotSent(leader_.id));
  EXPECT_EQ(leader_.handler.message_count(), 0U);
}

TEST_F(DuplicateGuardTest, ACloneStaysRejectedWhileTheOriginalIsDown) {
  ConnectOriginal();
  const std::unique_ptr<TestMember> clone = BootClone();
  leader_.handler.AwaitDuplicate(clone->id);
  original_.reset();
  leader_.handler.AwaitProcessEnded(clone->id, 1);
  clone->Send(raft::MessageType::kAppResp, leader_, 1);
  clone->handler.AwaitUnreachable(leader_.id);
  EXPECT_EQ(leader_.handler.message_count(), 0U);
}

TEST_F(DuplicateGuardTest, TheOriginalDisplacesACloneThatCameFirst) {
  const RawListener silent;
  leader_.transport->AddPeer(original_->id, {"http://" + silent.address()});
  const std::unique_ptr<TestMember> clone = BootClone();
  AwaitDelivery(*clone);  // It cannot be told from a member behind NAT.
  leader_.transport->UpdatePeer(original_->id, {original_->url()});
  original_->transport->AddPeer(leader_.id, {leader_.url()});
  clone->handler.AwaitDuplicate(clone->id);
  AwaitDelivery(*original_);
}

TEST_F(DuplicateGuardTest, ACloneThatCameFirstIsRejectedEvenIfTheOriginalCannotDial) {
  TestMember third(3);
  leader_.transport->AddPeer(original_->id, {third.url()});
  original_->transport->AddPeer(leader_.id, {third.url()});
  const std::unique_ptr<TestMember> clone = BootClone();
  clone->Send(raft::MessageType::kAppResp, leader_, 1);
  leader_.handler.AwaitMessages(1);
  leader_.transport->UpdatePeer(original_->id, {original_->url()});
  while (leader_.handler.duplicate_count() == 0) {
    clone->Send(raft::MessageType::kAppResp, leader_, 1);
    std::this_thread::yield();
  }
  EXPECT_GT(clone->handler.unreachable_count(leader_.id), 0U);
}

TEST_F(DuplicateGuardTest, AnUpdatedUrlMakesTheCloneTheMember) {
  ConnectOriginal();
  const std::unique_ptr<TestMember> clone = BootClone();
  clone->handler.AwaitDuplicate(clone->id);
  leader_.transport->UpdatePeer(clone->id, {clone->url()});
  AwaitDelivery(*clone);
  clone->Send(raft::MessageType::kHeartbeatResp, leader_, 1);
  leader_.handler.AwaitMessages(1);
}

// The streams of the old process stay open, as they do when its host loses power.
TEST_F(DuplicateGuardTest, ARestartedMemberDoesNotWaitForItsOldStreams) {
  leader_.transport->AddPeer(original_->id, {original_->url()});
  RawConnection old_stream(leader_.address());
  ASSERT_THAT(Dial(old_stream, "X-Kvorum-Incarnation: abc-2-1\r\n"), testing::HasSubstr("200"));
  original_->transport->AddPeer(leader_.id, {leader_.url()});
  old_stream.ReadToEnd();
  AwaitDelivery(*original_);
  EXPECT_EQ(leader_.handler.duplicate_count(), 0U);
}

TEST_F(DuplicateGuardTest, AdmitsARestartedMemberWhoseUrlLeadsToAnotherMember) {
  TestMember third(3);
  leader_.transport->AddPeer(original_->id, {third.url()});
  RawConnection old_stream(leader_.address());
  ASSERT_THAT(Dial(old_stream, "X-Kvorum-Incarnation: abc-2-1\r\n"), testing::HasSubstr("200"));
  RawConnection new_stream(leader_.address());
  EXPECT_THAT(Dial(new_stream, "X-Kvorum-Incarnation: abc-2-2\r\n"), testing::HasSubstr("200"));
}

TEST_F(DuplicateGuardTest, AdmitsARequestWithoutAnIncarnation) {
  ConnectOriginal();
  RawConnection etcd(leader_.address());
  EXPECT_THAT(Dial(etcd, ""), testing::HasSubstr("200"));
  EXPECT_THAT(etcd.ReadUntil("\r\n\r\n"), testing::Not(testing::HasSubstr("Kvorum")));
}

}  // namespace
}  // namespace kvorum::server::peer
