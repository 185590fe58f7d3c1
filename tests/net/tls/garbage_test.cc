// Arbitrary bytes at any point during or after a handshake must result in a wait or in an error
// with a message for the log, and never in a crash or an endless loop.

#include <gmock/gmock.h>
#include <sys/socket.h>

#include <cstdlib>
#include <random>
#include <string>

#include "net/tls/session/session.h"
#include "tests/net/tls/fixture.h"

namespace kvorum::tls {
namespace {

// The ways in which the relay corrupts the data.
enum class Harm { kFlip, kCut, kInsert, kRepeat, kTruncate, kGarbage };
constexpr int kHarms = 6;

class GarbageTest : public TlsTest {
 protected:
  // Connects a client and a server through a relay in the test.
  void ConnectApart() {
    if (server_context_ == nullptr) Connect();
    to_server_ = std::make_unique<SocketPair>();
    to_client_ = std::make_unique<SocketPair>();
    server_ = *Session::NewServer(server_context_.get(), to_server_->server());
    client_ = *Session::NewClient(client_context_.get(), to_client_->client(), "localhost");
  }

  // Returns all bytes that can be read from `fd` without blocking.
  static std::string Take(int fd) {
    std::string bytes(65536, '\0');
    const ssize_t n = recv(fd, bytes.data(), bytes.size(), MSG_DONTWAIT);
    bytes.resize(n > 0 ? static_cast<size_t>(n) : 0);
    return bytes;
  }
  static void Give(int fd, const std::string& bytes) {
    (void)!send(fd, bytes.data(), bytes.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
  }

  std::string Corrupt(std::string bytes) {
    if (bytes.empty()) return bytes;
    const size_t at = random_() % bytes.size();
    switch (static_cast<Harm>(random_() % kHarms)) {
      case Harm::kFlip:
        bytes[at] = static_cast<char>(bytes[at] ^ (1 << random_() % 8));
        break;
      case Harm::kCut:
        bytes.erase(at, 1 + random_() % 20);
        break;
      case Harm::kInsert:
        bytes.insert(at, Noise(1 + random_() % 300));
        break;
      case Harm::kRepeat:
        bytes += bytes.substr(at);
        break;
      case Harm::kTruncate:
        bytes.resize(at);
        break;
      case Harm::kGarbage:
        bytes = Noise(bytes.size());
        break;
    }
    return bytes;
  }

  std::string Noise(size_t size) {
    std::string noise(size, '\0');
    for (char& c : noise) c = static_cast<char>(random_());
    return noise;
  }

  // Advances the handshake, and then writes and reads. Returns true if the session has failed.
  static bool Step(Session* session, bool* open) {
    if (!*open) {
      const Progress progress = session->Handshake();
      *open = progress == Progress::kDone;
      if (progress == Progress::kDone) {
        size_t n = 0;
        session->Write("some words", 10, &n);
      }
      return progress == Progress::kFailed;
    }
    char bytes[1000];
    size_t n = 0;
    return session->Read(bytes, sizeof(bytes), &n) == Progress::kFailed;
  }

  // Runs one connection and corrupts its `harmed`-th transfer.
  void RunOne(int harmed) {
    ConnectApart();
    bool server_open = false;
    bool client_open = false;
    int transfers = 0;
    for (int round = 0; round < 12; ++round) {
      const bool client_failed = Step(client_.get(), &client_open);
      const bool server_failed = Step(server_.get(), &server_open);
      EXPECT_TRUE(!client_failed || !client_->error().empty());
      EXPECT_TRUE(!server_failed || !server_->error().empty());
      std::string from_client = Take(to_client_->server());
      std::string from_server = Take(to_server_->client());
      if (!from_client.empty() && transfers++ == harmed) from_client = Corrupt(from_client);
      if (!from_server.empty() && transfers++ == harmed) from_server = Corrupt(from_server);
      Give(to_server_->client(), from_client);
      Give(to_client_->server(), from_server);
    }
    server_.reset();
    client_.reset();
  }

  std::mt19937_64 random_;
  std::unique_ptr<SocketPair> to_server_;
  std::unique_ptr<SocketPair> to_client_;
};

class CorruptedStreamTest : public GarbageTest, public testing::WithParamInterface<Version> {};

TEST_P(CorruptedStreamTest, CorruptedHandshakesTerminate) {
  server_options_.trusted_ca_file = dir_ / "ca.pem";
  UseForClient(ca_.Issue({.common_name = "alice"}));
  client_options_.max_version = GetParam();
  // Set KVORUM_TLS_SEED to replay one seed.
  const char* const wanted = std::getenv("KVORUM_TLS_SEED");
  const uint64_t base = wanted != nullptr ? std::stoull(wanted) : std::random_device()();
  for (uint64_t i = 0; i < (wanted != nullptr ? 1 : 200); ++i) {
    const uint64_t seed = base + i;
    SCOPED_TRACE("KVORUM_TLS_SEED=" + std::to_string(seed));
    random_.seed(seed);
    RunOne(static_cast<int>(random_() % 6));
    if (HasFailure()) break;
  }
}
INSTANTIATE_TEST_SUITE_P(Versions, CorruptedStreamTest,
                         testing::Values(Version::kTls12, Version::kTls13));

TEST_F(GarbageTest, NoiseInsteadOfAHello) {
  const uint64_t seed = std::random_device()();
  SCOPED_TRACE("seed " + std::to_string(seed));
  random_.seed(seed);
  Connect();
  for (int i = 0; i < 200; ++i) {
    Reconnect();
    client_.reset();
    std::string noise = Noise(1 + random_() % 2000);
    if (i % 2 == 0) noise[0] = 22;  // The record type of a handshake.
    if (i % 4 == 0 && noise.size() > 5) noise.replace(1, 4, std::string("\x03\x01\x00\x40", 4));
    Give(sockets_->client(), noise);
    sockets_->CloseClient();
    Progress progress = server_->Handshake();
    ASSERT_EQ(progress, Progress::kFailed);
    EXPECT_FALSE(server_->error().empty());
  }
}

TEST_F(GarbageTest, AHelloByteByByte) {
  ConnectApart();
  bool server_open = false;
  bool client_open = false;
  for (int round = 0; round < 6; ++round) {
    EXPECT_FALSE(Step(client_.get(), &client_open));
    for (const char c : Take(to_client_->server())) {
      Give(to_server_->client(), std::string(1, c));
      EXPECT_FALSE(Step(server_.get(), &server_open)) << server_->error();
    }
    for (const char c : Take(to_server_->client())) {
      Give(to_client_->server(), std::string(1, c));
      EXPECT_FALSE(Step(client_.get(), &client_open)) << client_->error();
    }
  }
  EXPECT_TRUE(server_open);
  EXPECT_TRUE(client_open);
}

TEST_F(GarbageTest, BoundsAHelloOfManyRecords) {
  Connect();
  client_.reset();
  // A ClientHello that declares a length of 16 MiB.
  std::string bytes("\x16\x03\x01\x40\x00\x01\xff\xff\xff", 9);
  bytes += Noise(16384 - 4);
  for (int i = 0; i < 20; ++i) bytes += std::string("\x16\x03\x01\x40\x00", 5) + Noise(16384);
  Progress progress = Progress::kWantRead;
  for (size_t at = 0; at < bytes.size() && progress == Progress::kWantRead; at += 4096) {
    Give(sockets_->client(), bytes.substr(at, 4096));
    progress = server_->Handshake();
  }
  EXPECT_EQ(progress, Progress::kFailed);
  EXPECT_FALSE(server_->error().empty());
}

TEST_F(GarbageTest, DoesNotTrustAForgedAlert) {
  ConnectAndRun();
  ASSERT_TRUE(Connected());
  Give(sockets_->client(), std::string("\x15\x03\x03\x00\x02\x01\x00", 7));
  size_t n = 0;
  char byte;
  EXPECT_EQ(server_->Read(&byte, 1, &n), Progress::kFailed);
  EXPECT_EQ(server_->error(), "local error: tls: unexpected message");
}

}  // namespace
}  // namespace kvorum::tls
