#include "wal/log_reader.h"

#include <algorithm>
#include <atomic>
#include <map>
#include <thread>

#include "base/random.h"
#include "tests/wal/purge_segments.h"
#include "tests/wal/wal_fixture.h"

namespace kvorum::wal {
namespace {

using ::testing::ElementsAre;
using ::testing::ElementsAreArray;
using ::testing::SizeIs;

constexpr uint64_t kNoLimit = ~uint64_t{0};

class LogReaderTest : public WalTest {
 protected:
  // Appends and syncs `entries`.
  void Write(Wal& wal, const std::vector<LogEntry>& entries) {
    ASSERT_OK(wal.Append(State(9, 1, 1), entries));
    ASSERT_OK(wal.Sync());
  }
  // Writes the entries one at a time, so that segments are cut between them.
  void WriteEach(Wal& wal, const std::vector<LogEntry>& entries) {
    for (const LogEntry& entry : entries) Write(wal, {entry});
  }
  static LogReader::Range Range(uint64_t term, uint64_t first, uint64_t end) {
    return {.first = Index(first), .end = Index(end), .term = Term(term)};
  }
  StatusOr<std::vector<LogEntry>> Read(uint64_t term, uint64_t first, uint64_t end,
                                       uint64_t max_bytes = kNoLimit) {
    return reader_.Read(Range(term, first, end), max_bytes);
  }
  std::vector<std::string> Segments() {
    std::vector<std::string> names = FileNames();
    std::erase_if(names, [](const std::string& name) { return !name.ends_with(".wal"); });
    return names;
  }

