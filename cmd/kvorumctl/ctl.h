#pragma once
// kvorumctl is an online companion to etcdctl, with commands that etcdctl does not have.
//
//   bug-report    Writes an archive of each member's status, settings and metrics.
//   console       Serves the web console on loopback, and relays its API calls.
//   history       Shows the changes of a key, with their authors from the audit logs.
//   drain         Lets a spare take the place of a member, and then removes that member.
//   may-stop      Waits until a member may stop without a risk to the quorum.
//   restore-keys  Puts keys back, from an earlier revision or a snapshot.
//   status        Shows all members in one table, and then each problem with its remedy.
//   top           Shows live request rates by prefix and by client.
//   usage         Shows which prefixes and keys fill the database.
//   version, completion, help
//
// client/ turns etcdctl's flags and variables into authenticated connections, for all commands.
// Each command's logic has a folder of its own, such as status/, and commands/ binds it to the
// command line.
//
// Rules for every command:
//   1. It works with etcd members as far as etcd's API allows. kvorum's additions are in
//      the Protobuf package kvorumpb.
//   2. Every wait has a timeout, so an unresponsive member cannot block it.
//   3. Text from the cluster is untrusted. It reaches a terminal only through cli::Printable, or
//      as ASCII JSON.

#include <string>
#include <vector>

#include "cmd/cli/command.h"
#include "cmd/kvorumctl/client/host.h"

namespace kvorum::ctl {

// Runs a command line whose first word is the program's name, and returns the exit code.
int Run(const std::vector<std::string>& words, const Host& host,
        const cli::CommandContext& context);

}  // namespace kvorum::ctl
