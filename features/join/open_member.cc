#include "features/join/open_member.h"

#include "features/join/service.h"
#include "proto/kvorum.pb.h"
#include "server/exit_on_corruption.h"

namespace kvorum::join {
namespace {

class JoinExtension final : public server::Extension {
  void Describe(kvorumpb::DescribeResponse* response) const override {
    response->set_auto_join(true);
  }
};

void Attach(const server::ExtensionHost& host, JoinPort* port, const Outcome& outcome) {
  host.extensions.Add(std::make_unique<JoinExtension>());
  host.peers.AddRemotes(outcome.peers);
  // The alert for a damaged copy ends when the operator deletes the copy.
  const server::Config& config = host.server.config();
  Env& env = *host.deps.env;
  if (ReportDamagedCopy(config, env)) {
    host.maintenance.Add([&config, &env](TimePoint now) {
      constexpr Duration kInterval = std::chrono::seconds(2);
      return ReportDamagedCopy(config, env) ? now + kInterval : TimePoint::max();
    });
  }
  host.timers.Add(std::make_unique<Service>(Service::Deps{.clock = host.deps.clock,
                                                          .membership = &host.state.membership(),
                                                          .raft = &host.raft,
                                                          .peers = host.deps.peers,
                                                          .port = port,
                                                          .server = &host.server,
                                                          .has_data = outcome.has_data}));
}

}  // namespace

StatusOr<std::unique_ptr<server::EtcdServer>> OpenMember(const server::Config& config,
                                                         const server::Dependencies& deps,
                                                         const Options& options, JoinPort* port,
                                                         const Hooks& hooks) {
  const std::unique_ptr<Random> random = deps.new_random();
  const auto query_members = [&](const std::string& url) {
    return deps.peers->QueryMembers({url}, SurveyTimeout(config),
                                    server::Peers::Silence::kExpected);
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
                   .hooks = hooks});
    ASSIGN_OR_RETURN(const Outcome outcome, joiner.Run(damage));
    StatusOr<std::unique_ptr<server::EtcdServer>> server =
        server::EtcdServer::OpenStepped(config, deps);
    if (server.ok()) Attach((*server)->host(), port, outcome);
    if (!server::IsOwnDamage(server.status()) || config.force_new_cluster) return server;
    damage = server.status();
  }
}

}  // namespace kvorum::join
