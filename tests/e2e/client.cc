#include "tests/e2e/client.h"

namespace kvorum::e2e {
namespace {

using etcdserverpb::KV;
using etcdserverpb::Maintenance;
using etcdserverpb::Watch;

// As both key and range end, this selects all keys.
const std::string kNul(1, '\0');

std::shared_ptr<grpc::Channel> Connect(const std::string& endpoint) {
  grpc::ChannelArguments arguments;
  arguments.SetInt(GRPC_ARG_USE_LOCAL_SUBCHANNEL_POOL, 1);
  arguments.SetMaxReceiveMessageSize(-1);
  return grpc::CreateCustomChannel(endpoint, grpc::InsecureChannelCredentials(), arguments);
}

}  // namespace

Client::Client(const std::string& endpoint)
    : channel_(Connect(endpoint)),
      kv_(KV::NewStub(channel_)),
      maintenance_(Maintenance::NewStub(channel_)),
      watch_(Watch::NewStub(channel_)) {}

std::optional<int64_t> Client::Write(const Changes& changes) {
  etcdserverpb::TxnRequest request;
  for (const auto& [key, change] : changes) {
    if (change.deleted) {
      request.add_success()->mutable_request_delete_range()->set_key(key);
    } else {
      auto* const put = request.add_success()->mutable_request_put();
      put->set_key(key);
      put->set_value(change.value);
    }
  }
  etcdserverpb::TxnResponse response;
  grpc::ClientContext context;
  if (!kv_->Txn(&context, request, &response).ok()) return std::nullopt;
  return response.header().revision();
}

grpc::Status Client::Compact(int64_t revision, bool physical) {
  etcdserverpb::CompactionRequest request;
  request.set_revision(revision);
  request.set_physical(physical);
  etcdserverpb::CompactionResponse response;
  grpc::ClientContext context;
  return kv_->Compact(&context, request, &response);
}

grpc::Status Client::Defragment() {
  etcdserverpb::DefragmentResponse response;
  grpc::ClientContext context;
  return maintenance_->Defragment(&context, {}, &response);
}

std::optional<etcdserverpb::HashKVResponse> Client::HashKv(int64_t revision) {
  etcdserverpb::HashKVRequest request;
  request.set_revision(revision);
  etcdserverpb::HashKVResponse response;
  grpc::ClientContext context;
  if (!maintenance_->HashKV(&context, request, &response).ok()) return std::nullopt;
  return response;
}

std::optional<etcdserverpb::StatusResponse> Client::Status() {
  etcdserverpb::StatusResponse response;
  grpc::ClientContext context;
  if (!maintenance_->Status(&context, {}, &response).ok()) return std::nullopt;
  return response;
}

std::optional<etcdserverpb::RangeResponse> Client::ReadAll(int64_t revision) {
  etcdserverpb::RangeRequest request;
  request.set_key(kNul);
  request.set_range_end(kNul);
  request.set_revision(revision);
  request.set_serializable(true);
  etcdserverpb::RangeResponse response;
  grpc::ClientContext context;
  if (!kv_->Range(&context, request, &response).ok()) return std::nullopt;
  return response;
}

bool Client::IsCompacted(int64_t revision) {
  etcdserverpb::RangeRequest request;
  request.set_key("none");
  request.set_revision(revision);
  request.set_serializable(true);
  etcdserverpb::RangeResponse response;
  grpc::ClientContext context;
  return kv_->Range(&context, request, &response).error_message() ==
         "etcdserver: mvcc: required revision has been compacted";
}

int64_t Client::WatchRefusal(int64_t revision) {
  grpc::ClientContext context;
  context.set_deadline(std::chrono::system_clock::now() + std::chrono::minutes(2));
  const auto stream = watch_->Watch(&context);
  etcdserverpb::WatchRequest request;
  request.mutable_create_request()->set_key("none");
  request.mutable_create_request()->set_start_revision(revision);
  etcdserverpb::WatchResponse response;
  stream->Write(request);
  while (stream->Read(&response) && !response.canceled()) {
  }
  context.TryCancel();
  stream->Finish().error_code();
  return response.compact_revision();
}

std::map<int64_t, Changes> Client::History(int64_t first, int64_t last) {
  return ReadHistory(watch_.get(), first, last);
}

std::unique_ptr<Client> ConnectWhenReady(const std::string& endpoint) {
  const auto end = std::chrono::steady_clock::now() + std::chrono::minutes(2);
  while (std::chrono::steady_clock::now() < end) {
    auto client = std::make_unique<Client>(endpoint);
    if (client->Status()) return client;
  }
  return nullptr;
}

namespace {

bool SameKeys(const etcdserverpb::RangeResponse& one, const etcdserverpb::RangeResponse& other) {
  if (one.kvs_size() != other.kvs_size()) return false;
  for (int i = 0; i < one.kvs_size(); ++i) {
    if (one.kvs(i).SerializeAsString() != other.kvs(i).SerializeAsString()) return false;
  }
  return true;
}

}  // namespace

std::vector<std::string> Differences(Client& one, Client& other,
                                     const std::vector<int64_t>& revisions) {
  std::vector<std::string> found;
  for (const int64_t revision : revisions) {
    const std::string at = " at revision " + std::to_string(revision);
    const auto hash = one.HashKv(revision);
    const auto other_hash = other.HashKv(revision);
    if (!hash || !other_hash) {
      found.push_back("no hash" + at);
    } else if (hash->compact_revision() != other_hash->compact_revision()) {
      found.push_back("compacted to " + std::to_string(hash->compact_revision()) + " and " +
                      std::to_string(other_hash->compact_revision()));
    } else if (hash->hash() != other_hash->hash()) {
      found.push_back("the histories differ" + at);
    }
    const auto keys = one.ReadAll(revision);
    const auto other_keys = other.ReadAll(revision);
    if (!keys || !other_keys) {
      found.push_back("no keys" + at);
    } else if (!SameKeys(*keys, *other_keys)) {
      found.push_back("the keys differ" + at);
    }
  }
  return found;
}

}  // namespace kvorum::e2e
