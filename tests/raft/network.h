#pragma once
// A cluster of test members and an in-memory network, which delivers in order by default.

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <vector>

#include "tests/raft/member.h"

namespace kvorum::raft::testing {

struct NetworkOptions {
  int voters = 3;    // ids 1..voters
  int learners = 0;  // Their IDs follow the voters' IDs.
  bool pre_vote = false;
  bool check_quorum = false;
  // Delivers each burst of a member's messages in reverse order, as etcd 3.7.1 to 3.7.3 do.
  bool backwards = false;
  std::function<void(Config*)> tune;
};

ConfState MakeConfState(const std::vector<uint64_t>& voters,
                        const std::vector<uint64_t>& learners = {});

class Network {
 public:
  explicit Network(const NetworkOptions& options = {});

  Member& at(uint64_t id) { return *members_.at(MemberId(id)); }
  RawNode& node(uint64_t id) { return at(id).node(); }
  // Adds a member without a configuration, which a later change brings into the cluster.
  Member& Add(uint64_t id);

  // Runs all members and delivers messages until the cluster is idle. Does not tick.
  void Stabilize();
  // Makes `id` campaign, and stabilizes. `id` then leads unless something prevents it.
  void Elect(uint64_t id);
  // Ticks one member, without letting anything else happen.
  void Tick(uint64_t id, int ticks);
  // Ticks all members, stabilizing after each tick.
  void TickAll(int ticks);
  // Proposes at `id` and stabilizes.
  void Propose(uint64_t id, const std::string& data) { (void)TryPropose(id, data); }
  ProposeResult TryPropose(uint64_t id, const std::string& data);

  // Cuts both directions of one link, or of all links of one member.
  void Cut(uint64_t a, uint64_t b);
  void Isolate(uint64_t id);
  void Heal();
  // Messages of this type are lost, until Heal.
  void Ignore(MessageType type) { ignored_.insert(type); }
  // Sees every message before delivery; false drops it.
  std::function<bool(const Message&)> filter;

  // Delivers one message. Returns false if it is dropped.
  bool Deliver(Message m);

  // Returns the leader with the highest term, or 0 if there is none.
  uint64_t Leader() const;
  std::map<MemberId, std::unique_ptr<Member>>& members() { return members_; }

 private:
  NetworkOptions options_;
  std::map<MemberId, std::unique_ptr<Member>> members_;
  std::set<std::pair<MemberId, MemberId>> cut_;
  std::set<MessageType> ignored_;
};

}  // namespace kvorum::raft::testing
