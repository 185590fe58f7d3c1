#pragma once
// Network connects the members of a simulated cluster, in place of
// server/peer/transport/transport.h. Raft messages pass through the production codec.
//
// A link has one stream for appends and one for all other messages, which overtake each other. A
// healthy stream delivers its messages in order, after the link's distance and a random latency. A
// faulty link also drops, duplicates and delays them, which reorders them. Proposals are never
// duplicated: the real transport does not resend, and Raft would append them twice. Each direction
// of a link can be cut separately.

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "features/join/protocol/join_port.h"
#include "server/peer/directory_id.h"
#include "tests/sim/draw.h"
#include "tests/sim/scheduler/seeded_scheduler.h"

namespace kvorum::raft {
struct Message;
}  // namespace kvorum::raft

namespace kvorum::server {
class Peers;
}  // namespace kvorum::server

namespace kvorum::sim {

// Each fault hits one in so many messages, or none if its value is 0.
struct PacketLoss {
  uint64_t drop_one_in = 0;
  uint64_t duplicate_one_in = 0;
  uint64_t delay_one_in = 0;
};

// The fixed time that a message takes between two nodes, before its random latency.
struct Distances {
  Duration longest{0};
  bool unequal = false;  // If true, each pair draws its own, down to a sixteenth of `longest`.
};

class Network {
 public:
  enum class Stream { kAppends, kMessages };

  static constexpr Duration kMaxMessageDelay = std::chrono::seconds(3);

  // Receives the Raft messages of one member, in that member's tasks.
  struct Tap {
    std::function<void(const raft::Message&)> on_sent;
    std::function<void(const raft::Message&)> on_received;
  };

  Network(SeededScheduler* scheduler, size_t nodes, Duration latency, const Distances& distances);
  ~Network();

  static std::string PeerUrl(size_t node);
  // Returns a second URL of the node, which a member can advertise in addition.
  static std::string SecondPeerUrl(size_t node);
  // Returns the node that has one of `urls`.
  std::optional<size_t> NodeAt(const std::vector<std::string>& urls) const;

  // Returns the transport for a new process on `node`. The network owns it.
  server::Peers* Attach(size_t node, Process* process, Tap tap);
  // `peers` is a result of Attach.
  static join::JoinPort* JoinPortOf(server::Peers* peers);
  // Makes the member respond to requests for its report as etcd does.
  static void HideReports(server::Peers* peers);
  // Reports that the process on `node` has ended. If the host is still up, it refuses connections,
  // from which the peers learn of the exit.
  void Detach(size_t node, bool host_is_up);

  // Drops everything that `from` sends to `to`, for `time`.
  void Cut(size_t from, size_t to, Duration time);
  // Adds `delay` to one stream from `from` to `to`, for `time`. Its messages stay in order.
  void Congest(size_t from, size_t to, Stream stream, Duration delay, Duration time);
  void SetBackgroundLoss(const PacketLoss& loss) { background_loss_ = loss; }
  // Replaces the background loss on the links from and to `node`, for `time`.
  void Degrade(size_t node, const PacketLoss& loss, Duration time);
  // Duplicates the last message of each type that `node` has sent, at random moments within `time`.
  void RepeatLastMessages(size_t node, Duration time);
  // From now on, the members send and check directory IDs.
  void ExchangeDirectoryIds() { exchanges_directory_ids_ = true; }

 private:
  class PeerEndpoint;
  struct Congestion {
    Duration delay{0};
    Duration until{0};
  };
  struct Link {
    Duration distance{0};
    Duration cut_until{0};
    std::array<Congestion, 2> congestion = {};  // By stream.
  };
  struct Host {
    PeerEndpoint* endpoint = nullptr;  // Null while no process runs.
    std::vector<Link> links;           // By destination.
    PacketLoss loss;
    Duration degraded_until{0};
    server::peer::DirectoryId directory = {};  // That of the last process that listened.
  };

  bool IsCut(size_t from, size_t to) const;
  const PacketLoss& LossOf(size_t from, size_t to) const;
  // Returns the endpoint on `node` if it accepts connections, or null.
  PeerEndpoint* Listening(size_t node) const;
  Duration DrawLatency() { return draw_.Between(latency_ / 4, latency_); }
  Duration Distance(size_t from, size_t to) const { return hosts_[from].links[to].distance; }
  Duration DrawStreamDelay(size_t from, size_t to, Stream stream);
  Duration DrawLongDelay() { return draw_.LogUniform(latency_, kMaxMessageDelay); }

  SeededScheduler& scheduler_;
  const Duration latency_;
  Draw draw_;
  PacketLoss background_loss_;
  bool exchanges_directory_ids_ = false;
  std::vector<Host> hosts_;
  std::vector<std::unique_ptr<PeerEndpoint>> endpoints_;  // Including those of dead processes.
};

}  // namespace kvorum::sim
