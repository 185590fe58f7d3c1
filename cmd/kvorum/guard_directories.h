#pragma once
// Connects the DirectoryGuard to the process: to its member, its fatal errors and its exit.

#include <memory>

#include "server/bootstrap/member_directories.h"
#include "server/etcdserver/directory_guard.h"
#include "server/etcdserver/etcd_server.h"

namespace kvorum {

// Starts the guard, and makes Fatal consult it. Call it once, before the member starts.
std::shared_ptr<server::DirectoryGuard> GuardDirectories(
    const std::shared_ptr<server::MemberDirectories>& directories);

// Lets `guard` fence `member`, whose directories are `directories`.
void AttachToGuard(server::DirectoryGuard& guard, server::EtcdServer& member,
                   const std::shared_ptr<server::MemberDirectories>& directories,
                   bool expect_rollback);

// Keeps later starts from using member/ if it was replaced by a copy of `member` while its data was
// open, and returns true in that case. With `expect_rollback`, any directory counts as a copy. Call
// it before the process exits: the copy may appear long after the deletion was detected.
bool RecordReplacedMemberDir(server::MemberDirectories& directories, MemberId member,
                             bool expect_rollback);

// Exits a process whose member is fenced. It tries to flush the backend, but does not stop the
// stages, which may be suspended. `signal` is the stop signal, or 0 if the member was removed from
// its cluster.
[[noreturn]] void ExitFenced(server::EtcdServer& member, const StatusOr<int>& signal);

}  // namespace kvorum
