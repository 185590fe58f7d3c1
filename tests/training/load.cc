// The client load on which the released server is trained (docs/design/building.md). It resembles
// the traffic of Kubernetes, and shares no code, seed or size with the benchmarks.
//
// usage: training_load SECONDS CLIENT-CERTIFICATE-DIR URL...

#include <grpcpp/grpcpp.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <fstream>
#include <list>
#include <map>
#include <memory>
#include <random>
#include <sstream>
#include <string>
#include <thread>
#include <vector>

#include "proto/rpc.grpc.pb.h"

namespace kvorum::training {
namespace {

namespace pb = etcdserverpb;
using Channel = std::shared_ptr<grpc::Channel>;
using Clock = std::chrono::steady_clock;

struct Resource {
  const char* prefix;
  int min_bytes;
  int max_bytes;
};

constexpr auto kResources = std::to_array<Resource>({{"/training/workloads/", 2000, 18000},
                                                     {"/training/heartbeats/", 200, 900},
                                                     {"/training/settings/", 5, 3000}});
constexpr int kNamespaces = 7;
constexpr int kKeysPerNamespace = 45;  // Each client has this many keys for each resource.
constexpr int kBusyClients = 24;
constexpr int kQuietClients = 2;

// The latest revision that a write has returned.
std::atomic<int64_t> latest_revision = 1;
std::atomic<uint32_t> next_seed = 7919;

std::string ReadFile(const std::string& path) {
  std::ostringstream text;
  text << std::ifstream(path).rdbuf();
  return text.str();
}

Channel Connect(const std::string& url, const std::string& certificates) {
  grpc::ChannelArguments arguments;
  arguments.SetMaxReceiveMessageSize(-1);
  arguments.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, 0);
  const auto credentials =
      url.starts_with("https:")
          ? grpc::SslCredentials({.pem_root_certs = ReadFile(certificates + "/ca.pem"),
                                  .pem_private_key = ReadFile(certificates + "/client-key.pem"),
                                  .pem_cert_chain = ReadFile(certificates + "/client.pem")})
          : grpc::InsecureChannelCredentials();
  return grpc::CreateCustomChannel(url.substr(url.rfind('/') + 1), credentials, arguments);
}

template <typename Request>
void SetPrefix(Request* request, std::string prefix) {
  request->set_key(prefix);
  ++prefix.back();
  request->set_range_end(prefix);
}

// The context of an RPC that must not hang the training.
struct Context : grpc::ClientContext {
  Context() { set_deadline(gpr_time_from_seconds(60, GPR_TIMESPAN)); }
};

template <typename Stub, typename Request, typename Response>
bool Call(Stub& stub, grpc::Status (Stub::*method)(grpc::ClientContext*, const Request&, Response*),
          const Request& request, Response* response = nullptr) {
  Context context;
  Response ignored;
  const grpc::Status status =
      (stub.*method)(&context, request, response != nullptr ? response : &ignored);
  if (!status.ok()) std::fprintf(stderr, "an RPC has failed: %s\n", status.error_message().c_str());
  return status.ok();
}

// Sends one request at a time, and writes only keys of its own. Each public method is one
// operation, and returns false if an RPC has failed.
class Client {
 public:
  Client(const Channel& channel, int id)
      : kv_(channel), lease_(channel), watch_(channel), id_(id), random_(next_seed++) {
    // Values are cut from this text, which is partly compressible, like serialized objects.
    std::vector<std::string> words(300);
    for (std::string& word : words) {
      for (int i = Between(3, 24); i > 0; --i) word += static_cast<char>(Between('0', 'z'));
    }
    while (text_.size() < 300'000) text_ += words[Between(0, 299)];
  }

  int Between(int min, int max) { return std::uniform_int_distribution(min, max)(random_); }

  bool Write() { return CompareAndSwap(/*remove=*/false); }
  bool Remove() { return CompareAndSwap(/*remove=*/true); }

  bool Put() {
    pb::PutRequest request = NewPut();
    if (Between(0, 200) == 0) request.set_value(Value(50'000, 250'000));
    request.set_prev_kv(Between(0, 7) == 0);
    return Call(kv_, &pb::KV::Stub::Put, request);
  }

  bool PutBatch() {
    pb::TxnRequest request;
    std::map<std::string, pb::PutRequest> puts;  // A transaction may write a key only once.
    for (int i = Between(2, 40); i > 0; --i) {
      const pb::PutRequest put = NewPut();
      puts[put.key()] = put;
    }
    for (const auto& [key, put] : puts) *request.add_success()->mutable_request_put() = put;
    return Call(kv_, &pb::KV::Stub::Txn, request);
  }

  bool Delete() {
    pb::DeleteRangeRequest request;
    request.set_key(Key(AnyResource()));
    if (Between(0, 3) == 0) SetPrefix(&request, request.key());
    request.set_prev_kv(Between(0, 1) == 0);
    return Call(kv_, &pb::KV::Stub::DeleteRange, request);
  }

  bool Get() {
    pb::RangeRequest request;
    request.set_key(Key(AnyResource()));
    request.set_serializable(Between(0, 3) == 0);
    return Call(kv_, &pb::KV::Stub::Range, request);
  }

  bool ListKeys() {
    pb::RangeRequest request;
    SetPrefix(&request, Namespace(AnyResource()));
    request.set_count_only(Between(0, 1) == 0);
    request.set_keys_only(!request.count_only());
    return Call(kv_, &pb::KV::Stub::Range, request);
  }

  bool ListNamespace() { return List(Namespace(AnyResource()), Between(20, 700)); }
  bool ListResource() { return List(AnyResource().prefix, Between(3000, 9000)); }

  bool StreamNamespace() {
    pb::RangeRequest request;
    SetPrefix(&request, Namespace(AnyResource()));
    Context context;
    const auto stream = kv_.RangeStream(&context, request);
    for (pb::RangeStreamResponse response; stream->Read(&response);) continue;
    return stream->Finish().ok();
  }

  // Attaches a few keys to a new lease and renews it. Half of the leases are left to expire.
  bool UseLease() {
    pb::LeaseGrantRequest grant;
    grant.set_ttl(10);
    pb::LeaseGrantResponse granted;
    if (!Call(lease_, &pb::Lease::Stub::LeaseGrant, grant, &granted)) return false;
    for (int i = Between(1, 4); i > 0; --i) {
      pb::PutRequest put = NewPut();
      put.set_lease(granted.id());
      if (!Call(kv_, &pb::KV::Stub::Put, put)) return false;
    }
    Context context;
    const auto stream = lease_.LeaseKeepAlive(&context);
    pb::LeaseKeepAliveRequest renewal;
    renewal.set_id(granted.id());
    pb::LeaseKeepAliveResponse renewed;
    for (int i = 0; i < 6; ++i) {
      if (!stream->Write(renewal) || !stream->Read(&renewed)) return false;
    }
    context.TryCancel();
    pb::LeaseRevokeRequest revoke;
    revoke.set_id(granted.id());
    return Between(0, 1) == 0 || Call(lease_, &pb::Lease::Stub::LeaseRevoke, revoke);
  }

  // Starts a watch in the past, and receives its first events.
  bool ResumeWatch() {
    if (!Write()) return false;
    pb::WatchRequest request;
    SetPrefix(request.mutable_create_request(), "/training/");
    request.mutable_create_request()->set_start_revision(
        std::max(first_revision_, latest_revision - Between(1, 300)));
    Context context;
    const auto stream = watch_.Watch(&context);
    pb::WatchResponse response;
    stream->Write(request);
    while (stream->Read(&response) && !response.canceled() && response.events().empty()) continue;
    context.TryCancel();
    return !response.events().empty();
  }

 private:
  const Resource& AnyResource() { return kResources[Between(0, kResources.size() - 1)]; }

  std::string Namespace(const Resource& resource) {
    return resource.prefix + ("team-" + std::to_string(Between(1, kNamespaces))) + "/";
  }

  std::string Key(const Resource& resource) {
    const std::string folder = Namespace(resource);
    return folder + "app-" + std::to_string(id_) + "-" +
           std::to_string(Between(1, kKeysPerNamespace));
  }

  std::string Value(int min_bytes, int max_bytes) {
    const int bytes = Between(min_bytes, max_bytes);
    return text_.substr(Between(0, text_.size() - bytes), bytes);
  }

  pb::PutRequest NewPut() {
    const Resource& resource = AnyResource();
    pb::PutRequest put;
    put.set_key(Key(resource));
    put.set_value(Value(resource.min_bytes, resource.max_bytes));
    return put;
  }

  // Creates, updates or deletes a key as the API server does. If another operation has changed the
  // key, the transaction returns its revision for the next attempt.
  bool CompareAndSwap(bool remove) {
    const pb::PutRequest put = NewPut();
    pb::TxnRequest request;
    pb::Compare& compare = *request.add_compare();
    compare.set_key(put.key());
    compare.set_target(pb::Compare::MOD);
    if (remove) {
      request.add_success()->mutable_request_delete_range()->set_key(put.key());
    } else {
      *request.add_success()->mutable_request_put() = put;
    }
    request.add_failure()->mutable_request_range()->set_key(put.key());
    int64_t& revision = revisions_[put.key()];
    for (pb::TxnResponse response; !response.succeeded();) {
      compare.set_mod_revision(revision);
      if (!Call(kv_, &pb::KV::Stub::Txn, request, &response)) return false;
      latest_revision = response.header().revision();
      if (first_revision_ == 0) first_revision_ = response.header().revision();
      if (response.succeeded()) {
        revision = remove ? 0 : response.header().revision();
      } else {
        const auto& current = response.responses(0).response_range().kvs();
        revision = current.empty() ? 0 : current[0].mod_revision();
      }
    }
    return true;
  }

  // Reads all pages at the revision of the first one.
  bool List(const std::string& prefix, int limit) {
    pb::RangeRequest request;
    SetPrefix(&request, prefix);
    request.set_limit(limit);
    for (pb::RangeResponse page; Call(kv_, &pb::KV::Stub::Range, request, &page);) {
      if (!page.more()) return true;
      if (request.revision() == 0) request.set_revision(page.header().revision());
      request.set_key(page.kvs().rbegin()->key() + '\0');
    }
    return false;
  }

  pb::KV::Stub kv_;
  pb::Lease::Stub lease_;
  pb::Watch::Stub watch_;
  int id_;
  std::mt19937 random_;
  std::string text_;
  std::map<std::string, int64_t> revisions_;
  int64_t first_revision_ = 0;  // No compaction removes it during this client's round.
};

// The outcomes of one kind of operation.
struct Tally {
  std::atomic<int> succeeded = 0;
  std::atomic<int> failed = 0;

