// Runs the front end with several event loops over a real server, also under ThreadSanitizer. The
// clients do not use gRPC's library, whose synchronization the sanitizer cannot see.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "api/api.h"
#include "base/files/env.h"
#include "base/random.h"
#include "base/serialize.h"
#include "base/strings.h"
#include "proto/lock.pb.h"
#include "proto/rpc.pb.h"
#include "tests/api/http/http2_client.h"
#include "tests/api/http/raw_client.h"
#include "tests/api/raw_http2.h"
#include "tests/api/tls_client.h"
#include "tests/testing/certificates.h"
#include "tests/testing/expect_ok.h"
#include "tests/testing/temp_dir.h"

namespace kvorum::api {
namespace {

using google::protobuf::MessageLite;
using testing::HasSubstr;

constexpr size_t kLoops = 4;
constexpr int kClients = 2 * kLoops;
constexpr int kMaxStreams = 3;  // For each connection, and for all JSON requests together.
constexpr int64_t kLongTtl = 3600;
constexpr char kPut[] = "/etcdserverpb.KV/Put";
constexpr char kLock[] = "/v3lockpb.Lock/Lock";

v3lockpb::LockRequest LockWith(int64_t lease) {
  v3lockpb::LockRequest request;
  request.set_name("lock");
  request.set_lease(lease);
  return request;
}

// One HTTP/2 connection, with TLS unless `tls` is null.
class LoopClient {
 public:
  LoopClient(const std::string& address, const tls::Options* tls)
      : http2_([this](const std::string& bytes) { tls_ ? tls_->Send(bytes) : plain_->Send(bytes); },
               [this] { return tls_ ? tls_->ReadSome() : plain_->ReadSome(); }) {
    if (tls != nullptr) {
      tls_.emplace(address, *tls);
    } else {
      plain_.emplace(RawClient::Connect(address));
    }
  }

  int32_t Open(const std::string& path, const MessageLite& request, bool more = false) {
    const int32_t stream = http2_.Submit("POST", path, Message(request.SerializeAsString()),
                                         {{"content-type", "application/grpc"}}, more);
    http2_.Flush();
    return stream;
  }
  // Returns false if the stream or the connection ends first.
  bool Receive(int32_t stream, MessageLite* message) {
    constexpr size_t kPrefixBytes = 5;
    Http2Client::Response& response = http2_.response(stream);
    size_t size = 0;
    const auto complete = [&] {
      if (response.body.size() < kPrefixBytes) return false;
      size = 0;
      for (size_t i = 1; i < kPrefixBytes; ++i)
        size = size << 8 | static_cast<uint8_t>(response.body[i]);
      return response.body.size() >= kPrefixBytes + size;
    };
    http2_.RunUntil([&] { return complete() || response.closed; });
    if (!complete()) return false;
    EXPECT_TRUE(ParseMessage(std::string_view(response.body).substr(kPrefixBytes, size), message));
    response.body.erase(0, kPrefixBytes + size);
    return true;
  }
  bool Call(const std::string& path, const MessageLite& request, MessageLite* response) {
    return Receive(Open(path, request), response);
  }
  bool Put(const std::string& key, const std::string& value) {
    etcdserverpb::PutRequest request;
    request.set_key(key);
    request.set_value(value);
    etcdserverpb::PutResponse response;
    return Call(kPut, request, &response);
  }
  std::string Get(const std::string& key) {
    etcdserverpb::RangeRequest request;
    request.set_key(key);
    etcdserverpb::RangeResponse response;
    EXPECT_TRUE(Call("/etcdserverpb.KV/Range", request, &response));
    return response.kvs().empty() ? "" : response.kvs(0).value();
  }
  // Returns the ID of a new lease.
  int64_t Grant() {
    etcdserverpb::LeaseGrantRequest request;
    request.set_ttl(kLongTtl);
    etcdserverpb::LeaseGrantResponse response;
    EXPECT_TRUE(Call("/etcdserverpb.Lease/LeaseGrant", request, &response));
    return response.id();
  }
  // Returns the stream once the watch has been created.
  int32_t Watch(const std::string& key, const std::string& range_end = "") {
    etcdserverpb::WatchRequest request;
    request.mutable_create_request()->set_key(key);
    request.mutable_create_request()->set_range_end(range_end);
    const int32_t stream = Open("/etcdserverpb.Watch/Watch", request, /*more=*/true);
    etcdserverpb::WatchResponse response;
    EXPECT_TRUE(Receive(stream, &response) && response.created());
    return stream;
  }
  // Returns the values of the next `count` events.
  std::vector<std::string> Events(int32_t stream, size_t count) {
    std::vector<std::string> values;
    for (etcdserverpb::WatchResponse response;
         values.size() < count && Receive(stream, &response);) {
      for (const mvccpb::Event& event : response.events()) values.push_back(event.kv().value());
    }
    return values;
  }
  Http2Client& http2() { return http2_; }

