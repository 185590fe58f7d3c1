#include "tests/sim/clients/workload.h"

#include <chrono>
#include <cstdint>
#include <deque>
#include <utility>

#include "base/strings.h"
#include "base/threads/runtime.h"
#include "proto/rpc.pb.h"
#include "tests/sim/clients/clients.h"
#include "tests/sim/clients/endpoint.h"
#include "tests/sim/cluster.h"

namespace kvorum::sim {
namespace {

using namespace std::chrono_literals;

constexpr Duration kRootCallTimeout = 10s;

void ProbeMember(Client& client, size_t node) {
  for (;; client.Sleep(100ms, 500ms)) {
    client.Pin(node);
    etcdserverpb::PutRequest put;
    put.set_key(StrCat("probe/", node));
    put.set_value(StrCat("v", ++client.group().last_serial));
    const Status written = client.Call<etcdserverpb::PutResponse>(put);
    if (absl::IsResourceExhausted(written)) ClearSpaceAlarms(client);
    if (!written.ok()) continue;
    etcdserverpb::RangeRequest all_keys;
    all_keys.set_key(std::string(1, '\0'));
    all_keys.set_range_end(std::string(1, '\0'));
    if (client.Call<etcdserverpb::RangeResponse>(all_keys).ok()) return;
  }
}

}  // namespace

struct Workload::State final : Cluster::Listener {
  State(Cluster* cluster, History* history)
      : group{.scheduler = cluster->scheduler(), .history = *history},
        draw(group.scheduler.NewRandom()) {
    group.endpoints.resize(cluster->node_count());
    cluster->AddListener(this);
  }

  void OnServing(size_t node, server::Server& server, Process& /*process*/) override {
    group.endpoints[node] = &endpoints->emplace_back(node, &server, draw);
  }
  void OnDown(size_t node) override {
    if (Endpoint* const endpoint = std::exchange(group.endpoints[node], nullptr)) {
      endpoint->OnDown();
    }
  }

  void SpawnUsers(const char* role, int64_t count, const Client::Body& body) {
    for (int64_t i = 0; i < count; ++i) {
      Client::Spawn(&group, role, draw.OneIn(4) ? kRootUser : UserName(draw.Below(kUserCount)),
                    body);
    }
  }

  ClientGroup group;
  Draw draw;
  std::deque<Endpoint>* const endpoints = new std::deque<Endpoint>;  // Never destroyed.
  std::string root_token;                                            // For CallAsRoot.
};

Workload::Workload(Cluster* cluster, History* history)
    : state_(std::make_unique<State>(cluster, history)) {}

Workload::~Workload() = default;

// Each run omits some kinds of clients, because one kind can hide the bugs that another provokes:
// frequent compactions, for example, cancel the watches that fall behind.
void Workload::Start() {
  ClientGroup& group = state_->group;
  Draw& draw = state_->draw;
  group.key_count = 3 + draw.Below(28);
  group.think_time = draw.OneIn(4) ? draw.Between(30ms, 100ms) : draw.Between(100ms, 600ms);
  group.large_values = draw.OneIn(5);

  state_->SpawnUsers("KV client", draw.Between(2, 5), RunKvClient);
  if (draw.OneIn(2)) {
    for (size_t node = 0; node < group.endpoints.size(); ++node) {
      state_->SpawnUsers("pinned reader", 1,
                         [node](Client& client) { RunPinnedReader(client, node); });
    }
  }
  state_->SpawnUsers("hopper", draw.Between(0, 2), RunHopper);
  state_->SpawnUsers("watch client", draw.Between(0, 3), RunWatchClient);
  state_->SpawnUsers("lease client", draw.Between(0, 3), RunLeaseClient);
  if (draw.OneIn(2)) state_->SpawnUsers("lock client", draw.Between(2, 4), RunLockClient);
  if (draw.OneIn(2)) {
    state_->SpawnUsers("candidate", draw.Between(2, 4), RunCandidate);
    state_->SpawnUsers("election observer", 1, RunElectionObserver);
  }
  if (!draw.OneIn(4)) Client::Spawn(&group, "compactor", kRootUser, RunCompactor);
  if (!draw.OneIn(4)) Client::Spawn(&group, "operator", kRootUser, RunOperator);
  if (draw.OneIn(3)) {
    const bool toggles = draw.OneIn(2);
    Client::Spawn(&group, "auth administrator", kRootUser,
                  [toggles](Client& client) { RunAuthAdmin(client, toggles); });
  }
}

void Workload::Throttle() { state_->group.think_time = 3s; }

void Workload::StopLeadershipTransfers() { state_->group.transfers_leadership = false; }

void Workload::Stop() {
  state_->group.stopping = true;
  Runtime::Get()->UnparkAll(&state_->group.stopping);
}

void Workload::Probe(size_t node) {
  Client::Spawn(&state_->group, "probe", kRootUser,
                [node](Client& client) { ProbeMember(client, node); });
}

bool Workload::done() const { return state_->group.running.empty(); }

std::string Workload::Unfinished() const {
  std::string names;
  for (const auto& [id, role] : state_->group.running) {
    StrAppend(&names, names.empty() ? "" : ", ", "client ", id, " (", role, ")");
  }
  return names;
}

Status Workload::CallAsRoot(size_t node, const google::protobuf::Message& request,
                            google::protobuf::Message* response) {
  Client client(&state_->group, kRootUser);
  client.Pin(node);
  const std::string token = state_->root_token;
  client.set_token(token);
  Status status = client.Call(request, response, kRootCallTimeout);
  if (client.token() == token || client.token().empty()) return status;
  // The request was rejected before it took effect, and the client has logged in since.
  state_->root_token = client.token();
  return client.Call(request, response, kRootCallTimeout);
}

void Workload::ForgetRootToken() { state_->root_token.clear(); }

}  // namespace kvorum::sim
