#include "features/leadership/http_port.h"

#include <utility>

#include <nlohmann/json.hpp>

#include "server/peer/routes.h"

namespace kvorum::leadership {
namespace {

constexpr char kPriorityPath[] = "/kvorum/priority";
constexpr size_t kMaxReportBytes = 4 << 10;

}  // namespace

std::string EncodeReport(const Report& report) {
  return nlohmann::json{{"id", report.id.value()},
                        {"priority", report.priority},
                        {"fault", report.fault},
                        {"applied", report.applied.value()},
                        {"connected_voters", report.connected_voters},
                        {"chosen_leader", report.chosen_leader.value()},
                        {"chosen_term", report.chosen_term.value()}}
      .dump();
}

StatusOr<Report> ParseReport(std::string_view json) {
  const auto parsed = nlohmann::json::parse(json, nullptr, /*allow_exceptions=*/false);
  const auto fault = parsed.find("fault");
  bool valid = fault != parsed.end() && fault->is_string();
  const auto number = [&](const char* key) -> uint64_t {
    const auto found = parsed.find(key);
    valid = valid && found != parsed.end() && found->is_number_unsigned();
    return valid ? found->get<uint64_t>() : 0;
  };
  const uint64_t priority = number("priority");
  Report report{.id = MemberId(number("id")),
                .priority = static_cast<uint32_t>(priority),
                .applied = Index(number("applied")),
                .connected_voters = number("connected_voters"),
                .chosen_leader = MemberId(number("chosen_leader")),
                .chosen_term = Term(number("chosen_term"))};
  if (!valid || report.priority != priority) {
    return absl::InvalidArgumentError("invalid report of a leader priority");
  }
  report.fault = fault->get<std::string>();
  return report;
}

// Used only on the transport's accept loop.
class HttpPort::Route {
 public:
  void Handle(const std::shared_ptr<http::Exchange>& exchange) const {
    if (exchange->request().path != kPriorityPath) {
      return exchange->Respond(http::TextReply(404, "404 page not found"));
    }
    if (!server::peer::AllowMethod(exchange, "POST")) return;
    // A 404 would make the peer assume the default priority.
    if (!report_) return exchange->Respond(http::TextReply(503, "this member is starting"));
    exchange->Respond(
        {.headers = {{"Content-Type", "application/json"}}, .body = EncodeReport(report_())});
  }

  void Serve(std::function<Report()> report) { report_ = std::move(report); }

 private:
  std::function<Report()> report_;
};

HttpPort::HttpPort(server::peer::Transport* transport)
    : transport_(*transport), route_(std::make_shared<Route>()) {
  transport->Mount(kPriorityPath, std::bind_front(&Route::Handle, route_));
}

void HttpPort::ServeReports(std::function<Report()> report) {
  transport_.accept_loop()->PostAndWait([&] { route_->Serve(std::move(report)); });
}

void HttpPort::RequestReport(const std::string& url, Duration timeout, ReportDone done) {
  transport_.PostJson(url, {.path = kPriorityPath, .max_reply_bytes = kMaxReportBytes}, timeout,
                      [done = std::move(done)](const StatusOr<std::string>& body) {
                        done(body.ok() ? ParseReport(*body) : body.status());
                      });
}

}  // namespace kvorum::leadership
