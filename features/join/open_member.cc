#include "features/join/open_member.h"

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include "base/metrics/metrics.h"
#include "base/utf8.h"
#include "features/join/service.h"
#include "proto/kvorum.pb.h"
#include "server/exit_on_corruption.h"

namespace kvorum::join {
namespace {

// Updates the metric that counts the copies of a replaced member, and returns their paths.
std::vector<std::string> ReportReplacedCopies(const server::Config& config, Env& env) {
  std::vector<std::string> copies = Directory(&env, server::DataPaths::Of(config)).ReplacedCopies();
  metrics::Default()
      .AddGauge("kvorum_auto_join_replaced_copies",
                "The number of directories with data from before a replacement of the member.")
      .Set(static_cast<int64_t>(copies.size()));
  return copies;
}

// Reports the flag, and the copies of old files until the operator deletes them.
class JoinExtension final : public server::Extension, public server::Job {
 public:
  JoinExtension(const server::Config* config, Env* env) : config_(*config), env_(*env) {}

  // Returns true if there is any copy.
  bool FindCopies() {
    std::vector<std::string> copies = ReportReplacedCopies(config_, env_);
    const bool has_damaged_copy = ReportDamagedCopy(config_, env_);
    absl::MutexLock lock(&mutex_);
    replaced_copies_ = std::move(copies);
    return has_damaged_copy || !replaced_copies_.empty();
  }

  using Extension::Step;
  TimePoint Step(TimePoint now) override {
    constexpr Duration kInterval = std::chrono::seconds(2);
    return FindCopies() ? now + kInterval : TimePoint::max();
  }

  void Describe(kvorumpb::DescribeResponse* response) const override {
    constexpr int kMaxDescribedCopies = 16;
    response->set_auto_join(true);
    absl::MutexLock lock(&mutex_);
    for (const std::string& path : replaced_copies_) {
      if (response->replaced_copies_size() == kMaxDescribedCopies) break;
      response->add_replaced_copies(Utf8OrEscaped(path));
    }
  }

 private:
  const server::Config& config_;
  Env& env_;
  mutable absl::Mutex mutex_;
  std::vector<std::string> replaced_copies_ ABSL_GUARDED_BY(mutex_);
};

void Attach(const server::ExtensionHost& host, const Options& options, JoinPort* port,
            const Outcome& outcome) {
  const server::Config& config = host.server.config();
  auto& extension = host.extensions.Add(std::make_unique<JoinExtension>(&config, host.deps.env));
  if (extension.FindCopies()) host.maintenance.Add(extension);
  auto& replaced = host.extensions.Add(
      std::make_unique<ReplacedMembers>(host.deps.env, server::DataPaths::Of(config)));
  host.extensions.Observe(&replaced);
  host.maintenance.Add(replaced);
  auto& status = host.extensions.Add(
      std::make_unique<ReplacementStatus>(options, host.deps.clock, MaxJoinerSilence(config)));
  host.peers.AddRemotes(outcome.peers);
  host.timers.Add(std::make_unique<Service>(
      Service::Deps{.clock = host.deps.clock,
                    .membership = &host.state.membership(),
                    .raft = &host.raft,
                    .peers = host.deps.peers,
                    .port = port,
                    .server = &host.server,
                    .has_data = outcome.has_data,
                    .options = options,
                    .replaced = &replaced,
                    .status = &status,
                    .on_replaced = [&peers = host.peers] { peers.OnRemovedFromCluster(); }}));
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
  Hooks reporting_hooks = hooks;
  reporting_hooks.on_wait = [&](const std::string& reason) {
    ReportReplacedCopies(config, *deps.env);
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
    if (server.ok()) Attach((*server)->host(), options, port, outcome);
    if (!server::IsOwnDamage(server.status()) || config.force_new_cluster) return server;
    damage = server.status();
  }
}

}  // namespace kvorum::join
