#pragma once
// Context: the TLS configuration of one kind of port. It reloads its files when they change.
//
// Each handshake checks the inode, size and timestamps of the files, which are read again only if
// those differ.
// Threads: thread-safe. The methods briefly hold a mutex.

#include <memory>
#include <string>

#include "base/status.h"
#include "server/tls/tls.h"

namespace kvorum::server::tls {

// The keys and certificates for a handshake. Defined in material.h.
struct Material;

class Context {
 public:
  // Reads all files once, so that unusable files are reported at startup, with Go's messages. A
  // context without a certificate (Options::empty) supports only outgoing connections.
  static StatusOr<std::shared_ptr<Context>> New(Options options);
  virtual ~Context() = default;

  virtual const Options& options() const = 0;

  // Return the current contents of the files, for session.cc. They fail if the CA file is unusable.
  // An unusable certificate is recorded in the Material instead, so that the handshake can report
  // the failure to the peer.
  virtual StatusOr<std::shared_ptr<const Material>> ForServer() = 0;
  virtual StatusOr<std::shared_ptr<const Material>> ForClient() = 0;
};

// Formats the options as etcd does in the "tls-info" field of its startup log.
std::string Describe(const Options& options);

// From now on, every Context of the process keeps using its last valid material while its
// certificate file is missing, instead of failing the handshake.
void KeepDeletedCertificates();

}  // namespace kvorum::server::tls
