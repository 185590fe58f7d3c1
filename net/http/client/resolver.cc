#include "net/http/client/resolver.h"

#include <utility>

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>

#include "base/net/lookup_host.h"

namespace kvorum::http {
namespace {

Resolver::Found QuerySystemResolver(const std::string& host) {
  Resolver::Found found;
  for (const std::string& address : LookUpAbsoluteNameInHostsFile(host)) {
    found.addresses.push_back(boost::asio::ip::make_address(address, found.error));
  }
  if (!found.addresses.empty()) return found;
  boost::asio::io_context context;
  boost::asio::ip::tcp::resolver resolver(context);
  for (const auto& one : resolver.resolve(host, "", found.error)) {
    found.addresses.push_back(one.endpoint().address());
  }
  return found;
}

}  // namespace

Resolver::Resolver(LookUp look_up) : look_up_(std::move(look_up)) {
  threads_.Start(SIZE_MAX, {.name = "peer-lookup", .lifetime = WorkerPool::Lifetime::kTransient});
}

// Never destroyed, because a detached thread may use it until the process exits.
const std::shared_ptr<Resolver>& Resolver::System() {
  static const auto* const system = new auto(std::make_shared<Resolver>(QuerySystemResolver));
  return *system;
}

void Resolver::Find(const std::string& host, Done done) {
  {
    absl::MutexLock lock(&mutex_);
    const auto [it, is_first] = waiting_.try_emplace(host);
    it->second.push_back(std::move(done));
    if (!is_first) return;
  }
  const bool queued = threads_.Run(
      [self = shared_from_this(), host] { self->Complete(host, self->look_up_(host)); });
  if (!queued) Complete(host, {.error = boost::asio::error::try_again});
}

void Resolver::Complete(const std::string& host, const Found& found) {
  std::vector<Done> waiting;
  {
    absl::MutexLock lock(&mutex_);
    waiting = std::move(waiting_.extract(host).mapped());
  }
  for (const Done& done : waiting) done(found);
}

}  // namespace kvorum::http
