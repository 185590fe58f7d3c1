// Tests a Context with unusable files, and with files that change while it is in use.

#include "net/tls/session/context.h"

#include <gmock/gmock.h>
#include <sys/stat.h>

#include <filesystem>
#include <fstream>
#include <string>
#include <thread>

#include "base/files/env.h"
#include "net/tls/session/material.h"
#include "net/tls/session/reload_status.h"
#include "tests/net/tls/fixture.h"
#include "tests/testing/expect_ok.h"

namespace kvorum::tls {
namespace {

using testing::HasSubstr;
using testing::StartsWith;

class ContextTest : public TlsTest {
 protected:
  // Returns the error of creating a Context with the server's options.
  std::string StartError() { return std::string(Context::New(server_options_).status().message()); }

  // Replaces the file by a rename, as certificate management tools do.
  void Replace(const std::string& path, const std::string& bytes) {
    ASSERT_OK(PosixEnv().WriteFile(path + ".new", bytes));
    ASSERT_OK(PosixEnv().Rename(path + ".new", path));
  }

  void ReconnectAndRun() {
    Reconnect();
    if (server_ != nullptr && client_ != nullptr) Run();
  }

  // Returns the kinds of the files that cannot be loaded, each with its error.
  static std::string Failures() {
    std::string text;
    for (const FileStatus& file : FileStatuses()) {
      if (!file.status.ok()) text += file.kind + ": " + std::string(file.status.message()) + ";";
    }
    return text;
  }
};

TEST_F(ContextTest, UnusableFilesFailStartup) {
  const std::string cert = server_options_.cert_file;
  const std::string key = server_options_.key_file;
  const CertificatePair other = ca_.Issue({.common_name = "other"});
  server_options_.cert_file = dir_ / "missing.pem";
  EXPECT_EQ(StartError(), "open " + (dir_ / "missing.pem") + ": no such file or directory");
  server_options_.cert_file = dir_.path();
  EXPECT_EQ(StartError(), "read " + dir_.path() + ": is a directory");
  server_options_.cert_file = Write("empty.pem", "");
  EXPECT_EQ(StartError(),
            "tls: failed to find any PEM data in certificate input: the file is empty");
  server_options_.cert_file = key;
  EXPECT_EQ(StartError(),
            "tls: failed to find certificate PEM data in certificate input, but did find a private "
            "key; PEM inputs may have been switched");
  server_options_.cert_file = Write("bad.pem",
                                    "-----BEGIN CERTIFICATE-----\nAAAA\n"
                                    "-----END CERTIFICATE-----\n");
  EXPECT_EQ(StartError(), "x509: malformed certificate");
  server_options_.cert_file = cert;
  server_options_.key_file = cert;
  EXPECT_EQ(StartError(),
            "tls: found a certificate rather than a key in the PEM for the private key");
  server_options_.key_file = Write("empty.pem", "");
  EXPECT_EQ(StartError(), "tls: failed to find any PEM data in key input: the file is empty");
  server_options_.key_file = Write("bad-key.pem",
                                   "-----BEGIN PRIVATE KEY-----\nAAAA\n"
                                   "-----END PRIVATE KEY-----\n");
  EXPECT_EQ(StartError(), "tls: failed to parse private key");
  server_options_.key_file = Write("other-key.pem", other.key_pem);
  EXPECT_EQ(StartError(), "tls: private key does not match public key");
  server_options_.key_file =
      Write("rsa.pem", ca_.Issue({.common_name = "rsa", .key = KeyKind::kRsa2048}).key_pem);
  EXPECT_EQ(StartError(), "tls: private key type does not match public key type");
  server_options_.key_file = key;
  server_options_.trusted_ca_file = dir_ / "missing-ca.pem";
  EXPECT_EQ(StartError(), "open " + (dir_ / "missing-ca.pem") + ": no such file or directory");
  server_options_.trusted_ca_file = "";
  server_options_.crl_file = Write("list.pem", "-----BEGIN X509 CRL-----\n");
  EXPECT_THAT(StartError(), StartsWith("x509: malformed crl: the CRL must be DER, not PEM"));
  server_options_.crl_file = "";
  EXPECT_EQ(StartError(), "");
}

TEST_F(ContextTest, AnEncryptedKeyIsRefusedWithoutAskingForAPassphrase) {
  server_options_.key_file = Write("encrypted.pem",
                                   "-----BEGIN EC PRIVATE KEY-----\nProc-Type: 4,ENCRYPTED\n"
                                   "DEK-Info: AES-128-CBC,00112233445566778899AABBCCDDEEFF\n\n"
                                   "AAAAAAAAAAAAAAAAAAAAAA==\n-----END EC PRIVATE KEY-----\n");
  const auto named = StartsWith("tls: failed to parse private key: the private key is encrypted");
  EXPECT_THAT(StartError(), named);
  server_options_.key_file = Write("pkcs8.pem",
                                   "-----BEGIN ENCRYPTED PRIVATE KEY-----\nAAAA\n"
                                   "-----END ENCRYPTED PRIVATE KEY-----\n");
  EXPECT_THAT(StartError(), named);
}

TEST_F(ContextTest, SettingsThatExcludeEachOther) {
  server_options_.allowed_cns = {"a"};
  server_options_.allowed_hostnames = {"b", "c"};
  EXPECT_EQ(StartError(),
            "AllowedCNs and AllowedHostnames are mutually exclusive (cns=[\"a\"], "
            "hostnames=[\"b\" \"c\"])");
  server_options_.allowed_cns = {};
  server_options_.client_cert_file = "x";
  EXPECT_EQ(
      StartError(),
      "ClientKeyFile and ClientCertFile must both be present or both absent: key: , cert: x]");
  server_options_.client_cert_file = "";
  server_options_.cipher_suites = {"TLS_FOO"};
  EXPECT_EQ(StartError(), "unexpected TLS cipher suite \"TLS_FOO\"");
  server_options_.cipher_suites = {};
  server_options_.key_file = "";
  EXPECT_THAT(StartError(), StartsWith("KeyFile and CertFile must both be present[key: , cert: "));
}

TEST_F(ContextTest, WarnsOfUnavailableCiphers) {
  server_options_.cipher_suites = {"TLS_RSA_WITH_RC4_128_SHA",
                                   "TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256"};
  testing::internal::CaptureStderr();
  EXPECT_EQ(StartError(), "");
  EXPECT_THAT(testing::internal::GetCapturedStderr(),
              HasSubstr("\"cipher-suites\":[\"TLS_RSA_WITH_RC4_128_SHA\"]"));
}

TEST_F(ContextTest, NewCertificateIsPresentedAtTheNextHandshake) {
  ConnectAndRun();
  EXPECT_EQ(client_->peer().common_name, "server");
  const CertificatePair renewed = ca_.Issue({.common_name = "renewed", .ips = {"127.0.0.1"}});
  Replace(server_options_.cert_file, renewed.cert_pem);
  Replace(server_options_.key_file, renewed.key_pem);
  ReconnectAndRun();
  EXPECT_TRUE(Connected()) << ServerError() << ClientError();
  EXPECT_EQ(client_->peer().common_name, "renewed");
}

TEST_F(ContextTest, NewClientCertificateIsPresentedAtTheNextHandshake) {
  server_options_.trusted_ca_file = dir_ / "ca.pem";
  UseForClient(ca_.Issue({.common_name = "alice"}));
  ConnectAndRun();
  EXPECT_EQ(server_->peer().common_name, "alice");
  const CertificatePair renewed = ca_.Issue({.common_name = "bob"});
  Replace(client_options_.cert_file, renewed.cert_pem);
  Replace(client_options_.key_file, renewed.key_pem);
  ReconnectAndRun();
  EXPECT_EQ(server_->peer().common_name, "bob");
}

TEST_F(ContextTest, TheLastValidKeyPairIsUsedUntilBothFilesMatch) {
  ConnectAndRun();
  ASSERT_OK(PosixEnv().RemoveFile(server_options_.key_file));
  ReconnectAndRun();
  EXPECT_EQ(client_->peer().common_name, "server") << ServerError();
  EXPECT_EQ(Failures(),
            "key_pair: open " + server_options_.key_file + ": no such file or directory;");
  const CertificatePair renewed = ca_.Issue({.common_name = "renewed", .ips = {"127.0.0.1"}});
  Replace(server_options_.key_file, renewed.key_pem);
  ReconnectAndRun();
  EXPECT_EQ(client_->peer().common_name, "server") << ServerError();
  EXPECT_EQ(Failures(), "key_pair: tls: private key does not match public key;");
  // The failure is cached, so further handshakes do not read the files.
  EXPECT_EQ((*server_context_->ForServer())->reload, nullptr);
  Replace(server_options_.cert_file, renewed.cert_pem);
  ReconnectAndRun();
  EXPECT_EQ(client_->peer().common_name, "renewed") << ServerError();
  EXPECT_EQ(Failures(), "");
}

TEST_F(ContextTest, AClientKeepsItsLastValidKeyPair) {
  server_options_.trusted_ca_file = dir_ / "ca.pem";
  UseForClient(ca_.Issue({.common_name = "alice"}));
  Connect();
  ASSERT_OK(PosixEnv().RemoveFile(client_options_.cert_file));
  ReconnectAndRun();
  EXPECT_EQ(server_->peer().common_name, "alice") << ServerError() << ClientError();
}

TEST_F(ContextTest, NewCaBundleAppliesAtTheNextHandshake) {
  const CertificateAuthority next("next-ca");
  server_options_.trusted_ca_file = Write("trusted.pem", ca_.cert_pem());
  UseForClient(next.Issue({.common_name = "alice"}));
  ConnectAndRun();
  EXPECT_FALSE(Connected());
  Replace(server_options_.trusted_ca_file, ca_.cert_pem() + next.cert_pem());
  ReconnectAndRun();
  EXPECT_TRUE(Connected()) << ServerError() << ClientError();
  Replace(server_options_.trusted_ca_file, ca_.cert_pem());
  ReconnectAndRun();
  EXPECT_FALSE(Connected());
}

TEST_F(ContextTest, TheLastValidCaBundleIsUsed) {
  const std::string other = CertificateAuthority("other").cert_pem();
  const std::string bundle = other + ca_.cert_pem();
  const std::string path = server_options_.trusted_ca_file = Write("trusted.pem", bundle);
  UseForClient(ca_.Issue({.common_name = "alice"}));
  Connect();
  const std::string malformed = "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n";
  const std::string truncated = bundle.substr(0, other.size() + 100);
  for (const std::string& bytes : {std::string(), std::string("text"), malformed, truncated}) {
    Replace(path, bytes);
    ReconnectAndRun();
    EXPECT_TRUE(Connected()) << bytes << ServerError();
    EXPECT_THAT(Failures(), StartsWith("ca_bundle: ")) << bytes;
  }
  ASSERT_OK(PosixEnv().RemoveFile(path));
  ReconnectAndRun();
  EXPECT_TRUE(Connected()) << ServerError();
  Replace(path, other);
  ReconnectAndRun();
  EXPECT_THAT(ServerError(), HasSubstr("unknown authority"));
  EXPECT_EQ(Failures(), "");
}

TEST_F(ContextTest, AValidFileAppliesWhileAnotherIsUnusable) {
  const CertificateAuthority next("next-ca");
  const CertificatePair alice = next.Issue({.common_name = "alice"});
  server_options_.trusted_ca_file = Write("trusted.pem", ca_.cert_pem());
  server_options_.crl_file = Write("list.crl", ca_.RevocationListDer({}));
  UseForClient(alice);
  Connect();
  Replace(server_options_.key_file, "");
  Replace(server_options_.trusted_ca_file, next.cert_pem());
  ReconnectAndRun();
  EXPECT_TRUE(Connected()) << ServerError() << ClientError();
  Replace(server_options_.trusted_ca_file, "");
  Replace(server_options_.crl_file, next.RevocationListDer({alice.serial_hex}));
  UseForServer(ca_.Issue({.common_name = "renewed", .ips = {"127.0.0.1"}}));
  ReconnectAndRun();
  EXPECT_EQ(client_->peer().common_name, "renewed");
  EXPECT_THAT(ServerError(), HasSubstr(" revoked"));
}

TEST_F(ContextTest, FailuresAndRepairsAreFoundWithoutAHandshakeAndLoggedOnce) {
  Connect();
  // Reading a directory is an I/O error, which every poll retries.
  ASSERT_OK(PosixEnv().Rename(server_options_.key_file, dir_ / "moved.pem"));
  std::filesystem::create_directory(server_options_.key_file);
  for (const bool logged : {true, false}) {
    testing::internal::CaptureStderr();
    ReloadChangedFiles();
    const std::string log = testing::internal::GetCapturedStderr();
    EXPECT_EQ(log.find("failed to reload a TLS file") != std::string::npos, logged) << log;
    EXPECT_THAT(Failures(), HasSubstr("is a directory"));
  }
  std::filesystem::remove(server_options_.key_file);
  ASSERT_OK(PosixEnv().Rename(dir_ / "moved.pem", server_options_.key_file));
  ReloadChangedFiles();
  EXPECT_EQ(Failures(), "");
}

TEST_F(ContextTest, APipeIsAwaitedAndReadOnce) {
  const std::string pipe = dir_ / "pipe";
  ASSERT_EQ(mkfifo(pipe.c_str(), 0600), 0);
  server_options_.trusted_ca_file = client_options_.trusted_ca_file = pipe;
  UseForClient(ca_.Issue({.common_name = "alice"}));
  // The writer's open() blocks until the reader has opened the pipe.
  std::thread writer([&] { std::ofstream(pipe) << ca_.cert_pem(); });
  ConnectAndRun();
  writer.join();
  EXPECT_TRUE(Connected()) << ServerError() << ClientError();
  EXPECT_EQ((*server_context_->ForServer())->reload, nullptr);
}

TEST_F(ContextTest, NewCrlAppliesAtTheNextHandshake) {
  const CertificatePair alice = ca_.Issue({.common_name = "alice"});
  server_options_.trusted_ca_file = dir_ / "ca.pem";
  server_options_.crl_file = Write("list.crl", ca_.RevocationListDer({}));
  UseForClient(alice);
  ConnectAndRun();
  EXPECT_TRUE(Connected()) << ServerError() << ClientError();
  Replace(server_options_.crl_file, ca_.RevocationListDer({alice.serial_hex}));
  ReconnectAndRun();
  EXPECT_EQ(ServerError(), "transport: certificate serial " + alice.serial_hex + " revoked");
  ASSERT_OK(PosixEnv().RemoveFile(server_options_.crl_file));
  ReconnectAndRun();
  EXPECT_EQ(ServerError(), "open " + server_options_.crl_file + ": no such file or directory");
  Replace(server_options_.crl_file, ca_.RevocationListDer({}));
  ReconnectAndRun();
  EXPECT_TRUE(Connected()) << ServerError() << ClientError();
}

TEST_F(ContextTest, TheStatusIdentifiesTheLoadedCasAndSerials) {
  const std::string other = ca_.Issue({.common_name = "other"}).cert_pem;
  const std::string third = ca_.Issue({.common_name = "third"}).cert_pem;
  server_options_.trusted_ca_file = Write("bundle.pem", other);
  server_options_.crl_file = Write("list.crl", ca_.RevocationListDer({}));
  ASSERT_OK_AND_ASSIGN(const auto context, Context::New(server_options_));
  const auto load = [&](const std::string& path, const std::string& bytes) {
    Replace(path, bytes);
    ReloadChangedFiles();
    const std::vector<FileStatus> files = FileStatuses();
    return std::ranges::find(files, path, &FileStatus::path)->contents;
  };
  const std::string& cas = server_options_.trusted_ca_file;
  const std::string both = load(cas, other + third);
  EXPECT_THAT(both, StartsWith("2 entries"));
  EXPECT_EQ(load(cas, third + other + third), both);
  EXPECT_EQ(load(cas, ""), both) << "an unusable file leaves the last version in use";
  EXPECT_NE(load(cas, other), load(cas, third));
  const std::string& crl = server_options_.crl_file;
  EXPECT_EQ(load(crl, ca_.RevocationListDer({})), "none");
  EXPECT_EQ(load(crl, ca_.RevocationListDer({"01", "02"})),
            load(crl, ca_.RevocationListDer({"02", "01"})));
  EXPECT_NE(load(crl, ca_.RevocationListDer({"01"})), load(crl, ca_.RevocationListDer({"02"})));
}

TEST_F(ContextTest, ClientKeyPairTakesPrecedenceWhenDialing) {
  server_options_.trusted_ca_file = dir_ / "ca.pem";
  const CertificatePair own = ca_.Issue({.common_name = "caller"});
  UseForClient(ca_.Issue({.common_name = "listener"}));
  client_options_.client_cert_file = Write("caller.pem", own.cert_pem);
  client_options_.client_key_file = Write("caller-key.pem", own.key_pem);
  ConnectAndRun();
  EXPECT_EQ(server_->peer().common_name, "caller");
}

TEST_F(ContextTest, WithoutACertificateItCanOnlyDial) {
  ASSERT_OK_AND_ASSIGN(const std::shared_ptr<Context> context, Context::New(client_options_));
  const SocketPair sockets;
  EXPECT_EQ(Session::NewServer(context.get(), sockets.server()).status().message(),
            "KeyFile and CertFile must both be present[key: , cert: ]");
  EXPECT_OK(Session::NewClient(context.get(), sockets.client(), "localhost").status());
}

TEST_F(ContextTest, ServerNameIsOptionalOnlyIfNotVerified) {
  const SocketPair sockets;
  ASSERT_OK_AND_ASSIGN(std::shared_ptr<Context> context, Context::New(client_options_));
  EXPECT_CODE(kInvalidArgument, Session::NewClient(context.get(), sockets.client(), "").status());
  client_options_.skip_server_verification = true;
  ASSERT_OK_AND_ASSIGN(context, Context::New(client_options_));
  EXPECT_OK(Session::NewClient(context.get(), sockets.client(), "").status());
}

TEST_F(ContextTest, TheLogDescribesTheFiles) {
  EXPECT_EQ(
      Describe({.cert_file = "a",
                .key_file = "b",
                .trusted_ca_file = "c",
                .crl_file = "d",
                .client_cert_auth = true}),
      "cert = a, key = b, client-cert=, client-key=, trusted-ca = c, client-cert-auth = true, "
      "crl-file = d");
}

}  // namespace
}  // namespace kvorum::tls
