// Sends checkpoints of a real store to a CheckpointInbox, and installs them as a member does.

#include "server/snapshot/checkpoint_inbox.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdlib>
#include <memory>
#include <numeric>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/check.h"
#include "base/log/log.h"
#include "server/bootstrap/open_store.h"
#include "server/bootstrap/received_snapshot.h"
#include "server/peer/codec/checkpoint_codec.h"
#include "server/snapshot/checkpoint_source.h"
#include "tests/testing/expect_ok.h"
#include "tests/testing/fault_env.h"

namespace kvorum::server {
namespace {

constexpr mvcc::StoreIdentity kSenderIdentity{ClusterId(0xc1), MemberId(1)};
constexpr mvcc::StoreIdentity kInboxIdentity{ClusterId(0xc1), MemberId(2)};
constexpr Term kSenderTerm(3);
constexpr uint64_t kInboxReserveBytes = 1000;

// A member directory with an empty backend.
struct MemberDisk {
  explicit MemberDisk(const mvcc::StoreIdentity& identity) {
    CHECK_OK(env.CreateDirs(paths.snap));
    CHECK_OK(OpenPlannedBackend(env, {.paths = paths}, {.action = StartAction::kCreate}, identity)
                 .status());
    env.SyncEverything();
  }
  std::vector<std::string> Checkpoints() {
    std::vector<std::string> names = env.List(paths.member).value();
    std::erase_if(names, [](const std::string& name) { return !name.starts_with("checkpoint"); });
    return names;
  }

  FaultEnv env;
  const DataPaths paths{
      .data = "/d", .member = "/d/member", .wal = "/d/wal", .snap = "/d/member/snap"};
};

struct OfferedFiles {
  // Returns the bytes that a recipient with `offsets` lacks.
  std::string After(const std::vector<uint64_t>& offsets) const {
    std::string bytes;
    for (size_t i = 0; i < contents.size(); ++i) bytes += contents[i].substr(offsets[i]);
    return bytes;
  }
  std::string All() const { return After(std::vector<uint64_t>(contents.size())); }
  Index index() const { return offer.message.snapshot->metadata.index; }

  peer::CheckpointOffer offer;
  std::vector<std::string> contents;
};

class CheckpointInboxTest : public ::testing::Test {
 protected:
  CheckpointInboxTest() {
    CHECK_OK(log::Configure({.level = log::Level::kError}));
    auto backend = OpenCurrentBackend(sender_.env, sender_.paths, kSenderIdentity);
    slot_.Set(mvcc::Store::Open(*std::move(backend), {}).value());
    Put("a", "1");
    NewRecipient();
  }
  ~CheckpointInboxTest() override { CHECK_OK(log::Configure({})); }

