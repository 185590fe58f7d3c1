#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "proto/rpc.pb.h"
#include "tests/sim/clients/clients.h"
#include "tests/sim/coverage.h"

namespace kvorum::sim {
namespace {

CoveragePoint compare_succeeded("transaction with a true comparison");
CoveragePoint compare_failed("transaction with a false comparison");
CoveragePoint read_out_of_range("read of a compacted or future revision");
CoveragePoint read_after_hop("read at another member right after a write");

class KvClient {
 public:
  explicit KvClient(Client* client) : client_(*client), draw_(client->draw()) {}

  // Each client draws its own weights, so that some only read and others mostly delete.
  void Run() {
    std::vector<Action> actions;
    const auto add = [&](Action action, int64_t min_weight, int64_t max_weight) {
      actions.insert(actions.end(), static_cast<size_t>(draw_.Between(min_weight, max_weight)),
                     action);
    };
    add(&KvClient::Get, 1, 10);
    add(&KvClient::Put, 0, 12);
    add(&KvClient::Delete, 0, 3);
    add(&KvClient::Txn, 0, 6);
    add(&KvClient::StreamRange, 0, 1);
    while (!client_.stopping()) {
      (this->*draw_.OneOf(actions))();
      client_.Think();
    }
  }

 private:
  using Action = void (KvClient::*)();

  void Get() {
    etcdserverpb::RangeRequest request;
    FillRange(client_.DrawKey(), &request);
    request.set_serializable(draw_.OneIn(6));
    if (draw_.OneIn(6)) request.set_revision(DrawRevision());
    if (draw_.OneIn(6)) FillOrder(&request);
    if (draw_.OneIn(20)) request.set_min_mod_revision(DrawRevision());
    if (draw_.OneIn(20)) request.set_max_create_revision(DrawRevision());
    etcdserverpb::RangeResponse response;
    if (absl::IsOutOfRange(client_.Call(request, &response))) read_out_of_range.Hit();
    for (const mvccpb::KeyValue& kv : response.kvs()) seen_[kv.key()] = kv;
  }

  void StreamRange() {
    etcdserverpb::RangeRequest request;
    request.set_key(kDataPrefix);
    request.set_range_end(PrefixEnd(kDataPrefix));
    if (draw_.OneIn(4)) request.set_revision(DrawRevision());
    etcdserverpb::RangeStreamResponse response;
    client_
        .CallStreaming("/etcdserverpb.KV/RangeStream", request, &response,
                       *response.mutable_range_response())
        .IgnoreError();
  }

  void Put() {
    etcdserverpb::PutRequest request;
    FillPut(client_.DrawKey(), &request);
    client_.Call<etcdserverpb::PutResponse>(request).IgnoreError();
  }

  void Delete() {
    etcdserverpb::DeleteRangeRequest request;
    FillDelete(client_.DrawKey(), &request);
    if (draw_.OneIn(20)) {  // Removes holders and their waiters in one revision.
      request.set_key(draw_.OneIn(2) ? kLockPrefix : kElectionPrefix);
      request.set_range_end(PrefixEnd(request.key()));
    }
    client_.Call<etcdserverpb::DeleteRangeResponse>(request).IgnoreError();
  }

  void Txn() {
    etcdserverpb::TxnRequest request;
    size_t next_key = draw_.Below(client_.group().key_count);
    FillTxn(/*read_only=*/draw_.OneIn(5), /*may_nest=*/true, &next_key, &request);
    etcdserverpb::TxnResponse response;
    if (!client_.Call(request, &response).ok() || request.compare().empty()) return;
    (response.succeeded() ? compare_succeeded : compare_failed).Hit();
  }

  // The operations use consecutive keys, because a branch must not write a key twice.
  void FillTxn(bool read_only, bool may_nest, size_t* next_key, etcdserverpb::TxnRequest* txn) {
    for (int64_t n = draw_.Between(0, 2); n > 0; --n) FillCompare(txn->add_compare());
    for (auto* const branch : {txn->mutable_success(), txn->mutable_failure()}) {
      for (int64_t n = draw_.Between(0, 3); n > 0; --n) {
        etcdserverpb::RequestOp& op = *branch->Add();
        const std::string key = DataKey((*next_key)++ % client_.group().key_count);
        if (may_nest && draw_.OneIn(10)) {
          FillTxn(read_only, /*may_nest=*/false, next_key, op.mutable_request_txn());
        } else if (read_only || draw_.OneIn(3)) {
          FillRange(key, op.mutable_request_range());
        } else if (draw_.OneIn(4)) {
          FillDelete(key, op.mutable_request_delete_range());
        } else {
          FillPut(key, op.mutable_request_put());
        }
      }
    }
  }

