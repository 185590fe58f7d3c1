// One side of a TLS connection, for tests that put another implementation at the other end.
//
//   tls_echo server|client [--cert F] [--key F] [--ca F] [--crl F] [--cn NAME] [--min 12|13]
//            [--max 12|13] [--cipher NAME] [--alpn NAME] [--name HOST] [--client-cert-auth]
//            [--skip] [--self-signed DIR]
//
// A server prints "listening PORT"; a client dials --port. Both handshake on one connection, send
// "hello", read until the end, and print "alpn NAME" and "error TEXT" (no text: none).

#include <arpa/inet.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cstdio>
#include <cstdlib>
#include <map>
#include <string>

#include "net/tls/session/self_signed.h"
#include "net/tls/session/session.h"

namespace kvorum::tls {
namespace {

constexpr int kWaitTimeoutMs = 20'000;

struct Arguments {
  bool server = false;
  int port = 0;
  std::string name;
  std::string self_signed_dir;
  Options options;
};

Arguments Parse(int argc, char** argv) {
  Arguments a;
  a.server = argc > 1 && std::string(argv[1]) == "server";
  for (int i = 2; i < argc; ++i) {
    const std::string flag = argv[i];
    if (flag == "--client-cert-auth") {
      a.options.client_cert_auth = true;
      continue;
    }
    if (flag == "--skip") {
      a.options.skip_server_verification = true;
      continue;
    }
    const std::string value = ++i < argc ? argv[i] : "";
    if (flag == "--cert") a.options.cert_file = value;
    if (flag == "--key") a.options.key_file = value;
    if (flag == "--ca") a.options.trusted_ca_file = value;
    if (flag == "--crl") a.options.crl_file = value;
    if (flag == "--cn") a.options.allowed_cns.push_back(value);
    if (flag == "--min") a.options.min_version = static_cast<Version>(std::stoi(value));
    if (flag == "--max") a.options.max_version = static_cast<Version>(std::stoi(value));
    if (flag == "--cipher") a.options.cipher_suites.push_back(value);
    if (flag == "--alpn") (a.server ? a.options.alpn : a.options.client_alpn).push_back(value);
    if (flag == "--self-signed") a.self_signed_dir = value;
    if (flag == "--name") a.name = value;
    if (flag == "--port") a.port = std::stoi(value);
  }
  return a;
}

[[noreturn]] void Die(const char* what) {
  std::perror(what);
  std::exit(1);
}

int Listen() {
  const int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  sockaddr_in address{.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
  socklen_t length = sizeof(address);
  if (bind(fd, reinterpret_cast<sockaddr*>(&address), length) != 0 || listen(fd, 1) != 0 ||
      getsockname(fd, reinterpret_cast<sockaddr*>(&address), &length) != 0) {
    Die("listen");
  }
  std::printf("listening %d\n", ntohs(address.sin_port));
  std::fflush(stdout);
  return fd;
}

int Connected(const Arguments& a) {
  int fd = -1;
  if (a.server) {
    fd = accept(Listen(), nullptr, nullptr);
  } else {
    fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    const sockaddr_in address{.sin_family = AF_INET,
                              .sin_port = htons(static_cast<uint16_t>(a.port)),
                              .sin_addr = {htonl(INADDR_LOOPBACK)}};
    if (connect(fd, reinterpret_cast<const sockaddr*>(&address), sizeof(address)) != 0) {
      Die("connect");
    }
  }
  if (fd < 0 || fcntl(fd, F_SETFL, O_NONBLOCK) != 0) Die("socket");
  return fd;
}

// Repeats `step` until it no longer waits for the socket.
template <typename Step>
Progress Drive(int fd, const Step& step) {
  for (;;) {
    const Progress progress = step();
    if (progress != Progress::kWantRead && progress != Progress::kWantWrite) return progress;
    pollfd p{.fd = fd, .events = short(progress == Progress::kWantRead ? POLLIN : POLLOUT)};
    if (poll(&p, 1, kWaitTimeoutMs) <= 0) return Progress::kEnd;
  }
}

void Talk(int fd, Session* session) {
  Progress progress = Drive(fd, [&] { return session->Handshake(); });
  size_t n = 0;
  if (progress == Progress::kDone) {
    std::printf("alpn %s\n", std::string(session->alpn()).c_str());
    progress = Drive(fd, [&] { return session->Write("hello", 5, &n); });
  }
  char bytes[100];
  bool said = false;
  while (progress == Progress::kDone) {
    progress = Drive(fd, [&] { return session->Read(bytes, sizeof(bytes), &n); });
    if (n > 0 && !said) session->SendEnd();
    said |= n > 0;
  }
  std::printf("error %s\n", session->error().c_str());
  std::fflush(stdout);
}

int Main(int argc, char** argv) {
  Arguments a = Parse(argc, argv);
  if (!a.self_signed_dir.empty()) {
    a.options = WithSelfSigned(a.options, a.self_signed_dir, {"127.0.0.1:1", "localhost:1"}, 1)
                    .value_or(a.options);
  }
  StatusOr<std::shared_ptr<Context>> context = Context::New(a.options);
  if (!context.ok()) {
    std::printf("error %s\n", std::string(context.status().message()).c_str());
    return 1;
  }
  const int fd = Connected(a);
  StatusOr<std::unique_ptr<Session>> session = a.server
                                                   ? Session::NewServer(context->get(), fd)
                                                   : Session::NewClient(context->get(), fd, a.name);
  if (!session.ok()) {
    std::printf("error %s\n", std::string(session.status().message()).c_str());
    return 1;
  }
  Talk(fd, session->get());
  close(fd);
  return 0;
}

}  // namespace
}  // namespace kvorum::tls

int main(int argc, char** argv) { return kvorum::tls::Main(argc, argv); }
