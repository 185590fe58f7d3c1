#include "features/backup/format/names.h"

#include <absl/strings/str_format.h>
#include <absl/time/civil_time.h>

#include <array>
#include <charconv>
#include <initializer_list>
#include <limits>

#include "base/strings.h"
#include "features/backup/format/layout.h"

namespace kvorum::backup {
namespace {

constexpr size_t kNumberDigits = 16;
constexpr uint64_t kMaxPosition = std::numeric_limits<int64_t>::max() - 1;
constexpr absl::CivilSecond kEpoch(1970, 1, 1, 0, 0, 0);
// In the order of NoticeName::Kind.
constexpr std::array<std::string_view, 3> kNoticePrefixes = {"vanished-", "forked-", "shared-"};
constexpr size_t kTimelineNameSize = std::string_view("20261228T012014Z-9f3c02ab").size();

std::string JoinNumbers(std::initializer_list<uint64_t> numbers) {
  std::string name;
  for (const uint64_t number : numbers) {
    StrAppend(&name, name.empty() ? "" : "-", absl::Hex(number, absl::kZeroPad16));
  }
  return name;
}

// The inverse of JoinNumbers.
template <size_t Count>
std::optional<std::array<uint64_t, Count>> SplitNumbers(std::string_view name) {
  if (name.size() != Count * (kNumberDigits + 1) - 1) return std::nullopt;
  std::array<uint64_t, Count> numbers = {};
  for (size_t i = 0; i < name.size(); ++i) {
    const char c = name[i];
    uint64_t& number = numbers[i / (kNumberDigits + 1)];
    if (i % (kNumberDigits + 1) == kNumberDigits) {
      if (c != '-') return std::nullopt;
    } else if (c >= '0' && c <= '9') {
      number = number << 4 | (c - '0');
    } else if (c >= 'a' && c <= 'f') {
      number = number << 4 | (c - 'a' + 10);
    } else {
      return std::nullopt;
    }
  }
  return numbers;
}

uint64_t NumberOf(Timestamp value) { return ClampTimestamp(value).time_since_epoch().count(); }
uint64_t NumberOf(Revision revision) { return std::max<int64_t>(revision.value(), 0); }

Timestamp ToTimestamp(uint64_t number) { return Timestamp(std::chrono::milliseconds(number)); }
Revision ToRevision(uint64_t number) { return Revision(static_cast<int64_t>(number)); }

bool IsTimestamp(uint64_t number) { return number <= NumberOf(kMaxTimestamp); }
bool IsIndexRange(uint64_t first, uint64_t last) {
  return first >= 1 && first <= last && last <= kMaxPosition;
}

// Returns the number that `text` starts with, or 0.
uint32_t LeadingNumber(std::string_view text, int base) {
  uint32_t number = 0;
  std::from_chars(text.data(), text.data() + text.size(), number, base);
  return number;
}

}  // namespace

std::optional<uint32_t> ParseLayoutDirectory(std::string_view name) {
  if (name.empty()) return std::nullopt;
  const uint32_t layout = LeadingNumber(name.substr(1), 10);
  return name == StrCat("v", layout) ? std::optional(layout) : std::nullopt;
}

std::string BaseDirectory(std::string_view timeline) {
  return StrCat(kLayoutDirectory, "/", timeline, "/base");
}

std::string RestorePointDirectory(std::string_view timeline) {
  return StrCat(kLayoutDirectory, "/", timeline, "/point");
}

std::string CheckpointDirectory(std::string_view timeline) {
  return StrCat(kLayoutDirectory, "/", timeline, "/hash");
}

std::string GapDirectory(std::string_view timeline) {
  return StrCat(kLayoutDirectory, "/", timeline, "/gap");
}

std::string AnchorDirectory(std::string_view timeline) {
  return StrCat(kLayoutDirectory, "/", timeline, "/anchor");
}

std::string NoticeDirectory(std::string_view timeline) {
  return StrCat(kLayoutDirectory, "/", timeline, "/notice");
}

std::string TimeDoubtDirectory(std::string_view timeline) {
  return StrCat(kLayoutDirectory, "/", timeline, "/time");
}

std::string LogDirectory(std::string_view timeline) {
  return StrCat(kLayoutDirectory, "/", timeline, "/log");
}

std::string BlockDirectory(std::string_view timeline, Index block) {
  return StrCat(LogDirectory(timeline), "/", JoinNumbers({block.value()}));
}

std::optional<Index> ParseBlock(std::string_view name) {
  const auto numbers = SplitNumbers<1>(name);
  if (!numbers) return std::nullopt;
  const Index block((*numbers)[0]);
  if (block.value() > kMaxPosition || BlockOf(block) != block) return std::nullopt;
  return block;
}

std::string ListingStart(Index index) {
  // The letter sorts after the '-' that follows the number in the name of a segment.
  return index == Index(0) ? "" : JoinNumbers({index.value() - 1}) + "z";
}

std::string NewTimelineName(Timestamp started, uint32_t random) {
  const absl::CivilSecond at = kEpoch + static_cast<int64_t>(NumberOf(started) / 1000);
  return absl::StrFormat("%04d%02d%02dT%02d%02d%02dZ-%08x", at.year(), at.month(), at.day(),
                         at.hour(), at.minute(), at.second(), random);
}

std::optional<Timestamp> TimelineStart(std::string_view timeline) {
  if (timeline.size() != kTimelineNameSize) return std::nullopt;
  const auto field = [&](size_t at, size_t digits) {
    return LeadingNumber(timeline.substr(at, digits), 10);
  };
  const absl::CivilSecond at(field(0, 4), field(4, 2), field(6, 2), field(9, 2), field(11, 2),
                             field(13, 2));
  const Timestamp started(std::chrono::seconds(at - kEpoch));
  // Any malformed or out-of-range field yields a different name.
  if (NewTimelineName(started, LeadingNumber(timeline.substr(17), 16)) != timeline) {
    return std::nullopt;
  }
  return started;
}

std::string BaseName::Path(std::string_view timeline) const {
  const std::string name = JoinNumbers(
      {index.value(), NumberOf(revision), NumberOf(time), upload.member.value(), upload.random});
  if (!expiry) return StrCat(BaseDirectory(timeline), "/", name);
  return StrCat(RestorePointDirectory(timeline), "/", name, "-", JoinNumbers({NumberOf(*expiry)}));
}

std::string BaseName::AnchorPath(std::string_view timeline) const {
  return AnchorDirectory(timeline) + Path(timeline).substr(BaseDirectory(timeline).size());
}

std::optional<BaseName> BaseName::Parse(std::string_view name) {
  const auto numbers = SplitNumbers<5>(name);
  if (!numbers) return std::nullopt;
  const auto [index, revision, time, member, random] = *numbers;
  if (index > kMaxPosition || revision > kMaxPosition || !IsTimestamp(time)) return std::nullopt;
  return BaseName{.index = Index(index),
                  .revision = ToRevision(revision),
                  .time = ToTimestamp(time),
                  .upload = {MemberId(member), random}};
}

std::optional<BaseName> BaseName::ParseRestorePoint(std::string_view name) {
  const auto numbers = SplitNumbers<6>(name);
  if (!numbers || !IsTimestamp(numbers->back())) return std::nullopt;
  std::optional<BaseName> point = Parse(name.substr(0, name.rfind('-')));
  if (point) point->expiry = ToTimestamp(numbers->back());
  return point;
}

std::string SegmentName::Path(std::string_view timeline) const {
  return StrCat(BlockDirectory(timeline, BlockOf(last)), "/",
                JoinNumbers({last.value(), first.value(), NumberOf(revision), NumberOf(time),
                             request, upload.member.value(), upload.random}));
}

std::optional<SegmentName> SegmentName::Parse(std::string_view name) {
  const auto numbers = SplitNumbers<7>(name);
  if (!numbers) return std::nullopt;
  const auto [last, first, revision, time, request, member, random] = *numbers;
  if (!IsIndexRange(first, last) || last - first >= kMaxSegmentEntries || revision > kMaxPosition ||
      !IsTimestamp(time)) {
    return std::nullopt;
  }
  return SegmentName{Index(first),      Index(last), ToRevision(revision),
                     ToTimestamp(time), request,     {MemberId(member), random}};
}

std::string CheckpointName::Path(std::string_view timeline) const {
  return StrCat(
      CheckpointDirectory(timeline), "/",
      JoinNumbers({NumberOf(revision), NumberOf(time), upload.member.value(), upload.random}));
}

std::optional<CheckpointName> CheckpointName::Parse(std::string_view name) {
  const auto numbers = SplitNumbers<4>(name);
  if (!numbers) return std::nullopt;
  const auto [revision, time, member, random] = *numbers;
  if (revision > kMaxPosition || !IsTimestamp(time)) return std::nullopt;
  return CheckpointName{ToRevision(revision), ToTimestamp(time), {MemberId(member), random}};
}

std::string GapName::Path(std::string_view timeline) const {
  return StrCat(GapDirectory(timeline), "/",
                JoinNumbers({last.value(), first.value(), NumberOf(time), upload.member.value(),
                             upload.random}));
}

std::optional<GapName> GapName::Parse(std::string_view name) {
  const auto numbers = SplitNumbers<5>(name);
  if (!numbers) return std::nullopt;
  const auto [last, first, time, member, random] = *numbers;
  if (!IsIndexRange(first, last) || !IsTimestamp(time)) return std::nullopt;
  return GapName{Index(first), Index(last), ToTimestamp(time), {MemberId(member), random}};
}

std::string TimeDoubtName::Path(std::string_view timeline) const {
  return StrCat(TimeDoubtDirectory(timeline), "/",
                JoinNumbers({NumberOf(latest), NumberOf(earliest), static_cast<uint64_t>(kind),
                             first.value(), upload.member.value(), upload.random}));
}

std::optional<TimeDoubtName> TimeDoubtName::Parse(std::string_view name) {
  const auto numbers = SplitNumbers<6>(name);
  if (!numbers) return std::nullopt;
  const auto [latest, earliest, kind, first, member, random] = *numbers;
  if (!IsTimestamp(latest) || earliest > latest || first > kMaxPosition ||
      kind > static_cast<uint64_t>(Kind::kStepForward)) {
    return std::nullopt;
  }
  return TimeDoubtName{static_cast<Kind>(kind),
                       ToTimestamp(earliest),
                       ToTimestamp(latest),
                       Index(first),
                       {MemberId(member), random}};
}

std::string NoticeName::Path(std::string_view timeline) const {
  return StrCat(NoticeDirectory(timeline), "/", kNoticePrefixes[static_cast<size_t>(kind)], other,
                "-", JoinNumbers({NumberOf(time), upload.member.value(), upload.random}));
}

std::optional<NoticeName> NoticeName::Parse(std::string_view name) {
  const auto prefix = std::ranges::find_if(
      kNoticePrefixes, [&](std::string_view text) { return name.starts_with(text); });
  if (prefix == kNoticePrefixes.end()) return std::nullopt;
  name.remove_prefix(prefix->size());
  const std::string_view other = name.substr(0, kTimelineNameSize);
  if (!TimelineStart(other) || !name.substr(other.size()).starts_with('-')) return std::nullopt;
  const auto numbers = SplitNumbers<3>(name.substr(other.size() + 1));
  if (!numbers) return std::nullopt;
  const auto [time, member, random] = *numbers;
  if (!IsTimestamp(time)) return std::nullopt;
  return NoticeName{static_cast<Kind>(prefix - kNoticePrefixes.begin()),
                    std::string(other),
                    ToTimestamp(time),
                    {MemberId(member), random}};
}

}  // namespace kvorum::backup
