#include <gtest/gtest.h>

#include <random>
#include <string>
#include <vector>

#include "base/strings.h"
#include "cmd/kvorumctl/history/join.h"
#include "cmd/kvorumctl/history/prefix_join.h"
#include "cmd/kvorumctl/history/report.h"
#include "cmd/kvorumctl/history/undo.h"

namespace kvorum::ctl::history {
namespace {

using kvorumpb::AuditChange;

struct FakeKey final : KeySource {
  StatusOr<State> Get(int64_t revision) override {
    if (revision == 0) revision = current;
    if (revision < compacted) return State{.compacted = true};
    State state = {.current_revision = current};
    for (const KeyRevision& change : changes) {
      if (change.revision > revision) break;
      state.key = change;
      if (change.deleted) state.key.reset();
    }
    return state;
  }
  StatusOr<Events> Replay(int64_t first, int64_t last, size_t limit) override {
    RETURN_IF_ERROR(replay_error);
    if (first < compacted) return Events{.compact_revision = compacted};
    return Events{.newest = Between(first, last, limit)};
  }
  std::deque<KeyRevision> Between(int64_t first, int64_t last, size_t limit) const {
    std::deque<KeyRevision> found;
    for (const KeyRevision& change : changes) {
      if (change.revision >= first && change.revision <= last) found.push_front(change);
    }
    if (found.size() > limit) found.resize(limit);
    return found;
  }