  LogReader reader_{env_, dir_};
};

TEST_F(LogReaderTest, ReturnsTheWrittenEntries) {
  const auto wal = Create();
  const std::vector<LogEntry> entries = Entries(1, 1, 20);
  Write(*wal, entries);
  EXPECT_THAT(*Read(1, 1, 21), ElementsAreArray(entries));
  EXPECT_THAT(*Read(1, 7, 8), ElementsAre(entries[6])) << "back again";
  EXPECT_THAT(*Read(1, 8, 10), ElementsAre(entries[7], entries[8])) << "and on";
  EXPECT_THAT(*Read(1, 19, 21), ElementsAre(entries[18], entries[19])) << "with a gap";
}

TEST_F(LogReaderTest, EntriesKeepTheirTypeAndPayload) {
  const auto wal = Create();
  const LogEntry change{.type = EntryType::kConfChange,
                        .term = Term(1),
                        .index = Index(1),
                        .data = SharedBytes("change")};
  const LogEntry large = Entry(1, 2, std::string(300'000, 'x'));
  Write(*wal, {change, large, Entry(1, 3)});
  EXPECT_THAT(*Read(1, 1, 4), ElementsAre(change, large, Entry(1, 3)));
}

TEST_F(LogReaderTest, ReadStopsAtItsByteLimitAndTheNextResumes) {
  const auto wal = Create();
  std::vector<LogEntry> entries;
  for (uint64_t i = 1; i <= 9; ++i) entries.push_back(Entry(1, i, std::string(100, 'x')));
  Write(*wal, entries);
  std::vector<LogEntry> read;
  for (uint64_t next = 1; next <= 9; next = read.back().index.value() + 1) {
    const auto some = Read(1, next, 10, 250);
    ASSERT_OK(some.status());
    EXPECT_THAT(*some, SizeIs(next == 9 ? 1 : 2)) << next;
    read.insert(read.end(), some->begin(), some->end());
  }
  EXPECT_EQ(read, entries);
  EXPECT_THAT(*Read(1, 3, 10, 0), SizeIs(1)) << "one at least";
}

TEST_F(LogReaderTest, ReadsAcrossSegmentBoundaries) {
  const auto wal = Create(Small(512));
  const std::vector<LogEntry> entries = Entries(1, 1, 60);
  WriteEach(*wal, entries);
  ASSERT_GT(Segments().size(), 4u);
  EXPECT_THAT(*Read(1, 1, 61), ElementsAreArray(entries)) << "at once";
  for (uint64_t i = 1; i <= 60; ++i) {
    EXPECT_THAT(*Read(1, i, i + 1), ElementsAre(entries[i - 1])) << "one after the other";
  }
  for (uint64_t i = 60; i >= 1; --i) {
    EXPECT_THAT(*Read(1, i, i + 1), ElementsAre(entries[i - 1])) << "backwards";
  }
}

TEST_F(LogReaderTest, TermSelectsAmongOverwrittenEntries) {
  const auto wal = Create();
  Write(*wal, Entries(1, 1, 9));
  Write(*wal, Entries(2, 4, 12));
  Write(*wal, Entries(3, 8, 9));
  EXPECT_THAT(Names(*Read(1, 1, 4)), ElementsAre("1/1", "1/2", "1/3"));
  EXPECT_THAT(Names(*Read(2, 4, 8)), ElementsAre("2/4", "2/5", "2/6", "2/7"));
  EXPECT_THAT(Names(*Read(3, 8, 10)), ElementsAre("3/8", "3/9"));
  LogReader other(env_, dir_);
  EXPECT_THAT(Names(*other.Read(Range(3, 9, 10), kNoLimit)), ElementsAre("3/9"));
  EXPECT_TRUE(absl::IsNotFound(Read(4, 8, 10).status()));
  EXPECT_TRUE(absl::IsNotFound(Read(1, 10, 11).status()));
}

// A segment is named after the last index at its creation, so its name can be higher than an
// overwriting entry that it holds.
TEST_F(LogReaderTest, FindsAnOverwritingEntryInASegmentWithAHigherIndex) {
  const auto wal = Create(Small(512));
  WriteEach(*wal, Entries(1, 1, 30));
  const size_t before = Segments().size();
  ASSERT_GT(before, 2u);
  WriteEach(*wal, Entries(2, 5, 40));
  ASSERT_GT(Segments().size(), before);
  for (uint64_t i = 5; i <= 40; ++i) {
    LogReader reader(env_, dir_);
    EXPECT_THAT(Names(*reader.Read(Range(2, i, i + 1), kNoLimit)),
                ElementsAre("2/" + std::to_string(i)));
  }
  EXPECT_THAT(*Read(1, 1, 5), SizeIs(4));
  EXPECT_THAT(*Read(2, 5, 41), SizeIs(36));
}

TEST_F(LogReaderTest, PurgedEntriesAreNotFound) {
  const auto wal = Create(Small(512));
  WriteEach(*wal, Entries(1, 1, 60));
  EXPECT_THAT(*Read(1, 1, 3), SizeIs(2));
  ASSERT_OK(wal->ReleaseLockTo(Index(40)));
  ASSERT_OK(PurgeSegments(env_, dir_, 1).status());
  EXPECT_NE(Segments().front(), kFirstSegment);
  EXPECT_THAT(*Read(1, 3, 5), SizeIs(2)) << "the segment is still open here";
  EXPECT_TRUE(absl::IsNotFound(Read(1, 1, 3).status()));
  EXPECT_TRUE(absl::IsNotFound(Read(1, 5, 7).status())) << "the place is lost with a failure";
  EXPECT_THAT(*Read(1, 40, 61), SizeIs(21)) << "what is kept can be read";
}

TEST_F(LogReaderTest, ReportsAGap) {
  const auto wal = Create(Small(512));
  WriteEach(*wal, Entries(1, 1, 60));
  EXPECT_THAT(*Read(1, 1, 3), SizeIs(2));
  ASSERT_OK(wal->ReleaseLockTo(Index(40)));
  ASSERT_OK(PurgeSegments(env_, dir_, 1).status());
  const auto rest = Read(1, 3, 61);
  ASSERT_OK(rest.status());
  EXPECT_LT(rest->back().index, Index(40)) << "the rest of the segment that is still open";
  EXPECT_TRUE(absl::IsNotFound(Read(1, rest->back().index.value() + 1, 61).status()));
}

TEST_F(LogReaderTest, TornTailHidesNoEarlierEntries) {
  auto wal = Create();
  Write(*wal, Entries(1, 1, 10));
  const uint64_t whole = wal->tail_bytes();
  Write(*wal, {Entry(1, 11, std::string(5'000, 'x'))});
  wal.reset();
  // The last record's header reached the disk, but some of its sectors did not.
  std::string bytes = Bytes(kFirstSegment);
  std::fill(bytes.begin() + static_cast<ptrdiff_t>(whole) + 1024, bytes.end(), '\0');
  SetBytes(kFirstSegment, bytes);
  EXPECT_THAT(*Read(1, 1, 11), SizeIs(10));
  EXPECT_FALSE(Read(1, 11, 12).ok());
  EXPECT_THAT(*Read(1, 10, 12, 1), SizeIs(1)) << "cut before it is looked at";
}

TEST_F(LogReaderTest, DetectsCorruptionAndTrustsNothingAfterIt) {
  auto wal = Create();
  Write(*wal, {Entry(1, 1, "first"), Entry(1, 2, "second"), Entry(1, 3, "third")});
  wal.reset();
  std::string bytes = Bytes(kFirstSegment);
  bytes[bytes.find("second")] = 'S';
  SetBytes(kFirstSegment, bytes);
  EXPECT_THAT(*Read(1, 1, 2), SizeIs(1));
  EXPECT_TRUE(absl::IsDataLoss(Read(1, 2, 3).status()));
  EXPECT_TRUE(absl::IsDataLoss(Read(1, 3, 4).status()));
}

TEST_F(LogReaderTest, ReportsAndRecoversFromADiskError) {
  const auto wal = Create();
  Write(*wal, Entries(1, 1, 10));
  env_.FailNthCall(FaultEnv::Op::kRead, 1, absl::InternalError("bad sector"));
  EXPECT_FALSE(Read(1, 1, 11).ok());
  EXPECT_THAT(*Read(1, 1, 11), SizeIs(10));
  // After a read from the cursor fails, the reader looks the entry up again before giving up.
  EXPECT_THAT(*Read(1, 1, 5), SizeIs(4));
  env_.FailNthCall(FaultEnv::Op::kRead, 1, absl::InternalError("bad sector"));
  EXPECT_THAT(*Read(1, 5, 11), SizeIs(6));
}

TEST_F(LogReaderTest, FindsNothingWithoutAWal) {
  EXPECT_TRUE(absl::IsNotFound(Read(1, 1, 2).status()));
  const auto wal = Create();
  EXPECT_TRUE(absl::IsNotFound(Read(1, 1, 2).status()));
}

// Each new entry is readable, even by a reader that had reached the end and read ahead zeros.
TEST_F(LogReaderTest, FollowsTheWriter) {
  const auto wal = Create(Small(2048));
  for (uint64_t i = 1; i <= 300; ++i) {
    const LogEntry entry = Entry(1, i, std::string(i % 90, 'x'));
    Write(*wal, {entry});
    EXPECT_THAT(*Read(1, i, i + 1), ElementsAre(entry));
    if (i % 7 == 0) {
      EXPECT_FALSE(Read(1, i + 1, i + 2).ok()) << "not written yet";
    }
  }
  EXPECT_GT(Segments().size(), 5u);
}

// A snapshot from the leader leaves a gap in the indexes, and other records between the entries.
TEST_F(LogReaderTest, ContinuesAfterASnapshotRecord) {
  const auto wal = Create();
  Write(*wal, Entries(1, 1, 5));
  ASSERT_OK(wal->SaveSnapshot(At(20, 2)));
  Write(*wal, Entries(2, 21, 25));
  EXPECT_THAT(*Read(2, 21, 26), SizeIs(5));
  EXPECT_THAT(*Read(1, 4, 6), SizeIs(2));
}

// Overwrites random entries above the commit index. Readers at any position must find exactly the
// committed entries.
TEST_F(LogReaderTest, FindsEveryCommittedEntryOfAnyLog) {
  for (uint64_t seed = 1; seed <= 30; ++seed) {
    dir_ = root_ + "/wal" + std::to_string(seed);
    const auto random = NewSeededRandom(seed);
    const auto wal = Create(Small(400 + random->Uniform(600)));
    std::map<uint64_t, LogEntry> log;
    uint64_t term = 1;
    uint64_t committed = 0;
    LogReader kept(env_, dir_);
    for (int round = 0; round < 80; ++round) {
      const uint64_t last = log.empty() ? 0 : log.rbegin()->first;
      uint64_t first = last + 1;
      if (last > committed && random->Uniform(4) == 0) {
        ++term;
        first = committed + 1 + random->Uniform(last - committed);
      }
      const uint64_t count = 1 + random->Uniform(4);
      std::vector<LogEntry> entries;
      for (uint64_t i = first; i < first + count; ++i) {
        entries.push_back(Entry(term, i, std::string(random->Uniform(60), 'a')));
        log[i] = entries.back();
      }
      log.erase(log.upper_bound(first + count - 1), log.end());
      Write(*wal, entries);
      committed += random->Uniform(log.rbegin()->first - committed + 1);
      if (committed == 0) continue;
      const uint64_t from = 1 + random->Uniform(committed);
      const uint64_t wanted = log[from].term.value();
      uint64_t end = from + 1;
      while (end <= committed && log[end].term.value() == wanted) ++end;
      LogReader fresh(env_, dir_);
      for (LogReader* reader : {&kept, &fresh}) {
        const auto read = reader->Read(Range(wanted, from, end), random->Uniform(300));
        ASSERT_TRUE(read.ok()) << "seed " << seed << ": " << read.status();
        for (size_t i = 0; i < read->size(); ++i) EXPECT_EQ((*read)[i], log[from + i]);
      }
    }
  }
}

TEST_F(LogReaderTest, SupportsConcurrentWritesAndReads) {
  constexpr uint64_t kLast = 3000;
  const auto wal = Create(Small(8192));
  std::atomic<uint64_t> durable = 0;
  std::thread writer([&] {
    for (uint64_t i = 1; i <= kLast; ++i) {
      Write(*wal, {Entry(1, i, std::string(i % 200, 'x'))});
      durable.store(i, std::memory_order_release);
    }
  });
  uint64_t next = 1;
  while (next <= kLast) {
    const uint64_t end = durable.load(std::memory_order_acquire) + 1;
    if (end <= next) {
      std::this_thread::yield();
      continue;
    }
    const auto read = Read(1, next, end, 2000);
    EXPECT_OK(read.status());
    if (!read.ok()) break;
    for (const LogEntry& entry : *read) {
      EXPECT_EQ(entry, Entry(1, next, std::string(next % 200, 'x')));
      ++next;
    }
  }
  writer.join();
  EXPECT_EQ(next, kLast + 1);
}

}  // namespace
}  // namespace kvorum::wal
