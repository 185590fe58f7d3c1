#include "cmd/kvorumctl/bug_report/collect.h"

#include <google/protobuf/text_format.h>

#include "base/strings.h"
#include "cmd/kvorumctl/bug_report/redactor.h"
#include "cmd/kvorumctl/console/http_relay.h"
#include "cmd/kvorumctl/status/report.h"
#include "cmd/kvorumctl/status/survey.h"
#include "features/health/json_report.h"

namespace kvorum::ctl {
namespace {

// Maps the name of each file of metrics to the endpoint that serves them.
using MetricsSources = std::map<std::string, std::string>;

// Fetches all sources concurrently, within one dial timeout and one command timeout.
Status AddMetrics(const Client& client, const MetricsSources& sources, Redactor& redactor,
                  BugReport* report) {
  if (sources.empty()) return absl::OkStatus();
  ASSIGN_OR_RETURN(const auto loop, http::IoLoop::New());
  ASSIGN_OR_RETURN(const auto tls, console::NewClientTlsContext(client.options()));
  console::HttpRelay relay(loop, client.options(), tls);
  http::Timer timer(loop.get());
  const dial::Options& service = client.options().service;
  timer.After(service.dial_timeout + service.request_timeout, [&] { loop->Finish(); });
  size_t pending = sources.size();
  for (const auto& [name, endpoint] : sources) {
    const std::string url = client.UrlOf(endpoint);
    relay.Get(url, {.path = "/metrics"}, nullptr, [&, name, url](const http::Reply& reply) {
      if (reply.status == http::kOk) {
        report->files[name] = StrCat("# From ", url, "\n", redactor.RedactMetrics(reply.body));
      } else {
        report->missing.push_back(StrCat("The metrics of ", url, ": HTTP status ", reply.status,
                                         " ", reply.body.substr(0, 200)));
      }
      if (--pending == 0) loop->Finish();
    });
  }
  loop->Run();
  return absl::OkStatus();
}

// `description` is null if the member has not described itself.
void AddMember(const health::Member& member, const kvorumpb::DescribeResponse* description,
               MetricsSources* sources, BugReport* report) {
  const std::string dir = StrCat("members/", HexId(member.id));
  const auto lacks = [&](const char* part, const char* cause) {
    report->missing.push_back(StrCat("The ", part, " of member ", NameOf(member), ": ", cause));
  };
  if (member.state && !member.is_relayed) (*sources)[dir + "/metrics.txt"] = member.endpoint;
  for (const health::Failure& failure : member.failures) {
    if (failure.leaderless) sources->try_emplace(dir + "/metrics.txt", failure.endpoint);
  }
  if (!sources->contains(dir + "/metrics.txt")) lacks("metrics", "no client URL has responded");
  if (!member.state) return lacks("status and settings", "status.txt has the cause");
  if (description != nullptr) {
    google::protobuf::TextFormat::PrintToString(*description, &report->files[dir + "/member.txt"]);
  }
  if (description == nullptr || description->settings().empty()) {
    lacks("settings", "only kvorum 0.6 and later report them, and only to the root role");
  }
}

}  // namespace

StatusOr<BugReport> CollectBugReport(Client& client, int64_t now) {
  absl::Mutex mutex;
  Redactor redactor;
  std::map<MemberId, kvorumpb::DescribeResponse> descriptions;
  // The findings derive from the redacted responses, so they cannot quote a prefix either.
  auto view = SurveyCluster(client, nullptr, [&](kvorumpb::DescribeResponse* response) {
    absl::MutexLock lock(&mutex);
    redactor.Redact(response);
    descriptions[MemberId(response->header().member_id())] = *response;
  });
  if (absl::IsInvalidArgument(view.status())) return view.status();
  BugReport report;
  MetricsSources sources;
  if (view.ok()) {
    view->now = now;
    const health::Findings findings = Diagnose(*view);
    report.files = {{"status.txt", StatusText(*view, findings)},
                    {"status.json", StatusJson(*view, findings)}};
    for (const health::Member& member : view->members) {
      const auto found = descriptions.find(member.id);
      AddMember(member, found == descriptions.end() ? nullptr : &found->second, &sources, &report);
    }
  }
  if (!view.ok() || view->members.empty()) {
    report.missing.push_back(
        StrCat("The members' status and settings: ",
               view.ok() ? "a login with a password needs a quorum" : view.status().message()));
    for (const std::string& endpoint : client.options().service.endpoints) {
      sources[StrCat("endpoints/", sources.size() + 1, "/metrics.txt")] = endpoint;
    }
  }
  const Status fetched = AddMetrics(client, sources, redactor, &report);
  if (!fetched.ok()) report.missing.push_back(StrCat("The metrics: ", fetched.message()));
  if (report.files.empty()) return view.status();
  return report;
}

}  // namespace kvorum::ctl
