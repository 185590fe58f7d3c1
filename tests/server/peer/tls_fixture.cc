#include "tests/server/peer/tls_fixture.h"

#include <cstdio>
#include <fstream>
#include <sstream>
#include <thread>

#include "base/check.h"
#include "base/log/log.h"

namespace kvorum::server::peer {

PeerTlsTest::PeerTlsTest() {
  CHECK_OK(log::Configure({.level = log::Level::kDebug, .outputs = {dir_ / "log"}}));
  Write("ca.crt", ca_.cert_pem());
}

PeerTlsTest::~PeerTlsTest() { CHECK_OK(log::Configure({})); }

std::string PeerTlsTest::Write(const std::string& name, const std::string& bytes) {
  std::string path = dir_ / name;
  std::ofstream(path + ".new") << bytes;
  CHECK_EQ(std::rename((path + ".new").c_str(), path.c_str()), 0);
  return path;
}

CertificatePair PeerTlsTest::WritePair(const std::string& name) {
  return WritePair(name, ca_,
                   {.common_name = name, .dns_names = {"localhost"}, .ips = {"127.0.0.1"}});
}

CertificatePair PeerTlsTest::WritePair(const std::string& name,
                                       const CertificateAuthority& authority,
                                       const CertificateOptions& certificate) {
  CertificatePair pair = authority.Issue(certificate);
  Write(name + ".crt", pair.cert_pem);
  Write(name + ".key", pair.key_pem);
  return pair;
}

tls::Options PeerTlsTest::PairOptions(const std::string& name) const {
  tls::Options options;
  options.cert_file = dir_ / (name + ".crt");
  options.key_file = dir_ / (name + ".key");
  options.trusted_ca_file = dir_ / "ca.crt";
  options.verify_client_san = true;
  return options;
}

std::shared_ptr<tls::Context> PeerTlsTest::NewContext(const tls::Options& options) {
  auto context = tls::Context::New(options);
  CHECK_OK(context.status());
  return *std::move(context);
}

std::shared_ptr<tls::Context> PeerTlsTest::MemberContext(const std::string& name) {
  WritePair(name);
  return NewContext(PairOptions(name));
}

std::string PeerTlsTest::Ask(const std::string& url, const tls::Options& options) {
  PeerClient client(
      {.dial_timeout = std::chrono::minutes(2),
       .dial = {.tls = NewContext(options), .handshake_timeout = std::chrono::minutes(2)}});
  const auto response =
      client.GetMembers({url}, std::chrono::minutes(2), Peers::Silence::kExpected);
  return std::string(response.status().message());
}

std::string PeerTlsTest::LogText() const {
  std::ostringstream text;
  text << std::ifstream(dir_ / "log").rdbuf();
  return text.str();
}

void PeerTlsTest::AwaitLog(std::string_view text) const {
  while (LogText().find(text) == std::string::npos) std::this_thread::yield();
}

}  // namespace kvorum::server::peer
