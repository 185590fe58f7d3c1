#pragma once
// ReadRecordedMembers: reads from a data directory of kvorum or etcd which members its cluster has.
// It writes nothing, and needs neither a current backend nor a stopped server.

#include "base/files/env.h"
#include "base/status.h"
#include "server/datadir/data_paths.h"
#include "server/membership/member_table.h"
#include "wal/wal.h"

namespace kvorum::server {

struct RecordedMembers {
  wal::Metadata identity;
  // It has every member that the WAL adds, and lacks only those whose removal is known to be
  // committed. Names and client URLs may be missing.
  MemberTable table;
  bool running = false;  // True if a server has the WAL open.
};

StatusOr<RecordedMembers> ReadRecordedMembers(Env& env, const DataPaths& paths);

}  // namespace kvorum::server
