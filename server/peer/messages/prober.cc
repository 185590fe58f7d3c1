#include "server/peer/messages/prober.h"

#include <absl/time/time.h>

#include <utility>

#include <nlohmann/json.hpp>

#include "base/log/log.h"
#include "base/strings.h"

namespace kvorum::server::peer {
namespace {

constexpr size_t kMaxResponseBytes = 4 << 10;
// etcd probes each of its two connection pools, and names the pool in its log lines.
constexpr char kRoundTripperName[] = "ROUND_TRIPPER_RAFT_MESSAGE";
constexpr int kSmoothing = 8;  // Each probe has a weight of 1/8 in the moving average.

// Returns the peer's wall-clock time from its response.
StatusOr<absl::Time> ParseResponse(const http::Reply& reply) {
  if (reply.status != 200) {
    return absl::UnavailableError(StrCat("unexpected http status ", reply.status));
  }
  const auto json = nlohmann::json::parse(reply.body, nullptr, /*allow_exceptions=*/false);
  if (!json.is_object() || !json.contains("OK") || json["OK"] != true || !json.contains("Now") ||
      !json["Now"].is_string()) {
    return absl::UnavailableError("the peer did not report itself as healthy");
  }
  absl::Time now;
  std::string error;
  if (!absl::ParseTime(absl::RFC3339_full, json["Now"].get<std::string>(), &now, &error)) {
    return absl::UnavailableError(error);
  }
  return now;
}

}  // namespace

Prober::Prober(const PeerContext* context, MemberId peer, std::shared_ptr<UrlPicker> picker,
               std::shared_ptr<PeerStatus> status)
    : context_(context),
      peer_(peer),
      picker_(std::move(picker)),
      status_(std::move(status)),
      probe_timer_(context->dial_loop.get()),
      report_timer_(context->dial_loop.get()) {}

void Prober::Start() {
  if (stopped_) return;
  Schedule();
  report_timer_.After(kProbeFailureReportInterval, [self = shared_from_this()] { self->Report(); });
}

void Prober::Stop() {
  stopped_ = true;
  probe_timer_.Cancel();
  report_timer_.Cancel();
  if (const auto request = request_.lock()) request->Close();
}

void Prober::Schedule() {
  probe_timer_.After(context_->timing.probe_interval,
                     [self = shared_from_this()] { self->Probe(); });
}

void Prober::Probe() {
  url_ = picker_->Pick();
  http::Client::Call call;
  call.request = std::make_shared<const std::string>(
      http::RequestHead("GET", "/raft/probing", http::HostHeader(url_), {}, http::BodyFraming()));
  call.response_timeout = context_->timing.io_timeout;
  call.max_body_bytes = kMaxResponseBytes;
  request_ = context_->client->Send(
      url_, std::move(call),
      [self = shared_from_this(), begin = SystemClock().Now()](const StatusOr<http::Reply>& reply) {
        self->OnReply(begin, reply);
      });
}

void Prober::OnReply(TimePoint begin, const StatusOr<http::Reply>& reply) {
  if (stopped_) return;
  const StatusOr<absl::Time> there =
      reply.ok() ? ParseResponse(*reply) : StatusOr<absl::Time>(reply.status());
  if (there.ok()) {
    const Duration round_trip = SystemClock().Now() - begin;
    status_->AddRoundTrip(round_trip);
    if (leads_.exchange(false) && context_->on_leader_probed) {
      context_->on_leader_probed(url_.text, status_->link().best_round_trip);
    }
    smooth_round_trip_ += (round_trip - smooth_round_trip_) / kSmoothing;
    // Uses absl's types, which can represent any date that the peer sends.
    const absl::Time here =
        absl::UnixEpoch() + absl::FromChrono(SystemClock().WallNow().time_since_epoch());
    clock_difference_ =
        absl::ToChronoNanoseconds(here - *there - absl::FromChrono(smooth_round_trip_) / 2);
    error_.clear();
  } else {
    // A proxy may reject only the probes, so an error response does not count against the URL.
    if (!reply.ok()) picker_->Unreachable(url_);
    error_ = ToStd(there.status().message());
    if (error_.empty()) error_ = "probe failed";
  }
  Schedule();
}

void Prober::Report() {
  if (!error_.empty()) {
    LOG_WARN("prober detected unhealthy status", {"round-tripper-name", kRoundTripperName},
             {"remote-peer-id", HexId(peer_)}, {"rtt", smooth_round_trip_}, {"error", error_});
  }
  if (clock_difference_ > kClockDriftToReport) {
    LOG_WARN("prober found high clock drift", {"round-tripper-name", kRoundTripperName},
             {"remote-peer-id", HexId(peer_)}, {"clock-drift", clock_difference_},
             {"rtt", smooth_round_trip_});
  }
  status_->metrics().RoundTrip(smooth_round_trip_);
  report_timer_.After(error_.empty() ? kProbeReportInterval : kProbeFailureReportInterval,
                      [self = shared_from_this()] { self->Report(); });
}

std::string ProbeResponse(WallTime now) {
  const absl::Time time = absl::UnixEpoch() + absl::FromChrono(now.time_since_epoch());
  return StrCat(R"({"OK":true,"Now":")",
                absl::FormatTime(absl::RFC3339_full, time, absl::UTCTimeZone()), "\"}\n");
}

}  // namespace kvorum::server::peer
