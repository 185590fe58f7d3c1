#pragma once
// Ways out of the directory of a kvorum that does not run, be it dead or stopped:
//
//   export --data-dir DIR OUTPUT     a directory on which etcd 3.7 goes on as this member
//   snapshot save --data-dir DIR FILE  a snapshot as `etcdctl snapshot save` makes one; not after a
//                                    kill, when the store lacks what only the log has
//
// Both only read, and wait as long as somebody has the store open. Their output appears whole or
// not at all. export_source.h describes the sources that they refuse.

#include "utl/command.h"

namespace kvorum::utl {

Command ExportCommand();
Command SaveCommand();

}  // namespace kvorum::utl
