#pragma once
// Caller identifies the client of a request for a ProposalGate. It is never replicated.

#include <atomic>
#include <string>

namespace kvorum::server {

struct Caller {
  std::string user;
  std::string certificate_name;
  std::string address;
  std::string method;  // The RPC, without its service.
  // Set by an observer that has recorded a denial, so that another one does not repeat it.
  mutable std::atomic<bool> denial_recorded = false;
};

}  // namespace kvorum::server
