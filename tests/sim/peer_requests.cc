// The requests and snapshot transfers of Network::PeerEndpoint.

#include "base/threads/notification.h"
#include "server/peer/codec/checkpoint_codec.h"
#include "server/peer/codec/codec.h"
#include "server/peer/snapshots/checkpoint_upload.h"
#include "tests/sim/coverage.h"
#include "tests/sim/peer_endpoint.h"

namespace kvorum::sim {
namespace {

constexpr Duration kPeerRequestTimeout = std::chrono::seconds(7);
constexpr size_t kSnapshotChunkBytes = 16 << 10;

CoveragePoint snapshot_interrupted("snapshot transfer interrupted");
CoveragePoint checkpoint_received("checkpoint received");
CoveragePoint renewal_forwarded("lease renewal forwarded to the leader");

}  // namespace

std::optional<Duration> Network::PeerEndpoint::DrawTransit(size_t from, size_t to) {
  const PacketLoss& loss = network_.LossOf(from, to);
  if (network_.IsCut(from, to) || network_.draw_.OneIn(loss.drop_one_in)) return std::nullopt;
  const bool late = network_.draw_.OneIn(loss.delay_one_in);
  return network_.Distance(from, to) + (late ? network_.DrawLongDelay() : network_.DrawLatency());
}

template <typename T>
void Network::PeerEndpoint::Request(std::optional<size_t> to, Duration timeout, Serve<T> serve,
                                    Completion<T> done) {
  using server::Error;
  if (stopped_) return done({.error = Error::kStopped});
  const uint64_t number = ++requests_sent_;
  pending_[number] = [done](Error error) { done({.error = error}); };
  const auto finish_after = [this, number, done = std::move(done)](Duration delay,
                                                                   Response<T> response) {
    process_.After(delay, "peer-ask", [this, number, done, response = std::move(response)] {
      if (pending_.erase(number) > 0) done(response);
    });
  };
  finish_after(timeout, {.error = Error::kTimeout});
  const std::optional<Duration> transit = to ? DrawTransit(node_, *to) : std::nullopt;
  if (!transit) return;
  PeerEndpoint* const receiver = network_.Listening(*to);
  if (receiver == nullptr) return finish_after(*transit, {.error = Error::kNoLeader});
  const Completion<T> respond = [this, receiver, finish_after](Response<T> response) {
    const std::optional<Duration> back = DrawTransit(receiver->node_, node_);
    if (back) finish_after(*back, std::move(response));
  };
  receiver->process_.After(*transit, "peer", [receiver, serve = std::move(serve), respond] {
    if (!receiver->listening()) return respond({.error = Error::kNoLeader});
    serve(*receiver, respond);
  });
}

template <typename T>
server::peer::Response<T> Network::PeerEndpoint::RequestAndWait(const Urls& urls, Duration timeout,
                                                                const Serve<T>& serve) {
  Response<T> result{.error = server::Error::kNoLeader};
  for (const std::string& url : urls) {
    Notification ended;
    Request<T>(network_.NodeAt({url}), timeout, serve, [&](Response<T> response) {
      result = std::move(response);
      ended.Notify();
    });
    ended.Wait();
    if (result.error == server::Error::kOk) break;
  }
  return result;
}

// ---- Requests during startup ----

StatusOr<server::Peers::Cluster> Network::PeerEndpoint::QueryMembers(const Urls& urls,
                                                                     Duration timeout, Silence) {
  const auto response =
      RequestAndWait<Cluster>(urls, timeout, [](PeerEndpoint& receiver, const auto& respond) {
        const Cluster cluster{.id = receiver.cluster_, .members = receiver.handler_->Members()};
        respond({.error = cluster.members.empty() ? server::Error::kNoLeader : server::Error::kOk,
                 .value = cluster});
      });
  if (response.error != server::Error::kOk) return absl::UnavailableError("no peer responded");
  return response.value;
}

StatusOr<server::peer::Versions> Network::PeerEndpoint::QueryVersions(const Urls& urls,
                                                                      Duration timeout) {
  const auto response = RequestAndWait<server::peer::Versions>(
      urls, timeout, [](PeerEndpoint& receiver, const auto& respond) {
        respond({.value = receiver.handler_->GetVersions()});
      });
  if (response.error != server::Error::kOk) return absl::UnavailableError("no peer responded");
  return response.value;
}

server::peer::Response<server::peer::HashKvResult> Network::PeerEndpoint::QueryHashKv(
    const Urls& urls, Revision revision, Duration timeout) {
  return RequestAndWait<server::peer::HashKvResult>(
      urls, timeout, [revision](PeerEndpoint& receiver, const auto& respond) {
        receiver.handler_->HashKv(revision, respond);
      });
}

// ---- Asynchronous requests ----

void Network::PeerEndpoint::Fetch(const Urls& urls, server::peer::Topic topic, Duration timeout,
                                  Fetched done) {
  using server::Error;
  Request<std::string>(
      network_.NodeAt(urls), timeout,
      [topic](PeerEndpoint& receiver, const auto& respond) {
        if (topic == server::peer::Topic::kReport && receiver.hides_reports_) {
          return respond({.error = Error::kUnimplemented});
        }
        respond({.value = server::peer::EncodeTopic(topic, *receiver.handler_)});
      },
      [done = std::move(done)](const Response<std::string>& response) {
        if (response.error == Error::kOk) return done(response.value);
        if (response.error == Error::kUnimplemented) return done(absl::UnimplementedError("404"));
        done(response.error == Error::kTimeout ? absl::DeadlineExceededError("request timed out")
                                               : absl::UnavailableError("connection refused"));
      });
}

void Network::PeerEndpoint::PromoteMember(const Urls& urls, MemberId id, const std::string& token,
                                          Completion<std::vector<server::MemberInfo>> done) {
  Request<std::vector<server::MemberInfo>>(
      network_.NodeAt(urls), kPeerRequestTimeout,
      [id, token](PeerEndpoint& receiver, const auto& respond) {
        receiver.handler_->PromoteMember(id, token, respond);
      },
      std::move(done));
}

void Network::PeerEndpoint::HashKv(const Urls& urls, Revision revision,
                                   Completion<server::peer::HashKvResult> done) {
  Request<server::peer::HashKvResult>(
      network_.NodeAt(urls), kPeerRequestTimeout,
      [revision](PeerEndpoint& receiver, const auto& respond) {
        receiver.handler_->HashKv(revision, respond);
      },
      std::move(done));
}

void Network::PeerEndpoint::QueryDigest(const Urls& urls,
                                        Completion<server::peer::DigestReport> done) {
  Request<server::peer::DigestReport>(
      network_.NodeAt(urls), kPeerRequestTimeout,
      [cluster = cluster_](PeerEndpoint& receiver, const auto& respond) {
        if (receiver.cluster_ != cluster) {
          return respond({.error = server::Error::kClusterIdMismatch});
        }
        respond({.value = receiver.handler_->GetDigest()});
      },
      std::move(done));
}

void Network::PeerEndpoint::RenewLease(const Urls& urls, LeaseId id, Duration timeout,
                                       Completion<int64_t> done) {
  renewal_forwarded.Hit();
  Request<int64_t>(
      network_.NodeAt(urls), timeout,
      [id](PeerEndpoint& receiver, const auto& respond) {
        receiver.handler_->RenewLease(id, respond);
      },
      std::move(done));
}

void Network::PeerEndpoint::LeaseTimeToLive(const Urls& urls, LeaseId id, bool keys,
                                            Duration timeout,
                                            Completion<server::peer::LeaseTtl> done) {
  Request<server::peer::LeaseTtl>(
      network_.NodeAt(urls), timeout,
      [id, keys](PeerEndpoint& receiver, const auto& respond) {
        receiver.handler_->LeaseTimeToLive(id, keys, respond);
      },
      std::move(done));
}

// ---- Snapshots ----

void Network::PeerEndpoint::SendSnapshot(raft::Message message,
                                         std::unique_ptr<server::peer::SnapshotSource> source) {
  tap_.on_sent(message);
  process_.Post("peer-snap-send",
                [this, message = std::move(message), source = std::shared_ptr(std::move(source))] {
                  TransferSnapshot(message, *source);
                });
}

void Network::PeerEndpoint::TransferSnapshot(const raft::Message& message,
                                             server::peer::SnapshotSource& source) {
  const auto report = [this, to = message.to](const Response<bool>& response) {
    if (listening()) handler_->OnSnapshotSent(to, response.value);
  };
  if (!source.Open().ok()) return report({.value = false});
  std::vector<std::string> chunks;
  do {
    StatusOr<std::string> chunk = source.Read(kSnapshotChunkBytes);
    if (!chunk.ok()) return report({.value = false});
    chunks.push_back(*std::move(chunk));
    network_.scheduler_.Sleep(network_.DrawLatency());  // The store changes meanwhile.
  } while (!chunks.back().empty());
  chunks.pop_back();
  std::string bytes;
  server::peer::AppendMessage(&bytes, message);
  Request<bool>(
      NodeOf(message.to), kPeerRequestTimeout,
      [this, bytes, chunks](PeerEndpoint& receiver, const auto& respond) {
        respond({.value = receiver.ReceiveSnapshot(bytes, chunks, *this)});
      },
      report);
}

bool Network::PeerEndpoint::ReceiveSnapshot(const std::string& message,
                                            const std::vector<std::string>& chunks,
                                            const PeerEndpoint& sender) {
  if (handler_->IsRemoved(sender.self_)) return false;
  const auto file = handler_->BeginSnapshot(server::peer::DecodeMessage(message).value());
  if (!file.ok()) return false;
  for (const std::string& chunk : chunks) {
    if (!ChunkArrives(sender) || !(*file)->Write(chunk).ok()) return false;
  }
  return (*file)->Commit().ok() && Deliver(message, sender.node_);
}

bool Network::PeerEndpoint::ChunkArrives(const PeerEndpoint& sender) {
  network_.scheduler_.Sleep(network_.DrawLatency());
  // A transfer takes many packets, so a lossy link breaks it more often than it drops a message.
  const bool reset =
      network_.LossOf(sender.node_, node_).drop_one_in != 0 && network_.draw_.OneIn(4);
  if (reset || !listening() || !sender.process_.alive() || network_.IsCut(sender.node_, node_)) {
    snapshot_interrupted.Hit();
    return false;
  }
  return true;
}

// Carries the requests of the production code in checkpoint_upload.h.
class Network::PeerEndpoint::CheckpointChannel final : public server::peer::UploadChannel {
 public:
  CheckpointChannel(PeerEndpoint* sender, MemberId to) : sender_(*sender), to_(to) {}

