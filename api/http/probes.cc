#include "api/http/probes.h"

#include <algorithm>
#include <span>
#include <utility>

#include "api/http/read_check.h"
#include "api/rpc/await_server.h"
#include "api/wire/errors.h"
#include "base/go/go_quote.h"
#include "base/log/log.h"
#include "base/metrics/metrics.h"
#include "server/conditions.h"

namespace kvorum::api {
namespace {

using server::Error;

enum class Check {
  kDirectoryLost,
  kDiskStalled,
  kSheddingClients,
  kDataCorruption,
  kSerializableRead,
  kLinearizableRead,
  kNonLearner
};

constexpr Check kLivez[] = {Check::kSerializableRead};
constexpr Check kReadyz[] = {Check::kDirectoryLost,    Check::kDiskStalled,
                             Check::kSheddingClients,  Check::kDataCorruption,
                             Check::kSerializableRead, Check::kLinearizableRead,
                             Check::kNonLearner};

bool IsEtcdCheck(Check check) {
  return check != Check::kDirectoryLost && check != Check::kDiskStalled &&
         check != Check::kSheddingClients;
}

std::string NameOf(Check check) {
  switch (check) {
    case Check::kDirectoryLost:
      return server::ConditionName(server::ConditionType::kDirectoryLost);
    case Check::kDiskStalled:
      return server::ConditionName(server::ConditionType::kDiskStalled);
    case Check::kSheddingClients:
      return "shedding_clients";
    case Check::kDataCorruption:
      return "data_corruption";
    case Check::kSerializableRead:
      return "serializable_read";
    case Check::kLinearizableRead:
      return "linearizable_read";
    case Check::kNonLearner:
      return "non_learner";
  }
  return "";
}

bool IsCorrupt(server::Server& server) {
  const std::vector<etcdserverpb::AlarmMember> alarms = server.Alarms();
  return std::any_of(alarms.begin(), alarms.end(),
                     [](const auto& alarm) { return alarm.alarm() == etcdserverpb::CORRUPT; });
}

// Returns "" unless the condition is active. The probes need no login, so the text names the
// affected parts but no path.
std::string AffectedParts(const server::Server& server, server::ConditionType type) {
  std::string parts;
  for (const server::Condition& condition : server.conditions().Active()) {
    if (condition.type == type) parts += (parts.empty() ? "affects " : ", ") + condition.subject;
  }
  return parts;
}

// Runs one check. Returns the reason for its failure, or "" if it passes.
Task<std::string> Run(Check check, bool liveness, server::Server& server, EventLoop& loop) {
  Error error = Error::kOk;
  switch (check) {
    case Check::kDirectoryLost:
      co_return AffectedParts(server, server::ConditionType::kDirectoryLost);
    case Check::kDiskStalled:
      co_await RefreshDiskConditions(server, loop);
      co_return AffectedParts(server, server::ConditionType::kDiskStalled);
    case Check::kSheddingClients:
      error = server.SheddingReason();
      break;
    case Check::kDataCorruption:
      co_return IsCorrupt(server) ? std::string("alarm activated: CORRUPT") : std::string();
    case Check::kNonLearner:
      co_return server.is_learner() ? std::string("not supported for learner") : std::string();
    case Check::kSerializableRead:
      error = co_await CheckRead(server, loop, ReadKind::kSerializable, TimePoint::max());
      // A restart would only begin the installation of the snapshot again.
      if (liveness && error == Error::kRebuilding) error = Error::kOk;
      break;
    case Check::kLinearizableRead:
      error = co_await CheckRead(server, loop, ReadKind::kLinearizable, TimePoint::max());
      break;
  }
  co_return std::string(DescribeError(error).text);
}

// A path and the checks that it runs.
struct Probe {
  std::string type;  // "livez"
  std::string path;
  std::vector<Check> checks;
};

void CountResult(const std::string& type, Check check, bool passed) {
  const metrics::Labels labels = {{"type", type}, {"name", NameOf(check)}};
  metrics::Default()
      .AddGauge("etcd_server_healthcheck", "The result of each kind of healthcheck.", labels)
      .Set(passed ? 1 : 0);
  metrics::Labels with_status = labels;
  with_status["status"] = passed ? "success" : "error";
  metrics::Default()
      .AddCounter("etcd_server_healthchecks_total", "The total number of each kind of healthcheck.",
                  with_status)
      .Add();
}

http::Reply Passed(const std::string& details, bool verbose) {
  http::Reply reply;
  reply.headers = {{"Content-Type", "text/plain; charset=utf-8"},
                   {"X-Content-Type-Options", "nosniff"}};
  reply.body = (verbose ? details : "") + "ok\n";
  return reply;
}

Detached RunAll(Probe probe, bool verbose, server::Server* server, EventLoop* loop,
                HttpRouter::Respond respond) {
  std::string details;
  bool passed = true;
  bool disk_failed = false;
  for (const Check check : probe.checks) {
    if (disk_failed && check == Check::kLinearizableRead) continue;
    const std::string problem = co_await Run(check, probe.type == "livez", *server, *loop);
    if (IsEtcdCheck(check)) {
      CountResult(probe.type, check, problem.empty());
    } else if (!problem.empty()) {
      disk_failed = true;
    } else if (probe.path == "/readyz") {
      continue;
    }
    passed = passed && problem.empty();
    details += problem.empty() ? "[+]" + NameOf(check) + " ok\n"
                               : "[-]" + NameOf(check) + " failed: " + problem + "\n";
  }
  if (passed) {
    LOG_DEBUG("Health check OK", {"path", probe.path}, {"reason", details}, {"status-code", 200});
    respond(Passed(details, verbose));
    co_return;
  }
  LOG_ERROR("Health check error", {"path", probe.path}, {"reason", details}, {"status-code", 503});
  respond(http::TextReply(503, details));
}

// Returns the quoted names in `excluded` that match no check.
std::string Unknown(const std::vector<std::string>& excluded, const std::vector<Check>& all) {
  std::string unknown;
  for (const std::string& name : excluded) {
    const auto has_name = [&](Check check) { return NameOf(check) == name; };
    if (name.empty() || std::any_of(all.begin(), all.end(), has_name)) continue;
    unknown += (unknown.empty() ? "" : ",") + GoQuote(name);
  }
  return unknown;
}

// Removes the checks that the query excludes.
void Exclude(const std::string& query, std::vector<Check>* checks) {
  const std::vector<std::string> excluded = QueryValues(query, "exclude");
  if (const std::string unknown = Unknown(excluded, *checks); !unknown.empty()) {
    LOG_WARN("some health checks cannot be excluded", {"missing-health-checks", unknown});
  }
  std::erase_if(*checks, [&](Check check) {
    return std::find(excluded.begin(), excluded.end(), NameOf(check)) != excluded.end();
  });
}

// Registers `probe`. `may_exclude` is set for the root paths, which honor the "exclude" query.
void Add(HttpRouter* router, const Probe& probe, bool may_exclude, server::Server* server,
         EventLoop* loop) {
  router->Any(probe.path, [=](const http::Request& request, HttpRouter::Respond respond) {
    if (request.method != "GET") {
      LOG_WARN("Health request error", {"path", probe.path}, {"status-code", 405});
      respond(MethodNotAllowed());
      return;
    }
    Probe wanted = probe;
    if (may_exclude) Exclude(request.query, &wanted.checks);
    const bool verbose = !QueryValues(request.query, "verbose").empty();
    RunAll(std::move(wanted), verbose, server, loop, std::move(respond));
  });
}

void AddType(HttpRouter* router, const std::string& type, std::span<const Check> all,
             server::Server* server, EventLoop* loop) {
  const std::string path = "/" + type;
  Add(router, {.type = type, .path = path, .checks = {all.begin(), all.end()}},
      /*may_exclude=*/true, server, loop);
  for (const Check check : all) {
    Add(router, {.type = type, .path = path + "/" + NameOf(check), .checks = {check}},
        /*may_exclude=*/false, server, loop);
  }
}

}  // namespace

void AddProbes(HttpRouter* router, server::Server* server, EventLoop* loop) {
  AddType(router, "livez", kLivez, server, loop);
  AddType(router, "readyz", kReadyz, server, loop);
}

}  // namespace kvorum::api
