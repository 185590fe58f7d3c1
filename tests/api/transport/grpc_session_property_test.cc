// Drives GrpcSession with random message sizes, windows, resets and closes, and checks that every
// RPC makes progress, delivers its messages intact and ends exactly once.
//
// KVORUM_ALL_STEPS=1 runs the long form, and KVORUM_SEED=n runs one seed.

#include <gtest/gtest.h>
#include <nghttp2/nghttp2.h>

#include <algorithm>
#include <cstdlib>
#include <deque>
#include <iostream>
#include <map>
#include <memory>
#include <optional>
#include <random>
#include <string>
#include <string_view>
#include <vector>

#include "api/transport/grpc_session.h"
#include "api/transport/http2_frames.h"
#include "tests/api/raw_http2.h"
#include "tests/api/transport/take_output.h"
#include "tests/e2e/rounds.h"

namespace kvorum::api {
namespace {

constexpr size_t kMaxMessageBytes = 300'000;
constexpr int64_t kDefaultWindow = NGHTTP2_INITIAL_WINDOW_SIZE;
constexpr size_t kFrameHeaderBytes = 9;
constexpr size_t kMaxFrameBytes = 16 << 10;

// How often the runs reached each interesting situation.
struct Coverage {
  int completed = 0;
  int reset_by_client = 0;
  int refused_streams = 0;
  int refused_messages = 0;
  int cut_by_close = 0;
  int trailers_with_closed_window = 0;
  int window_increases = 0;
};

// One RPC, as the client and as the handler see it.
struct Rpc {
  uint32_t id = 0;
  std::vector<std::string_view> requests;

  // The client's side.
  std::string request_body;
  size_t sent = 0;
  bool sent_end = false;
  int64_t send_credit = 0;     // WINDOW_UPDATEs received, less DATA sent
  int64_t receive_credit = 0;  // WINDOW_UPDATEs sent, less DATA received
  size_t received = 0;
  std::optional<std::string> received_status;
  bool closed = false;  // The client has seen the end of the stream, or has reset it.

  // The handler's side.
  GrpcStream* stream = nullptr;  // valid until the RPC ends
  bool eager = false;            // It takes each message as soon as it is delivered.
  size_t requests_to_read = 0;
  size_t responses_to_write = 0;
  bool began = false;
  size_t delivered = 0;
  size_t taken = 0;
  size_t taken_bytes = 0;
  bool refused = false;
  bool half_closed = false;
  std::string response_body;
  bool writing = false;  // A response waits to be framed.
  std::optional<grpc::StatusCode> status;
  int ends = 0;
};

// A client that speaks HTTP/2 frame by frame, a network that delays and splits the bytes, and the
// handlers. Each action returns whether it did anything.
class SessionSimulation final : private GrpcEvents {
 public:
  SessionSimulation(uint64_t seed, Coverage* coverage)
      : random_(seed),
        coverage_(*coverage),
        scarce_memory_(OneIn(5)),
        messages_(scarce_memory_ ? 0 : size_t{1} << 30),
        options_{.max_message_bytes = kMaxMessageBytes,
                 .max_concurrent_streams = static_cast<uint32_t>(OneIn(3) ? 1 + Below(4) : 0),
                 .messages = &messages_,
                 .calls = &calls_} {
    nghttp2_hd_inflate_new(&hpack_);
    to_server_ = NGHTTP2_CLIENT_MAGIC;
    ChangeInitialWindow();
  }
  ~SessionSimulation() override { nghttp2_hd_inflate_del(hpack_); }

  void Run() {
    for (size_t steps = Below(600); steps > 0 && !testing::Test::HasFailure(); --steps) Step();
    if (OneIn(5)) {
      coverage_.cut_by_close += static_cast<int>(session_.open_streams());
    } else {
      Settle();
    }
    session_.EndAll();
    for (const auto& [id, rpc] : rpcs_) EXPECT_EQ(rpc->ends, rpc->began ? 1 : 0) << "stream " << id;
    EXPECT_EQ(calls_.taken(), 0u);
    EXPECT_EQ(messages_.taken(), 0u);
  }

