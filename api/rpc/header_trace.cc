#include "api/rpc/header_trace.h"

#include <absl/strings/str_cat.h>
#include <absl/time/time.h>

#include <algorithm>
#include <cstdio>

#include "api/rpc/authenticator.h"
#include "base/go/go_quote.h"

namespace kvorum::api {
namespace {

// Proxies and external gateways forward credentials under names such as `proxy-authorization`.
bool IsCredential(std::string_view name) {
  return name.ends_with("cookie") || std::ranges::any_of(kTokenKeys, [name](std::string_view key) {
           return name.ends_with(key);
         });
}

void AppendLine(const std::string& time, std::string_view name, std::string_view value,
                std::string* lines) {
  absl::StrAppend(lines, time, " http2: decoded hpack field header field ", GoQuote(name), " = ",
                  GoQuote(value), "\n");
}

}  // namespace

bool WantsHeaderTrace(const char* godebug) {
  return godebug != nullptr &&
         std::string_view(godebug).find("http2debug=2") != std::string_view::npos;
}

std::string HeaderTrace(WallTime now, const CallContext& context) {
  const std::string time =
      absl::FormatTime("%Y/%m/%d %H:%M:%S", absl::FromUnixNanos(now.time_since_epoch().count()),
                       absl::LocalTimeZone());
  std::string lines;
  context.ForEach([&](std::string_view name, std::string_view value) {
    AppendLine(time, name, IsCredential(name) ? "(hidden)" : value, &lines);
  });
  return lines;
}

void TraceHeaders(const CallContext& context) {
  const std::string lines = HeaderTrace(SystemClock().WallNow(), context);
  std::fwrite(lines.data(), 1, lines.size(), stderr);
}

}  // namespace kvorum::api
