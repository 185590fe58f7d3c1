// Tests the server log with a stalled reader, and with outputs other than standard error.

#include <fcntl.h>
#include <gmock/gmock.h>
#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <sys/mount.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include <cstring>
#include <fstream>
#include <sstream>

#include "proto/rpc.grpc.pb.h"
#include "tests/e2e/process.h"
#include "tests/e2e/rounds.h"

namespace kvorum::e2e {
namespace {

using ::testing::HasSubstr;

// A named pipe that is read only on demand.
class LazyPipe {
 public:
  explicit LazyPipe(std::string path) : path_(std::move(path)) {
    if (mkfifo(path_.c_str(), 0600) != 0) Die("mkfifo " + path_);
    fd_ = open(path_.c_str(), O_RDONLY | O_NONBLOCK | O_CLOEXEC);
  }
  ~LazyPipe() { close(fd_); }
  LazyPipe(const LazyPipe&) = delete;
  LazyPipe& operator=(const LazyPipe&) = delete;

  const std::string& path() const { return path_; }
  // Reads until `text` appears or no data arrives for a minute. Returns everything read so far.
  const std::string& ReadUntil(const std::string& text) {
    char chunk[65536];
    pollfd readable = {fd_, POLLIN, 0};
    while (text_.find(text, searched_) == std::string::npos && poll(&readable, 1, 60000) > 0) {
      searched_ = std::max(text_.size(), text.size()) - text.size();
      const ssize_t n = read(fd_, chunk, sizeof(chunk));
      if (n == 0) break;
      if (n > 0) text_.append(chunk, static_cast<size_t>(n));
    }
    return text_;
  }

 private:
  const std::string path_;
  int fd_ = -1;
  std::string text_;
  size_t searched_ = 0;
};

class UnreadLogTest : public ::testing::Test {
 protected:
  static constexpr size_t kKeyBytes = 1 << 20;

  UnreadLogTest() {
    const std::string client = "http://" + endpoint_;
    // Every request counts as slow, and logs a line that contains its key.
    server_ = std::make_unique<Process>(
        std::vector<std::string>{
            "sh", "-c", "exec \"$@\" 2>\"$0\"", log_.path(), ServerBinary(),
            "--data-dir=" + dir_.path() + "/data", "--listen-client-urls=" + client,
            "--advertise-client-urls=" + client, "--listen-peer-urls=http://127.0.0.1:0",
            "--warning-unary-request-duration=1ns"},
        std::vector<std::string>{});
    const std::string ready = "ready to serve client requests";
    if (log_.ReadUntil(ready).find(ready) == std::string::npos) Die("the server is not ready");
    kv_ = etcdserverpb::KV::NewStub(
        grpc::CreateChannel(endpoint_, grpc::InsecureChannelCredentials()));
  }

  // Sets a deadline that is long enough for a busy host but still detects a hung server.
  static void Limit(grpc::ClientContext* context) {
    context->set_deadline(std::chrono::system_clock::now() + std::chrono::seconds(30));
  }
  grpc::Status Put(const std::string& key) {
    grpc::ClientContext context;
    Limit(&context);
    etcdserverpb::PutRequest request;
    request.set_key(key);
    etcdserverpb::PutResponse response;
    return kv_->Put(&context, request, &response);
  }
  grpc::Status Get(const std::string& key) {
    grpc::ClientContext context;
    Limit(&context);
    etcdserverpb::RangeRequest request;
    request.set_key(key);
    etcdserverpb::RangeResponse response;
    return kv_->Range(&context, request, &response);
  }
  uint64_t Dropped() { return ReadMetric(endpoint_, "kvorum_log_lines_dropped_total"); }

