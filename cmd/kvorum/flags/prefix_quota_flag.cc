#include "cmd/kvorum/flags/prefix_quota_flag.h"

#include <absl/strings/ascii.h>
#include <absl/strings/str_split.h>

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>

#include "base/go/go_quote.h"
#include "base/strings.h"
#include "base/utf8.h"
#include "cmd/kvorum/flags/byte_size.h"

namespace kvorum::flags {
namespace {

// These bound the size of /metrics and of a UsageResponse.
constexpr size_t kMaxPrefixQuotas = 1024;
constexpr size_t kMaxQuotaPrefixBytes = 256;

StatusOr<prefix_quota::Quota> ParseQuotaEntry(std::string_view entry) {
  const auto invalid = [entry](std::string_view reason) {
    return absl::InvalidArgumentError(
        StrCat("invalid --prefix-quota entry ", GoQuote(entry), ": ", reason));
  };
  const size_t equals = entry.rfind('=');
  if (equals == std::string_view::npos || equals == 0) return invalid("expected PREFIX=BYTES");
  const std::string_view prefix =
      ToStd(absl::StripAsciiWhitespace(ToAbsl(entry.substr(0, equals))));
  // A prefix is a metric label, which must be UTF-8.
  if (prefix.size() > kMaxQuotaPrefixBytes || !IsUtf8(prefix)) {
    return invalid(StrCat("the prefix must be UTF-8 of at most ", kMaxQuotaPrefixBytes, " bytes"));
  }
  const StatusOr<int64_t> bytes = ParseByteSize(entry.substr(equals + 1));
  if (!bytes.ok()) {
    const bool is_list = entry.find(';') != std::string_view::npos;
    return invalid(is_list ? "separate the entries with commas" : ToStd(bytes.status().message()));
  }
  if (*bytes == 0) return invalid("the size must be positive");
  return prefix_quota::Quota{.prefix = std::string(prefix), .bytes = *bytes};
}

}  // namespace

StatusOr<prefix_quota::Quotas> ParsePrefixQuotas(std::string_view text) {
  prefix_quota::Quotas quotas;
  for (const absl::string_view entry :
       absl::StrSplit(ToAbsl(text), absl::ByAnyChar(",\n"), absl::SkipWhitespace())) {
    if (quotas.size() == kMaxPrefixQuotas) {
      return absl::InvalidArgumentError(
          StrCat("--prefix-quota has more than ", kMaxPrefixQuotas, " entries"));
    }
    ASSIGN_OR_RETURN(prefix_quota::Quota quota,
                     ParseQuotaEntry(ToStd(absl::StripAsciiWhitespace(entry))));
    quotas.push_back(std::move(quota));
  }
  std::ranges::sort(quotas, {}, &prefix_quota::Quota::prefix);
  const auto repeated = std::ranges::adjacent_find(quotas, {}, &prefix_quota::Quota::prefix);
  if (repeated != quotas.end()) {
    return absl::InvalidArgumentError(
        StrCat("--prefix-quota lists ", GoQuote(repeated->prefix), " more than once"));
  }
  return quotas;
}

}  // namespace kvorum::flags
