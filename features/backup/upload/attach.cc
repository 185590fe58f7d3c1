#include "features/backup/upload/attach.h"

#include <memory>
#include <utility>

#include "base/threads/notification.h"
#include "features/backup/upload/timeline_finder.h"
#include "server/health/peer_view.h"
#include "server/stages/apply_stage.h"
#include "server/stages/raft_loop.h"
#include "server/state/replicated_state.h"
#include "server/wait/internal_call.h"

namespace kvorum::backup {
namespace {

server::Error AwaitReadIndex(server::Server& member, const Clock& clock) {
  Notification done;
  server::Error error = server::Error::kOk;
  member.ReadIndex(clock.Now() + member.config().request_timeout(),
                   server::NewInternalWait([&](server::Error outcome) {
                     error = outcome;
                     done.Notify();
                   }));
  done.Wait();
  return error;
}

server::PeerMap PollPeerReports(server::PeerView* view, Duration max_age) {
  server::PeerMap peers = view->Current();
  for (const auto& [id, facts] : peers) view->Poll(id, max_age);
  return peers;
}

}  // namespace

Service* Attach(const server::ExtensionHost& host, const Target* target,
                std::function<void(Revision)> on_base_snapshot) {
  server::Server& member = host.server;
  const server::Config& config = member.config();
  const server::DataPaths paths = server::DataPaths::Of(config);
  if (config.force_new_cluster) LeaveTimeline(*host.deps.env, paths, target != nullptr);
  if (target == nullptr) return nullptr;
  LocalMember local{
      .target = target,
      .config = &config,
      .env = host.deps.env,
      .clock = host.deps.clock,
      .wal = &host.state.wal_progress(),
      .conditions = &host.conditions,
      .paths = paths,
      .id = member.member_id(),
      .start = host.apply.applied(),
      .start_term = host.apply.term(),
      .forked = config.force_new_cluster,
      .ready = host.ready,
      .leader = [&raft = host.raft] { return raft.leader(); },
      .catch_up = [&member, clock = host.deps.clock] { return AwaitReadIndex(member, *clock); },
      .poll_peers = std::bind_front(PollPeerReports, &host.peer_view),
      .revision = [&member] { return member.revision(); },
      .database_bytes = [&store = host.state.store()] { return store->size_in_use_bytes(); },
      .export_database = [&member] { return member.NewDatabaseExport(); },
      .hash = std::bind_front(&server::Server::HashKv, &member, Revision(0)),
      .on_base_snapshot = std::move(on_base_snapshot)};
  Service& service =
      host.extensions.Add(std::make_unique<Service>(std::move(local), host.deps.new_random));
  host.extensions.Observe(&service);
  return &service;
}

}  // namespace kvorum::backup