 private:
  std::optional<TlsClient> tls_;
  std::optional<RawClient> plain_;
  Http2Client http2_;
};

class SeveralLoopsTest : public testing::Test {
 protected:
  void SetUp() override {
    server::Config config;
    config.data_dir = dir_ / "data";
    config.unsafe_no_fsync = true;
    auto opened = server::Server::Open(config, {.env = &PosixEnv(),
                                                .clock = &SystemClock(),
                                                .new_random = [] { return NewSystemRandom(); }});
    ASSERT_OK(opened);
    server_ = *std::move(opened);
    server_->Start();
    ASSERT_TRUE(server_->WaitReady());

    const CertificateAuthority ca("ca");
    const CertificatePair pair = ca.Issue({.common_name = "both", .ips = {"127.0.0.1"}});
    client_tls_.trusted_ca_file = Write("ca.pem", ca.cert_pem());
    client_tls_.cert_file = Write("cert.pem", pair.cert_pem);
    client_tls_.key_file = Write("key.pem", pair.key_pem);
    FrontEndOptions options;
    options.event_loops = kLoops;
    options.max_concurrent_streams = kMaxStreams;
    options.client_urls = {"http://127.0.0.1:0", "https://localhost:0"};
    options.tls = client_tls_;
    options.tls.client_cert_auth = true;
    options.tls.alpn = client_tls_.client_alpn = {"h2"};
    auto front_end = FrontEnd::Listen(options);
    ASSERT_OK(front_end);
    front_end_ = *std::move(front_end);
    ASSERT_OK(front_end_->Start(server_.get()));
    addresses_ = front_end_->addresses();
  }
  void TearDown() override { Stop(); }
  void Stop() {
    if (front_end_ == nullptr) return;
    front_end_->Shutdown(std::chrono::seconds(30));
    server_->Stop();
    front_end_.reset();
  }
  std::string Write(std::string_view name, const std::string& bytes) {
    EXPECT_OK(PosixEnv().WriteFile(dir_ / name, bytes));
    return dir_ / name;
  }

  // Odd clients use TLS.
  std::unique_ptr<LoopClient> Connect(int client) {
    const bool tls = client % 2 == 1;
    return std::make_unique<LoopClient>(addresses_[tls ? 1 : 0], tls ? &client_tls_ : nullptr);
  }
  RawClient SendHttp1(const std::string& method_and_path, const std::string& body) {
    RawClient client = RawClient::Connect(addresses_[0]);
    client.Send(StrCat(method_and_path, " HTTP/1.1\r\nHost: x\r\nConnection: close\r\n",
                       "Content-Length: ", body.size(), "\r\n\r\n", body));
    return client;
  }
  std::string Http1(const std::string& method_and_path, const std::string& body = "") {
    return SendHttp1(method_and_path, body).ReadAll();
  }
  static void OnEachClientThread(const std::function<void(int)>& work) {
    std::vector<std::thread> threads;
    threads.reserve(kClients);
    for (int i = 0; i < kClients; ++i) threads.emplace_back(work, i);
    for (std::thread& thread : threads) thread.join();
  }

  TempDir dir_;
  tls::Options client_tls_;
  std::unique_ptr<server::Server> server_;
  std::unique_ptr<FrontEnd> front_end_;
  std::vector<std::string> addresses_;
};

TEST_F(SeveralLoopsTest, ClientsReadTheirOwnWrites) {
  OnEachClientThread([&](int i) {
    const auto client = Connect(i);
    // The largest value takes more than one turn to send.
    for (const size_t size : {1, 100, 5'000, 100'000, 1'000'000, 2}) {
      const std::string value(size, static_cast<char>('a' + i));
      EXPECT_TRUE(client->Put(StrCat(i), value));
      EXPECT_TRUE(client->Get(StrCat(i)) == value) << size;
    }
  });
}

TEST_F(SeveralLoopsTest, ServesJsonProbesAndMetrics) {
  OnEachClientThread([&](int i) {
    const auto client = Connect(1);
    const std::string key = StrCat(R"({"key":"AAA)", i, "\"");
    // These are converted inline, and on the threads for medium and for large messages.
    for (const size_t size : {4, 20'000, 800'000}) {
      const std::string value = StrCat(R"("value":")", std::string(size, 'B'), "\"");
      EXPECT_THAT(Http1("POST /v3/kv/put", StrCat(key, ",", value, "}")), HasSubstr("200 OK"));
      const std::string body = client->http2().Ask("POST", "/v3/kv/range", key + "}").body;
      EXPECT_NE(body.find(value), std::string::npos) << size;
      EXPECT_THAT(Http1("GET /readyz"), HasSubstr("200 OK"));
    }
    EXPECT_THAT(Http1("GET /metrics"), HasSubstr("etcd_server_has_leader 1"));
  });
}

