#include "api/http/health.h"

#include <absl/strings/ascii.h>

#include <algorithm>
#include <utility>

#include "api/http/read_check.h"
#include "api/rpc/await_server.h"
#include "api/wire/errors.h"
#include "base/log/log.h"
#include "base/metrics/metrics.h"
#include "server/conditions.h"
#include "server/own_facts.h"

namespace kvorum::api {
namespace {

using server::Error;

metrics::Counter& successes = metrics::Default().AddCounter(
    "etcd_server_health_success", "The total number of successful health checks");
metrics::Counter& failures = metrics::Default().AddCounter(
    "etcd_server_health_failures", "The total number of failed health checks");

std::string HealthJson(bool healthy, const std::string& reason) {
  return std::string("{\"health\":\"") + (healthy ? "true" : "false") + "\",\"reason\":\"" +
         reason + "\"}";
}

http::Reply Healthy() {
  successes.Add();
  LOG_DEBUG("/health OK", {"status-code", 200});
  http::Reply reply;
  reply.headers = {{"Content-Type", "text/plain; charset=utf-8"}};
  reply.body = HealthJson(true, "");
  return reply;
}

http::Reply Unhealthy(const std::string& reason) {
  failures.Add();
  const std::string body = HealthJson(false, reason);
  LOG_WARN("/health error", {"output", body}, {"status-code", 503});
  return http::TextReply(503, body);
}

// Formats `alarm` in Go protobuf's one-line text format.
std::string TextOf(const etcdserverpb::AlarmMember& alarm) {
  return "memberID:" + std::to_string(alarm.memberid()) +
         " alarm:" + etcdserverpb::AlarmType_Name(alarm.alarm());
}

// Returns the reason for the first alarm that is not excluded, or "" if there is none.
std::string AlarmReason(const std::vector<etcdserverpb::AlarmMember>& alarms,
                        const std::vector<std::string>& excluded) {
  for (const etcdserverpb::AlarmMember& alarm : alarms) {
    const std::string& name = etcdserverpb::AlarmType_Name(alarm.alarm());
    if (std::find(excluded.begin(), excluded.end(), name) != excluded.end()) {
      LOG_DEBUG("/health excluded alarm", {"alarm", TextOf(alarm)});
      continue;
    }
    LOG_WARN("serving /health false due to an alarm", {"alarm", TextOf(alarm)});
    const bool known =
        alarm.alarm() == etcdserverpb::NOSPACE || alarm.alarm() == etcdserverpb::CORRUPT;
    return "ALARM " + (known ? name : "UNKNOWN");
  }
  return "";
}

// Returns the reason for the first condition that is not excluded, such as "DISK STALLED", or "".
std::string ConditionReason(const server::Conditions& conditions,
                            const std::vector<std::string>& excluded) {
  for (const server::ConditionType type : server::kUnreadyConditions) {
    std::string name = server::ConditionName(type);
    if (!conditions.HasAny(type) || std::ranges::count(excluded, name) > 0) continue;
    std::ranges::replace(name, '_', ' ');
    return absl::AsciiStrToUpper(name);
  }
  return "";
}

// Performs the read check, after the alarm and leader checks have passed.
Detached RespondAfterRead(server::Server* server, EventLoop* loop, ReadKind kind,
                          HttpRouter::Respond respond) {
  const TimePoint deadline = std::chrono::steady_clock::now() + server->config().request_timeout();
  const Error error = co_await CheckRead(*server, *loop, kind, deadline);
  if (error == Error::kOk) {
    LOG_DEBUG("serving /health true");
    respond(Healthy());
  } else {
    const std::string text(DescribeError(error).text);
    LOG_WARN("serving /health false; Range fails", {"error", text});
    respond(Unhealthy("RANGE ERROR:" + text));
  }
}

Detached Handle(server::Server* server, EventLoop* loop, std::string query,
                HttpRouter::Respond respond) {
  const std::vector<std::string> excluded = QueryValues(query, "exclude");
  std::string reason = AlarmReason(server->Alarms(), excluded);
  const std::vector<std::string> values = QueryValues(query, "serializable");
  const bool serializable = !values.empty() && values.front() == "true";
  const std::string stalled = server::ConditionName(server::ConditionType::kDiskStalled);
  if (reason.empty() && !serializable && std::ranges::count(excluded, stalled) == 0) {
    co_await RefreshDiskConditions(*server, *loop);
  }
  if (reason.empty() && !serializable) reason = ConditionReason(server->conditions(), excluded);
  if (!reason.empty()) {
    respond(Unhealthy(reason));
  } else if (!serializable && !server->has_leader()) {
    LOG_WARN("serving /health false; no leader");
    respond(Unhealthy("RAFT NO LEADER"));
  } else {
    RespondAfterRead(server, loop, serializable ? ReadKind::kSerializable : ReadKind::kLinearizable,
                     std::move(respond));
  }
}

}  // namespace

void AddHealth(HttpRouter* router, server::Server* server, EventLoop* loop) {
  router->Any("/health", [server, loop](const http::Request& request, HttpRouter::Respond respond) {
    if (request.method == "GET") {
      Handle(server, loop, request.query, std::move(respond));
      return;
    }
    LOG_WARN("/health error", {"status-code", 405});
    respond(MethodNotAllowed());
  });
}

}  // namespace kvorum::api
