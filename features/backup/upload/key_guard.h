#pragma once
// KeyGuard keeps a member from continuing an encrypted backup without its key.
//
// The backup's keys are those of the timeline's newest objects. If those are not encrypted or have
// vanished, the key in the file member/BACKUP-KEY counts. A member that has neither a timeline nor
// that file needs the keys of the newest timeline in the target.
//
// It also follows changes of the key file, and chooses the key that encrypts. The uploader moves
// the backup to the file's first key, unless the backup has already superseded that key.
//
// Not thread-safe. All methods block.

#include <optional>
#include <string>
#include <vector>

#include "features/backup/upload/member.h"
#include "features/backup/upload/timeline_finder.h"
#include "server/datadir/state_file.h"

namespace kvorum::backup {

class KeyGuard {
 public:
  struct Verdict {
    std::string refusal;  // Why the member must not upload, or "".
    std::string warning;  // A problem of the key file that does not prevent uploads, or "".
    // True if the member has a key, but the newest object of its timeline is not encrypted.
    bool unencrypted = false;
  };

  // `member` must outlive this.
  explicit KeyGuard(const LocalMember& member);

  // Reads member/BACKUP-KEY, unless that was done.
  Status Load();
  // Returns the ID of the required key, or "".
  std::string remembered() const { return remembered_.value_or(""); }
  void Remember(const std::string& key_id);

  // Rereads the key file. An unusable file changes no key, and Check reports it.
  void Reload();
  // `found` and `newest_listed` are the results of a TimelineFinder. `uploads` is true if the
  // member becomes or stays the uploader unless it is refused.
  StatusOr<Verdict> Check(const std::optional<TimelineFinder::Found>& found,
                          const std::string& newest_listed, bool uploads);
  // Records that the member has uploaded the segment at `path`.
  void OnUploaded(const std::string& path);

 private:
  // The key ID of an object, which is empty without encryption and unset if it is unreadable.
  struct Header {
    std::string path;
    std::optional<std::string> key_id;
  };

  // Returns the key IDs of the objects from which a restore of the latest state starts and ends.
  StatusOr<std::vector<std::string>> KeysOf(const std::string& timeline,
                                            const std::optional<BaseName>& base,
                                            const std::optional<SegmentName>& tip);
  StatusOr<std::vector<std::string>> KeysOfOther(const std::string& timeline);
  Status ReadHeader(const std::string& path, Header* cached);
  // Chooses the key that encrypts, given that of the newest objects. Returns a warning or "".
  StatusOr<std::string> ChooseKey(const std::string& current, bool uploads);
  void Use(KeyRing keys, const std::string& first_id);
  std::string RefusalFor(const std::string& key_id) const;

  const Target& target_;
  const Clock& clock_;
  server::StateFile file_;
  std::optional<std::string> remembered_;  // The contents of that file, once it is read.
  bool unsaved_ = false;
  std::string preferred_;          // The ID of the first key in the file.
  std::string file_error_;         // Why the last Reload kept previous keys.
  std::vector<std::string> lost_;  // The IDs of the needed keys that have left the file.
  std::string not_superseded_;     // The last key that was looked up, and has no successor.
  // When this member first saw that the uploader uses another key than `preferred_`.
  std::optional<TimePoint> differs_since_;
  Header base_;
  Header tip_;
};

}  // namespace kvorum::backup
