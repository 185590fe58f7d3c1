#include "api/http/profiles.h"

#include <absl/strings/numbers.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "api/http/cpu_profile.h"
#include "api/http/pprof_file.h"
#include "base/check.h"
#include "base/log/log.h"
#include "base/strings.h"

namespace kvorum::api {
namespace {

constexpr char kFolder[] = "/debug/pprof/";
constexpr char kCpuProfile[] = "/debug/pprof/profile";
constexpr int64_t kDefaultSeconds = 30;
constexpr int64_t kMaxSeconds = 24 * 60 * 60;
// A profile ends early when it reaches this size.
constexpr uint64_t kMaxBytes = 64 << 20;
constexpr Duration kCheckInterval = std::chrono::seconds(1);

http::Reply ProfileError(int status, std::string_view text) {
  http::Reply reply = http::TextReply(status, text);
  reply.headers.emplace_back("X-Go-Pprof", "1");
  return reply;
}

http::Reply NotEnabled(std::string_view why) {
  return ProfileError(500, StrCat("Could not enable CPU profiling: ", why));
}

http::Reply ProfileReply(StatusOr<std::string> profile) {
  if (!profile.ok()) return NotEnabled(std::string(profile.status().message()));
  return {.headers = {{"Content-Type", "application/octet-stream"},
                      {"Content-Disposition", "attachment; filename=\"profile\""},
                      {"X-Content-Type-Options", "nosniff"}},
          .body = *std::move(profile)};
}

}  // namespace

Duration ProfileTime(const http::Request& request) {
  const std::vector<std::string> values = QueryValues(request.query, "seconds");
  int64_t seconds = 0;
  const bool given = !values.empty() && absl::SimpleAtoi(values.front(), &seconds) && seconds > 0;
  return std::chrono::seconds(given ? std::min(seconds, kMaxSeconds) : kDefaultSeconds);
}

StatusOr<std::unique_ptr<Profiles>> Profiles::New() {
  std::unique_ptr<Profiles> profiles(new Profiles());
  RETURN_IF_ERROR(profiles->thread_.EnsureThread());
  if (CpuProfile::Available()) {
    LOG_INFO("pprof is enabled", {"path", "/debug/pprof"});
  } else {
    LOG_WARN("flag has no effect in a build with a sanitizer", {"flag", "enable-pprof"});
  }
  return profiles;
}

void Profiles::Mount(HttpRouter* router) {
  if (!CpuProfile::Available()) return;
  router->Mount(kFolder, [this](std::shared_ptr<http::Exchange> exchange) {
    if (exchange->request().path == kCpuProfile) {
      Make(std::move(exchange));
      return;
    }
    exchange->Respond(ProfileError(
        404, StrCat("Unknown profile: kvorum has no Go runtime and serves only ", kCpuProfile)));
  });
}

void Profiles::EndEarly() {
  absl::MutexLock lock(&mutex_);
  if (const std::shared_ptr<End> end = current_.lock()) end->Call();
}

std::shared_ptr<Profiles::End> Profiles::Claim() {
  absl::MutexLock lock(&mutex_);
  if (!current_.expired()) return nullptr;
  auto end = std::make_shared<End>();
  current_ = end;
  return end;
}

void Profiles::Make(std::shared_ptr<http::Exchange> exchange) {
  std::shared_ptr<End> end = Claim();
  if (end == nullptr) {
    exchange->Respond(NotEnabled("cpu profiling already in use"));
    return;
  }
  exchange->OnGone([gone = std::weak_ptr(end)] {
    if (const std::shared_ptr<End> end = gone.lock()) end->Call();
  });
  const bool queued = thread_.Run([end = std::move(end), exchange = std::move(exchange)]() mutable {
    StatusOr<std::string> profile = Record(ProfileTime(exchange->request()), *end);
    end = nullptr;  // Lets the client start a new profile as soon as it has the response.
    exchange->Respond(ProfileReply(std::move(profile)));
  });
  CHECK(queued);
}

StatusOr<std::string> Profiles::Record(Duration time, const End& end) {
  ASSIGN_OR_RETURN(const std::unique_ptr<CpuProfile> profile, CpuProfile::Begin());
  const TimePoint begin = SystemClock().Now();
  const WallTime begin_wall = SystemClock().WallNow();
  const TimePoint last = begin + time;
  for (Duration left = time; left > Duration::zero() && profile->size_bytes() < kMaxBytes;
       left = last - SystemClock().Now()) {
    if (end.CalledWithin(std::min(left, kCheckInterval))) break;
  }
  ASSIGN_OR_RETURN(const std::string recorded, profile->End());
  return ToPprofFile(recorded, begin_wall, SystemClock().Now() - begin);
}

}  // namespace kvorum::api
