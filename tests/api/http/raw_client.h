#pragma once
// A raw socket client for sending arbitrary bytes to a server.

#include <arpa/inet.h>
#include <gtest/gtest.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <sys/un.h>
#include <unistd.h>

#include <cerrno>
#include <string>
#include <utility>

namespace kvorum::api {

class RawClient {
 public:
  // Takes ownership of a connected socket. A read or send that stalls for 20 s fails the test.
  explicit RawClient(int fd) : fd_(fd) {
    const timeval timeout = {.tv_sec = 20, .tv_usec = 0};
    setsockopt(fd_, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof(timeout));
    setsockopt(fd_, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof(timeout));
  }
  // "127.0.0.1:1234", or the absolute path of a Unix socket.
  static RawClient Connect(const std::string& address) {
    if (address.starts_with('/')) return ConnectUnix(address);
    const size_t colon = address.rfind(':');
    sockaddr_in to = {};
    to.sin_family = AF_INET;
    to.sin_port = htons(static_cast<uint16_t>(std::stoi(address.substr(colon + 1))));
    inet_pton(AF_INET, address.substr(0, colon).c_str(), &to.sin_addr);
    const int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    EXPECT_EQ(connect(fd, reinterpret_cast<sockaddr*>(&to), sizeof(to)), 0);
    return RawClient(fd);
  }
  RawClient(RawClient&& other) noexcept : fd_(std::exchange(other.fd_, -1)) {}
  ~RawClient() {
    if (fd_ >= 0) close(fd_);
  }
  void Send(const std::string& bytes) {
    size_t sent = 0;
    while (sent < bytes.size()) {
      const ssize_t n = send(fd_, bytes.data() + sent, bytes.size() - sent, MSG_NOSIGNAL);
      if (n <= 0) {  // The server has closed the connection.
        EXPECT_NE(errno, EAGAIN) << "the server does not read";
        return;
      }
      sent += static_cast<size_t>(n);
    }
  }
  // Releases ownership of the socket.
  int Release() { return std::exchange(fd_, -1); }
  void HalfClose() { shutdown(fd_, SHUT_WR); }
  // Returns the bytes up to and including `mark`, or all remaining bytes if the stream ends first.
  std::string ReadUntil(const std::string& mark) {
    while (unread_.find(mark) == std::string::npos && ReadMore()) {
    }
    const size_t at = unread_.find(mark);
    const size_t end = at == std::string::npos ? unread_.size() : at + mark.size();
    std::string read = unread_.substr(0, end);
    unread_.erase(0, end);
    return read;
  }
  // Returns at least one byte, or "" at the end of the stream.
  std::string ReadSome() {
    if (unread_.empty()) ReadMore();
    return std::exchange(unread_, "");
  }
  std::string ReadAll() {
    while (ReadMore()) {
    }
    return std::exchange(unread_, "");
  }

 private:
  static RawClient ConnectUnix(const std::string& path) {
    sockaddr_un to = {};
    to.sun_family = AF_UNIX;
    path.copy(to.sun_path, sizeof(to.sun_path) - 1);
    const int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    EXPECT_EQ(connect(fd, reinterpret_cast<sockaddr*>(&to), sizeof(to)), 0);
    return RawClient(fd);
  }
  bool ReadMore() {
    char bytes[65536];
    const ssize_t n = recv(fd_, bytes, sizeof(bytes), 0);
    if (n > 0) unread_.append(bytes, static_cast<size_t>(n));
    EXPECT_TRUE(n >= 0 || errno != EAGAIN) << "the server is silent";
    return n > 0;
  }

  int fd_;
  std::string unread_;
};

}  // namespace kvorum::api
