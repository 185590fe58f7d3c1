#pragma once
// Combines the activity samples of all members into the rates of the cluster.

#include <cstddef>
#include <string>
#include <vector>

#include "base/status.h"
#include "base/types.h"
#include "proto/activity.pb.h"

namespace kvorum::ctl::top {

struct MemberSample {
  MemberId id;
  std::string name;
  Status status;
  kvorumpb::ActivityResponse response;  // Meaningful only if `status` is OK.
};

// The fields of kvorumpb.ActivityCounts, per second.
struct Rates {
  double writes = 0;
  double write_bytes = 0;
  double reads = 0;
  double read_bytes = 0;
  double events = 0;
  double event_bytes = 0;
};

struct Row {
  // One prefix, or a client's user, certificate name and address.
  std::vector<std::string> names;
  Rates rates;
};

struct MemberRates {
  MemberId id;
  std::string name;
  Status status;
  Rates rates;
};

struct Watcher {
  std::string member;
  kvorumpb::SlowWatcher state;
};

struct ClusterRates {
  std::vector<MemberRates> members;
  Rates total;
  std::vector<Row> prefixes;
  std::vector<Row> clients;
  std::vector<Watcher> slow_watchers;
  bool approximate = false;
};

// Divides each member's counts by the duration that it measured, and returns the `limit` largest
// sums of each list.
ClusterRates Combine(const std::vector<MemberSample>& samples,
                     kvorumpb::ActivityRequest::Order order, size_t limit);

}  // namespace kvorum::ctl::top
