#pragma once
// Surveyor finds the peers of a waiting member, and puts their states into its View. One thread
// calls the methods, which block on the network.

#include <functional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "features/join/newcomer/decision.h"
#include "features/join/newcomer/responder.h"
#include "features/join/protocol/survey.h"
#include "server/peer/peers.h"

namespace kvorum::join {

// The blocking form of Survey.
Responses SurveyAndWait(JoinPort& port, const std::set<std::string>& urls, const Request& request,
                        Duration timeout, const Addresses& addresses = {},
                        Responses* by_address = nullptr);

class Surveyor {
 public:
  // All pointers must outlive the surveyor. joiner.h describes the functions.
  struct Deps {
    const server::Config* config = nullptr;
    Clock* clock = nullptr;
    JoinPort* port = nullptr;
    Responder* responder = nullptr;
    std::function<StatusOr<std::string>()> discover;
    std::function<StatusOr<std::vector<std::string>>(const std::string& host)> resolve;
    std::function<StatusOr<server::Peers::Cluster>(const std::string& url)> query_members;
  };
  explicit Surveyor(Deps deps) : deps_(std::move(deps)) {}

  // Looks up the list of members and their addresses, if that is due.
  void RefreshList(View* view);
  void LookUpSoon() { next_lookup_ = TimePoint::min(); }
  // Fills in the responses of `view`. Returns false if more peers were found meanwhile.
  bool SurveyPeers(const std::string& obstacle, View* view);

  // The last survey's responses from each address of a name that has several.
  const Responses& by_address() const { return by_address_; }
  // Returns true if the list led to this member in the last survey.
  bool is_listed() const { return is_listed_; }

 private:
  void ResolveList(const server::InitialCluster& list);

  const Deps deps_;
  Addresses addresses_;  // Those of the listed URLs.
  Responses by_address_;
  bool is_listed_ = false;
  TimePoint next_lookup_ = TimePoint::min();
};

}  // namespace kvorum::join
