#pragma once
// SizeChecker follows the membership changes that one member applies, under --auto-join-size. It
// fails the run if the removal of a dead or drained voter leaves fewer voters than the size, or if
// a promotion leads to more than one beyond it.

#include <cstdint>

#include "server/extension/host.h"
#include "tests/sim/scheduler/scheduler.h"

namespace kvorum::sim {

// `scheduler` must outlive the member.
void AttachSizeChecker(const server::ExtensionHost& host, uint64_t size, Scheduler* scheduler);

}  // namespace kvorum::sim
