#pragma once
// Members that speak TLS, the files they use, and what they log.

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <string_view>

#include "net/tls/session/context.h"
#include "server/peer/requests/peer_client.h"
#include "tests/server/peer/cluster.h"
#include "tests/testing/certificates.h"
#include "tests/testing/temp_dir.h"

namespace kvorum::server::peer {

// Everything is logged to a file of the test's.
class PeerTlsTest : public testing::Test {
 protected:
  PeerTlsTest();
  ~PeerTlsTest() override;

  // Writes a file of the test's directory by a rename, and returns its path.
  std::string Write(const std::string& name, const std::string& bytes);
  // Writes `name`.crt and `name`.key, good for 127.0.0.1, localhost and every use.
  CertificatePair WritePair(const std::string& name);
  CertificatePair WritePair(const std::string& name, const CertificateAuthority& authority,
                            const CertificateOptions& certificate);
  // Those files as a member uses them: with the test's authority, names compared with addresses.
  tls::Options PairOptions(const std::string& name) const;
  static std::shared_ptr<tls::Context> NewContext(const tls::Options& options);
  // A member's with a pair of its own.
  std::shared_ptr<tls::Context> MemberContext(const std::string& name);

  // How a question to `url` ends for who has these settings; empty if it is answered.
  static std::string Ask(const std::string& url, const tls::Options& options);

  // Waits for it, as long as it takes.
  void AwaitLog(std::string_view text) const;
  std::string LogText() const;

  const TempDir dir_;
  const CertificateAuthority ca_{"peers"};
};

}  // namespace kvorum::server::peer