  // Compares with what this client last read, so that both outcomes are common.
  void FillCompare(etcdserverpb::Compare* compare) {
    using etcdserverpb::Compare;
    compare->set_key(client_.DrawKey());
    const mvccpb::KeyValue& kv = seen_[compare->key()];
    if (draw_.OneIn(10)) compare->set_range_end(PrefixEnd(kDataPrefix));
    compare->set_result(draw_.OneOf(
        {Compare::EQUAL, Compare::EQUAL, Compare::GREATER, Compare::LESS, Compare::NOT_EQUAL}));
    compare->set_target(draw_.OneOf({Compare::MOD, Compare::MOD, Compare::CREATE, Compare::VERSION,
                                     Compare::VALUE, Compare::LEASE}));
    if (compare->target() == Compare::MOD) compare->set_mod_revision(kv.mod_revision());
    if (compare->target() == Compare::CREATE) compare->set_create_revision(kv.create_revision());
    if (compare->target() == Compare::VERSION) compare->set_version(kv.version());
    if (compare->target() == Compare::VALUE) compare->set_value(kv.value());
    if (compare->target() == Compare::LEASE) compare->set_lease(kv.lease());
  }

  void FillRange(const std::string& key, etcdserverpb::RangeRequest* request) {
    request->set_key(key);
    if (!draw_.OneIn(3)) return;
    if (draw_.OneIn(2)) request->set_key(kDataPrefix);
    request->set_range_end(PrefixEnd(kDataPrefix));
    if (draw_.OneIn(4)) request->set_limit(draw_.Between(1, 5));
    request->set_keys_only(draw_.OneIn(8));
    request->set_count_only(draw_.OneIn(12));
  }

  void FillOrder(etcdserverpb::RangeRequest* request) {
    using Range = etcdserverpb::RangeRequest;
    request->set_sort_order(draw_.OneOf({Range::ASCEND, Range::DESCEND}));
    request->set_sort_target(draw_.OneOf({Range::KEY, Range::CREATE, Range::MOD, Range::VALUE}));
  }

  void FillPut(const std::string& key, etcdserverpb::PutRequest* request) {
    request->set_key(key);
    request->set_value(client_.NewValue());
    request->set_prev_kv(draw_.OneIn(3));
    request->set_ignore_lease(draw_.OneIn(20));
  }

  void FillDelete(const std::string& key, etcdserverpb::DeleteRangeRequest* request) {
    request->set_key(key);
    if (draw_.OneIn(6)) request->set_range_end(PrefixEnd(kDataPrefix));
    request->set_prev_kv(draw_.OneIn(2));
  }

  // Returns a revision near the last compaction or near the latest revision.
  int64_t DrawRevision() {
    const ClientGroup& group = client_.group();
    const int64_t revision = draw_.OneIn(2) ? group.compacted_revision + draw_.Between(-1, 2)
                                            : group.latest_revision + draw_.Between(-20, 2);
    return std::max<int64_t>(revision, 1);
  }

  Client& client_;
  Draw& draw_;
  std::map<std::string, mvccpb::KeyValue> seen_;
};

// Pins the client to a serving node other than `former`. Returns nullopt if there is none.
std::optional<size_t> Hop(Client& client, std::optional<size_t> former) {
  std::vector<size_t> others;
  for (size_t node = 0; node < client.group().endpoints.size(); ++node) {
    if (client.group().endpoints[node] != nullptr && node != former) others.push_back(node);
  }
  if (others.empty()) return std::nullopt;
  const size_t node = client.draw().OneOf(others);
  client.Pin(node);
  return node;
}

void PutAndHop(Client& client, size_t node) {
  etcdserverpb::PutRequest put;
  put.set_key(client.DrawKey());
  put.set_value(client.NewValue());
  if (!client.Call<etcdserverpb::PutResponse>(put).ok() || !Hop(client, node)) return;
  etcdserverpb::RangeRequest range;
  range.set_key(put.key());
  if (client.Call<etcdserverpb::RangeResponse>(range).ok()) read_after_hop.Hit();
}

// The leader responds to the lookup, and may not have committed the grant or the revocation yet.
void GrantAndHop(Client& client, size_t node) {
  etcdserverpb::LeaseGrantRequest grant;
  grant.set_id(++client.group().last_serial);
  grant.set_ttl(5);
  if (!client.Call<etcdserverpb::LeaseGrantResponse>(grant).ok()) return;
  if (client.draw().OneIn(2)) {
    etcdserverpb::LeaseRevokeRequest revoke;
    revoke.set_id(grant.id());
    client.Call<etcdserverpb::LeaseRevokeResponse>(revoke).IgnoreError();
  }
  if (!Hop(client, node)) return;
  etcdserverpb::LeaseTimeToLiveRequest lookup;
  lookup.set_id(grant.id());
  client.Call<etcdserverpb::LeaseTimeToLiveResponse>(lookup).IgnoreError();
}

}  // namespace

void RunKvClient(Client& client) { KvClient(&client).Run(); }

void RunPinnedReader(Client& client, size_t node) {
  client.Pin(node);
  while (!client.stopping()) {
    etcdserverpb::RangeRequest request;
    request.set_key(client.DrawKey());
    client.Call<etcdserverpb::RangeResponse>(request).IgnoreError();
    client.Think();
  }
}

void RunHopper(Client& client) {
  for (; !client.stopping(); client.Think()) {
    const std::optional<size_t> node = Hop(client, std::nullopt);
    if (node) client.draw().OneIn(6) ? GrantAndHop(client, *node) : PutAndHop(client, *node);
  }
}

}  // namespace kvorum::sim
