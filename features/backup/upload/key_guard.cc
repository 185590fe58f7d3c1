#include "features/backup/upload/key_guard.h"

#include <absl/strings/escaping.h>

#include <algorithm>

#include "base/strings.h"
#include "features/backup/catalog/catalog.h"
#include "features/backup/format/envelope.h"
#include "features/backup/upload/files.h"

namespace kvorum::backup {

KeyGuard::KeyGuard(const LocalMember& member)
    : target_(*member.target), file_(*member.env, member.paths.member, kKeyIdFile) {}

Status KeyGuard::Load() {
  if (remembered_) return absl::OkStatus();
  ASSIGN_OR_RETURN(const auto saved, file_.Read());
  remembered_ = saved.value_or("");
  return absl::OkStatus();
}

StatusOr<KeyGuard::Verdict> KeyGuard::Check(const std::optional<TimelineFinder::Found>& found,
                                            const std::string& newest_listed) {
  RETURN_IF_ERROR(Load());
  std::vector<std::string> ids;
  if (found) {
    ASSIGN_OR_RETURN(ids, KeysOf(found->timeline, found->base, found->newest.back()));
  } else if (remembered_->empty() && !newest_listed.empty()) {
    ASSIGN_OR_RETURN(ids, KeysOfOther(newest_listed));
  }
  Verdict verdict;
  verdict.unencrypted = found && !target_.keys.keys.empty() && !ids.empty() && ids.back().empty();
  std::erase(ids, "");
  if (ids.empty() && !remembered_->empty()) ids.push_back(*remembered_);
  std::erase_if(ids, [this](const std::string& id) { return IsRetired(id); });
  if (found) Remember(ids.empty() ? "" : ids.back());
  for (const std::string& id : ids) {
    if (std::ranges::count(target_.keys.keys, id, &Key::id) == 0) verdict.refusal = RefusalFor(id);
  }
  return verdict;
}

void KeyGuard::OnUploaded(const std::string& path) {
  tip_ = {path, target_.keys.keys.empty() ? "" : target_.keys.keys.front().id};
  if (remembered_ != tip_.key_id) Remember(*tip_.key_id);
}

StatusOr<std::vector<std::string>> KeyGuard::KeysOf(const std::string& timeline,
                                                    const std::optional<BaseName>& base,
                                                    const std::optional<SegmentName>& tip) {
  std::vector<std::string> ids;
  if (base) {
    RETURN_IF_ERROR(ReadHeader(base->Path(timeline), &base_));
    if (base_.key_id) ids.push_back(*base_.key_id);
  }
  if (tip && (ids.empty() || tip->last > base->index)) {
    RETURN_IF_ERROR(ReadHeader(tip->Path(timeline), &tip_));
    if (tip_.key_id) ids.push_back(*tip_.key_id);
  }
  return ids;
}

StatusOr<std::vector<std::string>> KeyGuard::KeysOfOther(const std::string& timeline) {
  ASSIGN_OR_RETURN(const auto bases, ListBases(*target_.store, timeline));
  ASSIGN_OR_RETURN(const auto newest, ListNewestSegments(*target_.store, timeline, Index(0), 1));
  return KeysOf(timeline, bases.empty() ? std::nullopt : std::optional(bases.back()),
                newest.empty() ? std::nullopt : std::optional(newest.back()));
}

Status KeyGuard::ReadHeader(const std::string& path, Header* cached) {
  if (cached->path == path) return absl::OkStatus();
  const StatusOr<std::string> id = ReadKeyId(*target_.store, path);
  if (!absl::IsNotFound(id.status()) && !absl::IsDataLoss(id.status())) {
    RETURN_IF_ERROR(id.status());
  }
  *cached = {path, id.ok() ? std::optional(*id) : std::nullopt};
  return absl::OkStatus();
}

bool KeyGuard::IsRetired(const std::string& key_id) const {
  return std::ranges::count(target_.retired_keys, key_id) > 0 &&
         std::ranges::count(target_.keys.keys, key_id, &Key::id) == 0;
}

std::string KeyGuard::RefusalFor(const std::string& key_id) const {
  const std::string id = absl::CHexEscape(key_id);
  return StrCat("the backup is encrypted with key ", id,
                target_.keys.keys.empty() ? ", but --backup-key-file is not set"
                                          : ", which is not in --backup-key-file",
                "; to continue without that key, pass --backup-retired-keys=", id);
}

void KeyGuard::Remember(const std::string& key_id) {
  if (remembered_ == key_id && !unsaved_) return;
  remembered_ = key_id;
  unsaved_ = !file_.TryWrite(key_id);
}

}  // namespace kvorum::backup
