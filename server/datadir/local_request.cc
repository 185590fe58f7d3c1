#include "server/datadir/local_request.h"

#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <cstring>
#include <thread>
#include <utility>

#include "base/files/durable_dirs.h"
#include "base/files/env_posix.h"
#include "base/parse_number.h"
#include "base/strings.h"
#include "base/threads/notification.h"

namespace kvorum::server {
namespace {

constexpr char kRequestSocket[] = "request.tmp";
constexpr size_t kMaxPacketBytes = 64 << 10;
constexpr Duration kPollInterval = std::chrono::milliseconds(100);
// The tool announces with this flag, and the server with kCancellable, that it knows kCommit.
// Otherwise an interrupted tool could not tell the outcome, so each end refuses such a partner.
constexpr char kKnowsCommit[] = "knows-commit";

// A packet is one of these bytes, followed by text. The tool begins with its flags and its command.
enum class Packet : char {
  kClosed = 0,
  kFlag = 'F',
  kCommand = 'C',
  kLine = 'L',
  kQuestion = 'Q',
  kYes = 'Y',
  kNo = 'N',
  kCancellable = 'A',
  kCommit = 'P',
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

bool SendPacket(int fd, Packet kind, std::string_view text = "") {
  const std::string packet = static_cast<char>(kind) + std::string(text.substr(0, kMaxPacketBytes));
  return send(fd, packet.data(), packet.size(), MSG_NOSIGNAL) > 0;
}

// REQUIRES: `fd` is readable.
std::pair<Packet, std::string> ReceivePacket(int fd) {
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
      const auto [kind, text] = AwaitPacket();
      if (kind != Packet::kFlag) {
        command_.name = text;
        if (command_.flags.contains(kKnowsCommit)) return kind == Packet::kCommand;
        Finish(absl::FailedPreconditionError("this server requires kvorumutl 0.5 or later"));
        return false;
      }
      const size_t equals = text.find('=');
      command_.flags[text.substr(0, equals)] = text.substr(equals + 1);
    }
  }

  // The request then outlives the listener, which the restart for recover-quorum destroys.
  void OnHandlerReturned() { in_handler_ = false; }

  const LocalCommand& command() const override { return command_; }
  void Say(std::string_view line) override { SendPacket(fd_.get(), Packet::kLine, line); }
  Status Confirm(std::string_view question) override {
    if (IsStopping()) return absl::CancelledError("the server is stopping, so nothing was changed");
    SendPacket(fd_.get(), Packet::kCancellable);
    SendPacket(fd_.get(), Packet::kQuestion, question);
    if (AwaitPacket().first == Packet::kYes) return absl::OkStatus();
    return absl::CancelledError("the request was not confirmed, and nothing was changed");
  }
  State state() const override {
    pollfd closed = {.fd = fd_.get(), .events = POLLRDHUP};
    const bool is_closed = poll(&closed, 1, 0) > 0;
    if (committed_) return State::kCommitted;
    return is_closed || IsStopping() ? State::kCancelled : State::kOpen;
  }
  Status Commit() override {
    if (state() == State::kCancelled) return RequestCancelled();
    committed_ = SendPacket(fd_.get(), Packet::kCommit,
                            "The point of no return has passed. The recovery continues if this "
                            "command is interrupted.");
    return committed_ ? absl::OkStatus() : RequestCancelled();
  }
  void Finish(const Status& result) override {
    SendPacket(fd_.get(), result.ok() ? Packet::kSuccess : Packet::kError, ToStd(result.message()));
  }

 private:
  bool IsStopping() const { return in_handler_ && stop_->WaitFor(Duration::zero()); }
  std::pair<Packet, std::string> AwaitPacket() const {
    while (!BecomesReadable(fd_.get(), kPollInterval)) {
      if (stop_->WaitFor(Duration::zero())) return {};
    }
    return ReceivePacket(fd_.get());
  }

