#include "raft/storage.h"

#include <gtest/gtest.h>

#include "tests/raft/entries.h"

namespace kvorum::raft {
namespace {

// Compacted up to 3 (term 3), entries 4 and 5 of terms 4 and 5.
MemoryStorage Example() {
  MemoryStorage s;
  EXPECT_TRUE(s.ApplySnapshot(Snap(3, 3)).ok());
  s.Append({E(4, 4), E(5, 5)});
  return s;
}

TEST(MemoryStorageTest, EmptyStorageStartsAtIndexOne) {
  const MemoryStorage s;
  EXPECT_EQ(s.FirstIndex(), Index(1));
  EXPECT_EQ(s.LastIndex(), Index(0));
  EXPECT_EQ(s.TermAt(Index(0)), Term(0));
  EXPECT_EQ(s.TermAt(Index(1)), std::nullopt);
  EXPECT_TRUE(s.initial_hard_state().empty());
}

TEST(MemoryStorageTest, TermsAreKnownFromTheCompactedIndexOn) {
  const MemoryStorage s = Example();
  EXPECT_EQ(s.TermAt(Index(2)), std::nullopt);
  EXPECT_EQ(s.TermAt(Index(3)), Term(3));
  EXPECT_EQ(s.TermAt(Index(5)), Term(5));
  EXPECT_EQ(s.TermAt(Index(6)), std::nullopt);
}

TEST(MemoryStorageTest, CompactedEntriesCannotBeRead) {
  const MemoryStorage s = Example();
  EXPECT_EQ(s.Entries(Index(3), Index(5), ~0ull), std::nullopt);
  EXPECT_EQ(s.Entries(Index(4), Index(6), ~0ull)->size(), 2u);
  EXPECT_EQ(s.Entries(Index(4), Index(6), 0)->size(), 1u);
  EXPECT_EQ(s.Entries(Index(5), Index(6), 0)->front(), E(5, 5));
}

TEST(MemoryStorageTest, AppendOverwritesExtendsAndSkipsCompactedEntries) {
  const struct {
    std::vector<Entry> append;
    std::vector<Entry> expected;
  } cases[] = {
      {{E(1, 1), E(2, 2)}, {E(4, 4), E(5, 5)}},
      {{E(3, 3), E(4, 4), E(5, 5)}, {E(4, 4), E(5, 5)}},
      {{E(3, 3), E(4, 6), E(5, 6)}, {E(4, 6), E(5, 6)}},
      {{E(4, 4), E(5, 5), E(6, 5)}, {E(4, 4), E(5, 5), E(6, 5)}},
      {{E(2, 3), E(3, 3), E(4, 5)}, {E(4, 5)}},
      {{E(4, 5)}, {E(4, 5)}},
      {{E(6, 5)}, {E(4, 4), E(5, 5), E(6, 5)}},
      {{}, {E(4, 4), E(5, 5)}},
  };
  for (const auto& c : cases) {
    MemoryStorage s = Example();
    s.Append(c.append);
    EXPECT_EQ(s.Entries(Index(4), s.LastIndex() + 1, ~0ull), c.expected);
  }
}

TEST(MemoryStorageDeathTest, GapIsFatal) {
  MemoryStorage s = Example();
  EXPECT_DEATH(s.Append({E(7, 5)}), "gap");
}

TEST(MemoryStorageTest, CompactForgetsEntriesButNotTheTermAtItsIndex) {
  MemoryStorage s = Example();
  EXPECT_EQ(s.Compact(Index(3)).code(), absl::StatusCode::kFailedPrecondition);
  EXPECT_TRUE(s.Compact(Index(4)).ok());
  EXPECT_EQ(s.FirstIndex(), Index(5));
  EXPECT_EQ(s.TermAt(Index(4)), Term(4));
  EXPECT_EQ(s.LastIndex(), Index(5));
  EXPECT_TRUE(s.Compact(Index(5)).ok());
  EXPECT_EQ(s.LastIndex(), Index(5));
  EXPECT_EQ(s.FirstIndex(), Index(6));
}

TEST(MemoryStorageTest, SnapshotIndexOnlyIncreases) {
  MemoryStorage s = Example();
  raftpb::ConfState conf;
  conf.add_voters(1);
  EXPECT_TRUE(s.CreateSnapshot(Index(4), conf, SharedBytes("data")).ok());
  EXPECT_EQ(s.CurrentSnapshot()->metadata.term, Term(4));
  EXPECT_EQ(s.CurrentSnapshot()->data.view(), "data");
  EXPECT_EQ(s.conf_state().voters_size(), 1);
  EXPECT_EQ(s.FirstIndex(), Index(4));  // creating one compacts nothing
  EXPECT_FALSE(s.CreateSnapshot(Index(4), conf, {}).ok());
  EXPECT_FALSE(s.ApplySnapshot(Snap(4, 4)).ok());
  EXPECT_TRUE(s.ApplySnapshot(Snap(9, 6)).ok());
  EXPECT_EQ(s.FirstIndex(), Index(10));
  EXPECT_EQ(s.TermAt(Index(9)), Term(6));
}

TEST(MemoryStorageTest, AConfigurationAloneMayBeInstalledAtBootstrap) {
  MemoryStorage s;
  auto snapshot = std::make_shared<Snapshot>();
  snapshot->metadata.conf_state.add_voters(1);
  EXPECT_TRUE(s.ApplySnapshot(snapshot).ok());
  EXPECT_EQ(s.conf_state().voters_size(), 1);
  EXPECT_EQ(s.FirstIndex(), Index(1));
}

// Entries 1 to 9 of terms 1, 1, 2, 2, 2, 4, 4, 5, 5, all covered by a snapshot.
MemoryStorage LongExample() {
  MemoryStorage s;
  uint64_t index = 0;
  for (const uint64_t term : {1, 1, 2, 2, 2, 4, 4, 5, 5}) s.Append({E(++index, term)});
  EXPECT_TRUE(s.CreateSnapshot(Index(9), ConfState(), {}).ok());
  return s;
}

TEST(MemoryStorageTest, KeepsTheTermsOfEvictedEntries) {
  for (uint64_t from = 1; from <= 10; ++from) {
    MemoryStorage s = LongExample();
    const MemoryStorage whole = LongExample();
    s.Evict(Index(from));
    EXPECT_EQ(s.FirstInMemory(), Index(from));
    EXPECT_EQ(s.FirstIndex(), Index(1));
    EXPECT_EQ(s.LastIndex(), Index(9));
    for (Index i; i <= Index(10); ++i) EXPECT_EQ(s.TermAt(i), whole.TermAt(i)) << i;
    for (Index i(1); i <= Index(9); ++i) {
      const auto entries = s.Entries(i, i + 1, ~0ull);
      EXPECT_EQ(entries, i < Index(from) ? std::nullopt : whole.Entries(i, i + 1, ~0ull)) << i;
    }
  }
}

TEST(MemoryStorageTest, MemoryUsageMatchesTheRetainedEntries) {
  MemoryStorage s = Example();
  const uint64_t empty_entry = s.memory_bytes() / 2;
  Entry large = E(5, 6);
  large.data = SharedBytes(std::string(100, 'x'));
  s.Append({large, E(6, 6)});
  EXPECT_EQ(s.memory_bytes(), 3 * empty_entry + 100);
  EXPECT_TRUE(s.CreateSnapshot(Index(5), ConfState(), SharedBytes()).ok());
  s.Evict(Index(5));
  EXPECT_EQ(s.memory_bytes(), 2 * empty_entry + 100);
  EXPECT_TRUE(s.Compact(Index(5)).ok());
  EXPECT_EQ(s.memory_bytes(), empty_entry);
  EXPECT_TRUE(s.ApplySnapshot(Snap(9, 9)).ok());
  EXPECT_EQ(s.memory_bytes(), 0u);
}

TEST(MemoryStorageTest, EvictedEntriesAreReadFromTheDiskOneTermAtATime) {
  MemoryStorage s = LongExample();
  s.Evict(Index(2));
  s.Evict(Index(8));
  const uint64_t ends[] = {3, 3, 6, 6, 6, 8, 8};
  for (uint64_t i = 1; i <= 7; ++i) EXPECT_EQ(s.EndOfEvictedTerm(Index(i)), Index(ends[i - 1]));
  s.Evict(Index(9));
  EXPECT_EQ(s.EndOfEvictedTerm(Index(8)), Index(9)) << "9 is of the same term, but in memory";
  s.Evict(Index(5));
  EXPECT_EQ(s.FirstInMemory(), Index(9)) << "what is gone does not come back";
}

TEST(MemoryStorageTest, CompactAlsoDropsEvictedEntries) {
  for (uint64_t evicted = 1; evicted <= 10; ++evicted) {
    for (uint64_t to = 1; to <= 9; ++to) {
      MemoryStorage s = LongExample();
      s.Evict(Index(evicted));
      EXPECT_TRUE(s.Compact(Index(to)).ok());
      EXPECT_EQ(s.FirstIndex(), Index(to + 1));
      EXPECT_EQ(s.LastIndex(), Index(9));
      EXPECT_EQ(s.FirstInMemory(), Index(std::max(evicted, to + 1)));
      EXPECT_EQ(s.TermAt(Index(to - 1)), std::nullopt);
      for (Index i(to); i <= Index(9); ++i) EXPECT_EQ(s.TermAt(i), LongExample().TermAt(i)) << i;
      s.Append({E(10, 5)});
      EXPECT_EQ(s.LastIndex(), Index(10));
      EXPECT_EQ(s.Entries(Index(10), Index(11), ~0ull)->front(), E(10, 5));
    }
  }
}

TEST(MemoryStorageTest, SnapshotReplacesEvictedEntries) {
  MemoryStorage s = LongExample();
  s.Evict(Index(5));
  EXPECT_TRUE(s.ApplySnapshot(Snap(20, 7)).ok());
  EXPECT_EQ(s.FirstIndex(), Index(21));
  EXPECT_EQ(s.FirstInMemory(), Index(21));
  EXPECT_EQ(s.TermAt(Index(4)), std::nullopt);
  s.Append({E(21, 7)});
  EXPECT_EQ(s.TermAt(Index(21)), Term(7));
}

TEST(MemoryStorageDeathTest, EvictedEntriesAreImmutableAndMustBeCoveredByASnapshot) {
  MemoryStorage s = LongExample();
  s.Append({E(10, 5)});
  EXPECT_DEATH(s.Evict(Index(11)), "snapshot");
  s.Evict(Index(5));
  EXPECT_DEATH(s.Append({E(4, 6)}), "cannot replace an entry that was evicted");
}

}  // namespace
}  // namespace kvorum::raft
