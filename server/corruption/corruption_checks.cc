#include "server/corruption/corruption_checks.h"

#include <string>
#include <utility>

#include "server/corruption/digest_checker.h"
#include "server/corruption/initial_check.h"
#include "server/corruption/value_scanner.h"
#include "server/wait/internal_call.h"

namespace kvorum::server {
namespace {

bool HasKeys(Server& server, Revision revision) {
  etcdserverpb::RangeRequest request;
  request.set_key(std::string(1, '\0'));
  request.set_range_end(request.key());
  request.set_revision(revision.value());
  request.set_limit(1);
  request.set_keys_only(true);
  RangeResult result;
  return server.RangeChunk(request, /*with_count=*/false, &result) == Error::kOk &&
         !result.kvs.empty();
}

Error HashCurrent(Server& server, const StoreSlot& store, etcdserverpb::HashKVResponse* response) {
  const Error error = server.HashKv(Revision(0), response);
  if (error != Error::kOk || response->hash_revision() != 0) return error;
  // As in etcd, the stored hash of a compaction at revision 0 hides the current hash.
  const Error retried = server.HashKv(server.revision(), response);
  if (retried != Error::kOk) return retried;
  // The current revision may have a stored hash too, which names an outdated compaction.
  const bool current = Revision(response->compact_revision()) == store.Get()->compacted_revision();
  return current ? Error::kOk : Error::kCompacted;
}

// Peers store the hash of their latest compaction too, and need not read their records for it.
std::optional<mvcc::CompactionHash> LatestCompactionHash(const mvcc::Store& store) {
  const std::vector<mvcc::CompactionHash> hashes = store.compaction_hashes();
  if (hashes.empty()) return std::nullopt;
  const Revision revision = hashes.back().revision;
  // A request for revision 0 means the current revision.
  if (revision <= Revision(0) || revision != store.compacted_revision()) return std::nullopt;
  return hashes.back();
}

}  // namespace

CorruptionChecks::CorruptionChecks(const Deps& deps) : deps_(deps) {
  if (deps.peers == nullptr) return;
  others_ = std::make_unique<MemberHashes>(*deps.membership, *deps.peers);
}

Status CorruptionChecks::CheckAtStart() const {
  if (!deps_.config->initial_corrupt_check) return absl::OkStatus();
  return InitialCheck(*deps_.store->Get(), *deps_.membership, deps_.peers,
                      deps_.config->request_timeout());
}

void CorruptionChecks::AddJobs() {
  if (deps_.config->corrupt_check_time > Duration::zero()) AddPeriodicCheck();
  if (deps_.config->compact_hash_check) AddCompactHashCheck();
  if (others_ != nullptr) AddEtcdDifferencesCheck();
  if (others_ != nullptr && deps_.config->digest_check_time > Duration::zero()) {
    AddDigestCheck();
  } else {
    // No comparison could end the quarantine.
    for (const MemberId id : deps_.quarantine->proof().outvoted_by)
      deps_.quarantine->WithdrawVote(id);
  }
}

void CorruptionChecks::OnDivergentEntry() {
  if (etcd_differences_ != nullptr) etcd_differences_->Arm();
}

void CorruptionChecks::AddEtcdDifferencesCheck() {
  etcd_differences_ = std::make_unique<EtcdDifferencesChecker>(EtcdDifferencesChecker::Deps{
      .peers = others_.get(),
      .catch_up = [this](OnDone done) { CatchUp(std::move(done)); },
      .run_on_pool = [this](auto work) { return deps_.server->RunOnReadPool(std::move(work)); },
      .hash = [this](Revision at, auto* response) { return deps_.server->HashKv(at, response); },
      .has_keys = [this](Revision at) { return HasKeys(*deps_.server, at); },
      .raise_corrupt =
          [this] {
            if (!deps_.on_diverged()) RaiseCorrupt(deps_.membership->self());
          }});
  deps_.timers->Add(*etcd_differences_);
}

void CorruptionChecks::AddDigestCheck() {
  deps_.timers->Add(std::make_unique<DigestChecker>(DigestChecker::Deps{
      .self = deps_.membership->self(),
      .interval = deps_.config->digest_check_time,
      .hash_interval = deps_.config->compact_hash_check_time,
      .conditions = deps_.conditions,
      .quarantine = deps_.quarantine,
      .members = [this] { return deps_.membership->Members(); },
      .own_report = [this] { return deps_.digests->Report(); },
      .committed = [this] { return deps_.raft->committed(); },
      .is_ahead = [this] { return deps_.raft->facts().ahead; },
      .compaction_hash = [this] { return LatestCompactionHash(*deps_.store->Get()); },
      .query_digest =
          [this](const MemberInfo& member, auto done) {
            deps_.peers->QueryDigest(member.peer_urls, std::move(done));
          },
      .query_hash = [this](
                        const MemberInfo& member, Revision at,
                        auto done) { deps_.peers->HashKv(member.peer_urls, at, std::move(done)); },
      .catch_up = [this](OnDone done) { CatchUp(std::move(done)); }}));
  deps_.maintenance->Add(std::make_unique<ValueScanner>(
      ValueScanner::Deps{.clock = deps_.clock,
                         .interval = deps_.config->digest_check_time,
                         .store = deps_.store,
                         .membership = deps_.membership,
                         .conditions = deps_.conditions,
                         .request_commit = [this] { deps_.apply->RequestCommit(); }}));
}

void CorruptionChecks::CatchUp(OnDone done) {
  deps_.server->ReadIndex(deps_.clock->Now() + deps_.config->request_timeout(),
                          NewInternalWait(std::move(done)));
}

void CorruptionChecks::AddPeriodicCheck() {
  deps_.timers->Add(std::make_unique<PeriodicChecker>(
      PeriodicChecker::Deps{.self = deps_.membership->self(),
                            .interval = deps_.config->corrupt_check_time,
                            .leads = [this] { return deps_.raft->is_leader(); },
                            .hash = [this](const auto& done) { Hash(done); },
                            .peers = others_.get(),
                            .catch_up = [this](OnDone done) { CatchUp(std::move(done)); },
                            .raise_corrupt = [this](MemberId id) { RaiseCorrupt(id); }}));
}

void CorruptionChecks::AddCompactHashCheck() {
  deps_.timers->Add(std::make_unique<CompactHashChecker>(
      CompactHashChecker::Deps{.self = deps_.membership->self(),
                               .interval = deps_.config->compact_hash_check_time,
                               .timeout = deps_.config->request_timeout(),
                               .leads = [this] { return deps_.raft->is_leader(); },
                               .hashes = [this] { return deps_.store->Get()->compaction_hashes(); },
                               .peers = others_.get(),
                               .raise_corrupt = [this](MemberId id) { RaiseCorrupt(id); }}));
}

void CorruptionChecks::Hash(const std::function<void(PeriodicChecker::OwnHash)>& done) {
  const bool queued = deps_.server->RunOnReadPool([this, done] {
    etcdserverpb::HashKVResponse response;
    const Error error = HashCurrent(*deps_.server, *deps_.store, &response);
    const Revision hashed(response.hash_revision());
    done({.error = error,
          .hash = {.hash = response.hash(),
                   .revision = hashed,
                   .compacted = Revision(response.compact_revision()),
                   .has_keys = error == Error::kOk && HasKeys(*deps_.server, hashed)}});
  });
  if (!queued) done({.error = Error::kTooManyRequests, .hash = {}});
}

void CorruptionChecks::RaiseCorrupt(MemberId id) {
  etcdserverpb::InternalRaftRequest request;
  request.mutable_alarm()->set_action(etcdserverpb::AlarmRequest::ACTIVATE);
  request.mutable_alarm()->set_memberid(id.value());
  request.mutable_alarm()->set_alarm(etcdserverpb::CORRUPT);
  deps_.proposer->ProposeInternal(std::move(request), [](Error) {});
}

}  // namespace kvorum::server