  const std::shared_ptr<const Notification> stop_;
  const OwnedFd fd_ = NewPacketSocket();
  LocalCommand command_;
  std::atomic<bool> committed_ = false;
  std::atomic<bool> in_handler_ = true;
};

// Explains why no server has connected. It tests the server's lock without taking it.
Status NoServerError(const std::string& member_dir) {
  const std::string data_dir = ParentDir(member_dir);
  if (access(member_dir.c_str(), F_OK) != 0) {
    return absl::UnavailableError(StrCat(
        access(data_dir.c_str(), F_OK) == 0 ? member_dir : data_dir,
        " does not exist, so no server has started there within --timeout. Check --data-dir, and "
        "whether the server runs"));
  }
  const OwnedFd file(open(JoinPath(member_dir, "LOCK").c_str(), O_RDONLY | O_CLOEXEC));
  struct flock lock = {.l_type = F_WRLCK};
  if (file.get() < 0 ? errno == ENOENT
                     : fcntl(file.get(), F_OFD_GETLK, &lock) == 0 && lock.l_type == F_UNLCK) {
    return absl::UnavailableError(StrCat("no kvorum server is running in ", data_dir,
                                         ". Start it, and check its log if it exits"));
  }
  return absl::UnavailableError(
      StrCat("the server in ", data_dir, " has not taken the request within --timeout. It is ",
             "still starting, or busy with an earlier recovery. Check its log, and repeat the ",
             "command with a longer --timeout"));
}

// A tool may linger at a question after its session has dropped. Each tool therefore holds a POSIX
// lock on `dir`, which names its process. Errors are ignored, because the server also serializes.
Status CheckNoOtherTool(int dir) {
  struct flock lock = {.l_type = F_RDLCK};
  fcntl(dir, F_SETLK, &lock);
  lock.l_type = F_WRLCK;
  if (fcntl(dir, F_GETLK, &lock) != 0 || lock.l_type == F_UNLCK) return absl::OkStatus();
  return absl::FailedPreconditionError(StrCat(
      "another recovery command is running for this directory, and may be waiting for an answer. "
      "Let it finish, or end it",
      lock.l_pid > 0 ? StrCat(" with `kill -9 ", lock.l_pid, "`") : "",
      ", which cancels its recovery before the point of no return. Then repeat this command"));
}

// Returns -1 if no server has connected by the time that `gives_up` returns true.
StatusOr<int> AcceptServer(const std::string& member_dir, const std::function<bool()>& gives_up) {
  const std::string path = JoinPath(member_dir, kRequestSocket);
  const OwnedFd listener = NewPacketSocket();
  unlink(path.c_str());
  // The server may run as another user. The permissions of the directory protect the socket.
  const mode_t mask = umask(0);
  int error = AtRequestSocket(bind, listener.get(), member_dir);
  umask(mask);
  if (error == ENOENT) return -1;
  if (error == 0 && listen(listener.get(), 1) != 0) error = errno;
  if (error != 0) {
    const bool denied = error == EACCES || error == EPERM;
    return absl::FailedPreconditionError(
        StrCat("cannot create ", path, ": ", std::strerror(error),
               denied ? ". Run the command as root or as the server's user" : "",
               error == ENOTDIR ? ". Check --data-dir" : ""));
  }
  while (!BecomesReadable(listener.get(), kPollInterval) && !gives_up()) {
  }
  unlink(path.c_str());
  return accept4(listener.get(), nullptr, nullptr, SOCK_CLOEXEC);
}

Status RunDialogue(int server, const LocalTerminal& terminal) {
  bool interrupted = false;
  bool cancellable = false;
  bool committed = false;
  while (true) {
    // The packets that have arrived before the shutdown are still read.
    if (terminal.interrupted()) interrupted = shutdown(server, SHUT_RDWR) == 0;
    if (!BecomesReadable(server, kPollInterval)) continue;
    const auto [kind, text] = ReceivePacket(server);
    if (kind == Packet::kSuccess) return absl::OkStatus();
    if (kind == Packet::kError) return absl::FailedPreconditionError(text);
    if (kind == Packet::kLine || kind == Packet::kCommit) {
      committed = committed || kind == Packet::kCommit;
      terminal.print(text);
    } else if (kind == Packet::kCancellable) {
      cancellable = true;
    } else if (kind == Packet::kQuestion) {
      if (!cancellable) {
        return absl::FailedPreconditionError(
            "the server runs kvorum 0.4, so nothing was changed. Use its own kvorumutl");
      }
      const bool agreed = !interrupted && terminal.confirm(text);
      if (!terminal.interrupted()) SendPacket(server, agreed ? Packet::kYes : Packet::kNo);
    } else {
      break;
    }
  }
  if (!committed) {
    if (interrupted) return RequestCancelled();
    return absl::AbortedError(
        "the server has stopped or joined a cluster before the point of no return, so nothing was "
        "recovered. Check its log before you repeat the command");
  }
  if (!interrupted) {
    return absl::AbortedError(
        "the server has stopped without reporting the outcome. Check its log, start it, and repeat "
        "the command");
  }
  return absl::AbortedError(
      "the recovery is NOT cancelled, because the point of no return has passed. It continues in "
      "the server; follow it in the server's log");
}

}  // namespace

Status RequestCancelled() {
  return absl::CancelledError(
      "the command was interrupted before the point of no return, so the recovery is cancelled and "
      "changes nothing");
}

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
          request->OnHandlerReturned();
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
  const TimePoint deadline = SystemClock().Now() + std::min(timeout, kLongestWait);
  const auto gives_up = [&] { return terminal.interrupted() || SystemClock().Now() >= deadline; };
  // A server that is starting has yet to create the directory.
  while (access(member_dir.c_str(), F_OK) != 0 && errno == ENOENT && !gives_up()) {
    Notification().WaitFor(kPollInterval);
  }
  const OwnedFd dir(open(member_dir.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  RETURN_IF_ERROR(CheckNoOtherTool(dir.get()));
  ASSIGN_OR_RETURN(const int fd, AcceptServer(member_dir, gives_up));
  if (fd < 0) return terminal.interrupted() ? RequestCancelled() : NoServerError(member_dir);
  const OwnedFd server(fd);
  SendPacket(server.get(), Packet::kFlag, StrCat(kKnowsCommit, "=true"));
  for (const auto& [name, value] : command.flags) {
    SendPacket(server.get(), Packet::kFlag, StrCat(name, "=", value));
  }
  SendPacket(server.get(), Packet::kCommand, command.name);
  return RunDialogue(server.get(), terminal);
}

}  // namespace kvorum::server
