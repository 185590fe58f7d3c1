#include "features/backup/upload/handover.h"

#include <absl/strings/ascii.h>
#include <absl/strings/numbers.h>

#include <algorithm>
#include <utility>

#include "base/strings.h"
#include "features/backup/format/names.h"

namespace kvorum::backup {
namespace {

constexpr char kTimelineNote[] = "backup_timeline";
constexpr char kKeyIdNote[] = "backup_key_id";
constexpr char kAgeNote[] = "backup_age_seconds";

// The contents of a damaged member/BACKUP-KEY must not spread.
std::string KeyIdIfValid(const std::string& text) {
  return text.size() == 16 && std::ranges::all_of(text, absl::ascii_isxdigit) ? text : "";
}

}  // namespace

void Handover::SetOwn(const std::string& timeline, const std::string& key_id) {
  absl::MutexLock lock(&mutex_);
  timeline_ = timeline;
  key_id_ = KeyIdIfValid(key_id);
}

void Handover::AddToReport(Duration age, server::peer::Report* report) const {
  absl::MutexLock lock(&mutex_);
  report->notes[kTimelineNote] = timeline_;
  report->notes[kKeyIdNote] = key_id_;
  report->notes[kAgeNote] = StrCat(age / std::chrono::seconds(1));
}

void Handover::Hear(const server::PeerMap& peers) {
  Heard heard;
  for (const auto& [id, peer] : peers) {
    heard.incomplete |= peer.connected() && !peer.report;
    if (!peer.report) continue;
    std::map<std::string, std::string> notes = peer.report->notes;
    if (!TimelineStart(notes[kTimelineNote])) continue;
    Details& details = heard.timelines[notes[kTimelineNote]];
    if (details.key_id.empty()) details.key_id = KeyIdIfValid(notes[kKeyIdNote]);
    if (int32_t seconds = 0; absl::SimpleAtoi(notes[kAgeNote], &seconds)) {
      details.age = std::max<Duration>(details.age, std::chrono::seconds(seconds));
    }
  }
  absl::MutexLock lock(&mutex_);
  // The peers may be gone by the time that the uploader returns from a hung target.
  if (timeline_.empty() && heard.timelines.empty()) heard.timelines = heard_.timelines;
  heard_ = std::move(heard);
}

Handover::Heard Handover::heard() const {
  absl::MutexLock lock(&mutex_);
  return heard_;
}

bool Handover::TimelinesDiffer() const {
  absl::MutexLock lock(&mutex_);
  return !timeline_.empty() && heard_.timelines.size() > heard_.timelines.count(timeline_);
}

}  // namespace kvorum::backup
