#include <gmock/gmock.h>
#include <signal.h>
#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>
#include <memory>
#include <string>

#include "base/files/env_posix.h"
#include "cmd/kvorumutl/commands/backup_session.h"
#include "features/backup/catalog/drills.h"
#include "features/backup/open_store.h"
#include "tests/cmd/kvorumutl/tool_fixture.h"
#include "tests/features/backup/restore/recorded_member.h"
#include "tests/testing/temp_dir.h"

namespace kvorum::utl {
namespace {

using backup::RecordedMember;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

// An encrypted backup of revisions 1 to 10 in a directory.
class BackupCommandTest : public ToolTest {
 protected:
  void SetUp() override {
    ASSERT_OK(disk().WriteFile(key_file_, std::string(64, 'a')));
    ASSERT_OK_AND_ASSIGN(keys_, backup::KeyRing::Load(disk(), key_file_));
    ASSERT_OK_AND_ASSIGN(store_, backup::OpenObjectStore(url_));
    member_ = std::make_unique<RecordedMember>(*store_, keys_);
    member_->UploadBase();
    member_->PutUntil(10);
    member_->UploadSegment(1, 10);
    member_->UploadHash(member_->Hash());
  }
  Env& disk() override { return PosixEnv(); }

  int Backup(const std::string& command, std::vector<std::string> flags) {
    flags.insert(flags.begin(), {"backup", command, url_, "--key-file", key_file_});
    return RunOurs(flags);
  }
  std::vector<std::string> Outputs() { return disk().List(out_dir_.path()).value(); }

