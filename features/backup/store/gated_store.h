#pragma once
// A store that is unusable until a precondition holds, such as a readable key file.

#include <functional>
#include <memory>

#include "base/status.h"
#include "features/backup/store/object_store.h"

namespace kvorum::backup {

// Returns a store that forwards to `store` once `prepare` has returned OK. Until then, every call
// fails with FailedPrecondition and the message of the last error.
//
// Only List and LatentError call `prepare`, one at a time and never after its success. Whatever
// it has written is therefore visible and constant after any successful call.
std::unique_ptr<ObjectStore> NewGatedStore(std::unique_ptr<ObjectStore> store,
                                           std::function<Status()> prepare);

}  // namespace kvorum::backup