  // Half of the recipients respond as etcd does, so that both formats are simulated.
  StatusOr<http::Reply> Get(std::string_view /*path*/) override {
    const bool accepts = sender_.network_.draw_.OneIn(2);
    return Exchange([accepts](PeerEndpoint&) {
      return http::Reply{.status = accepts ? http::kOk : http::kNotFound,
                         .body = std::string(server::peer::kCheckpointFormat)};
    });
  }

  StatusOr<http::Reply> Post(std::string_view path, const std::string& envelope,
                             const Body& rest) override {
    Network& network = sender_.network_;
    if (!std::exchange(posted_, true)) {
      sender_.tap_.on_sent(server::peer::DecodeOffer(envelope)->message);
    }
    std::string files;
    for (;;) {
      if (!sender_.listening()) return absl::CancelledError("stopped");
      ASSIGN_OR_RETURN(const std::string chunk, rest(kSnapshotChunkBytes));
      if (chunk.empty()) break;
      files += chunk;
      network.scheduler_.Sleep(network.DrawLatency());  // The store changes meanwhile.
    }
    if (!files.empty() && network.draw_.OneIn(16)) files[network.draw_.Below(files.size())] ^= 1;
    return Exchange([path, envelope, files, sender = &sender_](PeerEndpoint& receiver) {
      const StatusOr<std::string> body = receiver.ReceiveCheckpoint(path, envelope, files, *sender);
      if (!body.ok()) {
        return http::Reply{.status = server::peer::CheckpointErrorStatus(body.status()),
                           .body = std::string(body.status().message())};
      }
      const bool is_offer = path == server::peer::kCheckpointOfferPath;
      return http::Reply{.status = is_offer ? http::kOk : http::kNoContent, .body = *body};
    });
  }