  void NewRecipient() {
    inbox_.reset();
    disk_ = std::make_unique<MemberDisk>(kInboxIdentity);
    inbox_ = std::make_unique<CheckpointInbox>(
        CheckpointInbox::Deps{.env = &disk_->env,
                              .paths = disk_->paths,
                              .identity = kInboxIdentity,
                              .reserve_bytes = kInboxReserveBytes,
                              .term = [this] { return term_; },
                              .committed = [this] { return committed_; }});
  }
  void Put(const std::string& key, const std::string& value) {
    mvcc::WriteTxn txn = slot_->Begin();
    txn.Put(key, value, LeaseId(0));
    txn.End();
    CHECK_OK(
        slot_->Commit({.index = ++applied_, .term = Term(2), .conf_state = R"({"voters":[1,2]})"}));
  }
  OfferedFiles Take() {
    const auto source = NewCheckpointSource(slot_,
                                            {.type = raft::MessageType::kSnap,
                                             .to = MemberId(2),
                                             .from = MemberId(1),
                                             .term = kSenderTerm},
                                            [] { return kSenderTerm; });
    OfferedFiles files{.offer = source->Open().value(), .contents = {}};
    for (size_t i = 0; i < files.offer.files.size(); ++i) {
      files.contents.push_back(source->Read(i, 0, SIZE_MAX).value());
    }
    return files;
  }
  Status Send(const OfferedFiles& files) {
    ASSIGN_OR_RETURN(const peer::CheckpointReception reception, inbox_->Begin(files.offer));
    RETURN_IF_ERROR(reception.receiver->Write(files.After(reception.offsets)));
    return reception.receiver->Commit();
  }
  void SendPart(const OfferedFiles& files, size_t bytes) {
    ASSERT_OK(inbox_->Begin(files.offer)->receiver->Write(files.All().substr(0, bytes)));
  }
  uint64_t Held(const OfferedFiles& files) {
    const std::vector<uint64_t> offsets = inbox_->Begin(files.offer)->offsets;
    return std::accumulate(offsets.begin(), offsets.end(), uint64_t{0});
  }
  void CreateWal(Index start) {
    const auto wal =
        wal::Wal::Create(disk_->env, disk_->paths.wal,
                         {.node = kInboxIdentity.member, .cluster = kInboxIdentity.cluster},
                         {.segment_bytes = 4096})
            .value();
    if (start > Index(0)) {
      CHECK_OK(
          wal->SaveSnapshot({.index = start, .term = Term(2), .conf_state = raftpb::ConfState()}));
    }
    CHECK_OK(wal->Append({.term = Term(2), .commit = start}, {}));
    CHECK_OK(wal->Sync());
  }
  // Returns the keys that the recipient has after a start whose WAL begins at `index`.
  std::string KeysAfterStart(Index index) {
    if (!wal::Exists(disk_->env, disk_->paths.wal)) CreateWal(index);
    const DirectoryFacts facts = InspectDirectory(disk_->env, disk_->paths);
    const StartPlan plan = PlanStart(facts);
    if (!plan.refusal.ok()) return plan.refusal.ToString();
    auto backend = OpenPlannedBackend(disk_->env, facts, plan, kInboxIdentity);
    if (!backend.ok()) return backend.status().ToString();
    const auto store = mvcc::Store::Open(*std::move(backend), {}).value();
    const mvcc::RangeResult result = store->Range({"a", "z"}).value();
    std::string keys;
    for (const mvcc::Row& row : result.rows)
      keys += mvcc::KeyValueView::Parse(row.bytes.view())->key;
    return keys;
  }
  void Steps(int count) {
    for (int i = 0; i < count; ++i) inbox_->Step(TimePoint());
  }

