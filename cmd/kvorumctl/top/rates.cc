#include "cmd/kvorumctl/top/rates.h"

#include <algorithm>
#include <functional>
#include <map>

namespace kvorum::ctl::top {
namespace {

using kvorumpb::ActivityRequest;
using RatesByNames = std::map<std::vector<std::string>, Rates>;

void Add(const kvorumpb::ActivityCounts& counts, double seconds, Rates* rates) {
  rates->writes += static_cast<double>(counts.writes()) / seconds;
  rates->write_bytes += static_cast<double>(counts.write_bytes()) / seconds;
  rates->reads += static_cast<double>(counts.reads()) / seconds;
  rates->read_bytes += static_cast<double>(counts.read_bytes()) / seconds;
  rates->events += static_cast<double>(counts.events()) / seconds;
  rates->event_bytes += static_cast<double>(counts.event_bytes()) / seconds;
}

double FigureOf(const Rates& rates, ActivityRequest::Order order) {
  switch (order) {
    case ActivityRequest::WRITES:
      return rates.writes;
    case ActivityRequest::READS:
      return rates.reads;
    case ActivityRequest::EVENTS:
      return rates.events;
    case ActivityRequest::BYTES:
      return rates.write_bytes + rates.read_bytes + rates.event_bytes;
    default:
      return rates.writes + rates.reads + rates.events;
  }
}

// A healthy stream also has unsent events for a moment after each write.
bool IsSlow(const kvorumpb::SlowWatcher& watcher) {
  return watcher.revisions_behind() >= 100 || watcher.blocked_milliseconds() >= 100 ||
         watcher.queued_bytes() >= 2'000'000;
}

std::vector<Row> Largest(const RatesByNames& sums, ActivityRequest::Order order, size_t limit) {
  std::vector<Row> rows;
  for (const auto& [names, rates] : sums) rows.push_back({names, rates});
  std::ranges::stable_sort(rows, std::greater(),
                           [order](const Row& row) { return FigureOf(row.rates, order); });
  rows.resize(std::min(rows.size(), limit));
  return rows;
}

}  // namespace

ClusterRates Combine(const std::vector<MemberSample>& samples, ActivityRequest::Order order,
                     size_t limit) {
  ClusterRates cluster;
  RatesByNames prefixes;
  RatesByNames clients;
  for (const MemberSample& sample : samples) {
    cluster.members.push_back({.id = sample.id, .name = sample.name, .status = sample.status});
    if (!sample.status.ok()) continue;
    const kvorumpb::ActivityResponse& response = sample.response;
    const double seconds =
        std::max(static_cast<double>(response.elapsed_microseconds()), 1.0) / 1e6;
    Add(response.total(), seconds, &cluster.members.back().rates);
    Add(response.total(), seconds, &cluster.total);
    for (const kvorumpb::PrefixActivity& row : response.prefixes()) {
      Add(row.counts(), seconds, &prefixes[{row.prefix()}]);
    }
    for (const kvorumpb::ClientActivity& row : response.clients()) {
      const kvorumpb::ActivityClient& client = row.client();
      Add(row.counts(), seconds,
          &clients[{client.user(), client.certificate_name(), client.address()}]);
    }
    for (const kvorumpb::SlowWatcher& watcher : response.slow_watchers()) {
      if (IsSlow(watcher)) cluster.slow_watchers.push_back({sample.name, watcher});
    }
    cluster.approximate = cluster.approximate || response.approximate();
  }
  cluster.prefixes = Largest(prefixes, order, limit);
  cluster.clients = Largest(clients, order, limit);
  std::ranges::stable_sort(cluster.slow_watchers, std::greater(),
                           [](const Watcher& watcher) { return watcher.state.revisions_behind(); });
  cluster.slow_watchers.resize(std::min(cluster.slow_watchers.size(), limit));
  return cluster;
}

}  // namespace kvorum::ctl::top