  const ScratchDir dir_;
  LazyPipe log_{dir_.path() + "/log"};
  const std::string endpoint_ = "127.0.0.1:" + std::to_string(FreePort());
  std::unique_ptr<Process> server_;
  std::unique_ptr<etcdserverpb::KV::Stub> kv_;
};

TEST_F(UnreadLogTest, DoesNotBlockAndUsesLittleMemory) {
  const std::string key(kKeyBytes, 'k');
  ASSERT_TRUE(Get(key).ok());
  const uint64_t before = server_->ResidentBytes();
  const auto end = std::chrono::steady_clock::now() + ReaderPause();
  uint64_t dropped = 0;
  while (dropped < 100 || std::chrono::steady_clock::now() < end) {
    for (int i = 0; i < 50; ++i) {
      ASSERT_TRUE(Get(key).ok());
      ASSERT_TRUE(Put("a").ok());
    }
    dropped = Dropped();
  }
  EXPECT_LT(server_->ResidentBytes(), before + 50 * kKeyBytes)
      << dropped << " lines were dropped, most with the key";

  const std::string told = "dropped log lines";
  const std::string& text = log_.ReadUntil(told);
  EXPECT_THAT(text.substr(text.size() - 2000), HasSubstr(told));
  server_->Signal(SIGTERM);
  log_.ReadUntil("closed etcd server");
  EXPECT_EQ(server_->Wait(), 128 + SIGTERM);
  std::istringstream lines(log_.ReadUntil("after the end"));
  for (std::string line; std::getline(lines, line);) {
    EXPECT_TRUE(line.starts_with("{\"level\":") && line.ends_with("}")) << line.substr(0, 1000);
  }
}

TEST_F(UnreadLogTest, DoesNotBlockShutdown) {
  const std::string key(kKeyBytes, 'k');
  while (Dropped() == 0) ASSERT_TRUE(Get(key).ok());
  server_->Signal(SIGTERM);
  EXPECT_EQ(server_->Wait(), 128 + SIGTERM);
}

// Runs a server that exits immediately because of contradictory settings.
CommandResult FailingStart(std::vector<std::string> args) {
  args.insert(args.begin(), {ServerBinary(), "--heartbeat-interval=300"});
  return RunCommand(args);
}

TEST(LogOutputsTest, ConsoleFormatIsHumanReadable) {
  const ScratchDir dir;
  const std::string file = dir.path() + "/log";
  const CommandResult result =
      FailingStart({"--log-format=console", "--log-outputs=stderr," + file});
  EXPECT_EQ(result.exit_code, 1);
  EXPECT_THAT(result.err, HasSubstr("\tfailed to verify flags\t{\"error\": \"--election-timeout"));
  std::stringstream text;
  text << std::ifstream(file).rdbuf();
  EXPECT_EQ(text.str(), result.err);
}

// A journald socket that replaces the host's socket for this process and its children.
class Journal {
 public:
  Journal() {
    static const bool own_mounts =
        unshare(CLONE_NEWNS) == 0 && mount("", "/", nullptr, MS_REC | MS_PRIVATE, nullptr) == 0;
    mounted_ = own_mounts && mount("tmpfs", "/run", "tmpfs", 0, "mode=0755") == 0;
  }
  ~Journal() {
    if (fd_ >= 0) close(fd_);
    if (!mounted_) return;
    EXPECT_EQ(umount2("/run", MNT_DETACH), 0);
  }
  Journal(const Journal&) = delete;
  Journal& operator=(const Journal&) = delete;

  bool mounted() const { return mounted_; }
  void Listen() {
    mkdir("/run/systemd", 0755);
    mkdir("/run/systemd/journal", 0755);
    fd_ = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    const sockaddr_un address = {AF_UNIX, "/run/systemd/journal/socket"};
    ASSERT_EQ(bind(fd_, reinterpret_cast<const sockaddr*>(&address), sizeof(address)), 0);
  }
  // Replaces the socket, as a restart of journald can.
  void Restart() {
    close(fd_);
    unlink("/run/systemd/journal/socket");
    Listen();
  }
  // Returns the next message, if one is available, without blocking. A large message arrives as a
  // file descriptor.
  std::string Read() {
    std::string text(1 << 20, '\0');
    iovec buffer = {text.data(), text.size()};
    alignas(cmsghdr) char control[CMSG_SPACE(sizeof(int))] = {};
    msghdr message = {.msg_iov = &buffer,
                      .msg_iovlen = 1,
                      .msg_control = control,
                      .msg_controllen = sizeof(control)};
    ssize_t n = recvmsg(fd_, &message, MSG_DONTWAIT);
    if (n == 0 && message.msg_controllen > 0) {
      int file = -1;
      std::memcpy(&file, CMSG_DATA(CMSG_FIRSTHDR(&message)), sizeof(file));
      EXPECT_NE(fcntl(file, F_GET_SEALS) & F_SEAL_WRITE, 0);
      n = pread(file, text.data(), text.size(), 0);
      close(file);
    }
    text.resize(n < 0 ? 0 : static_cast<size_t>(n));
    return text;
  }
  // Returns the next message that contains `text`, or "" after 30 seconds without a message.
  std::string ReadUntil(const std::string& text) {
    pollfd readable = {fd_, POLLIN, 0};
    while (poll(&readable, 1, 30000) > 0) {
      if (std::string message = Read(); message.find(text) != std::string::npos) return message;
    }
    return "";
  }

