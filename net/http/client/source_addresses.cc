#include "net/http/client/source_addresses.h"

#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <ranges>
#include <utility>

#include "base/net/ip_address.h"
#include "base/net/socket_address.h"
#include "net/http/url.h"
#include "net/tls/inspect/common_name.h"
#include "net/tls/x509/host_match.h"

namespace kvorum::http {
namespace {

using SourceIp = SourceAddresses::Address;

std::optional<SourceIp> ParseSourceIp(const std::string& text) {
  boost::system::error_code invalid;
  const SourceIp ip = boost::asio::ip::make_address(CanonicalIp(text).value_or(""), invalid);
  return invalid ? std::nullopt : std::optional(ip);
}

// Returns the source address of packets to `to`, from a socket that is bound to `from` if that is
// set. Returns nullopt if there is no such route. Connecting a UDP socket sends nothing.
std::optional<SourceIp> RoutedSource(const SourceAddresses::Endpoint& to,
                                     const std::optional<SourceIp>& from) {
  const int fd = socket(to.protocol().family(), SOCK_DGRAM | SOCK_CLOEXEC, 0);
  if (fd < 0) return std::nullopt;
  const SourceAddresses::Endpoint local(from.value_or(SourceIp()), 0);
  const bool routed =
      (!from || bind(fd, local.data(), static_cast<socklen_t>(local.size())) == 0) &&
      connect(fd, to.data(), static_cast<socklen_t>(to.size())) == 0;
  const std::string ip = routed ? LocalAddress(fd).ip : "";
  close(fd);
  return ParseSourceIp(ip);
}

// Counts the leading bytes that two addresses of one family share, within a /24 or a /64.
ptrdiff_t SharedPrefixBytes(const SourceIp& a, const SourceIp& b) {
  const auto shared = [](const auto& x, const auto& y, ptrdiff_t limit) {
    return std::min(std::ranges::mismatch(x, y).in1 - x.begin(), limit);
  };
  return a.is_v4() ? shared(a.to_v4().to_bytes(), b.to_v4().to_bytes(), 3)
                   : shared(a.to_v6().to_bytes(), b.to_v6().to_bytes(), 8);
}

}  // namespace

SourceAddresses::SourceAddresses(const std::vector<std::string>& advertised_urls,
                                 std::shared_ptr<tls::Context> tls,
                                 std::shared_ptr<Resolver> resolver)
    : tls_(std::move(tls)), resolver_(std::move(resolver)) {
  for (const std::string& text : advertised_urls) {
    const StatusOr<Url> url = ParseEndpointUrl(text);
    if (url.ok() && !url->is_unix()) hosts_.push_back(url->hostname());
  }
}

void SourceAddresses::Refresh() {
  std::optional<tls::PeerIdentity> own = tls::ClientIdentityOf(tls_.get());
  std::vector<std::string> names;
  {
    absl::MutexLock lock(&mutex_);
    if (own) own_ = *std::move(own);
    for (const std::string& host : hosts_) {
      if (CanonicalIp(host) || !tls::IsGoodFor(own_, host)) continue;
      if (in_flight_.insert(host).second) names.push_back(host);
    }
  }
  for (const std::string& name : names) {
    resolver_->Find(name, [weak = weak_from_this(), name](const Resolver::Found& found) {
      const auto self = weak.lock();
      if (self == nullptr) return;
      absl::MutexLock lock(&self->mutex_);
      self->in_flight_.erase(name);
      std::vector<Address>& addresses = self->resolved_[name];
      if (!found.addresses.empty()) addresses = found.addresses;
    });
  }
}

bool SourceAddresses::resolving() const {
  absl::MutexLock lock(&mutex_);
  return !std::ranges::includes(resolved_ | std::views::keys, in_flight_);
}

std::vector<SourceIp> SourceAddresses::Covered() const {
  std::vector<Address> covered;
  for (const std::vector<std::string>* const hosts : {&hosts_, &own_.ip_addresses}) {
    for (const std::string& host : *hosts) {
      if (!tls::IsGoodFor(own_, host)) continue;
      if (const auto ip = ParseSourceIp(host)) covered.push_back(*ip);
      const auto found = resolved_.find(host);
      if (found != resolved_.end()) covered.append_range(found->second);
    }
  }
  return covered;
}

std::optional<SourceIp> SourceAddresses::Select(const Endpoint& to) const {
  std::vector<Address> covered;
  {
    absl::MutexLock lock(&mutex_);
    if (!prefers_default_.contains(to)) covered = Covered();
  }
  const std::optional<Address> chosen = covered.empty() ? std::nullopt : RoutedSource(to, {});
  if (!chosen || std::ranges::contains(covered, *chosen)) return std::nullopt;
  std::erase_if(covered, [&](const Address& ip) {
    return ip.is_v4() != chosen->is_v4() || (ip.is_loopback() && !chosen->is_loopback()) ||
           RoutedSource(to, ip) != ip;
  });
  if (covered.empty()) return std::nullopt;
  // On a host with several networks, the kernel's choice reveals the one that leads to the peer.
  return *std::ranges::max_element(
      covered, {}, [&](const Address& ip) { return SharedPrefixBytes(ip, *chosen); });
}

void SourceAddresses::SetPrefersDefault(const Endpoint& to, bool prefers) {
  constexpr size_t kMaxEndpoints = 256;
  absl::MutexLock lock(&mutex_);
  if (prefers_default_.size() == kMaxEndpoints) prefers_default_.clear();
  prefers_default_.erase(to);
  if (prefers) prefers_default_.insert(to);
}

}  // namespace kvorum::http
