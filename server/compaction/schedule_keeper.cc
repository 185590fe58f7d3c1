#include "server/compaction/schedule_keeper.h"

#include <algorithm>
#include <atomic>
#include <sstream>
#include <utility>

#include "base/crc32c.h"
#include "base/strings.h"
#include "mvcc/revision.h"

namespace kvorum::server {
namespace {

constexpr Duration kScheduleTick = std::chrono::seconds(1);
constexpr Duration kMaxScheduleRound = std::chrono::minutes(1);
constexpr Duration kScheduleTimeout = std::chrono::seconds(5);
constexpr Duration kAgeUnit = std::chrono::milliseconds(1);

}  // namespace

std::string EncodeCompactionSchedule(const CompactionSchedule& schedule) {
  std::string text = StrCat("kvorum compaction schedule 1\n", schedule.anchor.value(), " ",
                            schedule.fingerprint, "\n");
  for (const auto& [revision, age] : schedule.ages) {
    StrAppend(&text, revision.value(), " ", age / kAgeUnit, "\n");
  }
  return StrCat(text, Crc32c(0, text), "\n");
}

std::optional<CompactionSchedule> ParseCompactionSchedule(const std::string& text) {
  CompactionSchedule schedule;
  std::istringstream lines(text);
  std::string title;
  int64_t anchor = 0;
  std::getline(lines, title) >> anchor >> schedule.fingerprint;
  schedule.anchor = Revision(anchor);
  for (int64_t revision = 0, age = 0; lines >> revision >> age;) {
    if (revision < 1 || revision > anchor || age < 0 || age > kLongestWait / kAgeUnit) {
      return std::nullopt;
    }
    schedule.ages.push_back({.revision = Revision(revision), .age = age * kAgeUnit});
  }
  if (anchor < 1 || EncodeCompactionSchedule(schedule) != text) return std::nullopt;
  return schedule;
}

// The callback that fills it may outlive the keeper.
struct ScheduleKeeper::Query {
  StatusOr<std::string> response;
  TimePoint received;
  std::atomic<bool> done = false;
};

ScheduleKeeper::ScheduleKeeper(Deps deps, StateFile file)
    : deps_(std::move(deps)), started_(deps_.clock->Now()), file_(std::move(file)) {}

TimePoint ScheduleKeeper::Step(TimePoint now) {
  // The anchors of the file and the peers can be checked only after the replay.
  if (!deps_.ready()) return now + kScheduleTick;
  if (!round_at_) {
    const std::optional<CompactionSchedule> saved = file_.TryRead(ParseCompactionSchedule);
    if (saved && Adopt(*saved, started_)) saved_anchor_ = saved->anchor;
    round_at_ = now;
  }
  TakeResponses();
  const bool led = std::exchange(leads_, deps_.raft->is_leader());
  if (leads_ && !led) {
    queries_.clear();  // A partition may have hidden revisions from this member.
    round_at_ = now;
  }
  if (now >= *round_at_) {
    // The first rounds are short, so that even a member in a crash loop saves some of its time.
    round_at_ = now + std::min({now - started_, deps_.times->period() / 10, kMaxScheduleRound});
    if (deps_.peers != nullptr) QueryPeers();
    // A lack of space stops the revision, and may last until the history has aged.
    if (deps_.state->alarms().Any(etcdserverpb::NOSPACE) || deps_.lacks_space()) {
      saved_anchor_.reset();
    }
    if (!next_anchor_) ChooseAnchor();
  }
  Save();
  return now + kScheduleTick;
}

void ScheduleKeeper::Finish() {
  if (!round_at_) return;
  saved_anchor_.reset();
  ChooseAnchor();
  Save();
}

std::string ScheduleKeeper::Report() const {
  std::optional<CompactionSchedule> schedule;
  {
    absl::MutexLock lock(&mutex_);
    schedule = anchor_;
  }
  if (!schedule) return "";
  schedule->ages = deps_.times->Export(schedule->anchor);
  return EncodeCompactionSchedule(*schedule);
}

std::optional<uint32_t> ScheduleKeeper::Fingerprint(Revision revision) const {
  const std::shared_ptr<mvcc::Store> store = deps_.state->store().GetReadable();
  if (store == nullptr) return std::nullopt;
  for (const bool tombstone : {false, true}) {
    const std::string key = mvcc::EncodeRowKey({.main = revision}, tombstone);
    const auto value = store->backend().Get(mvcc::Bucket::kKey, key).value_or(std::nullopt);
    if (value) return Crc32c(Crc32c(0, HexId(deps_.cluster) + key), *value);
  }
  return std::nullopt;
}

bool ScheduleKeeper::Adopt(const CompactionSchedule& schedule, TimePoint received) {
  if (Fingerprint(schedule.anchor) != schedule.fingerprint) return false;
  deps_.times->Merge(schedule.ages, received);
  return true;
}

void ScheduleKeeper::QueryPeers() {
  const Membership& membership = deps_.state->membership();
  for (const MemberInfo& member : membership.Members()) {
    if (member.id == membership.self() || queries_.contains(member.id)) continue;
    const auto query = std::make_shared<Query>();
    queries_.emplace(member.id, query);
    deps_.peers->Fetch(member.peer_urls, peer::Topic::kCompaction, kScheduleTimeout,
                       [query, clock = deps_.clock](StatusOr<std::string> response) {
                         query->response = std::move(response);
                         query->received = clock->Now();
                         query->done.store(true);
                       });
  }
}

void ScheduleKeeper::TakeResponses() {
  for (auto& [member, query] : std::exchange(queries_, {})) {
    if (query != nullptr && query->done.load()) {
      // The next round repeats the query if the peer is unreachable or ahead of this member.
      if (!query->response.ok() && !absl::IsUnimplemented(query->response.status())) continue;
      const auto schedule = ParseCompactionSchedule(peer::ParseCompactionTopic(query->response));
      if (schedule && Adopt(*schedule, query->received)) {
        saved_anchor_.reset();
      } else if (schedule && schedule->anchor > deps_.state->store()->compacted_revision()) {
        continue;
      }
      query.reset();
    }
    queries_.emplace(member, std::move(query));
  }
}

void ScheduleKeeper::ChooseAnchor() {
  const Revision revision = deps_.state->store()->current_revision();
  deps_.times->Record(revision);
  next_anchor_ = {.revision = revision, .index = deps_.raft->committed()};
}

void ScheduleKeeper::Save() {
  if (!next_anchor_ || !deps_.state->wal_progress().Covers(next_anchor_->index)) return;
  const Revision revision = next_anchor_->revision;
  const bool applied = deps_.applied() >= next_anchor_->index;
  const std::optional<uint32_t> fingerprint = Fingerprint(revision);
  // The record reaches the backend at the end of its batch. An empty store has none.
  if (fingerprint || applied) next_anchor_.reset();
  if (!fingerprint) return;
  {
    absl::MutexLock lock(&mutex_);
    anchor_ = {.anchor = revision, .fingerprint = *fingerprint};
  }
  // The path of a fenced member may lead to another directory.
  if (revision == saved_anchor_ || deps_.raft->fenced()) return;
  if (file_.TryWrite(Report())) saved_anchor_ = revision;
}

}  // namespace kvorum::server