  const TempDir target_;
  const TempDir key_dir_;
  const TempDir out_dir_;
  const std::string url_ = "file://" + target_.path();
  const std::string key_file_ = key_dir_ / "keys";
  const std::string output_ = out_dir_ / "out.db";
  backup::KeyRing keys_;
  std::unique_ptr<backup::ObjectStore> store_;
  std::unique_ptr<RecordedMember> member_;
};

TEST_F(BackupCommandTest, ListsRangesAndGapsWithoutAKey) {
  member_->PutUntil(20);
  member_->UploadGap(11, 20, "purged");
  member_->UploadBase();
  member_->PutUntil(30);
  member_->UploadSegment(25, 30);
  ASSERT_EQ(RunOurs({"backup", "list", url_}), 0) << err();
  EXPECT_EQ(out(),
            "timeline 20260101T000000Z-00000001\n"
            "  restorable: revisions 1 to 10, 2026-01-01T00:00:01.000Z to "
            "2026-01-01T00:00:10.000Z, base snapshots: 1\n"
            "  gap: entries 11 to 20 were never uploaded\n"
            "  restorable: revisions 20 to 20, 2026-01-01T00:00:20.000Z to "
            "2026-01-01T00:00:20.000Z, base snapshots: 1\n"
            "  lost: entries 21 to 24 are missing from the target\n");
  ASSERT_EQ(RunOurs({"backup", "list", url_, "-w", "json"}), 0);
  EXPECT_THAT(out(), HasSubstr(R"("ranges":[{"firstRevision":1,"lastRevision":10,)"));
  EXPECT_THAT(out(), HasSubstr(R"({"firstIndex":21,"lastIndex":24,"recorded":false}]}]})"));
  ASSERT_EQ(RunOurs({"backup", "list", url_, "-w", "table"}), 0);
  EXPECT_THAT(out(), HasSubstr("│ restorable │      1-10 │"));
}

TEST_F(BackupCommandTest, PrintsTheIdsOfTheKeysInTheirOrder) {
  const std::string other(64, 'b');
  ASSERT_OK(disk().WriteFile(key_file_, other + "\n# Spare keys\n" + std::string(64, 'a')));
  ASSERT_EQ(RunOurs({"backup", "key-ids", "--key-file", key_file_}), 0) << err();
  EXPECT_EQ(out(), StrCat(backup::KeyRing::Parse(other)->keys[0].id, "\n", keys_.keys[0].id, "\n"));
  EXPECT_EQ(RunOurs({"backup", "key-ids"}), 128);
  EXPECT_EQ(RunOurs({"backup", "key-ids", "--key-file", key_dir_ / "missing"}), 1);
  EXPECT_EQ(out(), "");
}

TEST_F(BackupCommandTest, NamesTheMissingKeyButNotAThousandOthers) {
  std::string spares;
  for (int i = 1000; i < 2000; ++i) StrAppend(&spares, std::string(60, '0'), i, "\n");
  ASSERT_OK(disk().WriteFile(key_file_, spares));
  EXPECT_EQ(Backup("verify", {}), 1);
  EXPECT_THAT(err(), HasSubstr("is encrypted with key " + keys_.keys[0].id));
  EXPECT_THAT(err(), HasSubstr(" and 997 more"));
  EXPECT_LT(err().size(), 1000u);
  ASSERT_OK(disk().WriteFile(key_file_, spares + std::string(64, 'a')));
  EXPECT_EQ(Backup("verify", {}), 0) << err();
}

TEST_F(BackupCommandTest, ListsAndVerifiesRestorePoints) {
  member_->UploadRestorePoint();
  ASSERT_EQ(Backup("list", {}), 0) << err();
  EXPECT_THAT(out(), HasSubstr("  restore point: revision 10, 2026-01-01T00:00:10.000Z, kept at "
                               "least until 2026-01-08T00:00:00.000Z\n"));
  ASSERT_EQ(Backup("list", {"-w", "json"}), 0);
  EXPECT_THAT(out(), HasSubstr(R"("restorePoints":[{"revision":10,"time":"2026-01-01T00:00:10)"));
  ASSERT_EQ(Backup("list", {"-w", "table"}), 0);
  EXPECT_THAT(out(), HasSubstr("restore point"));
  ASSERT_EQ(Backup("verify", {"--all"}), 0) << err();
  EXPECT_THAT(out(), HasSubstr(", restore points: 1\n"));
}

TEST_F(BackupCommandTest, ADrillWithTheKeyFileOfARetiredHostRecordsNothing) {
  const std::string newer(64, 'b');
  const std::string newer_id = backup::KeyRing::Parse(newer)->FirstId();
  member_->Upload(StrCat("v1/superseded/", keys_.FirstId(), "-", newer_id), "");
  const std::vector<std::string> drill = {"--record", "--work-dir=" + out_dir_.path()};
  EXPECT_EQ(Backup("verify", drill), 1);
  EXPECT_THAT(err(), HasSubstr("lacks key " + newer_id));
  EXPECT_THAT(backup::ListDrills(*store_, member_->timeline())->records, IsEmpty());
  // An old copy that has the successor among its spare keys is good for a drill.
  ASSERT_OK(disk().WriteFile(key_file_, std::string(64, 'a') + "\n" + newer));
  EXPECT_EQ(Backup("verify", drill), 0) << err();
}

TEST_F(BackupCommandTest, TellsAnEmptyTargetFromAMissingOne) {
  const std::string empty = "file://" + out_dir_.path();
  EXPECT_EQ(RunOurs({"backup", "list", empty, "-w", "json"}), 0);
  EXPECT_EQ(out(), "{\"timelines\":[]}\n");
  EXPECT_EQ(RunOurs({"backup", "verify", empty}), 1);
  EXPECT_THAT(err(), HasSubstr("there is no backup"));
  EXPECT_EQ(RunOurs({"backup", "list", empty + "/missing"}), 1);
}

TEST_F(BackupCommandTest, RestoresASnapshotFile) {
  ASSERT_EQ(Backup("restore", {"--output", output_}), 0) << err();
  EXPECT_EQ(out(),
            "Restored timeline 20260101T000000Z-00000001 to revision 10 (index 10, time "
            "2026-01-01T00:00:10.000Z)\nSnapshot saved at " +
                output_ + "\n");
  EXPECT_EQ(err(), "");
  EXPECT_TRUE(disk().ReadFile(output_).value() == WithSum(member_->Export()));
  struct stat info = {};
  ASSERT_EQ(stat(output_.c_str(), &info), 0);
  EXPECT_EQ(info.st_mode & 0777, 0600);
  EXPECT_EQ(Backup("restore", {"--output", output_}), 1);
  EXPECT_THAT(err(), HasSubstr("already exists"));
  EXPECT_THAT(Outputs(), ElementsAre("out.db"));
}

TEST_F(BackupCommandTest, RestoresNoAlarm) {
  member_->Apply("alarm { action: ACTIVATE memberID: 1 alarm: NOSPACE }");
  member_->UploadBase();
  member_->Apply("alarm { action: ACTIVATE memberID: 2 alarm: CORRUPT }");
  member_->UploadSegment(11, 12);
  Buckets expected = *ReadImage(member_->Export());
  ASSERT_EQ(expected.at("alarm").size(), 2);
  expected.at("alarm").clear();

  ASSERT_EQ(Backup("restore", {"--output", output_}), 0) << err();
  EXPECT_THAT(err(), HasSubstr("cleared the NOSPACE alarm"));
  EXPECT_THAT(err(), HasSubstr("cleared the CORRUPT alarm"));
  EXPECT_EQ(*ReadImage(*disk().ReadFile(output_)), expected);
  ASSERT_EQ(Backup("restore", {"--data-dir", out_dir_ / "data"}), 0) << err();
  EXPECT_THAT(ReadImage(*disk().ReadFile(out_dir_ / "data/member/snap/db"))->at("alarm"),
              IsEmpty());
}

TEST_F(BackupCommandTest, ReplaysAnEntryThatIsTooLargeToReadAhead) {
  member_->Apply(
      StrCat("put { key: 'large' value: '", std::string(backup::kSmallSegmentBytes, 'v'), "' }"));
  member_->UploadSegment(10, 11);
  ASSERT_EQ(Backup("restore", {"--output", output_}), 0) << err();
  EXPECT_TRUE(disk().ReadFile(output_).value() == WithSum(member_->Export()));
}

TEST_F(BackupCommandTest, PrintsTheRevisionOfATime) {
  ASSERT_EQ(Backup("restore", {"--output", out_dir_ / "new/out.db", "-w", "json",
                               "--to-time=2026-01-01T02:00:07.5+02:00"}),
            0)
      << err();
  EXPECT_EQ(out(), R"({"timeline":"20260101T000000Z-00000001","revision":7,"index":7,)"
                   R"("time":"2026-01-01T00:00:07.000Z"})"
                   "\n");
}

TEST_F(BackupCommandTest, AcceptsTheTimesOfTheHistoryCommand) {
  ASSERT_EQ(Backup("restore", {"--output", output_, "--to-time=2026-01-01 00:00:07.5 UTC"}), 0)
      << err();
  EXPECT_THAT(out(), HasSubstr("to revision 7 "));
  // This duration is valid, but leads to a time before the backup.
  EXPECT_EQ(Backup("restore", {"--output", out_dir_ / "old.db", "--to-time=9000d"}), 1) << err();
}

TEST_F(BackupCommandTest, RestoresIntoAnEmptyDataDirectory) {
  ASSERT_EQ(Backup("restore", {"--data-dir", out_dir_.path(), "--to-revision=6",
                               "--bump-revision=100", "--mark-compacted"}),
            0)
      << err();
  EXPECT_THAT(Outputs(), ElementsAre("member"));
  EXPECT_EQ(RunOurs({"check", out_dir_.path()}), 0) << out();
  ASSERT_EQ(RunOurs({"snapshot", "status", out_dir_ / "member/snap/db", "-w", "json"}), 0);
  EXPECT_THAT(out(), HasSubstr("\"revision\":106"));
}

TEST_F(BackupCommandTest, DataDirectoryEqualsThatOfARestoredSnapshot) {
  member_->Apply(StrCat("put { key: 'large' value: '", std::string(3 << 20, 'v'), "' }"));
  member_->Apply("lease_grant { ID: 7 TTL: 60 }");
  member_->Apply("compaction { revision: 5 }");
  member_->UploadSegment(11, 13);
  const std::string direct = out_dir_ / "direct";
  const std::string indirect = out_dir_ / "indirect";
  ASSERT_EQ(Backup("restore", {"--data-dir", direct, "--bump-revision=9", "--mark-compacted"}), 0)
      << err();
  ASSERT_EQ(Backup("restore", {"--output", output_}), 0) << err();
  ASSERT_EQ(RunOurs({"snapshot", "restore", output_, "--data-dir", indirect, "--bump-revision=9",
                     "--mark-compacted"}),
            0)
      << err();
  ASSERT_OK_AND_ASSIGN(const std::string expected, disk().ReadFile(indirect + "/member/snap/db"));
  EXPECT_TRUE(disk().ReadFile(direct + "/member/snap/db").value() == expected);
}

TEST_F(BackupCommandTest, RejectsBadFlagsBeforeItReadsTheBackup) {
  const std::string output = "--output=" + output_;
  const std::string data_dir = "--data-dir=" + out_dir_ / "data";
  const auto expect = [&](std::vector<std::string> flags, int code, const char* message) {
    flags.insert(flags.begin(), {"backup", "restore", url_ + "/missing"});
    EXPECT_EQ(RunOurs(flags), code) << message;
    EXPECT_THAT(err(), HasSubstr(message));
  };
  expect({}, 128, "--output or --data-dir is required");
  expect({"--output=-"}, 128, "needs a file");
  expect({output, "--name=a"}, 128, "--output and --name exclude each other");
  expect({output, "--to-revision=0"}, 128, "must be positive");
  expect({output, "--to-revision=2", "--to-time=2026-01-01T00:00:00Z"}, 128, "exclude each other");
  expect({output, "--to-time=1772000000"}, 128, "is not a time such as 09:00, 2h");
  expect({output, "--to-time=infinite-future"}, 128, "is not a time");
  expect({output, "-w", "protobuf"}, 4, "not supported");
  expect({data_dir, "--bump-revision=1"}, 128, "--mark-compacted required");
  expect({data_dir, "--name=other"}, 1, "other");
  expect({"--data-dir", key_dir_.path()}, 1, "not empty");
  EXPECT_THAT(Outputs(), IsEmpty());
}

TEST_F(BackupCommandTest, FailedRestoreLeavesNothing) {
  for (const char* const flag : {"--output", "--data-dir"}) {
    EXPECT_EQ(Backup("restore", {flag, out_dir_ / "a/b", "--to-revision=11"}), 1);
    EXPECT_THAT(err(), HasSubstr("revision 11 is not restorable"));
    EXPECT_THAT(Outputs(), IsEmpty());
  }
}

TEST_F(BackupCommandTest, SeveralTimelinesRequireAChoice) {
  RecordedMember other(*store_, keys_, 2);
  other.UploadBase();
  EXPECT_EQ(Backup("restore", {"--output", output_}), 1);
  EXPECT_THAT(err(), HasSubstr(member_->timeline() + ", " + other.timeline()));
  EXPECT_EQ(Backup("restore", {"--output", output_, "--timeline=../x"}), 1);
  EXPECT_THAT(err(), HasSubstr("has no timeline"));
  EXPECT_EQ(Backup("restore", {"--output", output_, "--timeline", other.timeline()}), 0);
  EXPECT_THAT(out(), HasSubstr("to revision 1 "));
  EXPECT_EQ(Backup("list", {"--timeline=latest"}), 0);
  EXPECT_THAT(out(), ::testing::StartsWith("timeline " + other.timeline()));
  other.UploadSegment(1, 1);
  EXPECT_EQ(Backup("list", {"--timeline=latest"}), 1);
  EXPECT_THAT(err(), HasSubstr("ambiguous"));
}

TEST_F(BackupCommandTest, ReadsKeysFromAPipe) {
  int ends[2];
  ASSERT_EQ(pipe(ends), 0);
  ASSERT_EQ(write(ends[1], std::string(64, 'a').data(), 64), 64);
  close(ends[1]);
  const std::string keys = StrCat("--key-file=/dev/fd/", ends[0]);
  EXPECT_EQ(RunOurs({"backup", "restore", url_, "--output", output_, keys}), 0) << err();
  close(ends[0]);
}

TEST_F(BackupCommandTest, VerifiesWithTheRightKeysOnly) {
  const std::string work = "--work-dir=" + out_dir_.path();
  EXPECT_EQ(RunOurs({"backup", "verify", url_, work}), 1);
  EXPECT_THAT(err(), HasSubstr("encrypted"));
  EXPECT_EQ(RunOurs({"backup", "verify", url_, work, "--backup-key-file", key_file_}), 0) << err();
  EXPECT_THAT(out(), HasSubstr("Base snapshots: 1, segments: 1, matching hashes: 1\n"));

  keys_.keys.clear();
  const std::string plain = member_->UploadBase();
  EXPECT_EQ(Backup("verify", {work}), 1);
  EXPECT_THAT(err(), HasSubstr(plain));
  EXPECT_EQ(Backup("verify", {work, "--allow-unencrypted", "--all", "-w", "json"}), 0) << err();
  EXPECT_THAT(out(), HasSubstr(R"("bases":2,"segments":1,"hashes":1})"));
  EXPECT_THAT(Outputs(), IsEmpty());
}

class BackupDrillTest : public BackupCommandTest {
 protected:
  struct FillingDisk : PosixEnvironment {
    StatusOr<uint64_t> FreeBytes(const std::string&) override { return free_bytes; }
    uint64_t free_bytes = kUnlimitedBytes;
  };

  Env& disk() override { return disk_; }
  int Drill(std::vector<std::string> flags = {}) {
    flags.insert(flags.begin(), {"--record", "--work-dir=" + out_dir_.path()});
    return Backup("verify", flags);
  }
  // Returns the restored revision or the error of the last result.
  std::string Recorded(const std::string& timeline) {
    const auto last = backup::ListDrills(*store_, timeline).value().last_result;
    if (!last) return "none";
    if (last->state == backup::DrillName::State::kVerified) {
      return StrCat(last->revision.value());
    }
    return ReadDrillError(*store_, keys_, timeline, *last).value();
  }

  FillingDisk disk_;
};

TEST_F(BackupDrillTest, RecordsItsStartAndItsResult) {
  ASSERT_EQ(Backup("verify", {"--work-dir=" + out_dir_.path()}), 0) << err();
  EXPECT_EQ(Recorded(member_->timeline()), "none");
  const std::string plain_output = out();
  ASSERT_EQ(Drill(), 0) << err();
  EXPECT_EQ(out(), plain_output);
  EXPECT_EQ(Recorded(member_->timeline()), "10");
  EXPECT_EQ(backup::ListDrills(*store_, member_->timeline())->records.size(), 2);

  member_->PutUntil(12);
  const std::string damaged = member_->UploadSegment(11, 12);
  ASSERT_OK(disk().WriteFile(target_ / damaged, "damaged"));
  EXPECT_EQ(Drill(), 1);
  EXPECT_THAT(err(), HasSubstr(damaged));
  EXPECT_THAT(Recorded(member_->timeline()), HasSubstr(damaged));
  EXPECT_THAT(Outputs(), IsEmpty());
}

TEST_F(BackupDrillTest, RecordsTheFailuresOfItsOwnHost) {
  EXPECT_EQ(Drill({"--key-file=" + key_dir_ / "absent"}), 1);
  EXPECT_THAT(Recorded(member_->timeline()), HasSubstr("absent"));
  EXPECT_EQ(Drill({"--work-dir=" + key_file_}), 1);
  EXPECT_THAT(Recorded(member_->timeline()), HasSubstr("cannot create a temporary directory"));
  disk_.free_bytes = 1 << 20;
  EXPECT_EQ(Drill(), 1);
  EXPECT_THAT(Recorded(member_->timeline()), HasSubstr("not enough disk space"));
  EXPECT_THAT(Outputs(), IsEmpty());
}

TEST_F(BackupDrillTest, FailsIfItCannotRecordASuccess) {
  ASSERT_OK(disk().WriteFile(target_ / backup::DrillDirectory(member_->timeline()), ""));
  EXPECT_EQ(Drill(), 1);
  EXPECT_THAT(out(), HasSubstr("Verified"));
  EXPECT_THAT(err(), HasSubstr("cannot record the result"));
}

TEST_F(BackupDrillTest, RootLeavesOnlyFilesOfTheMembersUser) {
  if (geteuid() != 0) GTEST_SKIP() << "requires root";
  constexpr uid_t kUser = 12345;
  for (const TempDir* const dir : {&target_, &out_dir_}) {
    ASSERT_EQ(chown(dir->path().c_str(), kUser, kUser), 0);
  }
  for (const auto& file : std::filesystem::recursive_directory_iterator(target_.path())) {
    ASSERT_EQ(chown(file.path().c_str(), kUser, kUser), 0);
  }
  ASSERT_EQ(Drill(), 0) << err();
  EXPECT_EQ(geteuid(), 0u);
  EXPECT_EQ(Recorded(member_->timeline()), "10");
  for (const auto& file : std::filesystem::recursive_directory_iterator(target_.path())) {
    struct stat info = {};
    ASSERT_EQ(stat(file.path().c_str(), &info), 0);
    EXPECT_EQ(info.st_uid, kUser) << file.path();
  }
}

TEST_F(BackupDrillTest, AFailedTimelineDoesNotStopTheOthers) {
  RecordedMember other(*store_, keys_, 2);
  other.UploadSegment(1, 1);
  clock_.JumpWall(RecordedMember::TimeOf(100) - clock_.WallNow());
  EXPECT_EQ(Drill(), 1);
  EXPECT_THAT(Recorded(other.timeline()), HasSubstr("no base snapshot"));
  EXPECT_EQ(Recorded(member_->timeline()), "10");
  EXPECT_EQ(Drill({"--timeline", member_->timeline()}), 0) << err();
}

TEST_F(BackupCommandTest, SignalCancelsTheRestoreAndRemovesItsFiles) {
  cli::Invocation invocation{.args = {url_}};
  invocation.flags.Define({.name = "key-file", .initial = key_file_});
  invocation.flags.Define({.name = "allow-unencrypted", .initial = "false"});
  invocation.flags.Define({.name = "use-proxy-environment", .initial = "false"});
  for (const char* name : {"backup-key-file", "timeline", "work-dir"}) {
    invocation.flags.Define({.name = name});
  }
  const cli::CommandContext tool = context();
  {
    BackupSession session(invocation, tool);
    ASSERT_OK(session.Open(out_dir_.path()));
    ASSERT_EQ(raise(SIGTERM), 0);
    const auto restored = backup::Restore(session.NewRequest());
    EXPECT_CODE(kCancelled, restored);
    EXPECT_EQ(session.Failure(restored.status()).code, 128 + SIGTERM);
  }
  EXPECT_THAT(Outputs(), IsEmpty());
}

TEST_F(BackupCommandTest, EtcdutlHasNoSuchCommand) {
  EXPECT_NE(Run("backup list " + url_), 0);
  EXPECT_THAT(err(), HasSubstr("unknown command"));
}

}  // namespace
}  // namespace kvorum::utl
