#include "api/listener/socket.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <unistd.h>

#include "net/http/listen.h"
#include "net/http/url.h"

namespace kvorum::api {
namespace {

constexpr int kTcpKeepaliveSeconds = 30;

void SetOption(int fd, int level, int option, int value) {
  setsockopt(fd, level, option, &value, sizeof(value));
}

}  // namespace

StatusOr<ListeningSocket> OpenListeningSocket(const std::string& url, bool reuse_port) {
  ASSIGN_OR_RETURN(const Url parsed, http::ParseEndpointUrl(url));
  ASSIGN_OR_RETURN(const auto bound, http::Listen(parsed, reuse_port));
  return ListeningSocket{.fd = bound.fd, .address = bound.address, .is_unix = parsed.is_unix()};
}

int AcceptConnection(const ListeningSocket& listener) {
  const int fd = accept4(listener.fd, nullptr, nullptr, SOCK_CLOEXEC | SOCK_NONBLOCK);
  if (fd < 0 || listener.is_unix) return fd;
  SetOption(fd, IPPROTO_TCP, TCP_NODELAY, 1);
  SetOption(fd, SOL_SOCKET, SO_KEEPALIVE, 1);
  SetOption(fd, IPPROTO_TCP, TCP_KEEPIDLE, kTcpKeepaliveSeconds);
  SetOption(fd, IPPROTO_TCP, TCP_KEEPINTVL, kTcpKeepaliveSeconds);
  return fd;
}

Status WatchSocket(int fd, boost::asio::posix::stream_descriptor* descriptor) {
  boost::system::error_code error;
  descriptor->assign(fd, error);
  if (!error) return absl::OkStatus();
  close(fd);
  return absl::UnavailableError(error.message());
}

}  // namespace kvorum::api
