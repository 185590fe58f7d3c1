#include "server/datadir/local_request.h"

#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <thread>
#include <utility>

#include "base/files/env_posix.h"
#include "base/parse_number.h"
#include "base/strings.h"
#include "base/threads/notification.h"

namespace kvorum::server {
namespace {

constexpr char kRequestSocket[] = "request.tmp";
constexpr size_t kMaxPacketBytes = 64 << 10;

// A packet is one of these bytes, followed by text. The tool begins with its flags and its command.
enum class Packet : char {
  kClosed = 0,
  kFlag = 'F',
  kCommand = 'C',
  kLine = 'L',
  kQuestion = 'Q',
  kYes = 'Y',
  kNo = 'N',
  kSuccess = 'S',
  kError = 'E',
};

OwnedFd NewPacketSocket() {
  return OwnedFd(socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
}

// Calls bind or connect, and returns 0 or an errno value. A path that is too long for an address is
// reached through a descriptor.
int AtRequestSocket(decltype(&connect) call, int fd, const std::string& member_dir) {
  const OwnedFd dir(open(member_dir.c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC));
  if (dir.get() < 0) return errno;
  sockaddr_un address = {.sun_family = AF_UNIX};
  std::string path = JoinPath(member_dir, kRequestSocket);
  if (path.size() >= sizeof(address.sun_path)) {
    path = StrCat("/proc/self/fd/", dir.get(), "/", kRequestSocket);
  }
  path.copy(address.sun_path, path.size());
  return call(fd, reinterpret_cast<const sockaddr*>(&address), sizeof(address)) == 0 ? 0 : errno;
}

bool BecomesReadable(int fd, Duration timeout) {
  pollfd wanted = {.fd = fd, .events = POLLIN};
  return TEMP_FAILURE_RETRY(poll(&wanted, 1, timeout / std::chrono::milliseconds(1))) > 0;
}

void SendPacket(int fd, Packet kind, std::string_view text = "") {
  const std::string packet = static_cast<char>(kind) + std::string(text.substr(0, kMaxPacketBytes));
  send(fd, packet.data(), packet.size(), MSG_NOSIGNAL);
}

std::pair<Packet, std::string> ReceivePacket(int fd, const Notification& stop) {
  while (!BecomesReadable(fd, std::chrono::milliseconds(100))) {
    if (stop.WaitFor(Duration::zero())) return {};
  }
  std::string packet(kMaxPacketBytes + 1, '\0');
  const ssize_t size = recv(fd, packet.data(), packet.size(), 0);
  if (size <= 0) return {};
  return {static_cast<Packet>(packet[0]), packet.substr(1, size - 1)};
}

class SocketRequest final : public LocalRequest {
 public:
  explicit SocketRequest(std::shared_ptr<const Notification> stop) : stop_(std::move(stop)) {}

  // Returns false unless a tool is waiting, and sends a command.
  bool Receive(const std::string& member_dir) {
    if (AtRequestSocket(connect, fd_.get(), member_dir) != 0) return false;
    while (true) {
      const auto [kind, text] = ReceivePacket(fd_.get(), *stop_);
      if (kind != Packet::kFlag) {
        command_.name = text;
        return kind == Packet::kCommand;
      }
      const size_t equals = text.find('=');
      command_.flags[text.substr(0, equals)] = text.substr(equals + 1);
    }
  }

  const LocalCommand& command() const override { return command_; }
  void Say(std::string_view line) override { SendPacket(fd_.get(), Packet::kLine, line); }
  Status Confirm(std::string_view question) override {
    SendPacket(fd_.get(), Packet::kQuestion, question);
    if (ReceivePacket(fd_.get(), *stop_).first == Packet::kYes) return absl::OkStatus();
    return absl::CancelledError("the request was not confirmed, and nothing was changed");
  }
  void Finish(const Status& result) override {
    SendPacket(fd_.get(), result.ok() ? Packet::kSuccess : Packet::kError, ToStd(result.message()));
  }

 private:
  const std::shared_ptr<const Notification> stop_;
  const OwnedFd fd_ = NewPacketSocket();
  LocalCommand command_;
};

StatusOr<int> AcceptServer(const std::string& member_dir, Duration timeout) {
  const std::string path = JoinPath(member_dir, kRequestSocket);
  const OwnedFd listener = NewPacketSocket();
  unlink(path.c_str());
  // The server may run as another user. The permissions of the directory protect the socket.
  const mode_t mask = umask(0);
  const int error = AtRequestSocket(bind, listener.get(), member_dir);
  umask(mask);
  if (error != 0) {
    return absl::FailedPreconditionError(
        StrCat("cannot create ", path, ": ", std::strerror(error),
               ". Check --data-dir, and run the command as root or as the server's user"));
  }
  const bool connected = listen(listener.get(), 1) == 0 && BecomesReadable(listener.get(), timeout);
  unlink(path.c_str());
  const int fd = connected ? accept4(listener.get(), nullptr, nullptr, SOCK_CLOEXEC) : -1;
  if (fd >= 0) return fd;
  return absl::UnavailableError(
      StrCat("no server has taken the request in ", member_dir, ". The server must be running, ",
             "and newer than kvorum 0.3. It may still be starting, or busy with another request"));
}

}  // namespace

std::string LocalCommand::Text(const std::string& flag) const {
  const auto found = flags.find(flag);
  return found == flags.end() ? "" : found->second;
}

uint64_t LocalCommand::Number(const std::string& flag) const {
  return ParseNumber<uint64_t>(Text(flag)).value_or(0);
}

struct LocalRequestListener::Impl {
  std::shared_ptr<Notification> stop = std::make_shared<Notification>();
  std::thread thread;
};

LocalRequestListener::LocalRequestListener(std::string member_dir, Handler handler)
    : impl_(std::make_unique<Impl>()) {
  impl_->thread =
      std::thread([stop = impl_->stop, dir = std::move(member_dir), handle = std::move(handler)] {
        while (!stop->WaitFor(std::chrono::seconds(1))) {
          if (access(JoinPath(dir, kRequestSocket).c_str(), F_OK) != 0) continue;
          const auto request = std::make_shared<SocketRequest>(stop);
          if (request->Receive(dir)) handle(request);
        }
      });
  pthread_setname_np(impl_->thread.native_handle(), "local-requests");
}

LocalRequestListener::~LocalRequestListener() {
  impl_->stop->Notify();
  impl_->thread.join();
}

Status SendLocalRequest(const std::string& member_dir, const LocalCommand& command,
                        const LocalTerminal& terminal, Duration timeout) {
  ASSIGN_OR_RETURN(const int fd, AcceptServer(member_dir, timeout));
  const OwnedFd server(fd);
  for (const auto& [name, value] : command.flags) {
    SendPacket(server.get(), Packet::kFlag, StrCat(name, "=", value));
  }
  SendPacket(server.get(), Packet::kCommand, command.name);
  for (const Notification never;;) {
    const auto [kind, text] = ReceivePacket(server.get(), never);
    if (kind == Packet::kSuccess) return absl::OkStatus();
    if (kind == Packet::kError) return absl::FailedPreconditionError(text);
    if (kind == Packet::kLine) {
      terminal.print(text);
    } else if (kind == Packet::kQuestion) {
      SendPacket(server.get(), terminal.confirm(text) ? Packet::kYes : Packet::kNo);
    } else {
      return absl::UnavailableError(
          "the server has stopped without reporting the outcome, or has just joined a cluster. "
          "Check its log before you repeat the command");
    }
  }
}

}  // namespace kvorum::server
