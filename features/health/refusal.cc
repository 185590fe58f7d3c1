// Recognizes the failures that show that a server has responded. Such a failure says nothing about
// the member's data, so its remedy never replaces the member.

#include "features/health/cluster_view.h"

namespace kvorum::health {
namespace {

constexpr std::string_view kCheckTls =
    "Check its certificates, CAs and CRLs, the hosts' clocks, and --cacert, --cert and --key.";
constexpr std::string_view kReadLog =
    "Its server responds, so read its server log, and check its client URLs and the network.";

constexpr Refusal kRefusals[] = {
    {"etcdserver: user name is empty",
     "Authentication is enabled, and the member does not use a certificate's name as the user. "
     "Restart it with --client-cert-auth, or log in with a password.",
     true},
    {"etcdserver: invalid auth token",
     "Log in again. If this persists, give all members the same --auth-token and keys.", true},
    {"etcdserver: permission denied", "Log in as a user with the root role.", true},
    {"the server's certificate", kCheckTls},
    {"x509: ", kCheckTls},
    {"tls: ", kCheckTls},
    {"certificate serial", kCheckTls},
    {"the server closed the connection",
     "Read its server log. It may be waiting to join, or its TLS settings, CAs or CRL may reject "
     "this client. If a proxy is in between, check that the member runs."},
    {"etcdserver: ", kReadLog},
    {"kvorum: ", kReadLog},
    {"does not serve gRPC", kReadLog},
    {"rejects your token", kReadLog},
    {"only over mTLS", kReadLog},
    {"runs etcd or an earlier release", kReadLog},
};

}  // namespace

const Refusal* FindRefusal(const std::vector<Failure>& failures) {
  for (const Refusal& refusal : kRefusals) {
    for (const Failure& failure : failures) {
      if (failure.cause.contains(refusal.cause)) return &refusal;
    }
  }
  return nullptr;
}

}  // namespace kvorum::health
