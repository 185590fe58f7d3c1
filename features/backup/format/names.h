#pragma once
// The names of a backup's objects, in layout 1 (features/backup/format.md). A name carries what is
// needed to plan a restore, so that listing a backup reads no object and needs no key.
//
//   v1/TIMELINE/base/INDEX-REVISION-TIME-UPLOAD
//   v1/TIMELINE/point/INDEX-REVISION-TIME-UPLOAD-EXPIRY
//   v1/TIMELINE/log/BLOCK/LAST-FIRST-REVISION-TIME-REQUEST-UPLOAD
//   v1/TIMELINE/hash/REVISION-TIME-UPLOAD
//   v1/TIMELINE/gap/LAST-FIRST-TIME-UPLOAD
//   v1/TIMELINE/anchor/INDEX-REVISION-TIME-UPLOAD
//   v1/TIMELINE/time/LATEST-EARLIEST-KIND-FIRST-UPLOAD
//   v1/TIMELINE/notice/KIND-OTHER-TIME-UPLOAD
//
// The Parse functions take the last component, and return nullopt unless Path would produce it.
// They also reject an index or a revision to which 1 cannot be added in an int64_t.

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/clock.h"
#include "base/types.h"

namespace kvorum::backup {

// The precision of all recorded times.
using Timestamp = std::chrono::time_point<WallTime::clock, std::chrono::milliseconds>;

// Times are clamped to [1970, kMaxTimestamp] when they are recorded, so a recorded time converts to
// a WallTime, to which kLongestWait can be added.
inline constexpr Timestamp kMaxTimestamp =
    std::chrono::floor<std::chrono::milliseconds>(WallTime::max() - kLongestWait);
constexpr Timestamp ClampTimestamp(Timestamp value) {
  return std::clamp(value, Timestamp(), kMaxTimestamp);
}

// A recorded time counts as exact if it is wrong by at most this much.
inline constexpr std::chrono::milliseconds kTimeTolerance = std::chrono::seconds(1);

// Segments are grouped into directories by their last index, which bounds the size of a listing.
inline constexpr uint64_t kBlockEntries = 16384;
inline constexpr uint64_t kMaxSegmentEntries = kBlockEntries;

// Returns a timeline name such as "20261228T012014Z-9f3c02ab". Names sort by `started`.
std::string NewTimelineName(Timestamp started, uint32_t random);
// Returns the start time in a timeline name, in whole seconds, or nullopt if it is not such a name.
std::optional<Timestamp> TimelineStart(std::string_view timeline);

// Makes the name of each upload unique, including retries.
struct UploadId {
  MemberId member;
  uint64_t random = 0;

  friend bool operator==(const UploadId&, const UploadId&) = default;
};

// A bbolt file with the state after the entry `index`.
struct BaseName {
  Index index;
  Revision revision;  // The exact revision of the file.
  Timestamp time;     // A time by which the entry was applied.
  UploadId upload;
  std::optional<Timestamp> expiry;  // Set only for a restore point, which belongs to no chain.

  std::string Path(std::string_view timeline) const;
  std::string AnchorPath(std::string_view timeline) const;
  static std::optional<BaseName> Parse(std::string_view name);
  static std::optional<BaseName> ParseRestorePoint(std::string_view name);
  friend bool operator==(const BaseName&, const BaseName&) = default;
};

// The committed entries [first, last], at most kMaxSegmentEntries.
struct SegmentName {
  Index first;
  Index last;
  // A lower bound of the revision after `last`. It is exact unless the uploader had a backlog.
  Revision revision;
  Timestamp time;  // The time of `last`.
  // The request ID of `last`, or 0 if it has none. It tells histories with equal indexes apart.
  uint64_t request = 0;
  UploadId upload;

  std::string Path(std::string_view timeline) const;
  static std::optional<SegmentName> Parse(std::string_view name);
  friend bool operator==(const SegmentName&, const SegmentName&) = default;
};

// A backuppb::Checkpoint.
struct CheckpointName {
  Revision revision;
  Timestamp time;
  UploadId upload;

  std::string Path(std::string_view timeline) const;
  static std::optional<CheckpointName> Parse(std::string_view name);
  friend bool operator==(const CheckpointName&, const CheckpointName&) = default;
};

// A backuppb::Gap: the uploader no longer had the entries [first, last]. Another member may still
// upload them, so only the segments decide what is restorable.
struct GapName {
  Index first;
  Index last;
  Timestamp time;
  UploadId upload;

  std::string Path(std::string_view timeline) const;
  static std::optional<GapName> Parse(std::string_view name);
  friend bool operator==(const GapName&, const GapName&) = default;
};

// An empty object which states that the recorded times from `earliest` to `latest` are unreliable.
struct TimeDoubtName {
  enum class Kind {
    kLate,         // Entries from `first` on were committed at unknown times in that range.
    kStepBack,     // The uploader's clock went from `latest` to `earliest`.
    kStepForward,  // The uploader's clock went from `earliest` to `latest`.
  };

  Kind kind = Kind::kLate;
  Timestamp earliest;
  Timestamp latest;
  Index first;  // 0 for a step.
  UploadId upload;

  // Returns the end of the doubtful times. After a step back, the entries keep the time `latest`
  // until the clock has caught up, although that much more time passes.
  Timestamp end() const { return kind == Kind::kStepBack ? latest + (latest - earliest) : latest; }
  std::string Path(std::string_view timeline) const;
  static std::optional<TimeDoubtName> Parse(std::string_view name);
  friend bool operator==(const TimeDoubtName&, const TimeDoubtName&) = default;
};

// An empty object by which a cluster reports a fault that concerns the timeline `other`.
struct NoticeName {
  enum class Kind {
    kVanished,  // The cluster used `other`, which has disappeared.
    kForked,    // The cluster used `other`, which another history has continued.
    kShared,    // The cluster was still running after another history had started `other`.
  };

  Kind kind = Kind::kVanished;
  std::string other;
  Timestamp time;
  UploadId upload;

  std::string Path(std::string_view timeline) const;
  static std::optional<NoticeName> Parse(std::string_view name);
  friend bool operator==(const NoticeName&, const NoticeName&) = default;
};

}  // namespace kvorum::backup
