#pragma once
// Client is one sequential user of the cluster. It runs in its own task of the world process,
// connects to a serving member, logs in when it must, and records its RPCs in the history.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "base/status.h"
#include "tests/sim/check/history.h"
#include "tests/sim/clients/rpc.h"
#include "tests/sim/draw.h"
#include "tests/sim/scheduler/scheduler.h"

namespace kvorum::sim {

// Keys under these prefixes are data, contenders for locks, and candidates in elections.
inline constexpr char kDataPrefix[] = "k/";
inline constexpr char kLockPrefix[] = "lock/";
inline constexpr char kElectionPrefix[] = "election/";

inline constexpr char kRootUser[] = "root";
inline constexpr size_t kUserCount = 3;

std::string DataKey(size_t index);
// Returns the end of the range of keys that start with `prefix`.
std::string PrefixEnd(std::string prefix);
std::string UserName(size_t index);
std::string PasswordOf(const std::string& user);

// The settings of a run, and what its clients know in common.
struct ClientGroup {
  Scheduler& scheduler;
  History& history;
  std::vector<Endpoint*> endpoints = {};  // By node. Null while the node does not serve.

  size_t key_count = 1;
  Duration think_time{};  // The longest ordinary pause between two requests of a client.
  bool large_values = false;

  bool stopping = false;
  bool transfers_leadership = true;
  int64_t latest_revision = 1;     // The highest revision in any response.
  int64_t compacted_revision = 0;  // The highest revision in any compaction request.
  int64_t last_serial = 0;         // Makes values and lease IDs unique.
  int last_client = 0;
  std::map<int, const char*> running = {};  // The role of each client that has not finished.
};

class Client {
 public:
  using Message = google::protobuf::Message;
  using Body = std::function<void(Client&)>;

  Client(ClientGroup* group, std::string user);
  // Runs `body` with a new client in a new task. `role` must be a string literal.
  static void Spawn(ClientGroup* group, const char* role, std::string user, Body body);
  // The same for a client that starts with this client's user and token.
  void SpawnHelper(const char* role, Body body);

  // --- RPCs ---

  // Sends a unary RPC once and waits for its result, for at most `timeout`. By default, the timeout
  // is drawn.
  Status Call(const Message& request, Message* response,
              std::optional<Duration> timeout = std::nullopt);
  template <typename Response>
  Status Call(const Message& request) {
    Response response;
    return Call(request, &response);
  }
  // Like Call, for a method that streams its response. The chunks are merged into `response`, and
  // `recorded` is the part of it that the history gets.
  Status CallStreaming(const std::string& path, const Message& request, Message* response,
                       const Message& recorded);
  // Starts an RPC that the caller records with Begin and End. Returns null, after a pause, if there
  // is no member to connect to.
  std::unique_ptr<Rpc> Open(const std::string& path, const Message* only_request,
                            Duration timeout = kNoTimeout);
  // Begins an operation on the RPC that was opened last.
  OperationId Begin(const Message& request);
  void Receive(OperationId id, const Message& message);
  void Succeed(OperationId id, const Message& response);
  void Fail(OperationId id, const Status& status);
  // Prepares the next RPC after an error: logs in, or may choose another member.
  void Recover(const Status& error);

  // Sends all further RPCs to `node`, or to any member if it is nullopt.
  void Pin(std::optional<size_t> node);
  void Disconnect() { connection_ = {}; }
  Status LogIn();
  const std::string& token() const { return token_; }
  void set_token(std::string token) { token_ = std::move(token); }
  // Stops Recover from logging in, so that the client keeps its token or stays anonymous.
  void DisableLogin() { logs_in_ = false; }

  // --- Choices and time ---

  ClientGroup& group() { return group_; }
  Draw& draw() { return draw_; }
  bool stopping() const { return group_.stopping; }
  TimePoint Now() const { return group_.scheduler.world().clock().Now(); }
  // Returns the time at which `timeout` expires, which may be kNoTimeout.
  TimePoint Deadline(Duration timeout) const;
  // Sleeps for a random time. A sleep in progress ends when the workload stops.
  void Sleep(Duration shortest, Duration longest);
  void Think();
  // Some requests have no timeout, so that the client does not mask a request that hangs.
  Duration DrawTimeout();
  std::string DrawKey() { return DataKey(draw_.Below(group_.key_count)); }
  // Returns a value that is unique within the run.
  std::string NewValue();

 private:
  bool Connect();
  Status Exchange(const std::string& path, const Message& request, Message* response,
                  const Message& recorded, Duration timeout);
  // Returns the revision in the header of `response`, and shares it with the other clients.
  int64_t NoteRevision(const Message& response);

  ClientGroup& group_;
  const int id_;
  const std::string user_;
  Draw draw_;
  std::string token_;
  bool logs_in_ = true;
  std::optional<size_t> pinned_node_;
  Connection connection_;
  // The member and user of the RPC that was opened last.
  size_t rpc_node_ = 0;
  Caller rpc_caller_;
};

// The error that the history records if a client closes a stream or stops waiting.
Status ClientGaveUp();

}  // namespace kvorum::sim
