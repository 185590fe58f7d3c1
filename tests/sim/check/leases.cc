// Implements CheckLeases.

#include <algorithm>
#include <chrono>
#include <map>
#include <string>
#include <vector>

#include "base/strings.h"
#include "proto/rpc.pb.h"
#include "tests/sim/check/history_checks.h"
#include "tests/sim/check/ledger.h"
#include "tests/sim/check/outcomes.h"

namespace kvorum::sim {
namespace {

// The clients' view of one lease.
struct LeaseUse {
  // An acknowledged grant or renewal.
  struct Promise {
    const Operation* operation = nullptr;
    int64_t ttl_seconds = 0;
  };

  const Operation* grant = nullptr;  // Null unless it was acknowledged.
  std::vector<Promise> promises;
  std::vector<const Operation*> missing;  // The operations that did not find the lease.
  std::vector<const Operation*> lapsed;   // The lookups that found it, but with no time left.
  std::vector<const Operation*> found;    // All lookups that found it.
  Moment first_revoke = kNever;           // The start of the first revocation that may be applied.
  const Operation* revocation = nullptr;  // An acknowledged one.
};

void NoteLeaseUse(const Operation& operation, std::map<int64_t, LeaseUse>& uses) {
  const bool not_found = FailedWith(operation, "lease not found");
  if (const auto* const grant = operation.response_as<etcdserverpb::LeaseGrantResponse>()) {
    uses[grant->id()].grant = &operation;
    uses[grant->id()].promises.push_back({&operation, grant->ttl()});
  } else if (const auto* const renewal =
                 operation.response_as<etcdserverpb::LeaseKeepAliveResponse>()) {
    if (renewal->ttl() > 0) uses[renewal->id()].promises.push_back({&operation, renewal->ttl()});
    if (renewal->ttl() <= 0) uses[renewal->id()].missing.push_back(&operation);
  } else if (const auto* const lookup =
                 operation.response_as<etcdserverpb::LeaseTimeToLiveResponse>()) {
    LeaseUse& use = uses[lookup->id()];
    (lookup->grantedttl() > 0 ? use.found : use.missing).push_back(&operation);
    if (lookup->grantedttl() > 0 && lookup->ttl() < 0) use.lapsed.push_back(&operation);
  } else if (const auto* const revoke = operation.request_as<etcdserverpb::LeaseRevokeRequest>()) {
    LeaseUse& use = uses[revoke->id()];
    if (!WasRejected(operation)) use.first_revoke = std::min(use.first_revoke, operation.begin);
    if (operation.succeeded()) use.revocation = &operation;
    if (not_found) use.missing.push_back(&operation);
  } else if (const auto* const put = operation.request_as<etcdserverpb::PutRequest>()) {
    if (not_found) uses[put->lease()].missing.push_back(&operation);
  }
}

// Verifies that no promise that was acknowledged by `promised_by` extends beyond `end`, at which
// the lease was gone according to `how`.
void CheckLeaseEnd(const LeaseUse& use, Moment promised_by, Moment end, const std::string& how,
                   double max_clock_rate, const char* property, Violations* found) {
  if (use.first_revoke < end) return;
  for (const auto& [operation, ttl_seconds] : use.promises) {
    if (promised_by < operation->end) continue;
    const std::chrono::duration<double> elapsed = end.time - operation->begin.time;
    if (elapsed.count() * max_clock_rate >= static_cast<double>(ttl_seconds)) continue;
    found->push_back({property, StrCat(Describe(*operation), "\n", elapsed.count(),
                                       " s after its start, ", how)});
    return;
  }
}

void CheckLeaseUse(int64_t id, const LeaseUse& use, const Ledger& ledger, double max_clock_rate,
                   Violations* found) {
  const auto known = ledger.leases().find(id);
  const Ledger::Lease lease =
      known != ledger.leases().end() ? known->second : Ledger::Lease{.granted = kNever};
  if (use.grant != nullptr && lease.granted > use.grant->end) {
    found->push_back({"durability", StrCat(Describe(*use.grant), "\nno member had applied it")});
  }
  if (use.revocation != nullptr && lease.revoked > use.revocation->end) {
    found->push_back(
        {"durability", StrCat(Describe(*use.revocation), "\nno member had applied it")});
  }
  if (lease.revoked != kNever) {
    CheckLeaseEnd(use, kNever, lease.revoked,
                  StrCat("the lease expired at ", Describe(lease.revoked)), max_clock_rate,
                  "lease expiry", found);
  }
  for (const Operation* const operation : use.missing) {
    if (use.grant == nullptr || operation->begin < use.grant->end) continue;
    if (lease.revoked < operation->end) continue;
    found->push_back(
        {"lease lookup", StrCat(Describe(*operation), "\nthe lease was missing, but not revoked")});
  }
  for (const Operation* const operation : use.lapsed) {
    // As in etcd, a new leader restarts the TTL of a lease that has not been revoked yet.
    CheckLeaseEnd(use, operation->begin, operation->end,
                  StrCat("the lease had expired for ", Describe(*operation)), max_clock_rate,
                  "lease lookup", found);
  }
  for (const Operation* const operation : use.found) {
    if (operation->begin < lease.revoked) continue;
    found->push_back({"lease lookup", StrCat(Describe(*operation), "\nthe lease was revoked at ",
                                             Describe(lease.revoked))});
  }
}

void CheckAttachedKeys(const Ledger& ledger, Violations* found) {
  for (int64_t revision = Ledger::kFirstRevision + 1; revision <= ledger.last_revision();
       ++revision) {
    for (const mvccpb::Event& event : ledger.events(revision)) {
      if (event.kv().lease() == 0) continue;
      const auto lease = ledger.leases().find(event.kv().lease());
      if (lease != ledger.leases().end() && lease->second.granted_after < revision &&
          revision <= lease->second.revoked_after) {
        continue;
      }
      found->push_back({"lease keys", StrCat("the lease of ", Describe(event), " does not exist")});
    }
  }
}

void CheckRevokedKeys(const Ledger& ledger, Violations* found) {
  for (const auto& [id, lease] : ledger.leases()) {
    if (lease.revoked == kNever) continue;
    const int64_t revision = lease.revoked_after + 1;
    std::vector<mvccpb::Event> deletions;
    for (const mvccpb::KeyValue* const kv : ledger.Range(kAllKeys, lease.revoked_after)) {
      if (kv->lease() != id) continue;
      mvccpb::Event& event = deletions.emplace_back();
      event.set_type(mvccpb::Event::DELETE);
      event.mutable_kv()->set_key(kv->key());
      event.mutable_kv()->set_mod_revision(revision);
    }
    if (deletions.empty()) continue;
    if (revision <= ledger.last_revision() && Equal(deletions, ledger.events(revision))) continue;
    found->push_back(
        {"lease keys", StrCat("lease ", id, " was revoked at ", Describe(lease.revoked),
                              ", but the next revision is not ", Describe(deletions))});
  }
}

}  // namespace

Violations CheckLeases(const History& history, const Ledger& ledger, double max_clock_rate) {
  Violations found;
  std::map<int64_t, LeaseUse> uses;
  for (const Operation& operation : history.operations()) NoteLeaseUse(operation, uses);
  for (const auto& [id, use] : uses) CheckLeaseUse(id, use, ledger, max_clock_rate, &found);
  CheckAttachedKeys(ledger, &found);
  CheckRevokedKeys(ledger, &found);
  return found;
}

}  // namespace kvorum::sim
