#include "features/backup/format/anchor.h"

#include <absl/strings/escaping.h>
#include <gtest/gtest.h>

#include "features/backup/format/segment.h"
#include "proto/backup.pb.h"

namespace kvorum::backup {
namespace {

// The example of format.md.
TEST(AnchorTest, HasTheSpecifiedDigestAndEncoding) {
  const Anchor anchor = Anchor::Of(
      {.term = Term(2), .index = Index(7), .data = SharedBytes(std::string("\x08\x01"))});
  EXPECT_EQ(anchor.digest, 0x87c8261f064b206eu);
  EXPECT_EQ(absl::BytesToHexString(anchor.Encode()), "080710eec0acb2f0c389e48701");
  EXPECT_EQ(Anchor::Decode(anchor.Encode()), anchor);
  EXPECT_FALSE(Anchor::Decode("\xff"));
}

TEST(AnchorTest, IsAFieldOfTheFirstEntryOfASegment) {
  const TimedEntry entry{.entry = {.index = Index(8)}, .previous = Anchor{Index(7), 99}};
  backuppb::Segment segment;
  ASSERT_TRUE(segment.ParseFromString(EncodeSegment({&entry, 1})));
  EXPECT_EQ(segment.entries(0).previous().index(), 7u);
  EXPECT_EQ(segment.entries(0).previous().digest(), 99u);
}

TEST(AnnotationNamesTest, HaveTheSpecifiedPaths) {
  const std::string other = "20261228T012014Z-9f3c02ab";
  const Timestamp time(std::chrono::milliseconds(16));
  const std::string upload = "-0000000000000001-0000000000000002";
  const NoticeName notice{NoticeName::Kind::kForked, other, time, {MemberId(1), 2}};
  const std::string notice_name = "forked-" + other + "-0000000000000010" + upload;
  EXPECT_EQ(notice.Path("t"), "v1/t/notice/" + notice_name);
  EXPECT_EQ(NoticeName::Parse(notice_name), notice);
  for (size_t size = 0; size < notice_name.size(); ++size) {
    EXPECT_FALSE(NoticeName::Parse(notice_name.substr(0, size)));
  }

  const TimeDoubtName doubt{TimeDoubtName::Kind::kStepBack, {}, time, Index(3), {MemberId(1), 2}};
  std::string doubt_name =
      "0000000000000010-0000000000000000-0000000000000001-0000000000000003" + upload;
  EXPECT_EQ(doubt.Path("t"), "v1/t/time/" + doubt_name);
  EXPECT_EQ(TimeDoubtName::Parse(doubt_name), doubt);
  doubt_name[49] = '3';  // An unknown kind.
  EXPECT_FALSE(TimeDoubtName::Parse(doubt_name));
}

}  // namespace
}  // namespace kvorum::backup
