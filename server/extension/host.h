#pragma once
// ExtensionHost is a member as its features see it. Between opening a member and starting it, the
// program passes EtcdServer::host() to the Attach function of each feature, which may
//
//   - add an Extension, which the member starts, stops and asks for metrics and health;
//   - follow the applied entries with an ApplyObserver;
//   - delay or refuse proposals with a ProposalGate; and
//   - add jobs to `timers` or `maintenance`.
//
// Features attach to the client port through api/rpc/registry.h, and to the peer port through
// peer::Transport::Mount. The references are valid as long as the member.

#include <functional>

#include "base/types.h"
#include "server/extension/extensions.h"
#include "server/server.h"

namespace kvorum::server {

class ApplyStage;
class AutoCompactor;
class JobStage;
class PeerService;
class PeerView;
class Proposer;
class RaftLoop;
class ReplicatedState;

struct ExtensionHost {
  Extensions& extensions;
  JobStage& timers;       // Its jobs must not block.
  JobStage& maintenance;  // Its jobs may block.

  Server& server;
  const Dependencies& deps;
  ReplicatedState& state;
  RaftLoop& raft;
  const ApplyStage& apply;
  Proposer& proposer;
  PeerService& peers;
  PeerView& peer_view;
  Conditions& conditions;
  const AutoCompactor* compactor;  // Null if auto-compaction is off.
  Index recovered_commit;          // The commit index that the data directory held at startup.
  std::function<bool()> ready;     // Returns true once Server::WaitReady would.
  // Returns true while writes are rejected or wait for lack of disk space. It does not block.
  std::function<bool()> lacks_space;
};

}  // namespace kvorum::server