  std::vector<KeyRevision> changes;  // Oldest first.
  int64_t current = 20;
  int64_t compacted = 0;
  Status replay_error;
};

AuditChange Record(int64_t revision, AuditChange::Kind kind, const std::string& user = "u") {
  AuditChange record;
  record.set_revision(revision);
  record.set_kind(kind);
  record.set_user(user);
  return record;
}

// Returns, for example, "7-bob? 5+alice": an unconfirmed deletion and a put.
std::string Outline(const History& history) {
  std::string text;
  for (const Change& change : history.changes) {
    StrAppend(&text, text.empty() ? "" : " ", change.revision, change.deleted ? "-" : "+",
              change.audit ? change.audit->user() : "", change.unconfirmed ? "?" : "");
  }
  return text;
}

TEST(HistoryTest, ReadsEverythingThatMvccHas) {
  for (unsigned seed = 0; seed < 2000; ++seed) {
    SCOPED_TRACE(seed);
    std::mt19937 random(seed);
    FakeKey key;
    for (int64_t revision = 2; revision <= key.current; ++revision) {
      if (random() % 2 == 0) continue;
      const bool exists = !key.changes.empty() && !key.changes.back().deleted;
      key.changes.push_back({.revision = revision, .deleted = exists && random() % 2 == 0});
    }
    key.compacted = static_cast<int64_t>(random() % 21);
    const size_t limit = 1 + random() % 12;
    const Revisions read = *ReadRevisions(key, static_cast<int64_t>(random() % 21), limit);
    ASSERT_TRUE(read.error.ok());
    ASSERT_TRUE(std::ranges::equal(read.changes, key.Between(read.first, read.last, SIZE_MAX)));
    ASSERT_LE(read.changes.size(), limit);
    if (read.changes.size() == limit) continue;
    ASSERT_EQ(read.compacted, key.compacted > 1);
    ASSERT_LE(read.first, key.compacted + 1);
    ASSERT_TRUE(read.first == 1 || !key.Get(read.first - 1)->key);
  }
}

TEST(HistoryTest, ScansOnlyWhenNeededAndKeepsTheRestIfThatFails) {
  FakeKey key;
  key.changes = {{.revision = 5}, {.revision = 9}};
  key.replay_error = absl::AbortedError("too slow");
  EXPECT_TRUE(ReadRevisions(key, 0, 2)->error.ok());
  const History history = Join(*ReadRevisions(key, 0, 10), {}, 9);
  EXPECT_EQ(Outline(history), "9+ 5+");
  EXPECT_TRUE(history::HasFailure(history));
  EXPECT_TRUE(HistoryText(history).ends_with("before 5 could not be read: too slow\n"));
}

TEST(HistoryTest, MvccDecidesWhichRecordsApply) {
  const Revisions stored = {
      .first = 1, .changes = {{.revision = 8, .deleted = true}, {.revision = 6}, {.revision = 4}}};
  const MemberAudit a = {.changes = {Record(9, AuditChange::DELETE_RANGE),
                                     Record(6, AuditChange::DELETE),
                                     Record(4, AuditChange::PUT, "alice")}};
  const MemberAudit b = {.changes = {Record(8, AuditChange::DELETE_RANGE, "bob")}};
  EXPECT_EQ(Outline(Join(stored, {a, b}, 3)), "8-bob 6+ 4+alice");
  EXPECT_FALSE(Join(stored, {a, b}, 3).more);
  EXPECT_EQ(Outline(Join(stored, {a, b}, 2)), "8-bob 6+");
  EXPECT_TRUE(Join(stored, {a, b}, 2).more);
}

TEST(HistoryTest, InfersCompactedRangeDeletesOnlyFromCompleteLogs) {
  const Revisions stored = {.first = 50, .compacted = true};
  const MemberAudit a = {
      .changes = {Record(40, AuditChange::DELETE_RANGE), Record(30, AuditChange::DELETE_RANGE),
                  Record(20, AuditChange::PUT), Record(10, AuditChange::DELETE_RANGE)}};
  EXPECT_EQ(Outline(Join(stored, {a}, 9)), "30-u 20+u 10-u?");
  MemberAudit b = {.state = AuditState::kDisabled};
  EXPECT_EQ(Outline(Join(stored, {a, b}, 9)), "40-u? 30-u? 20+u 10-u?");

  b.state = AuditState::kSearched;
  b.gaps.resize(2);
  b.gaps[0].set_first_revision(60);
  b.gaps[1].set_first_revision(33);
  b.gaps[1].set_last_revision(35);
  const History history = Join(stored, {a, b}, 9);
  EXPECT_EQ(Outline(history), "40-u? 30-u 20+u 10-u?");
  EXPECT_NE(HistoryText(history).find("may lack revisions 33 to 35"), std::string::npos);
}

TEST(HistoryTest, SearchPagesPastRangeDeletes) {
  int pages = 0;
  const SearchRpc search = [&](const kvorumpb::AuditSearchRequest& request,
                               kvorumpb::AuditSearchResponse* page) {
    EXPECT_EQ(request.cursor(), pages == 0 ? "" : StrCat(pages));
    if (++pages == 6) return absl::DeadlineExceededError("late");
    page->set_enabled(true);
    page->set_supports_filters(true);
    page->set_next_cursor(StrCat(pages));
    *page->add_changes() =
        Record(9 - pages, pages < 4 ? AuditChange::DELETE_RANGE : AuditChange::PUT);
    return absl::OkStatus();
  };
  kvorumpb::AuditSearchRequest request;
  request.set_limit(1);
  EXPECT_EQ(SearchAuditLog(search, request).changes.size(), 4u);
  pages = 0;
  request.set_limit(3);
  const MemberAudit partial = SearchAuditLog(search, request);
  EXPECT_EQ(partial.state, AuditState::kFailed);
  EXPECT_EQ(partial.changes.size(), 5u);
}

TEST(HistoryTest, OnlyLostRecordsThatCanHideAChangeAreAFailure) {
  MemberAudit member;
  kvorumpb::AuditGap& gap = member.gaps.emplace_back();
  gap.set_reason("write error");
  gap.set_first_revision(7);
  gap.set_last_revision(8);
  EXPECT_TRUE(history::HasFailure(Join({.first = 9, .compacted = true}, {member}, 9)));
  const History stored = Join({.first = 1, .changes = {{.revision = 7}}}, {member}, 9);
  EXPECT_FALSE(history::HasFailure(stored));
  EXPECT_NE(HistoryText(stored).find("NOTICE: The audit log"), std::string::npos);
  gap.set_reason(std::string(kBeforeTheLog));
  EXPECT_FALSE(history::HasFailure(Join({.first = 9, .compacted = true}, {member}, 9)));
}

TEST(HistoryTest, TheSearchFailsIfTheMemberIgnoresFilters) {
  const SearchRpc search = [](const auto&, kvorumpb::AuditSearchResponse* page) {
    page->set_enabled(true);
    *page->add_changes() = Record(3, AuditChange::PUT);
    return absl::OkStatus();
  };
  const MemberAudit audit = SearchAuditLog(search, {});
  EXPECT_EQ(audit.state, AuditState::kFailed);
  EXPECT_TRUE(audit.changes.empty());
}

TEST(HistoryTest, MvccDecidesUnderAPrefixEvenIfTheLogsShowNoGap) {
  FakeKey key;
  key.changes = {{.revision = 3}, {.revision = 5}, {.revision = 7}, {.revision = 7, .key = "b"}};
  // A restore has discarded the first three.
  const MemberAudit log = {.changes = {Record(11, AuditChange::PUT), Record(10, AuditChange::PUT),
                                       Record(9, AuditChange::DELETE),
                                       Record(7, AuditChange::PUT)}};
  EXPECT_EQ(Outline(JoinFromAudit({.prefix = true}, key, 20, {log}, 9)), "7+u 7+ 5+ 3+");
  const History limited = JoinFromAudit({.prefix = true}, key, 20, {log}, 3);
  EXPECT_EQ(Outline(limited), "7+u 7+ 5+");
  EXPECT_TRUE(limited.more);
}

TEST(HistoryTest, MissingLogsAreAFailureUnlessMvccReplacesThem) {
  for (const std::string_view reason : {kRemovedMember, kEarlierMember, kBeforeTheLog}) {
    MemberAudit log;
    log.gaps.emplace_back().set_reason(std::string(reason));
    log.gaps[0].set_last_revision(8);
    FakeKey key;
    const auto fails = [&](const Query& query) {
      const History history = JoinFromAudit(query, key, 20, {log}, 9);
      EXPECT_EQ(HistoryText(history).find("WARNING") != std::string::npos,
                history::HasFailure(history));
      return history::HasFailure(history);
    };
    EXPECT_FALSE(fails({.prefix = true}));
    EXPECT_TRUE(fails({.prefix = true, .user = "alice"}));
    key.compacted = 5;
    EXPECT_EQ(fails({.prefix = true}), reason != kBeforeTheLog);
  }
}

TEST(HistoryTest, OnlyACompleteSearchReportsThatNothingChanged) {
  for (const AuditState state :
       {AuditState::kSearched, AuditState::kDisabled, AuditState::kExcluded, AuditState::kDenied,
        AuditState::kStreamed, AuditState::kFailed}) {
    FakeKey key;
    const std::string text = HistoryText(JoinFromAudit({.key = "a", .since_unix_micros = 1}, key,
                                                       20, {MemberAudit{.state = state}}, 9));
    EXPECT_TRUE(text.starts_with(state == AuditState::kSearched ? "No changes of this key"
                                                                : "The search is incomplete"))
        << text;
  }
}

TEST(HistoryTest, AnUndoCoversItsRevisionAndNeedsTheOneBeforeIt) {
  History history;
  for (const int64_t revision : {7, 7, 6}) {
    history.changes.push_back({.revision = revision, .deleted = true});
  }
  FakeKey key;
  key.compacted = 6;
  AddUndoCommands(key, key, {"--cacert=my ca"}, &history);
  ASSERT_EQ(history.undos.size(), 1u);
  EXPECT_EQ(history.undos[0].command, "kvorumctl restore-keys --deleted-at 7 '--cacert=my ca'");
  EXPECT_TRUE(history.has_compacted_deletes);
}

TEST(HistoryTest, TheDeleteOfANamespaceNamesItsRestore) {
  History history;
  history.changes.push_back({.revision = 7, .deleted = true});
  EXPECT_EQ(HistoryText(history).find("--kubernetes-namespace"), std::string::npos);
  history.query.key = "/registry/namespaces/shop";
  EXPECT_NE(HistoryText(history).find("--kubernetes-namespace"), std::string::npos);
}

TEST(HistoryTest, NamesStayText) {
  const std::string name = "\x1b[2J\xff";
  AuditChange record = Record(3, AuditChange::DELETE_RANGE, name);
  record.set_certificate_name(name);
  record.set_range_key(name);
  const MemberAudit member = {
      .name = name, .state = AuditState::kFailed, .error = name, .changes = {record}};
  History history = Join({.first = 9}, {member}, 9);
  history.query.key = name;
  const std::string output = HistoryText(history) + HistoryJson(history);
  EXPECT_EQ(output.find_first_of("\x1b\xff"), std::string::npos);
}

}  // namespace
}  // namespace kvorum::ctl::history
