#include "features/maintenance/attach.h"

#include <functional>
#include <memory>
#include <utility>

#include "features/maintenance/auto_maintenance.h"
#include "proto/kvorum.pb.h"
#include "server/calls/proposer.h"
#include "server/state/replicated_state.h"

namespace kvorum::maintenance {
namespace {

class MaintenanceExtension final : public server::Extension {
  void Describe(kvorumpb::DescribeResponse* response) const override {
    response->set_auto_maintenance(true);
  }
};

}  // namespace

void Attach(const server::ExtensionHost& host) {
  server::Server& member = host.server;
  if (!member.config().reclaims_space) return;
  host.extensions.Add(std::make_unique<MaintenanceExtension>());
  host.timers.Add(std::make_unique<AutoMaintenance>(AutoMaintenance::Deps{
      .config = &member.config(),
      .store = &host.state.store(),
      .membership = &host.state.membership(),
      .alarms = &host.state.alarms(),
      .compactor = host.compactor,
      .peers = &host.peer_view,
      .ready = host.ready,
      .leads = [&raft = host.raft] { return raft.is_leader(); },
      .lacks_space = host.lacks_space,
      .applied = [&apply = host.apply] { return apply.applied(); },
      .defragment =
          [&member](server::OnDone done) {
            member.Defragment(server::NewInternalWait(std::move(done)));
          },
      .propose = std::bind_front(&server::Proposer::ProposeInternal, &host.proposer)}));
}

}  // namespace kvorum::maintenance