  void Count(bool ok) { ++(ok ? succeeded : failed); }

  // Prints the outcomes, and returns false unless most operations have succeeded. A few may time
  // out on a busy host.
  bool Report(const char* name) const {
    std::printf("%8d succeeded, %4d failed: %s\n", succeeded.load(), failed.load(), name);
    return succeeded > failed;
  }
};

struct Operation {
  const char* name;
  bool (Client::*run)();
  int weight;
};

constexpr auto kOperations = std::to_array<Operation>({
    {"creations and updates", &Client::Write, 450},
    {"conditional deletes", &Client::Remove, 30},
    {"puts", &Client::Put, 150},
    {"batches of puts", &Client::PutBatch, 20},
    {"deletes", &Client::Delete, 10},
    {"gets", &Client::Get, 280},
    {"lists of keys", &Client::ListKeys, 15},
    {"lists in small pages", &Client::ListNamespace, 6},
    {"lists in large pages", &Client::ListResource, 1},
    {"streamed lists", &Client::StreamNamespace, 1},
    {"leases", &Client::UseLease, 15},
    {"resumed watches", &Client::ResumeWatch, 3},
});
std::array<Tally, kOperations.size()> tallies;

// Runs random operations until `end`. The first client starts with one of each kind, in their
// order, so that even a slow host trains all of them.
void RunClient(const Channel& channel, int id, Clock::time_point end) {
  Client client(channel, id);
  const auto run = [&client](size_t i) { tallies[i].Count((client.*kOperations[i].run)()); };
  std::vector<size_t> choices;
  for (size_t i = 0; i < kOperations.size(); ++i) {
    choices.insert(choices.end(), kOperations[i].weight, i);
    if (id == 0) run(i);
  }
  while (Clock::now() < end) run(choices[client.Between(0, choices.size() - 1)]);
}

// Watches a resource and some single keys on one stream, until the context is cancelled.
void RunWatches(const Channel& channel, const Resource& resource, grpc::ClientContext* context,
                Tally* responses) {
  pb::Watch::Stub stub(channel);
  const auto stream = stub.Watch(context);
  pb::WatchRequest request;
  pb::WatchCreateRequest& create = *request.mutable_create_request();
  for (int id = 0; id < kBusyClients; ++id) {
    create.set_key(resource.prefix + ("team-1/app-" + std::to_string(id)) + "-1");
    stream->Write(request);
  }
  SetPrefix(&create, resource.prefix);
  create.set_prev_kv(true);
  create.set_progress_notify(true);
  stream->Write(request);
  for (pb::WatchResponse response; stream->Read(&response);) {
    if (!response.created()) responses->Count(!response.canceled());
  }
}

// Runs the clients for `duration`, and then compacts the history that preceded them.
void RunRound(const std::vector<Channel>& channels, int clients, Clock::duration duration,
              Tally* compactions) {
  pb::CompactionRequest request;
  request.set_revision(latest_revision);
  const Clock::time_point end = Clock::now() + duration;
  std::vector<std::jthread> threads;
  for (int id = 0; id < clients; ++id) {
    threads.emplace_back(RunClient, channels[id % channels.size()], id, end);
  }
  threads.clear();
  pb::KV::Stub kv(channels[0]);
  if (request.revision() > 1) compactions->Count(Call(kv, &pb::KV::Stub::Compact, request));
}

int Main(const std::vector<std::string>& args) {
  if (args.size() < 4) {
    std::fputs("usage: training_load SECONDS CLIENT-CERTIFICATE-DIR URL...\n", stderr);
    return EXIT_FAILURE;
  }
  const Clock::duration duration = std::chrono::seconds(std::stoi(args[1]));
  std::vector<Channel> channels;
  for (size_t i = 3; i < args.size(); ++i) channels.push_back(Connect(args[i], args[2]));

  Tally watch_responses;
  Tally compactions;
  std::list<grpc::ClientContext> watches;
  std::vector<std::jthread> watchers;
  for (size_t i = 0; i < channels.size(); ++i) {
    watchers.emplace_back(RunWatches, channels[i], kResources[i % kResources.size()],
                          &watches.emplace_back(), &watch_responses);
  }
  // Many clients train the batched paths, and few clients the cost of a single Raft round.
  for (const int clients : {kBusyClients, kQuietClients, kBusyClients, kQuietClients}) {
    RunRound(channels, clients, duration / 4, &compactions);
    // Each round's first clients connect to other members.
    std::ranges::rotate(channels, channels.begin() + 1);
  }
  for (grpc::ClientContext& watch : watches) watch.TryCancel();
  watchers.clear();

  bool trained = watch_responses.Report("watch responses");
  trained &= compactions.Report("compactions");
  for (size_t i = 0; i < tallies.size(); ++i) trained &= tallies[i].Report(kOperations[i].name);
  return trained ? EXIT_SUCCESS : EXIT_FAILURE;
}

}  // namespace
}  // namespace kvorum::training

int main(int argc, char** argv) { return kvorum::training::Main({argv, argv + argc}); }
