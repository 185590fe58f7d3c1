#include "api/tracing/sampling.h"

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

}  // namespace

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