 private:
  size_t Below(size_t limit) { return random_() % limit; }
  bool OneIn(size_t n) { return Below(n) == 0; }
  // Returns a size up to `limit`; small sizes and those around the default window are frequent.
  size_t RandomSize(size_t limit) {
    const size_t sizes[] = {0, Below(100), Below(20'000), kDefaultWindow - 10 + Below(20),
                            Below(limit + 1)};
    return std::min(sizes[Below(std::size(sizes))], limit);
  }
  std::string_view RandomBytes(size_t size) {
    static const std::string* const kPool = [] {
      std::mt19937 random;
      auto* const pool = new std::string(2 * kMaxMessageBytes, '\0');
      for (char& c : *pool) c = static_cast<char>(random());
      return pool;
    }();
    return std::string_view(*kPool).substr(Below(kPool->size() - size), size);
  }

  void Step() {
    if (rpcs_.empty() || OneIn(30)) return StartRpc();
    if (OneIn(100)) return ChangeInitialWindow();
    if (OneIn(1500)) return session_.GoAway();
    Rpc& rpc = *std::next(rpcs_.begin(), static_cast<int>(Below(rpcs_.size())))->second;
    if (OneIn(120)) return Reset(rpc);
    switch (Below(7)) {
      case 0:
        for (size_t frames = Below(20); frames > 0 && SendData(rpc);) --frames;
        break;
      case 1:
        GrantWindow(OneIn(2) ? &rpc : nullptr, static_cast<int64_t>(RandomSize(200'000)));
        break;
      case 2:
        DeliverToServer(RandomSize(400'000));
        break;
      case 3:
        DeliverToClient(RandomSize(400'000));
        break;
      case 4:
        Read(rpc);
        break;
      case 5:
        Write(rpc);
        break;
      default:
        Finish(rpc);
    }
  }

  // Lets everything run until nothing can act. The client grants only the window that the messages
  // need, so an RPC that waits for anything else never ends.
  void Settle() {
    for (bool acted = true; acted && !testing::Test::HasFailure();) {
      acted = false;
      int64_t outstanding = 0;
      for (const auto& [id, rpc] : rpcs_) {
        while (SendData(*rpc) || Read(*rpc) || Write(*rpc)) acted = true;
        if (rpc->closed) continue;
        const auto missing = static_cast<int64_t>(rpc->response_body.size() - rpc->received);
        acted |= GrantWindow(rpc.get(), missing - rpc->receive_credit - sent_initial_window_);
        outstanding += missing;
      }
      acted |= GrantWindow(nullptr, outstanding - connection_receive_window_);
      acted |= DeliverToServer(SIZE_MAX);
      acted |= DeliverToClient(SIZE_MAX);
      for (const auto& [id, rpc] : rpcs_) acted |= Finish(*rpc);
    }
    for (const auto& [id, rpc] : rpcs_) {
      EXPECT_TRUE(rpc->closed) << "stream " << id << " is stuck: sent " << rpc->sent << " of "
                               << rpc->request_body.size() << " bytes, received " << rpc->received
                               << " of " << rpc->response_body.size();
    }
    EXPECT_EQ(session_.open_streams(), 0u);
  }

  // ---- The client ----

  void StartRpc() {
    if (received_goaway_) return;
    auto rpc = std::make_shared<Rpc>();
    rpc->id = static_cast<uint32_t>(2 * rpcs_.size() + 1);
    const bool tiny_messages = OneIn(8);
    for (size_t count = Below(tiny_messages ? 200 : 6); count > 0; --count) {
      size_t size = RandomSize(tiny_messages ? 10 : kMaxMessageBytes);
      if (!tiny_messages && OneIn(60)) size = kMaxMessageBytes + 1;
      rpc->requests.push_back(RandomBytes(size));
      rpc->request_body += Message(std::string(rpc->requests.back()));
    }
    rpc->eager = OneIn(3);
    rpc->requests_to_read = OneIn(5) ? Below(rpc->requests.size() + 1) : SIZE_MAX;
    rpc->responses_to_write = Below(4);
    to_server_ += Frame(FrameType::kHeaders, kEndHeaders, rpc->id,
                        CallHead("/a/B") + HeadLine("id", std::to_string(rpc->id)));
    rpcs_[rpc->id] = rpc;
  }

  bool SendData(Rpc& rpc) {
    if (rpc.closed || rpc.sent_end) return false;
    const int64_t window =
        std::min(rpc.send_credit + server_initial_window_, connection_send_window_);
    const size_t left = rpc.request_body.size() - rpc.sent;
    if (left > 0 && window <= 0) return false;
    const size_t capacity = std::min<size_t>(std::max<int64_t>(window, 0), kMaxFrameBytes);
    const size_t size = std::min({left, capacity, OneIn(4) ? 1 + Below(20) : SIZE_MAX});
    std::string payload = rpc.request_body.substr(rpc.sent, size);
    uint8_t flags = 0;
    if (size < capacity && OneIn(10)) {
      const size_t padding = Below(std::min<size_t>(capacity - size, 256));
      payload = static_cast<char>(padding) + payload + std::string(padding, '\0');
      flags |= NGHTTP2_FLAG_PADDED;
    }
    rpc.sent += size;
    rpc.sent_end = size == left && (left == 0 || OneIn(2));
    if (rpc.sent_end) flags |= kEndStream;
    rpc.send_credit -= static_cast<int64_t>(payload.size());
    connection_send_window_ -= static_cast<int64_t>(payload.size());
    to_server_ += Frame(FrameType::kData, flags, rpc.id, payload);
    if (!rpc.status && !rpc.refused && rpc.ends == 0) {
      EXPECT_LE(rpc.sent, rpc.taken_bytes + server_initial_window_ + kMaxMessageBytes + 6)
          << "stream " << rpc.id << " may send more than a message and a window ahead";
    }
    return true;
  }

  // Sends a WINDOW_UPDATE for `rpc`, or for the connection if it is null.
  bool GrantWindow(Rpc* rpc, int64_t bytes) {
    if (bytes <= 0 || (rpc != nullptr && rpc->closed)) return false;
    (rpc != nullptr ? rpc->receive_credit : connection_receive_window_) += bytes;
    to_server_ += Frame(FrameType::kWindowUpdate, 0, rpc != nullptr ? rpc->id : 0,
                        BigEndian(static_cast<uint64_t>(bytes), 4));
    return true;
  }

  void ChangeInitialWindow() {
    const size_t window = RandomSize(1 << 20);
    sent_initial_window_ = static_cast<int64_t>(window);
    unacknowledged_windows_.push_back(sent_initial_window_);
    to_server_ += Frame(FrameType::kSettings, 0, 0,
                        BigEndian(NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, 2) + BigEndian(window, 4));
  }

  void Reset(Rpc& rpc) {
    if (std::exchange(rpc.closed, true)) return;
    ++coverage_.reset_by_client;
    to_server_ += Frame(FrameType::kRstStream, 0, rpc.id, BigEndian(NGHTTP2_CANCEL, 4));
  }

  static uint32_t NumberAt(std::string_view bytes, size_t offset, size_t size) {
    uint32_t number = 0;
    for (const char c : bytes.substr(offset, size)) number = number << 8 | static_cast<uint8_t>(c);
    return number;
  }

  void ReceiveFrame(uint32_t type, uint32_t flags, uint32_t id, std::string_view payload) {
    Rpc* const rpc = id == 0 ? nullptr : rpcs_.at(id).get();
    switch (type) {
      case NGHTTP2_DATA:
        return ReceiveData(*rpc, payload);
      case NGHTTP2_HEADERS:
        return ReceiveHeaders(*rpc, flags, payload);
      case NGHTTP2_RST_STREAM:
        return ReceiveReset(*rpc, NumberAt(payload, 0, 4));
      case NGHTTP2_SETTINGS:
        return ReceiveSettings(flags, payload);
      case NGHTTP2_WINDOW_UPDATE:
        (rpc != nullptr ? rpc->send_credit : connection_send_window_) += NumberAt(payload, 0, 4);
        return;
      case NGHTTP2_GOAWAY:
        return ReceiveGoAway(NumberAt(payload, 0, 4), NumberAt(payload, 4, 4));
      default:
        return;
    }
  }

  void ReceiveData(Rpc& rpc, std::string_view payload) {
    EXPECT_FALSE(rpc.received_status) << "DATA after the trailers of stream " << rpc.id;
    EXPECT_TRUE(std::string_view(rpc.response_body).substr(rpc.received).starts_with(payload))
        << "wrong response on stream " << rpc.id;
    rpc.received += payload.size();
    rpc.receive_credit -= static_cast<int64_t>(payload.size());
    connection_receive_window_ -= static_cast<int64_t>(payload.size());
    EXPECT_GE(rpc.receive_credit + acknowledged_initial_window_, 0) << "stream " << rpc.id;
    EXPECT_GE(connection_receive_window_, 0);
  }

  // Decodes a header block and returns its grpc-status, if it has one.
  std::optional<std::string> DecodeStatus(std::string_view block) {
    std::optional<std::string> status;
    for (int flags = 0; (flags & NGHTTP2_HD_INFLATE_FINAL) == 0;) {
      nghttp2_nv field;
      const ssize_t used = nghttp2_hd_inflate_hd2(
          hpack_, &field, &flags, reinterpret_cast<const uint8_t*>(block.data()), block.size(), 1);
      EXPECT_GE(used, 0);
      if (used < 0) break;
      block.remove_prefix(static_cast<size_t>(used));
      if ((flags & NGHTTP2_HD_INFLATE_EMIT) && ViewOf(field.name, field.namelen) == "grpc-status") {
        status = ViewOf(field.value, field.valuelen);
      }
    }
    nghttp2_hd_inflate_end_headers(hpack_);
    return status;
  }

  void ReceiveHeaders(Rpc& rpc, uint32_t flags, std::string_view block) {
    EXPECT_FALSE(rpc.received_status) << "HEADERS after the trailers of stream " << rpc.id;
    rpc.received_status = DecodeStatus(block);
    ASSERT_EQ(rpc.received_status.has_value(), (flags & kEndStream) != 0);
    if (!rpc.received_status) return;
    ASSERT_TRUE(rpc.status);
    EXPECT_EQ(*rpc.received_status, std::to_string(*rpc.status));
    EXPECT_EQ(rpc.received, rpc.response_body.size()) << "stream " << rpc.id;
    rpc.closed = true;
    ++coverage_.completed;
    if (rpc.received > 0 && rpc.receive_credit + acknowledged_initial_window_ <= 0) {
      ++coverage_.trailers_with_closed_window;
    }
  }

  void ReceiveReset(Rpc& rpc, uint32_t code) {
    if (code == NGHTTP2_REFUSED_STREAM) {
      EXPECT_FALSE(rpc.began) << "stream " << rpc.id << " is executed and refused";
      ++coverage_.refused_streams;
    } else {
      EXPECT_EQ(code, uint32_t{NGHTTP2_NO_ERROR}) << "stream " << rpc.id;
      EXPECT_TRUE(rpc.received_status) << "stream " << rpc.id << " is reset without a status";
    }
    rpc.closed = true;
  }

  void ReceiveSettings(uint32_t flags, std::string_view payload) {
    if ((flags & kAck) != 0) {
      acknowledged_initial_window_ = unacknowledged_windows_.front();
      unacknowledged_windows_.pop_front();
      return;
    }
    for (; !payload.empty(); payload.remove_prefix(6)) {
      if (NumberAt(payload, 0, 2) != NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE) continue;
      server_initial_window_ = NumberAt(payload, 2, 4);
      EXPECT_LE(server_initial_window_, int64_t{2 * kMaxMessageBytes});
      ++coverage_.window_increases;
    }
    to_server_ += Frame(FrameType::kSettings, kAck, 0, "");
  }

  void ReceiveGoAway(uint32_t last_stream, uint32_t code) {
    EXPECT_EQ(code, uint32_t{NGHTTP2_NO_ERROR});
    received_goaway_ = true;
    for (const auto& [id, rpc] : rpcs_) {
      if (id <= last_stream) continue;
      EXPECT_FALSE(rpc->began) << "stream " << id << " is executed despite the GOAWAY";
      rpc->closed = true;
    }
  }

  // ---- The network ----

  bool DeliverToServer(size_t bytes) {
    bytes = std::min(bytes, to_server_.size());
    const bool continues = session_.Receive(std::string_view(to_server_).substr(0, bytes));
    EXPECT_TRUE(continues || received_goaway_ || session_.open_streams() == 0);
    EXPECT_EQ(session_.end_reason(), "");
    to_server_.erase(0, bytes);
    return bytes > 0;
  }

  // Like a connection, it frames only when the session says that it has something to send.
  bool DeliverToClient(size_t bytes) {
    if (!session_.wants_to_send()) return false;
    const std::string output = TakeOutput(&session_, bytes);
    for (std::string_view rest = output; !rest.empty();) {
      const size_t size = NumberAt(rest, 0, 3);
      ReceiveFrame(NumberAt(rest, 3, 1), NumberAt(rest, 4, 1), NumberAt(rest, 5, 4),
                   rest.substr(kFrameHeaderBytes, size));
      rest.remove_prefix(kFrameHeaderBytes + size);
    }
    return !output.empty();
  }

  // ---- The handlers ----

  // The session's stream of an RPC. The RPC is known once the headers have been received.
  struct Stream final : GrpcStream {
    Stream() : GrpcStream(&context) {}
    CallContext context;
    Rpc* rpc = nullptr;
  };

  static bool IsActive(const Rpc& rpc) { return rpc.began && rpc.ends == 0 && !rpc.status; }

  bool Read(Rpc& rpc) {
    if (!IsActive(rpc) || rpc.taken == std::min(rpc.delivered, rpc.requests_to_read)) return false;
    rpc.taken_bytes += 5 + rpc.requests[rpc.taken++].size();
    session_.ResumeReading(rpc.stream);
    return true;
  }

  bool Write(Rpc& rpc) {
    if (!IsActive(rpc) || rpc.responses_to_write == 0 || rpc.writing) return false;
    --rpc.responses_to_write;
    rpc.writing = true;
    const std::string_view bytes = RandomBytes(RandomSize(kMaxMessageBytes));
    rpc.response_body += Message(std::string(bytes));
    const size_t cut = Below(bytes.size() + 1);
    ByteBuffer message(std::string(bytes.substr(0, cut)));
    message.Append(Slice(std::string(bytes.substr(cut))));
    session_.SendMessage(rpc.stream, std::move(message));
    return true;
  }

  bool Finish(Rpc& rpc) {
    const bool has_read = rpc.refused || rpc.half_closed || rpc.taken == rpc.requests_to_read;
    if (!IsActive(rpc) || !has_read || rpc.responses_to_write > 0) return false;
    rpc.status = OneIn(2) ? grpc::StatusCode::OK : grpc::StatusCode::ABORTED;
    session_.SendStatus(rpc.stream, {*rpc.status, ""});
    return true;
  }

  static Rpc& RpcOf(GrpcStream* stream) {
    Rpc& rpc = *static_cast<Stream*>(stream)->rpc;
    EXPECT_EQ(rpc.ends, 0) << "an event after the end of stream " << rpc.id;
    return rpc;
  }

  std::shared_ptr<GrpcStream> NewStream() override { return std::make_shared<Stream>(); }

  void OnCall(GrpcStream* base, std::string_view) override {
    auto* const stream = static_cast<Stream*>(base);
    stream->rpc = rpcs_.at(std::stoul(std::string(*stream->context.Find("id")))).get();
    stream->rpc->stream = stream;
    EXPECT_FALSE(std::exchange(stream->rpc->began, true));
    if (options_.max_concurrent_streams > 0) {
      EXPECT_LE(session_.open_streams(), options_.max_concurrent_streams);
    }
  }

  void OnMessage(GrpcStream* stream, ReceivedMessage message) override {
    Rpc& rpc = RpcOf(stream);
    EXPECT_FALSE(rpc.refused || rpc.half_closed || rpc.status) << "stream " << rpc.id;
    if (!message.refusal.ok()) {
      EXPECT_TRUE(scarce_memory_ || rpc.requests.at(rpc.delivered).size() > kMaxMessageBytes)
          << "stream " << rpc.id << ": " << message.refusal.error_message();
      rpc.refused = true;
      ++coverage_.refused_messages;
      return;
    }
    EXPECT_EQ(rpc.delivered, rpc.taken) << "stream " << rpc.id << " is read too far ahead";
    EXPECT_TRUE(message.bytes.ToString() == rpc.requests.at(rpc.delivered++))
        << "wrong request on stream " << rpc.id;
    if (rpc.eager) Read(rpc);
  }

  void OnHalfClosed(GrpcStream* stream) override {
    Rpc& rpc = RpcOf(stream);
    EXPECT_FALSE(std::exchange(rpc.half_closed, true));
    EXPECT_TRUE(rpc.refused || rpc.status || rpc.delivered == rpc.requests.size())
        << "stream " << rpc.id << " loses requests";
  }

  void OnWritten(GrpcStream* stream) override {
    EXPECT_TRUE(std::exchange(RpcOf(stream).writing, false));
  }

  void OnOver(GrpcStream* stream) override { ++RpcOf(stream).ends; }

  std::mt19937_64 random_;
  Coverage& coverage_;
  const bool scarce_memory_;  // The connection can hold only its own share of messages.
  MessageBudget messages_;
  MessageBudget calls_{size_t{1} << 30};
  const GrpcSession::Options options_;
  GrpcSession session_{&options_, this};
  std::map<uint32_t, std::shared_ptr<Rpc>> rpcs_;

  std::string to_server_;  // bytes in flight
  nghttp2_hd_inflater* hpack_ = nullptr;
  bool received_goaway_ = false;
  int64_t connection_send_window_ = kDefaultWindow;
  int64_t connection_receive_window_ = kDefaultWindow;
  int64_t server_initial_window_ = kDefaultWindow;
  // The client's own SETTINGS_INITIAL_WINDOW_SIZE.
  int64_t sent_initial_window_ = kDefaultWindow;
  int64_t acknowledged_initial_window_ = kDefaultWindow;
  std::deque<int64_t> unacknowledged_windows_;
};

TEST(GrpcSessionPropertyTest, EveryRpcMakesProgressAndCompletesOnce) {
  const char* const only = std::getenv("KVORUM_SEED");
  const uint64_t first = only != nullptr ? std::strtoull(only, nullptr, 10) : 1;
  const uint64_t last = only != nullptr ? first : e2e::RunsAllSteps() ? 20'000 : 300;
  std::cout << "seeds " << first << " to " << last << std::endl;
  Coverage coverage;
  for (uint64_t seed = first; seed <= last; ++seed) {
    SessionSimulation(seed, &coverage).Run();
    ASSERT_FALSE(HasFailure()) << "reproduce with KVORUM_SEED=" << seed;
  }
  if (only != nullptr) return;
  EXPECT_GT(coverage.completed, 300);
  EXPECT_GT(coverage.reset_by_client, 20);
  EXPECT_GT(coverage.refused_streams, 20);
  EXPECT_GT(coverage.refused_messages, 20);
  EXPECT_GT(coverage.cut_by_close, 20);
  EXPECT_GT(coverage.trailers_with_closed_window, 20);
  EXPECT_GT(coverage.window_increases, 20);
}

}  // namespace
}  // namespace kvorum::api
