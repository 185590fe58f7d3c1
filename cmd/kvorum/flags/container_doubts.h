#pragma once
// Finds an audit log or a backup that would be written to a container's own file system, and so be
// deleted with the container. The usual cause is a forgotten volume, such as one that a kubeadm
// patch must add at every upgrade.

#include <sys/types.h>

#include <string>
#include <string_view>

#include "cmd/kvorum/flags/flags.h"

namespace kvorum::flags {

struct ProcessView {
  pid_t pid = 0;
  pid_t parent_pid = 0;  // 0 if the parent is outside the PID namespace.
  bool overlay_root = false;
  std::string mountinfo;
};

// Returns true for the main process of a container. A PID namespace alone does not count, because
// `unshare --pid` and systemd's PrivatePIDs= keep the host's file system.
bool IsContainerMain(const ProcessView& process);

// Returns this process's /proc/self/mountinfo if it is the main process of a container, or else "".
std::string ReadContainerMounts();

// Adds a doubt for each destination that is on the root mount of `mountinfo`, unless the data
// directory is there too: such a member is not meant to outlive its container. It accesses no other
// mount, so a backup volume that hangs does not delay the start.
// REQUIRES: outcome->config is set.
void DoubtContainerFiles(std::string_view mountinfo, Outcome* outcome);

}  // namespace kvorum::flags
