#include "tests/sim/backup/backup_accident.h"

#include <utility>
#include <vector>

#include "base/serialize.h"
#include "base/strings.h"
#include "features/backup/format/envelope.h"
#include "features/backup/format/segment.h"
#include "proto/raft_internal.pb.h"
#include "tests/sim/coverage.h"

namespace kvorum::sim {
namespace {

using namespace std::chrono_literals;  // NOLINT(google-build-using-namespace)

CoveragePoint wall_clock_stepped("fault: wall clock stepped");

}  // namespace

BackupAccident::BackupAccident(SimulatedCluster* cluster, FaultyTarget* target,
                               const backup::KeyRing* keys)
    : cluster_(*cluster),
      scheduler_(cluster->scheduler()),
      target_(*target),
      keys_(*keys),
      draw_(scheduler_.NewRandom()),
      kind_(draw_.OneOf({Kind::kNone, Kind::kNone, Kind::kClone, Kind::kRevert, Kind::kShared,
                         Kind::kVanish, Kind::kWrongKey, Kind::kClock})) {}

void BackupAccident::Run(Duration time) {
  if (kind_ == Kind::kNone) return;
  const Duration end = scheduler_.Now() + time * 9 / 10;
  scheduler_.Sleep(draw_.Between(0s, time / 2));
  for (; scheduler_.Now() + 1s < end; scheduler_.Sleep(500ms)) {
    const std::optional<ListedTimeline> timeline = FurthestTimeline(target_.direct());
    if (timeline) return Strike(*timeline, end - scheduler_.Now());
  }
}

void BackupAccident::Strike(const ListedTimeline& timeline, Duration left) {
  switch (kind_) {
    case Kind::kNone:
      return;
    case Kind::kRevert:
      scheduler_.Trace("FAULT all: the members restart without the end of their timeline");
      for (Node* const node : cluster_.ActiveNodes()) node->Crash(Node::Ending::kExit);
      [[fallthrough]];
    case Kind::kClone:
      return ContinueTimeline(timeline.name);
    case Kind::kShared:
      return StartOtherTimeline(backup::ListTimelines(target_.direct())->back());
    case Kind::kVanish:
      return Vanish(left);
    case Kind::kWrongKey:
      return RunWithWrongKey(left);
    case Kind::kClock:
      return StepClocks(left);
  }
}

void BackupAccident::ContinueTimeline(const std::string& timeline) {
  backup::ObjectStore& store = target_.direct();
  const backup::SegmentName tip = backup::ListNewestSegments(store, timeline, Index(0), 1)->back();
  const LogEntry end = backup::ReadSegment(store, keys_, timeline, tip)->back().entry;
  const auto anchor = tip.request == 0 ? std::nullopt : std::optional(backup::Anchor::Of(end));
  const int64_t count = draw_.OneOf<int64_t>({1, 3, 30, 3000});
  fork_ = {timeline, tip.last + 1,
           UploadPuts(timeline, tip.last + 1, end.term, count, tip, anchor)};
  has_damaged_ = true;
}

void BackupAccident::StartOtherTimeline(const std::string& after) {
  const backup::Timestamp start = *backup::TimelineStart(after) + 1s;
  UploadPuts(backup::NewTimelineName(start, 1), Index(draw_.Between(2, 200)), Term(2), 1,
             {.time = start, .upload = {MemberId(1)}}, std::nullopt);
}

Index BackupAccident::UploadPuts(const std::string& timeline, Index first, Term term, int64_t count,
                                 const backup::SegmentName& like,
                                 const std::optional<backup::Anchor>& previous) {
  backup::SegmentName name = like;
  name.first = first;
  name.revision = like.revision + count;
  name.upload.random = draw_.Next();
  std::vector<backup::TimedEntry> entries;
  for (int64_t i = 0; i < count; ++i) {
    name.last = first + entries.size();
    name.request = draw_.Next();
    etcdserverpb::InternalRaftRequest request;
    request.mutable_header()->set_id(name.request);
    request.mutable_put()->set_key("foreign");
    entries.push_back({.entry = {.term = term,
                                 .index = name.last,
                                 .data = SharedBytes(SerializeBounded(request))},
                       .time = name.time});
  }
  entries.front().previous = previous;
  scheduler_.Trace(StrCat("FAULT all: another history uploads ", name.Path(timeline)));
  CHECK_OK(backup::WriteObject(target_.direct(), keys_, name.Path(timeline),
                               backup::EncodeSegment(entries))
               .status());
  return name.last;
}

void BackupAccident::Vanish(Duration left) {
  FaultyTarget::Objects objects;
  const uint64_t variant = draw_.Below(3);
  if (variant == 0) {
    objects = target_.objects();
    scheduler_.Sleep(draw_.Between(0s, left));
  }
  scheduler_.Trace(variant == 0 ? "FAULT all: the backup target is rolled back"
                                : "FAULT all: the backup target is empty");
  has_damaged_ = true;
  objects = target_.Exchange(std::move(objects));
  if (variant != 1) return;
  scheduler_.Sleep(draw_.Between(0s, left));
  scheduler_.Trace("the backup target is mounted again");
  target_.Exchange(std::move(objects));
}

void BackupAccident::RunWithWrongKey(Duration left) {
  Node& victim = *draw_.OneOf(cluster_.ActiveNodes());
  if (draw_.OneIn(2)) wrong_keys_ = backup::KeyRing::Parse(std::string(64, '8')).value();
  scheduler_.Trace(StrCat("FAULT ", victim.name(), ": restarts without the backup's key"));
  wrong_key_ = victim.number();
  victim.Crash(Node::Ending::kExit);
  scheduler_.Sleep(left);
  wrong_key_.reset();
  victim.Crash(Node::Ending::kExit);
}

void BackupAccident::StepClocks(Duration left) {
  for (const Duration end = scheduler_.Now() + left; scheduler_.Now() < end;) {
    const size_t node = draw_.OneOf(cluster_.ActiveNodes())->number();
    const Duration offset = draw_.LogUniform(2s, 9000h) * draw_.OneOf({-1, 0, 1});
    scheduler_.Trace(StrCat("FAULT n", node, ": the wall clock is off by ", offset / 1s, " s"));
    for (SteppedClock& clock : clocks_) {
      if (clock.node == node) clock.offset = offset;
    }
    wall_clock_stepped.Hit();
    scheduler_.Sleep(draw_.LogUniform(500ms, 5s));
  }
}

backup::KeyRing BackupAccident::KeysFor(const Node& node) const {
  return HasWrongKey(node) ? wrong_keys_ : keys_;
}

// A restart corrects the clock, because request IDs would otherwise repeat.
Clock* BackupAccident::ClockFor(const Node& node, Clock* clock) {
  return kind_ == Kind::kClock ? &clocks_.emplace_back(node.number(), clock) : clock;
}

}  // namespace kvorum::sim
