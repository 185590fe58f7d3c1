#include "console/origins.h"

#include <absl/strings/ascii.h>
#include <absl/strings/numbers.h>
#include <absl/strings/str_split.h>
#include <absl/strings/strip.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "base/strings.h"

namespace kvorum::console {
namespace {

constexpr size_t kMaxUrlBytes = 300;
constexpr int kMaxPort = 65535;

bool IsHostName(absl::string_view host) {
  const auto is_allowed = [](unsigned char c) { return absl::ascii_isalnum(c) || c == '-'; };
  for (const absl::string_view label : absl::StrSplit(host, '.')) {
    if (label.empty() || !std::all_of(label.begin(), label.end(), is_allowed)) return false;
  }
  return true;
}

std::optional<int> ParsePort(absl::string_view text) {
  int port = 0;
  if (!std::all_of(text.begin(), text.end(), absl::ascii_isdigit) ||
      !absl::SimpleAtoi(text, &port) || port == 0 || port > kMaxPort) {
    return std::nullopt;
  }
  return port;
}

std::optional<std::string> OriginOf(const std::string& url) {
  if (url.size() > kMaxUrlBytes) return std::nullopt;
  const std::string lower_case = absl::AsciiStrToLower(url);
  absl::string_view rest = lower_case;
  const bool is_secure = absl::ConsumePrefix(&rest, "https://");
  if (!is_secure && !absl::ConsumePrefix(&rest, "http://")) return std::nullopt;
  absl::ConsumeSuffix(&rest, "/");
  const size_t colon = rest.find(':');
  const absl::string_view host = rest.substr(0, colon);
  const int default_port = is_secure ? 443 : 80;
  const std::optional<int> port =
      colon == absl::string_view::npos ? default_port : ParsePort(rest.substr(colon + 1));
  if (!port || !IsHostName(host)) return std::nullopt;
  return StrCat(is_secure ? "https://" : "http://", host,
                *port == default_port ? "" : StrCat(":", *port));
}

}  // namespace

std::vector<std::string> OriginsOf(const std::vector<std::string>& urls) {
  std::vector<std::string> origins;
  for (const std::string& url : urls) {
    std::optional<std::string> origin = OriginOf(url);
    if (!origin || std::ranges::count(origins, *origin) > 0) continue;
    origins.push_back(*std::move(origin));
    if (origins.size() == kMaxOrigins) break;
  }
  return origins;
}

}  // namespace kvorum::console
