#include "server/datadir/recovery_evidence.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "net/tls/session/certificate_failure.h"

namespace kvorum::server {
namespace {

using testing::HasSubstr;

// Member 1 has committed entry 10 and holds two more. Member 2 runs too, and member 3 is silent.
RecoveryEvidence HarmlessEvidence() {
  const BackupListing listing{.timeline = "T",
                              .uploads = {{"old", MemberId(3)}},
                              .ends = {{.index = Index(10), .request = 100}}};
  return {.unreached = {{"m3", absl::DeadlineExceededError("i/o timeout")}},
          .compared = {MemberId(1), MemberId(2)},
          .first = listing,
          .latest = listing,
          .survivor = {{.committed = Index(10), .uncommitted = {110, 120}}},
          .how_to_restore = "Restore it."};
}

void RejectCertificate(RecoveryEvidence& evidence) {
  evidence.unreached["m3"] = tls::AsCertificateFailure(absl::UnavailableError("unexpected EOF"));
}
void EndBackupAt(RecoveryEvidence& evidence, uint64_t index, uint64_t request) {
  evidence.latest.ends = {{.index = Index(index), .request = request}};
}

TEST(RecoveryEvidenceTest, RefusesOnlyOnProofAndOnlyItsFlagOverrides) {
  using E = RecoveryEvidence;
  const struct {
    const char* name;
    void (*change)(E&);
    std::string remedy = "";  // Empty if there is no refusal.
    size_t losses = 0;
  } cases[] = {
      {"silence", [](E&) {}},
      {"a bare close", [](E& e) { e.unreached["m3"] = absl::UnavailableError("unexpected EOF"); }},
      {"another cluster", [](E& e) { e.unreached["m3"] = absl::NotFoundError("another cluster"); }},
      {"a certificate", RejectCertificate, "Correct the peer certificate", 1},
      {"a quarantine", [](E& e) { e.is_quarantined = true; }, "Run this command on a member", 1},
      {"no backup", [](E& e) { e.first = e.latest = {}; }},
      {"an own upload", [](E& e) { e.latest.uploads["new"] = MemberId(1); }},
      {"a survivor's upload", [](E& e) { e.latest.uploads["new"] = MemberId(2); }},
      {"the retention", [](E& e) { e.latest.uploads.clear(); }},
      {"a hidden member", [](E& e) { e.latest.uploads["new"] = MemberId(3); }, "the network", 1},
      {"a quarantine and a hidden member",
       [](E& e) {
         e.is_quarantined = true;
         e.latest.uploads["new"] = MemberId(3);
       },
       "the network", 2},
      {"an unknown uploader", [](E& e) { e.latest.uploads["new"] = {}; }, "the network", 1},
      {"an older backup", [](E& e) { EndBackupAt(e, 9, 90); }},
      {"an uncommitted entry", [](E& e) { EndBackupAt(e, 12, 120); }},
      {"a base snapshot within the log", [](E& e) { EndBackupAt(e, 12, 0); }},
      {"a base snapshot after the log", [](E& e) { EndBackupAt(e, 13, 0); }, "Restore it.", 1},
      {"a newer backup", [](E& e) { EndBackupAt(e, 13, 130); }, "Restore it.", 1},
      {"an overwritten entry", [](E& e) { EndBackupAt(e, 11, 111); }, "Restore it.", 1},
      {"no survivor",
       [](E& e) {
         EndBackupAt(e, 13, 130);
         e.survivor.reset();
       }},
      {"a newer backup that grows",
       [](E& e) {
         EndBackupAt(e, 13, 130);
         e.latest.uploads["new"] = MemberId(3);
       },
       "the network", 2},
      {"a newer backup behind a certificate",
       [](E& e) {
         EndBackupAt(e, 13, 130);
         RejectCertificate(e);
       },
       "Correct the peer certificate", 2},
  };
  for (const auto& [name, change, remedy, losses] : cases) {
    SCOPED_TRACE(name);
    E evidence = HarmlessEvidence();
    change(evidence);
    const auto weigh = [&evidence](const char* discard) {
      return WeighEvidence(evidence, {.flags = {{"yes", "true"}, {kDiscardFlag, discard}}});
    };
    const std::string refusal(weigh("false").status().message());
    EXPECT_EQ(refusal.empty(), remedy.empty()) << refusal;
    EXPECT_THAT(refusal, HasSubstr(remedy));
    EXPECT_EQ(refusal.find("Restore it.") != std::string::npos, remedy == "Restore it.");
    EXPECT_EQ(weigh("true").value().size(), losses);
  }
}

TEST(RecoveryEvidenceTest, SaysWhatTheFlagGivesUpAndWhetherTheRevisionIsNewer) {
  RecoveryEvidence evidence = HarmlessEvidence();
  EndBackupAt(evidence, 13, 130);
  const auto refusal = [&] { return WeighEvidence(evidence, {}).status().ToString(); };
  EXPECT_THAT(refusal(), HasSubstr("give up the acknowledged writes that only the backup has"));
  EXPECT_THAT(refusal(), HasSubstr("may change no key"));
  evidence.latest.ends[0].revision = Revision(1);
  EXPECT_THAT(refusal(), testing::Not(HasSubstr("may change no key")));
}

TEST(RecoveryEvidenceTest, NamesEachTimelineThatIsNewer) {
  RecoveryEvidence evidence = HarmlessEvidence();
  evidence.latest.ends.push_back({.timeline = "A", .index = Index(20)});
  const auto refusal = [&] { return WeighEvidence(evidence, {}).status().ToString(); };
  EXPECT_THAT(refusal(), HasSubstr("of timeline A"));
  EXPECT_THAT(refusal(), testing::Not(HasSubstr("only one of these timelines")));
  evidence.latest.ends.push_back({.timeline = "B", .index = Index(1000)});
  EXPECT_THAT(refusal(), HasSubstr("only one of these timelines"));
  EXPECT_THAT(WeighEvidence(evidence, {.flags = {{kDiscardFlag, "true"}}}).value(),
              testing::ElementsAre(HasSubstr("of timeline A"), HasSubstr("of timeline B")));
}

TEST(RecoveryEvidenceTest, AnOlderToolLearnsThatItLacksTheFlag) {
  RecoveryEvidence evidence = HarmlessEvidence();
  RejectCertificate(evidence);
  EXPECT_THAT(WeighEvidence(evidence, {}).status().ToString(), HasSubstr("requires a kvorumutl"));
}

}  // namespace
}  // namespace kvorum::server