  bool Pause(Duration duration) override {
    sender_.network_.scheduler_.Sleep(duration);
    return sender_.listening();
  }

 private:
  StatusOr<http::Reply> Exchange(const std::function<http::Reply(PeerEndpoint&)>& serve) {
    const std::optional<size_t> node = sender_.NodeOf(to_);
    if (!node) return absl::NotFoundError("the member is not a peer");
    const Response<http::Reply> response =
        sender_.RequestAndWait<http::Reply>({PeerUrl(*node)}, kPeerRequestTimeout,
                                            [serve](PeerEndpoint& receiver, const auto& respond) {
                                              respond({.value = serve(receiver)});
                                            });
    if (!sender_.listening()) return absl::CancelledError("stopped");
    if (response.error != server::Error::kOk) return absl::UnavailableError("no response");
    return response.value;
  }

  PeerEndpoint& sender_;
  const MemberId to_;
  bool posted_ = false;
};

void Network::PeerEndpoint::SendCheckpoint(MemberId to,
                                           std::unique_ptr<server::peer::CheckpointSource> source,
                                           const server::peer::CheckpointDone& done) {
  using server::peer::CheckpointResult;
  process_.Post("peer-snap-send",
                [this, to, done, shared = std::shared_ptr(std::move(source))]() mutable {
                  CheckpointChannel channel(this, to);
                  const StatusOr<bool> accepts = server::peer::AcceptsCheckpoints(channel);
                  CheckpointResult result{.error = accepts.status()};
                  if (accepts.ok() && *accepts)
                    result = server::peer::UploadCheckpoint(channel, *shared);
                  if (accepts.ok() && !*accepts) result.kind = CheckpointResult::Kind::kUnsupported;
                  shared.reset();
                  if (listening()) done(result);
                });
}

StatusOr<std::string> Network::PeerEndpoint::ReceiveCheckpoint(std::string_view path,
                                                               const std::string& envelope,
                                                               std::string_view files,
                                                               const PeerEndpoint& sender) {
  const Status broken = absl::UnavailableError("the connection has broken");
  if (handler_->IsRemoved(sender.self_)) return broken;
  ASSIGN_OR_RETURN(const auto offer, server::peer::DecodeOffer(envelope));
  ASSIGN_OR_RETURN(const auto reception, handler_->BeginCheckpoint(offer));
  if (path == server::peer::kCheckpointOfferPath) {
    return server::peer::EncodeOffsets(reception.offsets);
  }
  RETURN_IF_ERROR(server::peer::CheckOffsets(offer, reception.offsets));
  // Even a small checkpoint has several chunks, so that it can break in the middle of a file.
  const size_t chunk_bytes = files.size() / 4 + 1;
  for (size_t offset = 0; offset < files.size(); offset += chunk_bytes) {
    if (!ChunkArrives(sender) || network_.draw_.OneIn(16)) return broken;
    RETURN_IF_ERROR(reception.receiver->Write(files.substr(offset, chunk_bytes)));
  }
  RETURN_IF_ERROR(reception.receiver->Commit());
  checkpoint_received.Hit();
  std::string message;
  server::peer::AppendMessage(&message, offer.message);
  if (!Deliver(message, sender.node_)) return broken;
  return std::string();
}

}  // namespace kvorum::sim
