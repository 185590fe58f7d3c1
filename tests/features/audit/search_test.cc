#include "features/audit/search.h"

#include "tests/features/audit/log_fixture.h"

namespace kvorum::audit {
namespace {

using kvorumpb::AuditChange;
using ::testing::ElementsAre;

class AuditSearchTest : public LogFixture {
 protected:
  // Returns the revisions in the next response, and advances the cursor.
  std::vector<int64_t> Next(bool expired = false) {
    response_.Clear();
    EXPECT_OK(SearchLog(env_, options_, {}, request_, [expired] { return expired; }, &response_));
    request_.set_cursor(response_.next_cursor());
    std::vector<int64_t> revisions;
    for (const AuditChange& change : response_.changes()) revisions.push_back(change.revision());
    return revisions;
  }

  kvorumpb::AuditSearchRequest request_;
  kvorumpb::AuditSearchResponse response_;
};

TEST_F(AuditSearchTest, FindsEachKindOfChangeOfABinaryKey) {
  const std::string key("k\0\xff", 3);
  const server::Caller caller{
      .user = "a\nb", .certificate_name = "cn", .address = "h:1", .method = "Txn"};
  Record record = PutRecord(key, 2);
  record.caller = &caller;
  ASSERT_OK(Write(record));
  const auto remove = [&](std::string_view begin, std::string_view end) {
    record.revision = Revision(record.revision.value() + 1);
    record.subject.ops = {
        {.kind = KeyOp::Kind::kDelete, .key = begin, .range_end = end, .deleted = !end.empty()}};
    ASSERT_OK(Write(record));
  };
  remove(key, "");
  remove("a", "z");
  remove("a", key);  // The end is exclusive.
  AppendLeaseField(&record.subject.fields, -5);
  remove(key, "");
  record.caller = nullptr;
  record.subject.method = "LeaseExpire";
  remove(key, "");
  record.type = "denied";
  remove(key, "");

  request_.set_key(key);
  ASSERT_THAT(Next(), ElementsAre(7, 6, 4, 3, 2));
  EXPECT_EQ(response_.changes(0).kind(), AuditChange::LEASE_EXPIRE);
  EXPECT_EQ(response_.changes(0).lease(), -5);
  EXPECT_EQ(response_.changes(1).kind(), AuditChange::LEASE_REVOKE);
  EXPECT_EQ(response_.changes(2).kind(), AuditChange::DELETE_RANGE);
  EXPECT_EQ(response_.changes(2).range_end(), "z");
  EXPECT_EQ(response_.changes(3).kind(), AuditChange::DELETE);
  EXPECT_EQ(response_.changes(4).user(), "a\nb");
  EXPECT_EQ(response_.changes(4).time_unix_micros(), 1704067200'000'000);
  request_.set_min_revision(3);
  request_.set_max_revision(6);
  EXPECT_THAT(Next(), ElementsAre(6, 4, 3));
}

TEST_F(AuditSearchTest, APrefixFindsKeysLeasesAndOverlappingRanges) {
  const auto remove = [this](int64_t revision, std::string_view begin, std::string_view end) {
    Record record = PutRecord("", revision);
    record.subject.ops = {
        {.kind = KeyOp::Kind::kDelete, .key = begin, .range_end = end, .deleted = 1}};
    ASSERT_OK(Write(record));
  };
  ASSERT_OK(Write(PutRecord("/é/\xff", 2)));
  ASSERT_OK(Write(PutRecord("/éa", 3)));
  remove(4, "/", "0");
  remove(5, "/é/b", "/é/c");
  remove(6, "/a", "/é/");
  Record expiry = {.type = "change", .revision = Revision(7), .subject = {.method = "LeaseExpire"}};
  AppendLeaseField(&expiry.subject.fields, 1);
  for (const char* key : {"/é/1", "/x", "/é/2", "/é/3"}) {
    expiry.subject.ops.push_back({.kind = KeyOp::Kind::kDelete, .key = key});
  }
  ASSERT_OK(Write(expiry));
  request_.set_key("/é/");
  request_.set_prefix(true);
  request_.set_limit(2);
  EXPECT_THAT(Next(), ElementsAre(7, 7));
  ASSERT_THAT(Next(), ElementsAre(7, 5));
  EXPECT_EQ(response_.changes(0).key(), "/é/3");
  EXPECT_EQ(response_.changes(0).kind(), AuditChange::LEASE_EXPIRE);
  EXPECT_THAT(Next(), ElementsAre(4, 2));
  options_.exclude_prefixes = {"/é/x/"};
  Next();
  EXPECT_EQ(response_.gaps(0).reason(), "excluded keys");
}

TEST_F(AuditSearchTest, FiltersByTimeAndByUserOrCertificate) {
  const server::Caller callers[] = {{.user = "al"}, {.user = "alice"}, {.certificate_name = "al"}};
  const int64_t start = clock_.WallNow().time_since_epoch() / std::chrono::microseconds(1);
  for (int i = 0; i < 6; ++i) {
    Record record = PutRecord("k", 2 + i);
    record.caller = &callers[i % 3];
    ASSERT_OK(Write(record));
    clock_.Advance(std::chrono::seconds(1));
  }
  request_.set_key("k");
  request_.set_since_unix_micros(start + 1'000'000);
  request_.set_until_unix_micros(start + 4'000'000);
  EXPECT_THAT(Next(), ElementsAre(6, 5, 4, 3));
  EXPECT_EQ(response_.gaps_size(), 0);
  request_.set_user("al");
  EXPECT_THAT(Next(), ElementsAre(5, 4));
}

TEST_F(AuditSearchTest, AClockThatWasSetBackHidesNoChangeAndNoGap) {
  const WallTime start = clock_.WallNow();
  ASSERT_OK(Write({.type = "start", .revision = Revision(1)}));
  ASSERT_OK(Write(PutRecord("k", 2)));
  clock_.JumpWall(-std::chrono::hours(2));
  writer_->AddGap("crash", {.from = start,
                            .to = clock_.WallNow(),
                            .first_revision = Revision(2),
                            .last_revision = Revision(3)});
  ASSERT_OK(Write(PutRecord("k", 4)));
  request_.set_key("k");
  request_.set_since_unix_micros(start.time_since_epoch() / std::chrono::microseconds(1));
  EXPECT_THAT(Next(), ElementsAre(2));
  ASSERT_EQ(response_.gaps_size(), 1);
  EXPECT_EQ(response_.gaps(0).reason(), "crash");
}

TEST_F(AuditSearchTest, AnEarlierRunThatExcludedTheKeysIsAGap) {
  const auto start = [this](int64_t revision, std::string_view excluded) {
    Record record = {.type = "start", .revision = Revision(revision)};
    AppendBytesField(&record.subject.fields, "exclude_prefixes", excluded);
    ASSERT_OK(Write(record));
  };
  start(1, "");
  start(5, "/x/,/app/tmp/");
  start(9, "/x/");
  // Each response covers one line, so the end of the gap comes from the cursor.
  const auto gaps_of = [this](const std::string& key, bool prefix) {
    request_.set_key(key);
    request_.set_prefix(prefix);
    std::string gaps;
    do {
      Next(/*expired=*/true);
      for (const kvorumpb::AuditGap& gap : response_.gaps()) {
        StrAppend(&gaps, gap.reason(), " ", gap.first_revision(), "-", gap.last_revision(), ";");
      }
    } while (!request_.cursor().empty());
    return gaps;
  };
  EXPECT_EQ(gaps_of("/app/tmp/k", false), "excluded keys 5-9;");
  EXPECT_EQ(gaps_of("/app/", true), "excluded keys 5-9;");
  EXPECT_EQ(gaps_of("/app/", false), "");
  options_.exclude_prefixes = {"/app/tmp/"};
  EXPECT_EQ(gaps_of("/app/", true), "excluded keys 1-0;");
}

TEST_F(AuditSearchTest, ACursorSurvivesRotation) {
  options_.max_bytes = 400;
  for (int revision = 1; revision <= 8; ++revision) ASSERT_OK(Write(PutRecord("k", revision)));
  request_.set_key("k");
  EXPECT_THAT(Next(/*expired=*/true), ElementsAre(8));
  for (int revision = 9; revision <= 16; ++revision) ASSERT_OK(Write(PutRecord("k", revision)));
  request_.set_limit(4);
  EXPECT_THAT(Next(), ElementsAre(7, 6, 5, 4));
  EXPECT_THAT(Next(), ElementsAre(3, 2, 1));
  EXPECT_EQ(request_.cursor(), "");
}

TEST_F(AuditSearchTest, SkipsDamagedLinesAndReadsLongOnes) {
  const std::string key(600'000, 'k');
  ASSERT_OK(Write(PutRecord(key, 2)));
  const std::string damaged = "\n\n" + std::string(300'000, '\0') + R"(
{"time":"x","type":"change","deleted":1,"keys":[1,{"key":2},[]]}
{"time":"x","type":"change","deleted":}
{"time":"2024)";
  ASSERT_OK(env_.WriteFile(kLogPath, "\n" + *env_.ReadFile(kLogPath) + damaged));
  ASSERT_OK(Write(PutRecord(key, 3)));
  request_.set_key(key);
  EXPECT_THAT(Next(), ElementsAre(3, 2));
  request_.set_cursor("../x");
  EXPECT_TRUE(absl::IsInvalidArgument(SearchLog(env_, options_, {}, request_, {}, &response_)));
}

TEST_F(AuditSearchTest, ReportsTheOverflowThatLostTheRequestedRevision) {
  for (int revision = 2; revision <= 2000; ++revision) writer_->Append(PutRecord("k", revision));
  ASSERT_OK(writer_->WriteQueued(/*sync=*/false));
  request_.set_key("k");
  request_.set_min_revision(2000);
  EXPECT_THAT(Next(), ElementsAre());
  ASSERT_EQ(response_.gaps_size(), 1);
  EXPECT_EQ(response_.gaps(0).reason(), "overflow");
}

TEST_F(AuditSearchTest, ReportsWhatRotationHasRemovedAsAGap) {
  options_.max_bytes = 1;
  options_.max_files = 1;
  request_.set_key("k");
  request_.set_limit(2);
  ASSERT_OK(Write({.type = "start", .revision = Revision(1)}));
  Next();
  EXPECT_EQ(response_.gaps_size(), 0);
  for (int revision = 2; revision <= 6; ++revision) ASSERT_OK(Write(PutRecord("k", revision)));
  EXPECT_THAT(Next(), ElementsAre(6, 5));
  ASSERT_EQ(response_.gaps_size(), 1);
  EXPECT_EQ(response_.gaps(0).first_revision(), 1);
  EXPECT_EQ(response_.gaps(0).last_revision(), 5);
  request_.set_min_revision(6);
  Next();
  EXPECT_EQ(response_.gaps_size(), 0);
}

TEST_F(AuditSearchTest, ReportsAStartupGapOnce) {
  ASSERT_OK(Write({.type = "start", .revision = Revision(1)}));
  Gap gap{.from = WallTime(), .to = clock_.WallNow(), .first_revision = Revision(3)};
  for (const int64_t last : {0, 9}) {
    gap.last_revision = Revision(last);
    writer_->AddGap("crash", gap);
    ASSERT_OK(writer_->WriteQueued(/*sync=*/true));
    Next();
    ASSERT_EQ(response_.gaps_size(), 1);
    EXPECT_EQ(response_.gaps(0).last_revision(), last);
  }
}

}  // namespace
}  // namespace kvorum::audit
