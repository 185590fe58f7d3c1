#include "cmd/kvorum/preflight.h"

#include <absl/strings/str_join.h>

#include <utility>

#include "base/go/human_bytes.h"
#include "base/strings.h"
#include "cmd/kvorum/auto_tls.h"
#include "net/tls/session/context.h"
#include "server/bootstrap/serving_quorum.h"
#include "server/bootstrap/start_plan.h"
#include "server/peer/requests/peer_client.h"
#include "server/peer/transport/transport.h"
#include "server/takeover/etcd_directory.h"
#include "server/takeover/etcd_files.h"
#include "server/takeover/takeover_plan.h"
#include "wal/inspect.h"

namespace kvorum {
namespace {

// A running etcd can overwrite a page of the bbolt file while it is being read.
constexpr int kAttemptsWhileRunning = 5;
// The copy of etcd's last WAL segment, kvorum's first segment, and the preallocated next one.
constexpr uint64_t kTakeoverWalBytes = 3 * wal::kSegmentBytes;

bool NeedsFullStop(const server::TakeoverPlan& plan) {
  return plan.release < Release{.major = 3, .minor = 5};
}

// Returns nullopt if a start would not convert anything.
StatusOr<std::optional<server::TakeoverPlan>> PlanIfNeeded(const server::Config& config, Env& env,
                                                           const server::DataPaths& paths,
                                                           bool running) {
  const server::TakeoverOptions options{.max_learners = config.max_learners, .running = running};
  if (running) {  // The directory cannot be inspected while it changes.
    ASSIGN_OR_RETURN(const bool has_database, env.CheckExists(paths.etcd_database()));
    ASSIGN_OR_RETURN(const bool own, server::HasOwnEtcdDatabase(env, paths));
    if (!has_database || own) return std::nullopt;
    ASSIGN_OR_RETURN(const auto head,
                     mvcc::boltfile::ReadDatabaseSummary(env, paths.etcd_database()));
    RETURN_IF_ERROR(server::CheckConvertible(env, paths, head));
    return server::PlanTakeover(env, paths, options);
  }
  const server::DirectoryFacts facts = server::InspectDirectory(env, paths, options);
  const server::StartPlan plan = server::PlanStart(facts, config);
  auto takeover = facts.database ? facts.database->takeover : std::nullopt;
  // The report lists the obstacles of a takeover one by one.
  if (!takeover || !plan.etcd_only) RETURN_IF_ERROR(plan.refusal);
  return takeover;
}

std::string_view RouteOf(const server::TakeoverPlan& plan) {
  if (plan.peers.empty()) return "in place; the only member is unavailable during the restart";
  if (NeedsFullStop(plan)) return "in place, with all members stopped";
  return "in place or by replacement, one member at a time (kvorum-migrate)";
}

// Returns the size of the files in `dir` that the backup of etcd's files must copy, because a hard
// link cannot cross file systems.
uint64_t BytesToCopy(Env& env, const server::DataPaths& paths, const std::string& dir) {
  const StatusOr<FileInfo> member = env.Stat(paths.member);
  const StatusOr<FileInfo> source = env.Stat(dir);
  const StatusOr<std::vector<std::string>> names = env.List(dir);
  if (!member.ok() || !source.ok() || !names.ok() || source->device == member->device) return 0;
  uint64_t bytes = 0;
  for (const std::string& name : *names) {
    if (!name.ends_with(".wal") && !name.ends_with(".snap") && name != "db") continue;
    // A running etcd may have purged the file.
    const StatusOr<FileInfo> file = env.Stat(JoinPath(dir, name));
    if (file.ok()) bytes += file->size;
  }
  return bytes;
}

void CheckDiskSpace(Env& env, const server::DataPaths& paths, const server::TakeoverPlan& plan,
                    bool keep_snap_db, PreflightReport* report) {
  const StatusOr<uint64_t> database = server::EtcdDatabaseBytes(env, paths);
  const StatusOr<uint64_t> free_bytes = env.FreeBytes(paths.member);
  if (!database.ok() || !free_bytes.ok()) {
    report->facts.emplace_back("Disk space: unknown");
    return;
  }
  // At cluster version 3.5 and 3.6, the member also keeps a current bbolt file for a rollback, and
  // writes each new one before it removes the last.
  const bool keeps_bolt_file = keep_snap_db || (!NeedsFullStop(plan) && plan.release.minor < 7);
  const uint64_t needed = *database * (keeps_bolt_file ? 3 : 1) + kTakeoverWalBytes +
                          BytesToCopy(env, paths, paths.wal) + BytesToCopy(env, paths, paths.snap);
  const std::string space =
      StrCat("up to ", HumanBytes(needed), " needed, ", HumanBytes(*free_bytes), " free");
  report->facts.push_back("Disk space: " + space);
  if (*free_bytes >= needed) return;
  report->obstacles.push_back(StrCat("not enough disk space in ", paths.member, ": ", space,
                                     ". Enlarge the volume, or compact and defragment etcd"));
}

// Returns null if the TLS settings are invalid, which is reported with the configuration.
std::unique_ptr<server::peer::PeerClient> NewPeerClient(
    server::Config config, const std::shared_ptr<http::ProxySelector>& proxies) {
  if (!PreparePeerTls(&config, tls::IfMissing::kSkip).ok()) return nullptr;
  const auto context = tls::Context::New(config.peer_tls);
  if (!context.ok()) return nullptr;
  return std::make_unique<server::peer::PeerClient>(server::peer::PeerClient::Options{
      .dial_timeout = config.request_timeout(),  // The timeout of each request also applies.
      .dial = {.local_address = config.member_local_address,
               .sources = server::peer::Transport::SourcesOf(config, *context),
               .tls = *context,
               .proxies = proxies}});
}

void QueryPeers(const server::Config& config, const std::shared_ptr<http::ProxySelector>& proxies,
                server::TakeoverPlan* plan) {
  const auto client = NewPeerClient(config, proxies);
  if (client == nullptr) return;
  server::CheckRunningPeers(
      [&client](const std::vector<std::string>& urls, Duration timeout) -> StatusOr<std::string> {
        ASSIGN_OR_RETURN(server::peer::Versions versions, client->GetVersions(urls, timeout));
        return std::move(versions.server);
      },
      plan);
}

// Names the members that a start with --force-new-cluster removes, unless it is refused.
std::string DescribeForcedRemovals(Env& env, const server::DataPaths& paths) {
  const auto recorded = server::ReadRecordedMembers(env, paths);
  if (!recorded.ok()) return "all other members";
  std::vector<std::string> others;
  for (const auto& [id, member] : recorded->table.members) {
    if (id == recorded->identity.node) continue;
    others.push_back(StrCat(HexId(id), " (", absl::StrJoin(member.peer_urls, ","), ")"));
  }
  if (others.empty()) return "any member that is added from now on";
  return StrCat("all other members: ", absl::StrJoin(others, ", "));
}

}  // namespace

Status CheckForceNewCluster(const server::Config& config, Env& env,
                            const std::shared_ptr<http::ProxySelector>& proxies) {
  if (!config.force_new_cluster) return absl::OkStatus();
  // The start itself handles a missing or damaged directory.
  const auto recorded = server::ReadRecordedMembers(env, server::DataPaths::Of(config));
  const auto client = recorded.ok() ? NewPeerClient(config, proxies) : nullptr;
  if (client == nullptr) return absl::OkStatus();
  using Urls = server::Peers::Urls;
  const auto members = [&client](const Urls& urls, Duration timeout) {
    return client->GetMembers(urls, timeout, server::Peers::Silence::kExpected);
  };
  const auto read = [&client](const Urls& urls, Duration timeout) {
    return client->LinearizableRead(urls, timeout);
  };
  return server::CheckNoServingQuorum(
      config, *recorded, {.members = members, .linearizable_read = read}, SystemClock());
}

PreflightReport CheckForTakeover(const server::Config& config, Env& env,
                                 const std::shared_ptr<http::ProxySelector>& proxies) {
  const server::DataPaths paths = server::DataPaths::Of(config);
  PreflightReport report{.facts = {"Data directory: " + paths.data}, .obstacles = {}};
  if (!wal::Exists(env, paths.wal)) {
    report.obstacles.push_back(StrCat("there is no WAL in ", paths.wal,
                                      ". Set --data-dir and --wal-dir as they are set for etcd"));
    return report;
  }
  if (config.force_new_cluster) {
    report.facts.push_back(
        "WARNING: --force-new-cluster is set. Unless the other voters serve, a start removes " +
        DescribeForcedRemovals(env, paths));
  }
  if (const Status forced = CheckForceNewCluster(config, env, proxies); !forced.ok()) {
    report.obstacles.emplace_back(ToStd(forced.message()));
  }
  const bool running = wal::IsLocked(env, paths.wal);
  StatusOr<std::optional<server::TakeoverPlan>> planned = PlanIfNeeded(config, env, paths, running);
  for (int i = 1; running && !planned.ok() && i < kAttemptsWhileRunning; ++i) {
    planned = PlanIfNeeded(config, env, paths, running);
  }
  if (!planned.ok()) {
    report.obstacles.emplace_back(ToStd(planned.status().message()));
    return report;
  }
  if (!planned->has_value()) {
    report.facts.emplace_back("Route: none is needed; kvorum starts on this directory as it is");
    return report;
  }
  server::TakeoverPlan& plan = **planned;
  report.facts.push_back("Cluster version: " + plan.release.minor_text());
  report.facts.push_back(StrCat("Members: ", plan.peers.size() + 1));
  report.facts.push_back(StrCat("Route: ", RouteOf(plan)));
  CheckDiskSpace(env, paths, plan, config.keep_snap_db, &report);
  // The peers of a running etcd 3.4 are expected to run too.
  if (!running || !NeedsFullStop(plan)) QueryPeers(config, proxies, &plan);
  if (running) {
    report.facts.emplace_back(
        "Not checked: the last WAL entries and the integrity of the files, because etcd is "
        "running");
  }
  report.obstacles.insert(report.obstacles.end(), plan.obstacles.begin(), plan.obstacles.end());
  return report;
}

}  // namespace kvorum
