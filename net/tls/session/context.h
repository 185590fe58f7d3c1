#pragma once
// Context: the TLS configuration of one kind of port. It reloads its files when they change.
//
// Each handshake checks the inode, size and timestamps of the files. If those differ, another
// thread reads the files again (reloader.h).
// Threads: thread-safe. The methods briefly hold a mutex.

#include <memory>
#include <string>

#include "base/status.h"
#include "net/tls/tls.h"

namespace kvorum::tls {

// The keys and certificates for a handshake. Defined in material.h.
struct Material;

class Context {
 public:
  // Reads all files once, so that unusable files are reported at startup, with Go's messages. A
  // context without a certificate (Options::empty) supports only outgoing connections.
  static StatusOr<std::shared_ptr<Context>> New(Options options);
  virtual ~Context() = default;

  virtual const Options& options() const = 0;

  // Return the last valid contents of the files, or a reference to their reload, for session.cc.
  virtual StatusOr<std::shared_ptr<const Material>> ForServer() = 0;
  virtual StatusOr<std::shared_ptr<const Material>> ForClient() = 0;
};

// Formats the options as etcd does in the "tls-info" field of its startup log.
std::string Describe(const Options& options);

}  // namespace kvorum::tls
