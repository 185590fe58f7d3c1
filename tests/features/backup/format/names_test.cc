#include "features/backup/format/names.h"

#include <gtest/gtest.h>

#include <limits>
#include <vector>

#include "base/strings.h"
#include "features/backup/format/layout.h"

namespace kvorum::backup {
namespace {

constexpr Timestamp kNamedTime(std::chrono::milliseconds(1798420814123));
constexpr UploadId kUpload = {MemberId(0xfedcba9876543210), 0xab};

std::string Leaf(const std::string& path) { return path.substr(path.rfind('/') + 1); }

std::string HexName(const std::vector<uint64_t>& numbers) {
  std::string name;
  for (const uint64_t number : numbers) StrAppend(&name, "-", absl::Hex(number, absl::kZeroPad16));
  return name.substr(1);
}

template <typename Name>
void ExpectPath(const Name& name, const std::string& path) {
  EXPECT_EQ(name.Path("t"), path);
  const std::string leaf = Leaf(path);
  EXPECT_EQ(Name::Parse(leaf), name);
  for (size_t i = 0; i < leaf.size(); ++i) {
    EXPECT_FALSE(Name::Parse(leaf.substr(0, i)));
    for (const char c : std::string("Ag +x/:`\0", 9)) {
      EXPECT_FALSE(Name::Parse(std::string(leaf).replace(i, 1, 1, c)));
    }
  }
  EXPECT_FALSE(Name::Parse(leaf + ".tmp"));
}

TEST(BackupNames, FollowTheLayoutAndParseStrictly) {
  const std::string at = "-000001a2ba3bd92b";
  const std::string upload = "-fedcba9876543210-00000000000000ab";
  ExpectPath(BaseName{Index(0x10), Revision(9), kNamedTime, kUpload},
             "v1/t/base/0000000000000010-0000000000000009" + at + upload);
  ExpectPath(SegmentName{Index(0x3fff), Index(0x4001), Revision(9), kNamedTime, 0x77, kUpload},
             "v1/t/log/0000000000004000/0000000000004001-0000000000003fff-0000000000000009" + at +
                 "-0000000000000077" + upload);
  ExpectPath(CheckpointName{Revision(9), kNamedTime, kUpload},
             "v1/t/hash/0000000000000009" + at + upload);
  ExpectPath(GapName{Index(2), Index(0x100000), kNamedTime, kUpload},
             "v1/t/gap/0000000000100000-0000000000000002" + at + upload);
}

TEST(BackupNames, RejectNumbersOutOfRange) {
  constexpr uint64_t kHuge = std::numeric_limits<int64_t>::max();
  const uint64_t last_time = kMaxTimestamp.time_since_epoch().count();
  EXPECT_TRUE(SegmentName::Parse(HexName({kMaxSegmentEntries, 1, kHuge - 1, last_time, 0, 0, 0})));
  EXPECT_FALSE(SegmentName::Parse(HexName({kMaxSegmentEntries + 1, 1, 1, 1, 0, 0, 0})));
  EXPECT_FALSE(SegmentName::Parse(HexName({4, 5, 1, 1, 0, 0, 0})));
  EXPECT_FALSE(SegmentName::Parse(HexName({4, 0, 1, 1, 0, 0, 0})));
  EXPECT_FALSE(SegmentName::Parse(HexName({kHuge, kHuge, 1, 1, 0, 0, 0})));
  EXPECT_FALSE(SegmentName::Parse(HexName({1, 1, kHuge, 1, 0, 0, 0})));
  EXPECT_FALSE(SegmentName::Parse(HexName({1, 1, 1, last_time + 1, 0, 0, 0})));
  EXPECT_FALSE(BaseName::Parse(HexName({kHuge, 1, 1, 0, 0})));
  EXPECT_FALSE(BaseName::Parse(HexName({1, kHuge, 1, 0, 0})));
  EXPECT_FALSE(BaseName::Parse(HexName({1, 1, ~uint64_t{0}, 0, 0})));
  EXPECT_FALSE(CheckpointName::Parse(HexName({kHuge, 1, 0, 0})));
  EXPECT_FALSE(CheckpointName::Parse(HexName({1, kHuge, 0, 0})));
  EXPECT_FALSE(GapName::Parse(HexName({4, 5, 1, 0, 0})));
  EXPECT_FALSE(GapName::Parse(HexName({5, 4, kHuge, 0, 0})));
  EXPECT_EQ(ParseBlock(HexName({kBlockEntries})), Index(kBlockEntries));
  EXPECT_FALSE(ParseBlock(HexName({kBlockEntries + 1})));
  EXPECT_FALSE(ParseBlock(HexName({kHuge + 1})));
}

TEST(BackupNames, ClampTimesThatCannotBeRecorded) {
  const auto recorded = [](Timestamp at) {
    return BaseName::Parse(Leaf(BaseName{.time = at}.Path("t"))).value().time;
  };
  EXPECT_EQ(recorded(Timestamp::min()), Timestamp());
  EXPECT_EQ(recorded(Timestamp::max()), kMaxTimestamp);
  EXPECT_EQ(NewTimelineName(Timestamp::min(), 1), "19700101T000000Z-00000001");
  EXPECT_TRUE(TimelineStart(NewTimelineName(Timestamp::max(), 1)));
}

TEST(BackupNames, TimelinesCarryTheirStart) {
  EXPECT_EQ(NewTimelineName(kNamedTime, 0x9f3c02ab), "20261228T012014Z-9f3c02ab");
  EXPECT_EQ(TimelineStart("20261228T012014Z-9f3c02ab"),
            std::chrono::floor<std::chrono::seconds>(kNamedTime));
  for (const char* name :
       {"", "20261228T012014Z-9F3C02AB", "20260230T012014Z-9f3c02ab", "20261228T012060Z-9f3c02ab",
        "19691231T235959Z-9f3c02ab", "99991231T235959Z-9f3c02ab", "20261228T012014Z-9f3c02a",
        "-0261228T012014Z-9f3c02ab", "20261228T012014Z-../../..", "20261228 012014Z-9f3c02ab"}) {
    EXPECT_FALSE(TimelineStart(name)) << name;
  }
}

}  // namespace
}  // namespace kvorum::backup
