#include "features/backup/upload/key_guard.h"

#include <absl/strings/escaping.h>

#include <algorithm>
#include <utility>

#include "base/log/log.h"
#include "base/strings.h"
#include "features/backup/catalog/catalog.h"
#include "features/backup/format/envelope.h"
#include "features/backup/format/layout.h"
#include "features/backup/upload/files.h"

namespace kvorum::backup {
namespace {

// The installation of a key file on all members takes less than this.
constexpr Duration kKeyRolloutTime = std::chrono::minutes(2);

}  // namespace

KeyGuard::KeyGuard(const LocalMember& member)
    : target_(*member.target),
      clock_(*member.clock),
      file_(*member.env, member.paths.member, kKeyIdFile) {}

Status KeyGuard::Load() {
  if (remembered_) return absl::OkStatus();
  ASSIGN_OR_RETURN(const auto saved, file_.Read());
  remembered_ = saved.value_or("");
  return absl::OkStatus();
}

void KeyGuard::Reload() {
  if (!target_.reload_keys) return;
  StatusOr<KeyRing> loaded = target_.reload_keys();
  if (!loaded.ok()) {
    file_error_ = StrCat(loaded.status().message(), "; the previous keys stay in use");
    return;
  }
  const KeyRing used = target_.keys.Get();
  std::vector<Key> lost = used.keys;
  std::erase_if(lost, [&](const Key& key) {
    const bool needed =
        key.id == remembered() || key.id == base_.key_id || std::ranges::contains(lost_, key.id);
    return !needed || loaded->Has(key.id) || std::ranges::contains(target_.retired_keys, key.id);
  });
  file_error_ = lost.empty() ? ""
                             : StrCat("--backup-key-file no longer has key ", lost.front().id,
                                      ", without which some objects cannot be restored");
  // A file without any key in use was probably overwritten by mistake, and will be put back.
  const auto is_used = [&](const Key& key) { return used.Has(key.id); };
  if (!lost.empty() && std::ranges::none_of(loaded->keys, is_used)) return;
  // Otherwise a lost key may exist only in memory. It stays there, but the backup moves to the
  // file's first key, so that the file can restore it again.
  preferred_ = loaded->FirstId();
  lost_.clear();
  for (const Key& key : lost) lost_.push_back(key.id);
  loaded->keys.append_range(lost);
  Use(*std::move(loaded), used.FirstId());
}

StatusOr<KeyGuard::Verdict> KeyGuard::Check(const std::optional<TimelineFinder::Found>& found,
                                            const std::string& newest_listed, bool uploads) {
  RETURN_IF_ERROR(Load());
  std::vector<std::string> ids;
  if (found) {
    ASSIGN_OR_RETURN(ids, KeysOf(found->timeline, found->base, found->newest.back()));
  } else if (remembered_->empty() && !newest_listed.empty()) {
    ASSIGN_OR_RETURN(ids, KeysOfOther(newest_listed));
  }
  const KeyRing keys = target_.keys.Get();
  if (preferred_.empty()) preferred_ = keys.FirstId();
  Verdict verdict;
  verdict.unencrypted = found && !keys.keys.empty() && !ids.empty() && ids.back().empty();
  std::erase(ids, "");
  if (ids.empty() && !remembered_->empty()) ids.push_back(*remembered_);
  std::erase_if(ids, [&](const std::string& id) {
    return std::ranges::contains(target_.retired_keys, id) && !keys.Has(id);
  });
  if (found) Remember(ids.empty() ? "" : ids.back());
  for (const std::string& id : ids) {
    if (!keys.Has(id)) verdict.refusal = RefusalFor(id);
  }
  if (!verdict.refusal.empty()) return verdict;
  ASSIGN_OR_RETURN(verdict.warning, ChooseKey(ids.empty() ? preferred_ : ids.back(), uploads));
  StrAppend(&verdict.warning, verdict.warning.empty() || file_error_.empty() ? "" : "; ",
            file_error_);
  return verdict;
}

StatusOr<std::string> KeyGuard::ChooseKey(const std::string& current, bool uploads) {
  Status change;
  const TimePoint now = clock_.Now();
  if (current == preferred_ || uploads) differs_since_.reset();
  if (current != preferred_ && !differs_since_) differs_since_ = now;
  // A new cluster can start with a key that an earlier one has superseded.
  if (current != preferred_ || (!current.empty() && current != not_superseded_)) {
    ASSIGN_OR_RETURN(const auto changes, ListKeyChanges(*target_.store));
    if (changes.contains(preferred_)) {
      change = absl::FailedPreconditionError("the backup has superseded it; put another key first");
    } else if (current == preferred_) {
      not_superseded_ = current;
    } else if (now - *differs_since_ > kKeyRolloutTime) {
      change = absl::FailedPreconditionError(
          "the uploader has not changed to it; give it this file, and restart it if it runs 0.5.0");
    } else if (uploads && !changes.contains(current)) {
      // A failure is only a warning, because a full target needs an uploader to delete objects.
      const auto writer = target_.store->NewWriter(
          StrCat(kKeyChangeDirectory, "/", current, "-", preferred_), /*expected_bytes=*/0);
      change = writer.ok() ? (*writer)->Commit() : writer.status();
    }
  }
  KeyRing keys = target_.keys.Get();
  const std::string& chosen = uploads && change.ok() ? preferred_ : current;
  if (chosen != keys.FirstId()) LOG_INFO("the key of the backup has changed", {"key-id", chosen});
  Use(std::move(keys), chosen);
  if (change.ok()) return "";
  if (current == preferred_) {
    return StrCat("key ", current,
                  " is in use, although a retired host may have it: ", change.message());
  }
  return StrCat("key ", current, " stays in use instead of ", preferred_,
                ", the first in --backup-key-file: ", change.message());
}

void KeyGuard::Use(KeyRing keys, const std::string& first_id) {
  const auto first = std::ranges::find(keys.keys, first_id, &Key::id);
  if (first != keys.keys.end()) std::iter_swap(keys.keys.begin(), first);
  target_.keys.Set(std::move(keys));
}

void KeyGuard::OnUploaded(const std::string& path) {
  tip_ = {path, target_.keys.Get().FirstId()};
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

std::string KeyGuard::RefusalFor(const std::string& key_id) const {
  const std::string id = absl::CHexEscape(key_id);
  return StrCat("the backup is encrypted with key ", id,
                preferred_.empty() ? ", but --backup-key-file is not set"
                                   : ", which is not in --backup-key-file",
                "; to continue without that key, pass --backup-retired-keys=", id,
                file_error_.empty() ? "" : "; ", file_error_);
}

void KeyGuard::Remember(const std::string& key_id) {
  if (remembered_ == key_id && !unsaved_) return;
  remembered_ = key_id;
  unsaved_ = !file_.TryWrite(key_id);
}

}  // namespace kvorum::backup
