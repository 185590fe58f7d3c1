#pragma once
// A client of one member, for tests that kill members. Each method reports whether its RPC got a
// response. Thread-safe.

#include <grpcpp/grpcpp.h>

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "proto/rpc.grpc.pb.h"
#include "tests/e2e/history.h"

namespace kvorum::e2e {

class Client {
 public:
  // `endpoint` is "127.0.0.1:port". The client shares no state with earlier connections, so it
  // connects to a restarted member without a backoff.
  explicit Client(const std::string& endpoint);

  // Writes `changes` in one transaction, in key order. Returns the revision, or nullopt if the RPC
  // failed or got no response.
  std::optional<int64_t> Write(const Changes& changes);
  grpc::Status Compact(int64_t revision, bool physical);
  grpc::Status Defragment();
  // Returns the HashKV of the history up to `revision`, or of the whole history if it is 0.
  std::optional<etcdserverpb::HashKVResponse> HashKv(int64_t revision);
  std::optional<etcdserverpb::StatusResponse> Status();
  // Reads all keys at `revision` (0 for the current revision) from this member's local store.
  std::optional<etcdserverpb::RangeResponse> ReadAll(int64_t revision);
  // Returns true if a read at `revision` fails because the revision is compacted.
  bool IsCompacted(int64_t revision);
  // Returns the compact revision with which a watch from `revision` is cancelled. Returns 0, after
  // a long wait, if the watch is not cancelled.
  int64_t WatchRefusal(int64_t revision);
  // Returns the changes from `first` to `last`, keyed by revision.
  std::map<int64_t, Changes> History(int64_t first, int64_t last);

 private:
  std::shared_ptr<grpc::Channel> channel_;
  std::unique_ptr<etcdserverpb::KV::Stub> kv_;
  std::unique_ptr<etcdserverpb::Maintenance::Stub> maintenance_;
  std::unique_ptr<etcdserverpb::Watch::Stub> watch_;
};

// Waits until a newly started member responds and returns a client, or null if it never responds.
std::unique_ptr<Client> ConnectWhenReady(const std::string& endpoint);

// Compares two members at each of `revisions` (0 for the current revision), by HashKV and by
// reading all keys. Returns the differences.
std::vector<std::string> Differences(Client& one, Client& other,
                                     const std::vector<int64_t>& revisions);

}  // namespace kvorum::e2e