  MemberDisk sender_{kSenderIdentity};
  StoreSlot slot_;
  Index applied_{10};
  std::unique_ptr<MemberDisk> disk_;
  Term term_ = kSenderTerm;
  Index committed_;
  std::unique_ptr<CheckpointInbox> inbox_;
};

TEST_F(CheckpointInboxTest, ABackendThatFailsToOpenIsNotReplacedByAPartlyDeletedCheckpoint) {
  const OfferedFiles files = Take();
  for (const std::string_view deleted : {"CURRENT", "MANIFEST", ".sst"}) {
    SCOPED_TRACE(deleted);
    NewRecipient();
    FaultEnv& env = disk_->env;
    const std::string checkpoint = disk_->paths.received_checkpoint(files.index());
    ASSERT_OK(Send(files));
    env.Inject({.op = FaultEnv::Op::kRemove, .and_all_after = true, .path_part = checkpoint});
    ASSERT_EQ(KeysAfterStart(files.index()), "a");
    env.ClearFaults();
    ASSERT_OK_AND_ASSIGN(const std::vector<std::string> names, env.List(checkpoint));
    for (const std::string& name : names) {
      if (name.find(deleted) == std::string::npos) continue;
      ASSERT_OK(env.RemoveFile(JoinPath(checkpoint, name)));
    }

    env.Inject({.op = FaultEnv::Op::kWrite, .and_all_after = true, .path_part = "/store-"});
    EXPECT_THAT(KeysAfterStart(files.index()), ::testing::HasSubstr("injected fault"));
    env.ClearFaults();

    EXPECT_EQ(KeysAfterStart(files.index()), "a");
    EXPECT_THAT(disk_->Checkpoints(), ::testing::IsEmpty());
  }
}

TEST_F(CheckpointInboxTest, ALaterCheckpointReusesTheFilesOfAnInterruptedOne) {
  const OfferedFiles first = Take();
  const size_t part = first.contents[0].size() + 100;
  SendPart(first, part);
  Put("b", "2");
  const OfferedFiles second = Take();
  EXPECT_EQ(Held(second), part);
  ASSERT_OK(Send(second));
  EXPECT_THAT(disk_->Checkpoints(), ::testing::ElementsAre("checkpoint-12"));
  const auto received = FindReceivedSnapshot(disk_->env, disk_->paths, Index(12)).value();
  EXPECT_EQ(VerifyReceivedSnapshot(disk_->env, disk_->paths, *received, kInboxIdentity).value(),
            Index(12));
  EXPECT_EQ(KeysAfterStart(Index(12)), "ab");
  EXPECT_THAT(disk_->Checkpoints(), ::testing::IsEmpty());
}

TEST_F(CheckpointInboxTest, OnlySstFilesOfTheSameOriginAreReused) {
  OfferedFiles files = Take();
  SendPart(files, SIZE_MAX);
  EXPECT_EQ(Held(files), files.contents[0].size() + files.contents[1].size());
  ++files.offer.origin;
  EXPECT_EQ(Held(files), 0u);
  EXPECT_OK(Send(files));
}

TEST_F(CheckpointInboxTest, ALaterOfferOrTermEndsATransfer) {
  const OfferedFiles files = Take();
  const peer::CheckpointReception first = inbox_->Begin(files.offer).value();
  const peer::CheckpointReception second = inbox_->Begin(files.offer).value();
  EXPECT_CODE(kAborted, first.receiver->Write(files.All()));
  ASSERT_OK(second.receiver->Write(files.All()));
  term_ = Term(4);
  EXPECT_CODE(kAborted, second.receiver->Commit());
  EXPECT_CODE(kAborted, inbox_->Begin(files.offer));
}

TEST_F(CheckpointInboxTest, ALostResponseCostsNoSecondTransfer) {
  const OfferedFiles files = Take();
  ASSERT_OK(Send(files));
  EXPECT_EQ(Held(files), files.All().size());
  ASSERT_OK(Send(files));
  EXPECT_EQ(KeysAfterStart(files.index()), "a");
}

TEST_F(CheckpointInboxTest, DamageIsAlsoReportedToTheNextOffer) {
  const OfferedFiles intact = Take();
  OfferedFiles damaged = intact;
  damaged.contents[1][10] ^= 1;
  EXPECT_CODE(kDataLoss, Send(damaged));
  EXPECT_THAT(disk_->Checkpoints(), ::testing::IsEmpty());
  EXPECT_CODE(kDataLoss, inbox_->Begin(intact.offer));
  EXPECT_OK(Send(intact));
}

TEST_F(CheckpointInboxTest, ACheckpointThatContradictsItsOfferIsRejected) {
  const OfferedFiles intact = Take();
  std::vector<OfferedFiles> invalid(7, intact);
  invalid[0].offer.files[0].name = "../STORE";
  invalid[1].offer.files[0].name = intact.offer.files[1].name;
  invalid[2].contents.back() += "x";
  invalid[3].contents.back().pop_back();
  invalid[4].offer.files.erase(invalid[4].offer.files.begin());
  invalid[4].contents.erase(invalid[4].contents.begin());
  raft::Snapshot other = *intact.offer.message.snapshot;
  other.metadata.term = Term(1);
  invalid[5].offer.message.snapshot = std::make_shared<const raft::Snapshot>(other);
  other = *intact.offer.message.snapshot;
  other.metadata.index = Index(99);
  invalid[6].offer.message.snapshot = std::make_shared<const raft::Snapshot>(other);
  for (size_t i = 0; i < invalid.size(); ++i) {
    NewRecipient();
    const Status status = Send(invalid[i]);
    ASSERT_FALSE(status.ok()) << i;
    EXPECT_EQ(peer::CheckpointErrorStatus(status), peer::kHttpUnprocessable) << i << status;
    EXPECT_THAT(disk_->Checkpoints(), ::testing::IsEmpty()) << i;
  }
}

TEST_F(CheckpointInboxTest, ATransferLeavesTheReserveOfTheWal) {
  const OfferedFiles files = Take();
  const uint64_t needed = files.All().size() + kInboxReserveBytes;
  disk_->env.SetFreeBytes(needed - 1);
  EXPECT_CODE(kResourceExhausted, inbox_->Begin(files.offer));
  disk_->env.SetFreeBytes(needed);
  ASSERT_OK_AND_ASSIGN(const auto reception, inbox_->Begin(files.offer));
  disk_->env.SetFreeBytes(kInboxReserveBytes);
  EXPECT_CODE(kResourceExhausted, reception.receiver->Write(files.All()));
  EXPECT_THAT(disk_->Checkpoints(), ::testing::IsEmpty());
}

TEST_F(CheckpointInboxTest, PartialFilesAreRemovedOnceTheMemberHasCaughtUp) {
  const OfferedFiles files = Take();
  SendPart(files, 100);
  Steps(1);
  EXPECT_THAT(disk_->Checkpoints(), ::testing::SizeIs(1));
  committed_ = files.index();
  Steps(1);
  EXPECT_THAT(disk_->Checkpoints(), ::testing::IsEmpty());
}

TEST_F(CheckpointInboxTest, UnusedFilesExpireUnlessRaftMayHaveTakenThem) {
  const OfferedFiles taken = Take();
  ASSERT_OK(Send(taken));
  committed_ = taken.index();
  Put("b", "2");
  ASSERT_OK(Send(Take()));
  Put("c", "3");
  SendPart(Take(), 100);
  Steps(CheckpointInbox::kIdleSteps - 1);
  EXPECT_THAT(disk_->Checkpoints(), ::testing::SizeIs(3));
  Steps(1);
  EXPECT_THAT(disk_->Checkpoints(), ::testing::ElementsAre("checkpoint-11"));
}

// The WAL can record the snapshot only after Commit has succeeded.
TEST_F(CheckpointInboxTest, APowerLossAtAnyStepLeavesTheOldOrTheNewBackend) {
  const OfferedFiles files = Take();
  bool installed = false;
  for (int64_t step = 1; !installed; ++step) {
    for (const Unsynced names : {Unsynced::kLost, Unsynced::kSectorsKept}) {
      NewRecipient();
      disk_->env.Inject({.nth = step, .power_off = true});
      const bool recorded = Send(files).ok();
      installed =
          recorded &&
          InstallReceivedDatabase(disk_->env, disk_->paths, kInboxIdentity, files.index()).ok() &&
          disk_->env.SyncDir("/d").ok();
      inbox_.reset();
      disk_->env.ClearFaults();
      disk_->env.Crash({.names = names, .seed = static_cast<uint64_t>(step)});
      ASSERT_EQ(KeysAfterStart(recorded ? files.index() : Index(0)), recorded ? "a" : "") << step;
    }
  }
}

// checkpoint-1.bin is the body of a request in format 1. With KVORUM_WRITE_FIXTURE=PATH, the test
// writes such a body in the current format. Never replace the file of a released format.
TEST_F(CheckpointInboxTest, InstallsFormat1) {
  if (const char* const path = std::getenv("KVORUM_WRITE_FIXTURE")) {
    Put("b", std::string(20000, 'x'));
    const OfferedFiles files = Take();
    const std::string offer = peer::EncodeOffer(files.offer);
    ASSERT_OK(PosixEnv().WriteFile(path, BigEndian64(offer.size()) + offer + files.All(), 0644));
  }
  ASSERT_OK_AND_ASSIGN(const std::string body,
                       PosixEnv().ReadFile(KVORUM_SNAPSHOT_FIXTURES "/checkpoint-1.bin"));
  const uint64_t length = ReadBigEndian64(body);
  ASSERT_OK_AND_ASSIGN(const auto offer, peer::DecodeOffer(body.substr(8, length)));
  EXPECT_EQ(peer::EncodeOffer(offer), body.substr(8, length));
  ASSERT_OK_AND_ASSIGN(const auto reception, inbox_->Begin(offer));
  ASSERT_OK(reception.receiver->Write(body.substr(8 + length)));
  ASSERT_OK(reception.receiver->Commit());
  EXPECT_EQ(KeysAfterStart(Index(12)), "ab");
}

}  // namespace
}  // namespace kvorum::server
