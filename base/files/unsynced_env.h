#pragma once
// An Env that never syncs, for test clusters whose data is disposable.

#include <memory>

#include "base/files/env.h"

namespace kvorum {

// Returns an Env like PosixEnv(), except that Sync(), SyncData() and SyncDir() do nothing and
// return OK. The durability rules of env.h do not hold. Killing the process loses no data, but a
// host crash can lose any part of what the kernel has not yet written. The Env is never destroyed.
Env& UnsyncedEnv();

// Returns such an Env on top of `env`, which must outlive it.
std::unique_ptr<Env> NewUnsyncedEnv(Env& env);

}  // namespace kvorum
