#include "cmd/kvorumctl/status/report.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <string>

#include "features/health/json_report.h"
#include "features/health/time_text.h"
#include "tests/features/health/views.h"

namespace kvorum::ctl {
namespace {

using health::ClusterView;
using health::HealthyView;
using health::kNow;
using health::kSecondsPerDay;
using health::Member;
using health::MemberState;
using health::NameOf;
using ::testing::HasSubstr;

TEST(ReportTest, RowsShowWhatIsKnown) {
  ClusterView view = HealthyView();
  view.members[0].state->certificates = {{.not_after = kNow + 90 * kSecondsPerDay}};
  view.members[1].state->applied = view.committed - 7;
  view.members[1].state->quota_bytes = 0;
  view.alarms = {{MemberId(0xa3), "NOSPACE"}};
  MakeUnreachable(&view.members[2]);
  std::string text = StatusText(view, Diagnose(view));
  EXPECT_THAT(text, ::testing::EndsWith("\n\nCluster c1 needs attention.\n"));
  std::erase(text, ' ');
  EXPECT_THAT(text, HasSubstr("│m1│a1│kvorum1.2.3│leader│0│20MB/2.0GB(1%)│50GB│none│90days│\n"
                              "│m2│a2│kvorum1.2.3│follower│7│20MB│50GB│none│-│\n"
                              "│m3│a3│-│unreachable│-│-│-│NOSPACE│-│\n"));
}

TEST(ReportTest, TheLastLineNamesAQuorumLoss) {
  ClusterView view = HealthyView();
  for (Member& member : view.members) member.state->leader = MemberId();
  EXPECT_THAT(StatusText(view, Diagnose(view)),
              ::testing::EndsWith("\n\nCluster c1 has no quorum and cannot accept writes.\n"));
}

TEST(ReportTest, TheReportNamesWhatWasNotExamined) {
  ClusterView view = HealthyView();
  EXPECT_THAT(StatusText(view, Diagnose(view)), ::testing::Not(HasSubstr("Relayed")));
  view.members[1].is_relayed = true;
  EXPECT_THAT(StatusText(view, Diagnose(view)),
              ::testing::EndsWith("Relayed: the client URLs of m2 were not verified from this "
                                  "host.\n\nCluster c1 is healthy.\n"));
  MakeUnreachable(&view.members[2]);
  view.members[2].failures.push_back({.cause = "it runs etcd", .running = true});
  EXPECT_THAT(StatusText(view, Diagnose(view)),
              ::testing::EndsWith("c1 has no known problem, but 1 of its 3 members was not "
                                  "examined.\n"));
}

TEST(ReportTest, ABackupThatAMemberHasNotConfirmedIsNotCalledHealthy) {
  ClusterView view = HealthyView();
  for (Member& member : view.members) {
    member.state->backup = {.timeline = "t", .revision = Revision(5)};
  }
  EXPECT_THAT(StatusText(view, Diagnose(view)), ::testing::EndsWith("c1 is healthy.\n"));
  view.members[1].state->backup = health::BackupState();
  EXPECT_THAT(
      StatusText(view, Diagnose(view)),
      ::testing::EndsWith(
          "c1 has no known problem, but the backup has not yet been confirmed by member m2.\n"));
}

TEST(ReportTest, TheBackupAgeIsThatOfTheUploadingMember) {
  ClusterView view = HealthyView();
  EXPECT_THAT(StatusText(view, {}), ::testing::Not(HasSubstr("Backup")));
  view.members[0].state->backup = {.uploading = true, .timeline = "t"};
  EXPECT_THAT(StatusText(view, {}),
              HasSubstr("Backup: nothing is known to be restorable, as last checked by m1.\n"));
  for (Member& member : view.members)
    member.state->backup = {.timeline = "t", .revision = Revision(5)};
  EXPECT_THAT(StatusText(view, {}),
              HasSubstr("Backup: less than 1s behind, at revision 5 of timeline t, as last checked "
                        "by m1.\n"));
  view.members[1].state->backup = {
      .uploading = true, .timeline = "t", .revision = Revision(7), .age_milliseconds = 62'500};
  EXPECT_THAT(StatusText(view, {}),
              HasSubstr("Backup: 1m2s behind, at revision 7 of timeline t, uploaded by m2.\n"));
  EXPECT_THAT(StatusJson(view, {}),
              HasSubstr(R"("backup":{"uploading":true,"timeline":"t","revision":7,)"
                        R"("ageSeconds":62.5,"error":null,"lastDrill":null,)"
                        R"("lastVerifiedDrill":null,"member":"a2"})"));
}

TEST(ReportTest, ShowsTheLastVerifiedRestore) {
  ClusterView view = HealthyView();
  for (Member& member : view.members) member.state->backup = {.timeline = "t"};
  EXPECT_THAT(StatusText(view, {}), HasSubstr("\nLast verified restore: none is known;"));
  health::BackupState& backup = *view.members[2].state->backup;
  backup.last_drill = {.time = 120, .age_milliseconds = 1500, .error = "wrong key"};
  backup.last_verified_drill = {.time = 60, .age_milliseconds = 61'500, .revision = Revision(5)};
  EXPECT_THAT(StatusText(view, {}),
              HasSubstr("\nLast verified restore: 1m1s ago, to revision 5.\n"));
  EXPECT_THAT(StatusJson(view, {}),
              HasSubstr(R"("lastDrill":{"time":"1970-01-01T00:02:00Z","ageSeconds":1.5,)"
                        R"("revision":0,"error":"wrong key"},)"
                        R"("lastVerifiedDrill":{"time":"1970-01-01T00:01:00Z","ageSeconds":61.5,)"
                        R"("revision":5,"error":null},"member":"a1"})"));
}

TEST(ReportTest, TextFromTheClusterCannotControlTheTerminal) {
  const std::string hostile = "é\x1b[2J\nOK\r\x7f\xc2\x9b\xff";
  ClusterView view = HealthyView();
  for (Member& member : view.members) member.name = member.client_urls[0] = hostile;
  MemberState& state = *view.members[0].state;
  state.kvorum_version = hostile;
  state.errors = {hostile};
  state.backup = {.timeline = hostile, .error = hostile};
  state.certificates = {{.flag = hostile, .subject = hostile}};
  view.alarms = {{state.id, hostile}};
  MakeUnreachable(&view.members[2]);

  const std::string text = StatusText(view, Diagnose(view));
  EXPECT_THAT(text, HasSubstr(R"(é\x1b[2J\nOK\r\x7f\u009b\xff)"));
  for (const char* const raw : {"\x1b", "\nOK", "\r", "\x7f", "\xc2\x9b", "\xff"}) {
    EXPECT_EQ(text.find(raw), std::string::npos);
  }
  std::string json = StatusJson(view, Diagnose(view));
  json.pop_back();
  EXPECT_TRUE(std::ranges::all_of(json, [](char c) { return c >= ' ' && c <= '~'; })) << json;
}

TEST(ReportTest, LongNamesAreShortenedBetweenCharacters) {
  const std::string start = std::string(63, 'a') + "é";
  EXPECT_EQ(NameOf({.name = start + std::string(1000, 'b')}), start + "...");
}

}  // namespace
}  // namespace kvorum::ctl