TEST_F(SeveralLoopsTest, EveryWatcherSeesEveryEventInTheSameOrder) {
  constexpr size_t kPuts = 10;
  std::vector<std::unique_ptr<LoopClient>> clients(kClients);
  std::vector<int32_t> watches(kClients);
  std::vector<std::vector<std::string>> seen(kClients);
  OnEachClientThread([&](int i) {
    clients[i] = Connect(i);
    watches[i] = clients[i]->Watch("k");
  });
  OnEachClientThread([&](int i) {
    for (size_t n = 0; n < kPuts; ++n) EXPECT_TRUE(clients[i]->Put("k", StrCat(i, "/", n)));
    seen[i] = clients[i]->Events(watches[i], kClients * kPuts);
  });
  EXPECT_EQ(seen[0].size(), kClients * kPuts);
  EXPECT_THAT(seen, testing::Each(seen[0]));
}

TEST_F(SeveralLoopsTest, ALockExcludesClientsOfAllLoops) {
  constexpr size_t kRounds = 4;
  OnEachClientThread([&](int i) {
    const auto client = Connect(i);
    const int64_t lease = client->Grant();
    for (size_t round = 0; round < kRounds; ++round) {
      etcdserverpb::LeaseKeepAliveRequest renew;
      renew.set_id(lease);
      etcdserverpb::LeaseKeepAliveResponse renewed;
      ASSERT_TRUE(client->Call("/etcdserverpb.Lease/LeaseKeepAlive", renew, &renewed));
      EXPECT_EQ(renewed.ttl(), kLongTtl);

      v3lockpb::LockResponse locked;
      ASSERT_TRUE(client->Call(kLock, LockWith(lease), &locked));
      EXPECT_TRUE(client->Put("count", client->Get("count") + "x"));
      v3lockpb::UnlockRequest unlock;
      unlock.set_key(locked.key());
      v3lockpb::UnlockResponse unlocked;
      ASSERT_TRUE(client->Call("/v3lockpb.Lock/Unlock", unlock, &unlocked));
    }
  });
  EXPECT_EQ(Connect(0)->Get("count").size(), kClients * kRounds);
}

// A connection's loop cancels these RPCs while they run on the first loop or on a pool.
TEST_F(SeveralLoopsTest, DisconnectingCancelsTheCallsOnOtherThreads) {
  constexpr size_t kWaiters = kClients + kMaxStreams;
  const auto holder = Connect(0);
  v3lockpb::LockResponse locked;
  ASSERT_TRUE(holder->Call(kLock, LockWith(holder->Grant()), &locked));
  const int32_t queue = holder->Watch("lock/", "lock0");

  std::vector<std::unique_ptr<LoopClient>> clients(kClients);
  std::vector<std::optional<RawClient>> json_clients(kClients);
  OnEachClientThread([&](int i) {
    clients[i] = Connect(i);
    clients[i]->Open(kLock, LockWith(clients[i]->Grant()));
    if (i >= kMaxStreams) return;
    const std::string lock = StrCat(R"({"name":"bG9jaw==","lease":)", clients[i]->Grant(), "}");
    json_clients[i].emplace(SendHttp1("POST /v3/lock/lock", lock));
  });
  ASSERT_EQ(holder->Events(queue, kWaiters).size(), kWaiters);

  OnEachClientThread([&](int i) {
    const etcdserverpb::SnapshotRequest empty;
    clients[i]->Open("/grpc.health.v1.Health/Watch", empty);
    etcdserverpb::SnapshotResponse chunk;  // Too many concurrent snapshots are refused.
    clients[i]->Call("/etcdserverpb.Maintenance/Snapshot", empty, &chunk);
    clients[i].reset();
    json_clients[i].reset();
  });
  EXPECT_EQ(holder->Events(queue, kWaiters).size(), kWaiters);
  etcdserverpb::RangeRequest range;
  range.set_key("lock/");
  range.set_range_end("lock0");
  etcdserverpb::RangeResponse left;
  ASSERT_TRUE(holder->Call("/etcdserverpb.KV/Range", range, &left));
  ASSERT_EQ(left.kvs_size(), 1);
  EXPECT_EQ(left.kvs(0).key(), locked.key());
}

TEST_F(SeveralLoopsTest, ShutdownEndsTheCallsAndHandshakesOfAllLoops) {
  std::atomic<int> ready = 0;
  std::atomic<int> holders = 0;
  std::thread stopper([&] {
    while (ready < kClients) std::this_thread::yield();
    Stop();
  });
  OnEachClientThread([&](int i) {
    RawClient unfinished = RawClient::Connect(addresses_[1]);
    unfinished.Send("\x16\x03\x01");
    const auto client = Connect(i);
    const int32_t watch = client->Watch("unused");
    const int32_t waiter = client->Open(kLock, LockWith(client->Grant()));
    EXPECT_TRUE(client->Put("k", "v"));
    ++ready;
    while (client->Put("k", "v")) {
    }
    EXPECT_EQ(client->http2().Await(watch).headers.at("grpc-message"),
              "etcdserver: server stopped");
    holders += client->http2().Await(waiter).headers.at("grpc-status") == "0" ? 1 : 0;
    unfinished.ReadAll();
  });
  stopper.join();
  EXPECT_LE(holders, 1);
}

}  // namespace
}  // namespace kvorum::api
