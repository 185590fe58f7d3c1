#pragma once
// Interprets the scripting language of the transcripts, and records what the cluster does.
//
// The cluster
//   cluster voters=3 learners=1 OPTIONS...   Starts anew, with IDs from 1. OPTIONS: story.cc.
//   join ID                                  Adds a member that has no configuration yet.
//   bootstrap ID PEER...                     Gives a joined member its initial log.
//   fill ID TERM...                          Creates uncommitted entries with these terms.
// Time and requests
//   tick ID [N] | tick all [N]               `all` runs the cluster until idle after each tick.
//   campaign ID, stepdown ID, forget ID, may-campaign ID on|off, best ID
//   propose ID DATA..., fat ID BYTES, change ID [v2|implicit|explicit] add|learner|remove N ... |
//   change ID leave, read ID CONTEXT, transfer ID TARGET
//   unreachable ID PEER, report ID PEER ok|failed      Reports from the transport.
// Running
//   run                                      Runs disks, stores and the network until idle.
//   ready ID, sync ID [N], apply ID          Steps one member. Messages stay in flight.
//   deliver ID [reversed|twice], drop ID     Delivers or drops messages in flight.
//   hold-disk ID, hold-apply ID, release ID  Pauses or resumes a stage for `run`.
//   compact ID KEEP, flush ID, restart ID    `restart` crashes and recovers the flushed state.
//   evict ID KEEP                            Evicts all but KEEP applied entries from memory.
//   hold-reads ID, read-log ID [fail]        Pauses log reads for `run`; completes one read.
// The network
//   cut A B, isolate ID, lose TYPE|all [to ID] [from ID], heal
//   step A->B TYPE [KEY VALUE]...            Injects a message. See story_step.cc for the keys.
// Queries
//   state [ID], log ID, progress ID, data ID, in-flight
// `quiet` at the end of a line suppresses its output.
//
// The output shows each member's Readys (describe.h), its applied entries, and delivered messages.

#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "tests/raft/network.h"

namespace kvorum::raft::testing {

class Story {
 public:
  // Runs one command. Returns InvalidArgument if it is not one of the above.
  Status Run(const std::string& line);
  // Returns the lines printed since the last call.
  std::vector<std::string> TakeOutput();

 private:
  using Words = std::vector<std::string>;
  using Command = Status (Story::*)(const Words&);
  static const std::map<std::string_view, Command>& Commands();

  Status Cluster(const Words& w);
  Status Join(const Words& w);
  Status Bootstrap(const Words& w);
  Status Fill(const Words& w);
  Status Tick(const Words& w);
  Status Ask(const Words& w);
  Status Propose(const Words& w);
  Status Change(const Words& w);
  Status Report(const Words& w);
  Status RunAll(const Words& w);
  Status Work(const Words& w);
  Status Deliver(const Words& w);
  Status Hold(const Words& w);
  Status Store(const Words& w);
  Status Connect(const Words& w);
  Status Lose(const Words& w);
  Status Step(const Words& w);
  Status Show(const Words& w);

  StatusOr<Member*> Find(const std::string& word);
  void Found(uint64_t founders);
  void Watch(Member& member);
  void Print(std::string line);
  void FlushApplied();
  void Refused(const char* what, ProposeResult result);
  void Settle(Member& member);
  void Collect(Member& member, bool print);
  void Hand(Message m);
  void RunUntilQuiet();

  std::unique_ptr<Network> net_;
  std::vector<Message> in_flight_;
  std::set<MemberId> disk_held_;
  std::set<MemberId> apply_held_;
  std::set<MemberId> reads_held_;
  struct Loss {
    std::string type;  // or "all"
    uint64_t from = 0;
    uint64_t to = 0;
  };
  std::vector<Loss> losses_;
  MemberId applying_;
  std::vector<Entry> applied_;  // Applied by applying_ but not yet printed.
  std::vector<std::string> output_;
};

// "2->1 AppResp term 1 index 5 ..." (story_step.cc).
StatusOr<Message> ParseMessage(const std::vector<std::string>& words);

}  // namespace kvorum::raft::testing
