#include "api/services/downgrade_target.h"

#include <absl/strings/ascii.h>
#include <absl/strings/numbers.h>
#include <absl/strings/str_split.h>

#include <algorithm>
#include <iterator>
#include <vector>

#include "base/strings.h"

namespace kvorum::api {
namespace {

// Truncates `*text` at the first `mark`, and returns the part after the mark.
std::string_view CutOff(std::string_view* text, char mark) {
  const size_t at = text->find(mark);
  if (at == std::string_view::npos) return {};
  const std::string_view rest = text->substr(at + 1);
  *text = text->substr(0, at);
  return rest;
}

bool IsIdentifier(std::string_view text) {
  return std::all_of(text.begin(), text.end(), [](unsigned char c) {
    return absl::ascii_isalnum(c) || c == '-' || c == '.';
  });
}

std::optional<DowngradeTarget> ParseSemanticVersion(std::string_view text) {
  const std::string_view metadata = CutOff(&text, '+');
  const std::string_view prerelease = CutOff(&text, '-');
  const std::vector<std::string> parts = absl::StrSplit(ToAbsl(text), '.');
  int64_t numbers[3];
  if (parts.size() != std::size(numbers) || !IsIdentifier(metadata) || !IsIdentifier(prerelease)) {
    return std::nullopt;
  }
  for (size_t i = 0; i < parts.size(); ++i) {
    // Rejects signs and spaces, which SimpleAtoi would accept.
    const bool digits = std::all_of(parts[i].begin(), parts[i].end(), absl::ascii_isdigit);
    if (!digits || !absl::SimpleAtoi(parts[i], &numbers[i])) return std::nullopt;
  }
  return DowngradeTarget{.major = numbers[0], .minor = numbers[1]};
}

}  // namespace

std::string DowngradeTarget::cluster_version() const { return StrCat(major, ".", minor, ".0"); }

std::optional<DowngradeTarget> ParseDowngradeTarget(std::string_view text) {
  const std::optional<DowngradeTarget> target = ParseSemanticVersion(text);
  return target ? target : ParseSemanticVersion(StrCat(text, ".0"));
}

grpc::Status CheckDowngrade(const DowngradeTarget& target, std::string_view cluster_version,
                            bool under_way) {
  const std::optional<DowngradeTarget> now = ParseDowngradeTarget(cluster_version);
  // etcd 3.5 exits at startup while a downgrade to 3.4 is enabled.
  if (!now || target != DowngradeTarget{.major = now->major, .minor = now->minor - 1} ||
      target == DowngradeTarget{.major = 3, .minor = 4}) {
    return {grpc::StatusCode::INVALID_ARGUMENT, "etcdserver: invalid downgrade target version"};
  }
  if (under_way) {
    return {grpc::StatusCode::FAILED_PRECONDITION,
            "etcdserver: cluster has a downgrade job in progress"};
  }
  return grpc::Status::OK;
}

}  // namespace kvorum::api
