#include "server/flags/prefix_quota_flag.h"

#include <absl/strings/ascii.h>
#include <absl/strings/str_split.h>

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "base/go/go_quote.h"
#include "base/strings.h"
#include "base/utf8.h"

namespace kvorum::server::flags {
namespace {

// These bound the size of /metrics and of a UsageResponse.
constexpr size_t kMaxPrefixQuotas = 1024;
constexpr size_t kMaxQuotaPrefixBytes = 256;

constexpr std::pair<std::string_view, int64_t> kQuotaUnits[] = {
    {"", 1},          {"kB", 1'000},    {"MB", 1'000'000}, {"GB", 1'000'000'000},
    {"KiB", 1 << 10}, {"MiB", 1 << 20}, {"GiB", 1 << 30}};

std::optional<int64_t> ParseQuotaBytes(std::string_view text) {
  int64_t number = 0;
  const auto [rest, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error != std::errc() || number <= 0) return std::nullopt;
  for (const auto& [unit, bytes] : kQuotaUnits) {
    if (text.substr(rest - text.data()) == unit && number <= INT64_MAX / bytes) {
      return number * bytes;
    }
  }
  return std::nullopt;
}

StatusOr<PrefixQuota> ParseQuotaEntry(std::string_view entry) {
  const auto invalid = [entry](std::string_view reason) {
    return absl::InvalidArgumentError(
        StrCat("invalid --prefix-quota entry ", GoQuote(entry), ": ", reason));
  };
  const size_t equals = entry.rfind('=');
  if (equals == std::string_view::npos || equals == 0) return invalid("expected PREFIX=BYTES");
  const std::string_view prefix = entry.substr(0, equals);
  // A prefix is a metric label, which must be UTF-8.
  if (prefix.size() > kMaxQuotaPrefixBytes || !IsUtf8(prefix)) {
    return invalid(StrCat("the prefix must be UTF-8 of at most ", kMaxQuotaPrefixBytes, " bytes"));
  }
  // "/a/=1, /b/=2" would otherwise leave /b/ without a quota.
  if (absl::ascii_isspace(prefix.front()) || absl::ascii_isspace(prefix.back())) {
    return invalid("the prefix must not begin or end with whitespace");
  }
  const std::optional<int64_t> bytes = ParseQuotaBytes(entry.substr(equals + 1));
  if (!bytes) {
    return invalid(
        "the size must be a positive integer, optionally followed by kB, MB, GB, KiB, MiB or GiB");
  }
  return PrefixQuota{.prefix = std::string(prefix), .bytes = *bytes};
}

}  // namespace

StatusOr<std::vector<PrefixQuota>> ParsePrefixQuotas(std::string_view text) {
  std::vector<PrefixQuota> quotas;
  for (const absl::string_view entry : absl::StrSplit(ToAbsl(text), ',', absl::SkipEmpty())) {
    if (quotas.size() == kMaxPrefixQuotas) {
      return absl::InvalidArgumentError(
          StrCat("--prefix-quota has more than ", kMaxPrefixQuotas, " entries"));
    }
    ASSIGN_OR_RETURN(PrefixQuota quota, ParseQuotaEntry(ToStd(entry)));
    quotas.push_back(std::move(quota));
  }
  std::ranges::sort(quotas, {}, &PrefixQuota::prefix);
  const auto repeated = std::ranges::adjacent_find(quotas, {}, &PrefixQuota::prefix);
  if (repeated != quotas.end()) {
    return absl::InvalidArgumentError(
        StrCat("--prefix-quota lists ", GoQuote(repeated->prefix), " more than once"));
  }
  return quotas;
}

}  // namespace kvorum::server::flags
