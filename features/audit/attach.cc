#include "features/audit/attach.h"

#include <atomic>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "api/rpc/registry.h"
#include "base/files/durable_dirs.h"
#include "features/audit/audit_check.h"
#include "features/audit/audit_service.h"
#include "features/audit/destination.h"
#include "features/audit/rpc_auditor.h"
#include "proto/kvorum.pb.h"
#include "server/health/watched_disk.h"
#include "server/stages/raft_loop.h"
#include "server/state/replicated_state.h"

namespace kvorum::audit {
namespace {

// Runs the log's writer, and checks that the log can be written.
class AuditExtension final : public server::Extension {
 public:
  AuditExtension(const server::ExtensionHost& host, std::unique_ptr<AuditLog> log)
      : host_(host),
        log_(std::move(log)),
        check_(host.conditions, host.server.member_id(), log_->options().path) {}

  void Start() override {
    if (!AuditStreamOf(log_->options().path)) WatchDisk();
    host_.timers.Add([this](TimePoint now) { return Check(now); });
    thread_.emplace(log_->writer(), "audit");
  }
  bool Step() override { return log_->writer().Step(server::Wait::kNo); }
  void Stop() override {
    thread_.reset();
    if (disk_) disk_->Stop();
    log_->Close(host_.raft.committed());
  }
  void CollectMetrics(metrics::Samples* samples) const override {
    log_->writer().CollectMetrics(samples);
    samples->AddGauge("kvorum_audit_strict", "1 if the member runs with --audit-log-strict.",
                      log_->options().strict ? 1 : 0);
  }
  void Describe(kvorumpb::DescribeResponse* response) const override {
    response->set_audit_strict(log_->options().strict);
  }
  void ProbeDisks(Duration max_age, std::vector<server::Condition>* suspected) override {
    constexpr auto kType = server::ConditionType::kAuditFailing;
    if (!disk_ || host_.conditions.HasAny(kType) || !disk_->RequestProbe(max_age)) return;
    suspected->push_back({.type = kType,
                          .members = {host_.server.member_id()},
                          .detail = "A test write beside the audit log has not completed."});
  }

 private:
  // The probe's errors are ignored, because the file may be writable in a directory that is not.
  void WatchDisk() {
    Env& env = *host_.deps.env;
    const std::string directory = ParentDir(log_->options().path);
    disk_.emplace(host_.server.config(), env, *host_.deps.clock, directory,
                  log_->writer().activity(), server::DiskProbe::Writer::kOnThisDisk);
    disk_->Repeat([this, &env, directory] {
      // The file may be a mount of its own. It is missing during a rotation.
      StatusOr<uint64_t> free_bytes = env.FreeBytes(log_->options().path);
      if (!free_bytes.ok()) free_bytes = env.FreeBytes(directory);
      free_bytes_ = free_bytes.value_or(Env::kUnlimitedBytes);
      out_of_inodes_ = env.FreeInodes(directory).value_or(std::nullopt) == uint64_t{0};
    });
    disk_->Start();
  }
  TimePoint Check(TimePoint now) {
    const Writer::Errors errors = log_->writer().errors();
    check_.Sample({.stalled = disk_ && disk_->SampleStall(),
                   .free_bytes = free_bytes_.load(),
                   .out_of_inodes = out_of_inodes_.load(),
                   .error = errors.last,
                   .failures = errors.count});
    return now + server::WatchedDisk::kSampleInterval;
  }

  const server::ExtensionHost host_;
  const std::unique_ptr<AuditLog> log_;
  AuditCheck check_;
  std::atomic<uint64_t> free_bytes_ = Env::kUnlimitedBytes;
  std::atomic<bool> out_of_inodes_ = false;
  std::optional<server::WatchedDisk> disk_;  // Empty for a stream.
  std::optional<server::StageThread> thread_;
};

}  // namespace

StatusOr<AuditLog*> Attach(const server::ExtensionHost& host, const Options& options) {
  if (options.path.empty()) return nullptr;
  server::Server& member = host.server;
  const auto removed = [&state = host.state] { return state.membership().Removed().size(); };
  ASSIGN_OR_RETURN(std::unique_ptr<AuditLog> opened,
                   AuditLog::Open(member.config(), options,
                                  {.env = host.deps.env,
                                   .clock = host.deps.clock,
                                   .member = member.member_id(),
                                   .cluster = member.cluster_id(),
                                   .committed = host.recovered_commit,
                                   .revision = [&member] { return member.revision(); },
                                   .removed_members = removed}));
  AuditLog* const log = opened.get();
  host.extensions.Add(std::make_unique<AuditExtension>(host, std::move(opened)));
  host.extensions.Observe(log);
  host.extensions.SetGate(log);
  return log;
}

void Register(api::Registry& registry, AuditLog* log) {
  registry.Add(std::make_unique<AuditService>(registry.context, log));
  if (log != nullptr)
    registry.Add(std::make_unique<RpcAuditor>(*log, registry.context.server->auth()));
}

}  // namespace kvorum::audit
