#pragma once
// DuplicateGuard decides which process may act as one peer, if several use its member ID. That
// happens when a clone of a member's disk is booted at another address.
//
// Each process sends its incarnation (identity.h) with its Raft requests. The member is the process
// that responds at the advertised peer URL. A request with a new incarnation is handled as follows:
//
//   - If no other process of the peer is connected, it is admitted at once, as after a restart.
//   - Otherwise it waits while the guard probes the URL, and is admitted if its process responds.
//   - If another process responds, the sender is a duplicate. Its streams, messages and snapshots
//     are rejected until it responds at the URL itself, even while the original is down.
//   - If the probe fails, the request is admitted, unless a stream from the URL is still open to
//     another process. In that case the sender has to retry.
//
// A request without an incarnation, from etcd or an earlier release, is always admitted.
//
// Threads: the accept loop.

#include <cstddef>
#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "base/types.h"
#include "net/http/exchange.h"
#include "server/peer/link/peer_context.h"
#include "server/peer/link/url_picker.h"
#include "server/peer/messages/stream_reader.h"
#include "server/peer/messages/stream_writer.h"

namespace kvorum::server::peer {

class DuplicateGuard : public std::enable_shared_from_this<DuplicateGuard> {
 public:
  // Maximum number of requests that wait for a probe, and of duplicates that are remembered.
  static constexpr size_t kMaxWaiting = 32;
  static constexpr size_t kMaxDuplicates = 8;

  // The peer's channels.
  struct Channels {
    std::shared_ptr<UrlPicker> picker;
    std::vector<std::shared_ptr<StreamReader>> readers;
    std::vector<std::shared_ptr<StreamWriter>> writers;
  };
  DuplicateGuard(const PeerContext* context, MemberId peer, Channels channels)
      : context_(context), peer_(peer), channels_(std::move(channels)) {}

  // Either calls `admitted` or responds to `exchange` with an error, now or after a probe.
  void Admit(const std::shared_ptr<http::Exchange>& exchange, std::function<void()> admitted);
  // Rejects the waiting requests.
  void Stop();

 private:
  struct Waiting {
    std::string incarnation;
    std::shared_ptr<http::Exchange> exchange;
    std::function<void()> admitted;
  };
  struct Duplicate {
    std::string incarnation;
    std::string host;
    TimePoint since;
    // Set once it has kept sending requests, unlike a process that has just exited.
    bool confirmed = false;
  };

  // Returns true if a stream from the peer's URL is open to a process other than `incarnation`.
  bool ReadsFromOther(const std::string& incarnation) const;
  Duplicate* FindDuplicate(const std::string& incarnation);
  void Reject(Duplicate& duplicate, http::Exchange& exchange);
  // Asks which process responds at the peer's URL, and tells it of `duplicate` unless that is null.
  void Probe(const Duplicate* duplicate);
  // `owner` is the incarnation that responded, or empty if it is unknown.
  void OnProbed(const std::string& owner);

  const PeerContext* const context_;
  const MemberId peer_;
  const Channels channels_;
  std::string admitted_;  // The incarnation that acts as the peer.
  std::deque<Duplicate> duplicates_;
  std::vector<Waiting> waiting_;
  bool probing_ = false;
  TimePoint probed_at_;
  bool stopped_ = false;
};

}  // namespace kvorum::server::peer
