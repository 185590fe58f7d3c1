#pragma once
// A DNS server for tests, on a free port of 127.0.0.1. It serves SRV records and returns NXDOMAIN
// for all other names. It runs on its own thread.

#include <cstdint>
#include <map>
#include <string>
#include <thread>
#include <vector>

namespace kvorum {

class NameServer {
 public:
  struct Srv {
    uint16_t priority = 0;
    std::string target;  // "a.example.com"
    uint16_t port = 0;
  };
  // Keyed by name, without a trailing dot.
  using Records = std::map<std::string, std::vector<Srv>>;

  enum class Mood {
    kHelpful,
    kSilent,       // Receives queries but never responds.
    kUnreachable,  // Truncates UDP responses; the TCP port accepts connections but never responds.
  };

  explicit NameServer(Records records, Mood mood = Mood::kHelpful);
  ~NameServer();
  NameServer(const NameServer&) = delete;
  NameServer& operator=(const NameServer&) = delete;

  int port() const { return port_; }
  std::string address() const { return "127.0.0.1:" + std::to_string(port_); }

 private:
  void Serve();
  std::string ResponseTo(const std::string& question) const;

  const Records records_;
  const Mood mood_;
  int udp_ = -1;
  int tcp_ = -1;
  int port_ = 0;
  std::thread thread_;
};

}  // namespace kvorum
