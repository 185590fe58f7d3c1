#pragma once
// Commands that extract the data of a stopped or crashed kvorum member:
//
//   export --data-dir DIR OUTPUT       Writes a data directory in which etcd 3.7 can continue as
//                                      this member.
//   snapshot save --data-dir DIR FILE  Writes a snapshot like that of `etcdctl snapshot save`, from
//                                      the backend and the WAL's committed entries. With
//                                      --salvage, it accepts a damaged backend (salvage.h).
//
// Neither command modifies the source, and both wait up to --timeout while another process has it
// open. Their output appears atomically. export_source.h describes the sources that they refuse.

#include "cmd/cli/command.h"

namespace kvorum::utl {

cli::Command ExportCommand();
cli::Command SaveCommand();

}  // namespace kvorum::utl
