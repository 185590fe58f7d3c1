#include "net/tls/verify/reverse_lookup.h"

#include <arpa/inet.h>
#include <gmock/gmock.h>
#include <sys/socket.h>
#include <unistd.h>

#include <string>
#include <thread>

namespace kvorum::tls {
namespace {

TEST(ReverseLookupTest, TheHostsFileGivesAllNamesOfAnAddress) {
  const std::string hosts =
      "10.77.0.5 db0 db0.peers.test # old\n10.77.0.50 db1\n#10.77.0.5 gone\n"
      "10.77.0.5\tDb0.other.test\r\n0:0::1 six\n";
  EXPECT_THAT(NamesInHostsFile(hosts, "10.77.0.5"),
              testing::ElementsAre("db0", "db0.peers.test", "Db0.other.test"));
  EXPECT_THAT(NamesInHostsFile(hosts, "::1"), testing::ElementsAre("six"));
  EXPECT_THAT(NamesInHostsFile(hosts, "10.77.0.6"), testing::IsEmpty());
}

// Responds to one query with the PTR records a.one and a.two, and returns the query.
std::string AnswerPtrQuery(int fd) {
  using namespace std::string_literals;
  std::string query(512, '\0');
  sockaddr_in client = {};
  socklen_t length = sizeof(client);
  auto* const address = reinterpret_cast<sockaddr*>(&client);
  const ssize_t size = recvfrom(fd, query.data(), query.size(), 0, address, &length);
  if (size <= 12) return "";
  std::string question = query.substr(12, query.find('\0', 12) + 5 - 12);
  std::string response = query.substr(0, 2) + "\x81\x80\0\1\0\2\0\0\0\0"s + question;
  for (const char* const zone : {"one", "two"}) {
    response += "\xc0\x0c\0\x0c\0\1\0\0\0\0\0\7\1a\3"s + zone + '\0';
  }
  sendto(fd, response.data(), response.size(), 0, address, length);
  return question;
}

TEST(ReverseLookupTest, DnsGivesAllPtrRecords) {
  const int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  sockaddr_in server = {.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
  socklen_t length = sizeof(server);
  ASSERT_EQ(bind(fd, reinterpret_cast<sockaddr*>(&server), length), 0);
  ASSERT_EQ(getsockname(fd, reinterpret_cast<sockaddr*>(&server), &length), 0);
  for (const auto& [ip, labels] : {std::pair("10.77.0.5", "\0015\0010\00277\00210\7in-addr\4arpa"),
                                   std::pair("fd00::1a", "\1a\0011\0010\0010")}) {
    std::string question;
    std::thread name_server([&question, fd] { question = AnswerPtrQuery(fd); });
    EXPECT_THAT(LookUpPtrRecords(ip, &server), testing::ElementsAre("a.one", "a.two"));
    name_server.join();
    EXPECT_THAT(question, testing::StartsWith(labels));
  }
  close(fd);
}

}  // namespace
}  // namespace kvorum::tls
