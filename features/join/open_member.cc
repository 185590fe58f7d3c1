#include "features/join/open_member.h"

#include "features/join/service.h"
#include "server/exit_on_corruption.h"

namespace kvorum::join {

StatusOr<std::unique_ptr<server::EtcdServer>> OpenMember(const server::Config& config,
                                                         const server::Dependencies& deps,
                                                         const join::Hooks& hooks) {
  if (!config.auto_join) return server::EtcdServer::OpenStepped(config, deps);
  const std::unique_ptr<Random> random = deps.new_random();
  const auto query_members = [&](const std::string& url) {
    return deps.peers->QueryMembers({url}, join::SurveyTimeout(config),
                                    server::Peers::Silence::kExpected);
  };
  // A second replacement fails, because the first has left its copy of the damaged files.
  for (Status damage;;) {
    join::Joiner joiner({.config = &config,
                         .env = deps.env,
                         .clock = deps.clock,
                         .random = random.get(),
                         .port = deps.peers->join_port(),
                         .query_members = query_members,
                         .hooks = hooks});
    ASSIGN_OR_RETURN(const join::Outcome outcome, joiner.Run(damage));
    StatusOr<std::unique_ptr<server::EtcdServer>> server =
        server::EtcdServer::OpenStepped(config, deps);
    if (server.ok()) (*server)->EnableAutoJoin(outcome.has_data, outcome.peers);
    if (!server::IsOwnDamage(server.status()) || config.force_new_cluster) return server;
    damage = server.status();
  }
}

void server::EtcdServer::EnableAutoJoin(bool has_data,
                                        const std::vector<server::MemberInfo>& remotes) {
  peers_.AddRemotes(remotes);
  // The alert for a damaged copy ends when the operator deletes the copy.
  if (join::ReportDamagedCopy(config_, *deps_.env)) {
    maintenance_.Add([this](TimePoint now) {
      constexpr Duration kInterval = std::chrono::seconds(2);
      return join::ReportDamagedCopy(config_, *deps_.env) ? now + kInterval : TimePoint::max();
    });
  }
  timers_.Add(
      std::make_unique<join::Service>(join::Service::Deps{.clock = deps_.clock,
                                                          .membership = &state_->membership(),
                                                          .raft = &raft_,
                                                          .peers = deps_.peers,
                                                          .server = this,
                                                          .has_data = has_data}));
}

}  // namespace kvorum::join
