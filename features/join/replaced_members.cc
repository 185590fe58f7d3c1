#include "features/join/replaced_members.h"

#include <absl/strings/numbers.h>
#include <absl/strings/str_split.h>

#include <algorithm>

#include "base/crc32c.h"
#include "base/strings.h"
#include "features/join/files.h"

namespace kvorum::join {
namespace {

constexpr Duration kSaveRetryInterval = std::chrono::seconds(10);

std::string EncodeReplacedIds(const std::vector<MemberId>& ids) {
  std::string text = "kvorum replaced members 1\n";
  for (const MemberId id : ids) StrAppend(&text, HexId(id), "\n");
  return StrCat(text, "crc=", HexId(Crc32c(0, text)), "\n");
}

std::optional<std::vector<MemberId>> ParseReplacedIds(const std::string& text) {
  std::vector<MemberId> ids;
  for (const absl::string_view line : absl::StrSplit(text, '\n')) {
    if (uint64_t id = 0; absl::SimpleHexAtoi(line, &id)) ids.emplace_back(id);
  }
  if (ids.size() > ReplacedMembers::kMaxIds || EncodeReplacedIds(ids) != text) return std::nullopt;
  return ids;
}

}  // namespace

ReplacedMembers::ReplacedMembers(Env* env, const server::DataPaths& paths)
    : file_(*env, paths.member, kReplacedFile),
      saved_(file_.TryRead(ParseReplacedIds).value_or(std::vector<MemberId>())),
      ids_(saved_) {}

void ReplacedMembers::Add(const std::vector<MemberId>& ids) {
  absl::MutexLock lock(&mutex_);
  for (const MemberId id : ids) {
    if (std::ranges::find(ids_, id) == ids_.end()) ids_.push_back(id);
  }
  if (ids_.size() > kMaxIds) ids_.erase(ids_.begin(), ids_.end() - kMaxIds);
}

std::vector<MemberId> ReplacedMembers::ids() const {
  absl::MutexLock lock(&mutex_);
  return ids_;
}

// A removal that is rejected has come after another one, which may be an operator's.
void ReplacedMembers::OnConfChange(const raftpb::ConfChange& change, server::Error error) {
  if (error != server::Error::kOk || change.type() != raftpb::ConfChangeRemoveNode ||
      change.context() != kReplacedContext) {
    return;
  }
  Add({MemberId(change.node_id())});
  RunSoon();
}

TimePoint ReplacedMembers::Step(TimePoint now) {
  return Save() ? TimePoint::max() : now + kSaveRetryInterval;
}

bool ReplacedMembers::Save() {
  const std::vector<MemberId> current = ids();
  if (current == saved_) return true;
  if (!file_.TryWrite(EncodeReplacedIds(current))) return false;
  saved_ = current;
  return true;
}

}  // namespace kvorum::join
