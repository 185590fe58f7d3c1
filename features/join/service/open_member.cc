#include "features/join/service/open_member.h"

#include "features/join/files.h"
#include "features/join/service/service.h"
#include "proto/kvorum.pb.h"
#include "server/exit_on_corruption.h"
#include "server/jobs/set_aside.h"

namespace kvorum::join {
namespace {

class JoinExtension final : public server::Extension {
 public:
  void Describe(kvorumpb::DescribeResponse* response) const override {
    response->set_auto_join(true);
  }
};

Service* Attach(const server::ExtensionHost& host, const Options& options, JoinPort* port,
                const Outcome& outcome) {
  const server::Config& config = host.server.config();
  host.extensions.Add(std::make_unique<JoinExtension>());
  auto& replaced = host.extensions.Add(
      std::make_unique<ReplacedMembers>(host.deps.env, server::DataPaths::Of(config)));
  host.extensions.Observe(&replaced);
  host.maintenance.Add(replaced);
  auto& status = host.extensions.Add(
      std::make_unique<ReplacementStatus>(options, host.deps.clock, MaxJoinerSilence(config)));
  host.peers.AddRemotes(outcome.peers);
  auto service = std::make_unique<Service>(
      Service::Deps{.clock = host.deps.clock,
                    .membership = &host.state.membership(),
                    .raft = &host.raft,
                    .peers = &host.peer_view,
                    .port = port,
                    .server = &host.server,
                    .extensions = &host.extensions,
                    .has_data = outcome.has_data,
                    .options = options,
                    .replaced = &replaced,
                    .status = &status,
                    .on_replaced = [&peers = host.peers] { peers.OnRemovedFromCluster(); }});
  Service* const attached = service.get();
  host.timers.Add(std::move(service));
  return attached;
}

}  // namespace

StatusOr<std::unique_ptr<server::EtcdServer>> OpenMember(const server::Config& config,
                                                         const server::Dependencies& deps,
                                                         const Options& options, JoinPort* port,
                                                         const Hooks& hooks, Service** service) {
  const std::unique_ptr<Random> random = deps.new_random();
  const auto query_members = [&](const std::string& url) {
    return deps.peers->QueryMembers({url}, SurveyTimeout(config),
                                    server::Peers::Silence::kExpected);
  };
  Hooks reporting_hooks = hooks;
  reporting_hooks.on_wait = [&](const std::string& reason) {
    server::SurveySetAside(*deps.env, server::DataPaths::Of(config), kJoinFiles).IgnoreError();
    if (hooks.on_wait) hooks.on_wait(reason);
  };
  // A second replacement fails, because the first has left its copy of the damaged files.
  for (Status damage;;) {
    Joiner joiner({.config = &config,
                   .options = options,
                   .env = deps.env,
                   .clock = deps.clock,
                   .random = random.get(),
                   .port = port,
                   .query_members = query_members,
                   .hooks = reporting_hooks});
    ASSIGN_OR_RETURN(const Outcome outcome, joiner.Run(damage));
    StatusOr<std::unique_ptr<server::EtcdServer>> server =
        server::EtcdServer::OpenStepped(config, deps);
    if (server.ok()) *service = Attach((*server)->host(), options, port, outcome);
    if (!server::IsOwnDamage(server.status()) || config.force_new_cluster) return server;
    damage = server.status();
  }
}

}  // namespace kvorum::join
