#include "server/membership/same_urls.h"

#include <absl/strings/ascii.h>

#include <algorithm>
#include <optional>
#include <set>
#include <thread>
#include <utility>

#include "base/go/go_quote.h"
#include "base/go/urls.h"
#include "base/log/log.h"
#include "base/net/ip_address.h"
#include "base/net/socket_address.h"
#include "base/strings.h"

namespace kvorum::server {
namespace {

constexpr Duration kRetryInterval = std::chrono::seconds(1);

// Formats the list as Go's %q does.
std::string Listed(const std::vector<std::string>& urls) {
  std::string list = "[";
  for (const std::string& url : urls) StrAppend(&list, list.size() > 1 ? " " : "", GoQuote(url));
  return list + "]";
}

// A URL and the canonical URLs that it is known to be equivalent to.
class ComparedUrl {
 public:
  explicit ComparedUrl(const std::string& text) : text_(text) {
    const StatusOr<Url> url = ParseUrl(text);
    const StatusOr<HostPort> address = SplitHostPort(url.ok() ? url->host : "");
    if (url.ok() && url->is_unix()) {
      forms_.insert(StrCat(url->scheme, "://", url->socket_path()));
    } else if (!address.ok()) {
      forms_.insert(text);
    } else {
      scheme_ = url->scheme;
      path_ = url->path;
      const StatusOr<uint16_t> port = ParsePort(address->port);
      port_ = port.ok() ? StrCat(*port) : address->port;
      forms_.insert(WithHost(address->host));
      if (address->host != "localhost" && !CanonicalIp(address->host)) name_ = address->host;
    }
    shown_ = *forms_.begin();
  }

  const std::string& text() const { return text_; }
  // The host to resolve; empty if there is nothing to resolve.
  const std::string& name() const { return name_; }
  // The form for error messages: the first address, once the name is resolved.
  const std::string& shown() const { return shown_; }

  void AddAddresses(const std::vector<std::string>& addresses) {
    for (const std::string& address : addresses) forms_.insert(WithHost(address));
    shown_ = WithHost(addresses.front());
  }

  bool Matches(const ComparedUrl& other) const {
    return std::any_of(forms_.begin(), forms_.end(),
                       [&](const std::string& form) { return other.forms_.contains(form); });
  }

 private:
  std::string WithHost(const std::string& host) const {
    const std::string canonical = CanonicalIp(host).value_or(absl::AsciiStrToLower(host));
    return StrCat(scheme_, "://", JoinHostPort(canonical, port_), path_);
  }

  std::string text_, scheme_, name_, port_, path_, shown_;
  std::set<std::string> forms_;
};

using ComparedUrls = std::vector<ComparedUrl>;

// Pairs the URLs of two lists of equal size. A URL can match several others, so this is a bipartite
// matching, found by augmenting paths.
class UrlPairing {
 public:
  UrlPairing(const ComparedUrls& a, const ComparedUrls& b) : a_(a), b_(b), partners_(b.size()) {}

  // Returns the indexes of one unpaired URL of each list, or nullopt if all URLs have a partner.
  std::optional<std::pair<size_t, size_t>> FindUnpaired() {
    std::optional<size_t> unpaired;
    for (size_t i = 0; i < a_.size(); ++i) {
      visited_.assign(b_.size(), false);
      if (!Pair(i) && !unpaired) unpaired = i;
    }
    if (!unpaired) return std::nullopt;
    const auto other = std::find(partners_.begin(), partners_.end(), std::nullopt);
    return std::pair(*unpaired, static_cast<size_t>(other - partners_.begin()));
  }

 private:
  bool Pair(size_t i) {
    for (size_t j = 0; j < b_.size(); ++j) {
      if (visited_[j] || !a_[i].Matches(b_[j])) continue;
      visited_[j] = true;
      if (partners_[j] && !Pair(*partners_[j])) continue;
      partners_[j] = i;
      return true;
    }
    return false;
  }

  const ComparedUrls& a_;
  const ComparedUrls& b_;
  std::vector<std::optional<size_t>> partners_;  // For each URL of b_, an index into a_.
  std::vector<bool> visited_;
};

Status CheckPaired(const ComparedUrls& a, const ComparedUrls& b) {
  const auto unpaired = UrlPairing(a, b).FindUnpaired();
  if (!unpaired) return absl::OkStatus();
  return absl::InvalidArgumentError(StrCat("resolved urls: ", GoQuote(a[unpaired->first].shown()),
                                           " != ", GoQuote(b[unpaired->second].shown())));
}

StatusOr<std::vector<std::string>> ResolveWithRetries(const ComparedUrl& url,
                                                      const Resolve& resolve, const Clock& clock,
                                                      TimePoint deadline) {
  for (;;) {
    StatusOr<std::vector<std::string>> addresses = resolve(url.name());
    if (addresses.ok()) {
      LOG_INFO("resolved URL Host", {"url", url.text()}, {"host", url.name()},
               {"resolved-addr", addresses->front()});
      return addresses;
    }
    LOG_WARN("failed to resolve URL Host", {"url", url.text()}, {"host", url.name()},
             {"retry-interval", kRetryInterval}, {"error", addresses.status()});
    if (clock.Now() + kRetryInterval > deadline) return addresses;
    std::this_thread::sleep_for(kRetryInterval);
  }
}

}  // namespace

Status CheckSameUrls(const std::vector<std::string>& a, const std::vector<std::string>& b,
                     UrlMatch match, const Resolve& resolve, const Clock& clock,
                     TimePoint deadline) {
  if (a.size() != b.size()) {
    return absl::InvalidArgumentError(StrCat("len(", Listed(a), ") != len(", Listed(b), ")"));
  }
  if (std::is_permutation(a.begin(), a.end(), b.begin())) return absl::OkStatus();
  if (match == UrlMatch::kSameText) {
    return absl::InvalidArgumentError(StrCat(Listed(a), " != ", Listed(b)));
  }
  ComparedUrls left(a.begin(), a.end());
  ComparedUrls right(b.begin(), b.end());
  const Status without_lookup = CheckPaired(left, right);
  if (without_lookup.ok() || match == UrlMatch::kWithoutLookup) return without_lookup;
  for (ComparedUrls* urls : {&left, &right}) {
    for (ComparedUrl& url : *urls) {
      if (url.name().empty()) continue;
      ASSIGN_OR_RETURN(std::vector<std::string> addresses,
                       ResolveWithRetries(url, resolve, clock, deadline));
      if (match == UrlMatch::kFirstAddress) addresses.resize(1);
      url.AddAddresses(addresses);
    }
  }
  return CheckPaired(left, right);
}

}  // namespace kvorum::server
