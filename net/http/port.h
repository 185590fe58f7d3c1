#pragma once
// Port holds the listening sockets of a member's peer URLs. They are bound before the data
// directory is opened and the IDs are known. Until accepting starts, the kernel queues the
// connections.

#include <memory>
#include <string>
#include <vector>

#include "base/status.h"
#include "net/tls/session/context.h"

namespace kvorum::http {

struct ListeningSocket {
  int fd;
  bool is_secure;  // to be served with TLS
};

struct PortOptions {
  bool reuse_port = false;            // Sets SO_REUSEPORT.
  std::shared_ptr<tls::Context> tls;  // for https and unixs
};

class Port {
 public:
  // Binds URLs of the form "http://host:port", "unix://path", or their https and unixs variants.
  // Port 0 selects a free port. Returns InvalidArgument for any other URL, or for a TLS URL without
  // a certificate, and Unavailable if the address is in use.
  static StatusOr<std::unique_ptr<Port>> Bind(const std::vector<std::string>& urls,
                                              const PortOptions& options = PortOptions());
  // Validates the arguments as Bind does, without binding.
  static Status Check(const std::vector<std::string>& urls, const PortOptions& options);
  ~Port();  // Closes the sockets unless Take was called.

  // "127.0.0.1:2380" or a socket's path, in the order of the URLs.
  const std::vector<std::string>& addresses() const { return addresses_; }
  // Transfers ownership of the non-blocking sockets to the caller.
  std::vector<ListeningSocket> Take();

 private:
  std::vector<ListeningSocket> sockets_;
  std::vector<std::string> addresses_;
};

}  // namespace kvorum::http