 private:
  bool mounted_ = false;
  int fd_ = -1;
};

TEST(LogOutputsTest, TheJournalGetsLevelsAndNames) {
  Journal journal;
  if (!journal.mounted()) GTEST_SKIP() << "no right to mount";
  const CommandResult without = FailingStart({"--log-outputs=systemd/journal"});
  EXPECT_EQ(without.exit_code, 1);
  EXPECT_THAT(without.err, HasSubstr("can't find journal (dial unixgram /run/systemd/journal/socket"
                                     ": connect: no such file or directory)"));

  journal.Listen();
  const CommandResult result = FailingStart({"--log-outputs=systemd/journal"});
  EXPECT_EQ(result.exit_code, 1);
  EXPECT_EQ(result.err, "");
  EXPECT_THAT(journal.Read(), HasSubstr("\"msg\":\"Running: \""));
  const std::string message = journal.Read();
  EXPECT_THAT(message, HasSubstr("MESSAGE={\"level\":\"warn\""));
  EXPECT_THAT(message, HasSubstr("\"msg\":\"failed to verify flags\""));
  EXPECT_THAT(message, HasSubstr("\nPRIORITY=4\n"));
  EXPECT_THAT(message, HasSubstr("\nPACKAGE=flags\n"));
  EXPECT_THAT(message, HasSubstr("\nSYSLOG_IDENTIFIER=kvorum\n"));
}

TEST(LogOutputsTest, TheJournalGetsLinesLargerThanADatagram) {
  Journal journal;
  if (!journal.mounted()) GTEST_SKIP() << "no permission to mount";
  journal.Listen();
  const std::string flag = "--name=" + std::string(100'000, 'n');
  const CommandResult result = FailingStart({"--log-outputs=systemd/journal", flag, flag, flag});
  EXPECT_EQ(result.err, "");
  const std::string message = journal.Read();
  EXPECT_GT(message.size(), 300'000u);
  EXPECT_TRUE(message.starts_with("MESSAGE={"));
  EXPECT_TRUE(message.ends_with("\nSYSLOG_IDENTIFIER=kvorum\n"));
}

TEST(CrashReportTest, FatalSignalIsLoggedToTheJournal) {
  Journal journal;
  if (!journal.mounted()) GTEST_SKIP() << "no right to mount";
  journal.Listen();
  const ScratchDir dir;
  const std::string client = "http://127.0.0.1:" + std::to_string(FreePort());
  Process server({"prlimit", "--core=0", ServerBinary(), "--data-dir=" + dir.path(),
                  "--listen-client-urls=" + client, "--advertise-client-urls=" + client,
                  "--listen-peer-urls=http://127.0.0.1:0", "--log-outputs=systemd/journal"},
                 {});
  ASSERT_NE(journal.ReadUntil("successfully notified init daemon"), "");
  journal.Restart();
  ASSERT_TRUE(server.SignalIdleMainThread(SIGABRT));
  const std::string message = journal.ReadUntil("received a fatal signal");
  EXPECT_THAT(message, ::testing::ContainsRegex(
                           R"("signal":"SIGABRT".*"kvorum-version":"[0-9].*"stacktrace":".*main)"));
  EXPECT_THAT(message, HasSubstr("\nPRIORITY=2\n"));
  EXPECT_EQ(server.Wait(), 128 + SIGABRT);
}

}  // namespace
}  // namespace kvorum::e2e
