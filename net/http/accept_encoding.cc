#include "net/http/accept_encoding.h"

#include <absl/strings/ascii.h>
#include <absl/strings/match.h>
#include <absl/strings/numbers.h>
#include <absl/strings/str_split.h>

#include <algorithm>
#include <utility>

namespace kvorum::http {
namespace {

constexpr double kNotListed = -1;

// Returns the q-value that the header gives to `coding`, by name or through "*".
double WeightOf(absl::string_view coding, absl::string_view accept_encoding) {
  double weight = kNotListed;
  for (const absl::string_view element : absl::StrSplit(accept_encoding, ',')) {
    const std::pair<absl::string_view, absl::string_view> parts =
        absl::StrSplit(element, absl::MaxSplits(';', 1));
    const absl::string_view name = absl::StripAsciiWhitespace(parts.first);
    if (name != "*" && !absl::EqualsIgnoreCase(name, coding)) continue;
    absl::string_view parameter = absl::StripAsciiWhitespace(parts.second);
    double given = 1;
    if (absl::ConsumePrefix(&parameter, "q=") && !absl::SimpleAtod(parameter, &given)) given = 0;
    weight = std::max(weight, given);
  }
  return weight;
}

}  // namespace

bool PrefersGzip(const std::string& accept_encoding) {
  const double gzip = WeightOf("gzip", accept_encoding);
  return gzip > 0 && gzip > WeightOf("identity", accept_encoding);
}

}  // namespace kvorum::http
