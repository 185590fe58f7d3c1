#include "net/http/socket.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <boost/asio/generic/stream_protocol.hpp>
#include <boost/asio/io_context.hpp>

namespace kvorum::http {
namespace {

constexpr int kKeepaliveSeconds = 30;
// By default a socket is writable only once a third of its send buffer, up to 4 MiB, has drained.
// On a slow link that takes longer than the write timeout, although the link makes progress.
constexpr int kMaxUnsentBytes = 256 << 10;

void SetOption(int fd, int level, int option, int value) {
  setsockopt(fd, level, option, &value, sizeof(value));
}

}  // namespace

StatusOr<tls::Stream::Socket> AdoptSocket(boost::asio::io_context& io, int fd) {
  sockaddr_storage address = {};
  socklen_t length = sizeof(address);
  getsockname(fd, reinterpret_cast<sockaddr*>(&address), &length);
  tls::Stream::Socket socket(io);
  boost::system::error_code error;
  socket.assign(boost::asio::generic::stream_protocol(address.ss_family, 0), fd, error);
  if (!error) return socket;
  close(fd);
  return absl::UnavailableError(error.message());
}

void SetPeerSocketOptions(int fd) {
  SetOption(fd, IPPROTO_TCP, TCP_NODELAY, 1);
  SetOption(fd, IPPROTO_TCP, TCP_NOTSENT_LOWAT, kMaxUnsentBytes);
  SetOption(fd, SOL_SOCKET, SO_KEEPALIVE, 1);
  SetOption(fd, IPPROTO_TCP, TCP_KEEPIDLE, kKeepaliveSeconds);
  SetOption(fd, IPPROTO_TCP, TCP_KEEPINTVL, kKeepaliveSeconds);
}

bool IsDisconnected(int fd) {
  pollfd socket = {.fd = fd, .events = 0, .revents = 0};
  return poll(&socket, 1, 0) == 1 && (socket.revents & (POLLERR | POLLHUP)) != 0;
}

}  // namespace kvorum::http
