#include "tests/testing/name_server.h"

#include <arpa/inet.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <utility>

#include "base/check.h"

namespace kvorum {
namespace {

constexpr size_t kHeaderBytes = 12;

void AddNumber(uint16_t number, std::string* out) {
  *out += static_cast<char>(number >> 8);
  *out += static_cast<char>(number & 0xff);
}

// Encodes a DNS name: "a.example.com" becomes "\1a\7example\3com\0".
std::string LabelsOf(const std::string& name) {
  std::string labels;
  for (size_t begin = 0; begin < name.size();) {
    const size_t end = std::min(name.find('.', begin), name.size());
    labels += static_cast<char>(end - begin);
    labels += name.substr(begin, end - begin);
    begin = end + 1;
  }
  return labels + '\0';
}

// Returns the name in a DNS query. Names in queries are never compressed.
std::string NameIn(const std::string& question) {
  std::string name;
  for (size_t at = kHeaderBytes; at < question.size() && question[at] != '\0';) {
    const auto length = static_cast<unsigned char>(question[at]);
    if (!name.empty()) name += '.';
    name += question.substr(at + 1, length);
    at += 1 + length;
  }
  return name;
}

sockaddr_in Loopback(int port) {
  sockaddr_in address = {};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  address.sin_port = htons(static_cast<uint16_t>(port));
  return address;
}

bool Bind(int fd, int port) {
  const sockaddr_in address = Loopback(port);
  return bind(fd, reinterpret_cast<const sockaddr*>(&address), sizeof(address)) == 0;
}

int PortOf(int fd) {
  sockaddr_in address = {};
  socklen_t size = sizeof(address);
  CHECK(getsockname(fd, reinterpret_cast<sockaddr*>(&address), &size) == 0);
  return ntohs(address.sin_port);
}

}  // namespace

NameServer::NameServer(Records records, Mood mood) : records_(std::move(records)), mood_(mood) {
  // Finds a port that is free for both UDP and TCP.
  do {
    if (udp_ >= 0) close(udp_);
    if (tcp_ >= 0) close(tcp_);
    udp_ = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    tcp_ = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    CHECK(Bind(udp_, 0));
    port_ = PortOf(udp_);
  } while (!Bind(tcp_, port_));
  CHECK(listen(tcp_, 16) == 0);
  thread_ = std::thread([this] { Serve(); });
}

NameServer::~NameServer() {
  // An empty datagram stops the thread.
  const sockaddr_in address = Loopback(port_);
  CHECK(sendto(udp_, nullptr, 0, 0, reinterpret_cast<const sockaddr*>(&address), sizeof(address)) ==
        0);
  thread_.join();
  close(udp_);
  close(tcp_);
}

void NameServer::Serve() {
  char buffer[512];
  for (;;) {
    sockaddr_in from = {};
    socklen_t size = sizeof(from);
    auto* const sender = reinterpret_cast<sockaddr*>(&from);
    const ssize_t length = recvfrom(udp_, buffer, sizeof(buffer), 0, sender, &size);
    if (length <= 0) return;
    if (mood_ == Mood::kSilent || static_cast<size_t>(length) < kHeaderBytes) continue;
    const std::string answer = ResponseTo(std::string(buffer, static_cast<size_t>(length)));
    (void)sendto(udp_, answer.data(), answer.size(), 0, sender, size);
  }
}

std::string NameServer::ResponseTo(const std::string& question) const {
  constexpr uint16_t kResponse = 0x8180;  // Response flags: recursion desired and available.
  constexpr uint16_t kTruncated = 0x0200;
  constexpr uint16_t kNoSuchName = 3;
  constexpr uint16_t kSrv = 33, kInternet = 1, kQueryName = 0xc00c;
  const auto found = records_.find(NameIn(question));
  const std::vector<Srv> rows = found == records_.end() ? std::vector<Srv>() : found->second;
  const bool truncated = mood_ == Mood::kUnreachable;

  std::string answer = question.substr(0, 2);
  AddNumber(kResponse | (truncated ? kTruncated : 0) | (rows.empty() ? kNoSuchName : 0), &answer);
  AddNumber(1, &answer);
  AddNumber(truncated ? 0 : static_cast<uint16_t>(rows.size()), &answer);
  AddNumber(0, &answer);
  AddNumber(0, &answer);
  // The question's name, type and class.
  answer += question.substr(kHeaderBytes, question.find('\0', kHeaderBytes) + 5 - kHeaderBytes);
  if (truncated) return answer;
  for (const Srv& row : rows) {
    const std::string target = LabelsOf(row.target);
    AddNumber(kQueryName, &answer);
    AddNumber(kSrv, &answer);
    AddNumber(kInternet, &answer);
    AddNumber(0, &answer);
    AddNumber(60, &answer);  // TTL in seconds.
    AddNumber(static_cast<uint16_t>(6 + target.size()), &answer);
    AddNumber(row.priority, &answer);
    AddNumber(0, &answer);  // weight
    AddNumber(row.port, &answer);
    answer += target;
  }
  return answer;
}

}  // namespace kvorum
