#pragma once
// Deletes the objects that are needed only to restore a point before a cutoff time.
//
// Every point from the cutoff on stays restorable, and so does the end of each timeline's newest
// chain, however old it is. The newest segment of a timeline stays too, because members recognize
// the timeline by it. Base snapshots are deleted before their segments, so an interrupted run
// breaks no chain. Several members may run it at once, beside uploads.
//
// An object whose time is not before the cutoff is never deleted. An older chain is deleted once a
// later base snapshot or gap record proves that its end was superseded before the cutoff. A
// timeline without a base snapshot is left as it is.

#include <cstdint>
#include <string>

#include "base/status.h"
#include "features/backup/format/names.h"
#include "features/backup/store/object_store.h"

namespace kvorum::backup {

// Returns the number of deleted objects. It stops after `max_deletions`, and a later call resumes.
StatusOr<uint64_t> ApplyRetention(ObjectStore& store, const std::string& timeline, Timestamp cutoff,
                                  uint64_t max_deletions);

}  // namespace kvorum::backup
