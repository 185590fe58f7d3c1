#include "features/backup/format/segment.h"

#include <absl/strings/escaping.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <vector>

#include <boost/algorithm/hex.hpp>

#include "base/random.h"
#include "base/varint.h"
#include "features/backup/format/envelope.h"
#include "proto/backup.pb.h"
#include "tests/testing/expect_ok.h"
#include "tests/testing/memory_object_store.h"

namespace kvorum::backup {
namespace {

Timestamp Millis(int64_t count) { return Timestamp(std::chrono::milliseconds(count)); }

TimedEntry MakeTimed(uint64_t index, std::string data, int64_t millis,
                     EntryType type = EntryType::kNormal) {
  return {{type, Term(2), Index(index), SharedBytes(std::move(data))}, Millis(millis)};
}

StatusOr<std::vector<TimedEntry>> StoreAndRead(const std::string& encoded, uint64_t first,
                                               uint64_t last, uint64_t request = 0) {
  MemoryObjectStore store;
  const SegmentName name = {.first = Index(first), .last = Index(last), .request = request};
  CHECK_OK(WriteObject(store, {}, name.Path("t"), encoded).status());
  return ReadSegment(store, {}, "t", name);
}

void ExpectInvalid(const StatusOr<std::vector<TimedEntry>>& result, const std::string& why) {
  EXPECT_CODE(kDataLoss, result) << why;
  EXPECT_THAT(result.status().ToString(), ::testing::HasSubstr("backup object v1/t/log/"));
  EXPECT_THAT(result.status().ToString(), ::testing::HasSubstr(why));
}

TEST(BackupSegment, MatchesTheGoldenBytes) {
  const std::vector<TimedEntry> entries = {MakeTimed(5, "", 300),
                                           MakeTimed(6, "\x08\x07", 300, EntryType::kConfChange)};
  EXPECT_EQ(absl::BytesToHexString(EncodeSegment(entries)),
            "08051205080220ac021208080210011a020807");
}

TEST(BackupSegment, RoundTripsAndEqualsTheProtobufEncoding) {
  const auto random = NewSeededRandom(1);
  std::vector<TimedEntry> entries;
  backuppb::Segment expected;
  expected.set_first_index(1000);
  int64_t now = 0;
  for (uint64_t i = 0; i < kMaxSegmentEntries; ++i) {
    const int64_t step = random->Uniform(4) == 0 ? 1 + random->Uniform(1 << 20) : 0;
    now += step;
    const std::string data(i % 8000 == 7 ? 2'500'000 : random->Uniform(300), '\xff');
    const uint32_t type = random->Uniform(2);
    entries.push_back(MakeTimed(1000 + i, data, now, static_cast<EntryType>(type)));
    backuppb::Entry& entry = *expected.add_entries();
    entry.set_term(2);
    entry.set_type(type);
    entry.set_data(data);
    entry.set_time(step == 0 ? 0 : now);
  }
  const std::string encoded = EncodeSegment(entries);
  EXPECT_TRUE(encoded == expected.SerializeAsString());
  ASSERT_OK_AND_ASSIGN(const auto read, StoreAndRead(encoded, 1000, 999 + kMaxSegmentEntries));
  ASSERT_EQ(read.size(), entries.size());
  for (size_t i = 0; i < read.size(); ++i) {
    ASSERT_TRUE(read[i].entry == entries[i].entry && read[i].time == entries[i].time) << i;
  }
}

TEST(BackupSegment, ClampsTimes) {
  const std::vector<TimedEntry> entries = {MakeTimed(1, "", -5), MakeTimed(2, "", INT64_MAX)};
  ASSERT_OK_AND_ASSIGN(const auto read, StoreAndRead(EncodeSegment(entries), 1, 2));
  EXPECT_EQ(read[0].time, Timestamp());
  EXPECT_EQ(read[1].time, kMaxTimestamp);
}

TEST(BackupSegment, MustMatchItsName) {
  const std::string encoded =
      EncodeSegment(std::vector{MakeTimed(5, "", 1), MakeTimed(6, "\x08\x07", 2)});
  EXPECT_OK(StoreAndRead(encoded, 5, 6, 7));
  ExpectInvalid(StoreAndRead(encoded, 4, 5, 7), "starts at index 5");
  ExpectInvalid(StoreAndRead(encoded, 5, 5, 7), "more entries");
  ExpectInvalid(StoreAndRead(encoded, 5, 7, 7), "fewer entries");
  ExpectInvalid(StoreAndRead(encoded, 5, 6, 8), "request ID");
  for (size_t size = 0; size < encoded.size(); ++size) {
    ExpectInvalid(StoreAndRead(encoded.substr(0, size), 5, 6, 7), "not a valid segment");
  }
}

TEST(BackupSegment, RejectsBadEntriesAndSkipsUnknownFields) {
  const auto read = [](const std::string& hex, uint64_t last = 1) {
    return StoreAndRead(boost::algorithm::unhex<std::string>("0801" + hex), 1, last);
  };
  EXPECT_OK(read("7a01611202780178ff01"));
  ExpectInvalid(read("12021002"), "unsupported type 2");
  ExpectInvalid(read("1203108002"), "unsupported type 256");
  ExpectInvalid(read("12021a05"), "entry 1 is malformed");
  ExpectInvalid(read("1202200512022004", 2), "time of entry 2");
  ExpectInvalid(read("120b20ffffffffffffffffff01"), "time of entry 1");
  ExpectInvalid(read("120a20ffffffffffffffff7f"), "time of entry 1");
  ExpectInvalid(read("12ffffffff07"), "malformed");
  ExpectInvalid(read("12ffffffffffffffffff01"), "exceeds");
}

// Returns a well-formed request with the ID 7 and one field of `size` bytes.
std::string LargeRequest(size_t size) {
  std::string request = "\x08\x07\x22";
  AppendVarint(&request, size);
  return request.append(size, 'v');
}

TEST(BackupSegment, OnlyTheLastEntryMayBeLarge) {
  const std::string request = LargeRequest(kMaxSegmentBytesBesidesLastData);
  std::vector entries = {MakeTimed(1, LargeRequest(4 << 20), 1), MakeTimed(2, request, 2)};
  entries[1].settings.max_learners = 3;
  const std::string encoded = EncodeSegment(entries);
  ASSERT_OK_AND_ASSIGN(const auto read, StoreAndRead(encoded, 1, 2, 7));
  EXPECT_TRUE(read[0].entry == entries[0].entry && read[1].entry == entries[1].entry);
  EXPECT_EQ(read[1].time, Millis(2));
  EXPECT_EQ(read[1].settings.max_learners, 3);
  ExpectInvalid(StoreAndRead(encoded, 1, 2, 8), "request ID");
  ExpectInvalid(StoreAndRead(encoded, 1, 3, 7), "exceeds 16777216 bytes");
}

TEST(BackupSegment, ManyEntriesAndUnknownFieldsCountAgainstTheLimit) {
  std::vector<TimedEntry> entries;
  const TimedEntry model = MakeTimed(1, LargeRequest(1 << 20), 1);
  for (uint64_t index = 1; index <= 18; ++index) {
    entries.emplace_back(model).entry.index = Index(index);
  }
  ExpectInvalid(StoreAndRead(EncodeSegment(entries), 1, 18, 7), "exceeds 16777216 bytes");
  ExpectInvalid(StoreAndRead(boost::algorithm::unhex<std::string>("080112007a80808010"), 1, 1),
                "exceeds");
  // The last entry announces data of 1 GiB and one byte.
  ExpectInvalid(
      StoreAndRead(boost::algorithm::unhex<std::string>("08011287808080041a8180808004"), 1, 1),
      "entry 1 exceeds 1073741824 bytes");
}

TEST(BackupSegment, LoadsALargeEntryOnlyAfterCheckingTheWholeObject) {
  int reads = 0;
  const SegmentName name = {.first = Index(1), .last = Index(1), .request = 7};
  const auto read = [&](const std::string& encoded) {
    reads = 0;
    MemoryObjectStore store(std::make_shared<MemoryBucket>(),
                            [&](MemoryObjectStore::Call call, const std::string&) {
                              if (call == MemoryObjectStore::Call::kRead) ++reads;
                              return absl::OkStatus();
                            });
    CHECK_OK(WriteObject(store, {}, name.Path("t"), encoded).status());
    return ReadSegment(store, {}, "t", name);
  };
  const std::string valid =
      EncodeSegment(std::vector{MakeTimed(1, LargeRequest(kSmallSegmentBytes), 1)});
  EXPECT_OK(read(valid));
  EXPECT_EQ(reads, 2);
  for (const std::string& invalid :
       {valid.substr(0, valid.size() - 100), valid + "\x12",
        EncodeSegment(std::vector{MakeTimed(1, std::string(kSmallSegmentBytes, '\0'), 1)}),
        EncodeSegment(std::vector{MakeTimed(1, std::string(kSmallSegmentBytes, '\2'), 1)})}) {
    ExpectInvalid(read(invalid), "malformed");
    EXPECT_EQ(reads, 1);
  }
}

TEST(BackupSegment, AReadAheadGivesUpOnALargeSegment) {
  for (const size_t size : {kSmallSegmentBytes / 4, kSmallSegmentBytes / 2, kSmallSegmentBytes}) {
    MemoryObjectStore store;
    const SegmentName name = {.first = Index(1), .last = Index(2), .request = 7};
    const std::vector entries = {MakeTimed(1, LargeRequest(kSmallSegmentBytes / 2), 1),
                                 MakeTimed(2, LargeRequest(size), 1)};
    ASSERT_OK(WriteObject(store, {}, name.Path("t"), EncodeSegment(entries)));
    ASSERT_OK_AND_ASSIGN(const auto read, ReadSegmentIfSmall(store, {}, "t", name));
    EXPECT_EQ(read.size(), size < kSmallSegmentBytes / 2 ? 2 : 0);
  }
}

TEST(BackupSegment, RecordsSettingsWhereTheyChange) {
  std::vector<TimedEntry> entries;
  for (const ApplySettings& settings :
       std::vector<ApplySettings>{{}, {8, 0}, {8, 0}, {}, {1, -1}}) {
    entries.push_back(MakeTimed(entries.size() + 1, "", 1));
    entries.back().settings = settings;
  }
  backuppb::Segment parsed;
  ASSERT_TRUE(parsed.ParseFromString(EncodeSegment(entries)));
  EXPECT_FALSE(parsed.entries(0).has_settings() || parsed.entries(2).has_settings());
  EXPECT_EQ(parsed.entries(1).settings().min_lease_ttl_seconds(), 8);
  EXPECT_EQ(parsed.entries(3).settings().max_learners(), 1);
  ASSERT_OK_AND_ASSIGN(const auto read, StoreAndRead(EncodeSegment(entries), 1, 5));
  for (size_t i = 0; i < read.size(); ++i) EXPECT_EQ(read[i].settings, entries[i].settings) << i;
  ExpectInvalid(StoreAndRead(boost::algorithm::unhex<std::string>("080112032a0108"), 1, 1),
                "malformed");
}

}  // namespace
}  // namespace kvorum::backup
