#include "api/tracing/sampling.h"

#include <absl/strings/ascii.h>
#include <absl/strings/str_split.h>

#include <algorithm>
#include <set>

#include "base/strings.h"

namespace kvorum::api {
namespace {

constexpr uint64_t kInvalidVersion = 0xff;
constexpr uint64_t kSampledFlag = 1;
// The flags of version 0. etcd treats a header with other flags as malformed.
constexpr uint64_t kKnownFlags = 3;

// Reads fixed-width fields from the front of a string.
class PartReader {
 public:
  explicit PartReader(std::string_view text) : rest_(text) {}

  // Reads a number of up to 16 lower-case hexadecimal digits.
  uint64_t Hex(size_t digits) {
    uint64_t number = 0;
    for (size_t i = 0; i < digits; ++i) {
      const char c = i < rest_.size() ? rest_[i] : '\0';
      const bool letter = c >= 'a' && c <= 'f';
      ok_ &= letter || (c >= '0' && c <= '9');
      number = number << 4 | static_cast<uint64_t>(letter ? c - 'a' + 10 : c - '0');
    }
    rest_.remove_prefix(ok_ ? digits : rest_.size());
    return number;
  }
  void Dash() {
    ok_ &= rest_.starts_with('-');
    if (ok_) rest_.remove_prefix(1);
  }
  bool ok() const { return ok_; }
  std::string_view rest() const { return rest_; }

 private:
  std::string_view rest_;
  bool ok_ = true;
};

// The limits of W3C Trace Context for a tracestate header.
constexpr size_t kMaxStateMembers = 32;
constexpr size_t kMaxStateKeyBytes = 256;
constexpr size_t kMaxStateTenantBytes = 241;
constexpr size_t kMaxStateSystemBytes = 14;
constexpr size_t kMaxStateValueBytes = 256;

bool IsStateKeyPart(std::string_view part, size_t max_bytes, bool may_start_with_digit) {
  if (part.empty() || part.size() > max_bytes) return false;
  const auto first = static_cast<unsigned char>(part.front());
  return (absl::ascii_islower(first) || (may_start_with_digit && absl::ascii_isdigit(first))) &&
         part.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789_-*/") ==
             std::string_view::npos;
}

// A key is a simple name or "tenant@system".
bool IsStateKey(std::string_view key) {
  const size_t at = key.find('@');
  if (at == std::string_view::npos) {
    return IsStateKeyPart(key, kMaxStateKeyBytes, /*may_start_with_digit=*/false);
  }
  return IsStateKeyPart(key.substr(0, at), kMaxStateTenantBytes, /*may_start_with_digit=*/true) &&
         IsStateKeyPart(key.substr(at + 1), kMaxStateSystemBytes, /*may_start_with_digit=*/false);
}

bool IsStateValue(std::string_view value) {
  return !value.empty() && value.size() <= kMaxStateValueBytes &&
         std::ranges::all_of(value,
                             [](unsigned char c) { return absl::ascii_isprint(c) && c != '='; });
}

}  // namespace

std::string NormalizeTraceState(std::string_view header) {
  std::string state;
  std::set<std::string_view> keys;
  for (const absl::string_view part :
       absl::StrSplit(absl::string_view(header.data(), header.size()), ',')) {
    const std::string_view member = ToStd(absl::StripAsciiWhitespace(part));
    if (member.empty()) continue;
    const size_t equals = member.find('=');
    const std::string_view key = member.substr(0, equals);
    const bool valid = equals != std::string_view::npos && IsStateKey(key) &&
                       IsStateValue(member.substr(equals + 1));
    if (!valid || !keys.insert(key).second || keys.size() > kMaxStateMembers) return "";
    if (!state.empty()) state += ',';
    state += member;
  }
  return state;
}

std::optional<TraceParent> ParseTraceParent(std::string_view header) {
  PartReader reader(header);
  TraceParent parent;
  const uint64_t version = reader.Hex(2);
  reader.Dash();
  parent.trace.high = reader.Hex(16);
  parent.trace.low = reader.Hex(16);
  reader.Dash();
  parent.span = reader.Hex(16);
  reader.Dash();
  const uint64_t flags = reader.Hex(2);
  parent.sampled = (flags & kSampledFlag) != 0;
  if (!reader.ok() || version == kInvalidVersion) return std::nullopt;
  if (parent.trace == TraceId() || parent.span == 0) return std::nullopt;
  if (version == 0 && (!reader.rest().empty() || flags > kKnownFlags)) return std::nullopt;
  // Later versions may have more parts.
  if (!reader.rest().empty() && reader.rest().front() != '-') return std::nullopt;
  return parent;
}

}  // namespace kvorum::api
