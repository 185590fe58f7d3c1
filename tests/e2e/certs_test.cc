// Tests deploy/certs/kvorum-certs and verifies its output with openssl.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <map>
#include <sstream>

#include "tests/e2e/process.h"

namespace kvorum::e2e {
namespace {

namespace fs = std::filesystem;
using ::testing::AllOf;
using ::testing::EndsWith;
using ::testing::HasSubstr;
using ::testing::Not;
using ::testing::StartsWith;

class CertsTest : public ::testing::Test {
 protected:
  using Words = std::vector<std::string>;

  CommandResult Certs(const Words& args) {
    Words argv = {KVORUM_SOURCE_DIR "/deploy/certs/kvorum-certs", "--dir", dir()};
    argv.insert(argv.end(), args.begin(), args.end());
    return RunCommand(argv);
  }
  void MustCerts(const Words& args) {
    const CommandResult result = Certs(args);
    ASSERT_EQ(result.exit_code, 0) << result.err;
  }
  void Init() {
    MustCerts({"init", "m1=10.0.0.1,192.168.7.1,m1.test", "m2=10.0.0.2", "m3=fd00::3"});
  }

  // The path contains a space and text that an openssl configuration file would expand as a
  // variable.
  std::string dir() const { return scratch_.path() + "/a $dir"; }
  std::string Path(const std::string& name) const { return dir() + "/" + name; }
  std::string Read(const std::string& name) const {
    std::ostringstream text;
    text << std::ifstream(Path(name)).rdbuf();
    EXPECT_FALSE(text.str().empty()) << name;
    return text.str();
  }
  std::string Openssl(const Words& args) const {
    Words argv = {"openssl"};
    argv.insert(argv.end(), args.begin(), args.end());
    const CommandResult result = RunCommand(argv);
    EXPECT_EQ(result.exit_code, 0) << result.err;
    return result.out;
  }
  std::string Text(const std::string& certificate) const {
    // The default format of names differs between OpenSSL versions.
    return Openssl({"x509", "-in", Path(certificate), "-noout", "-text", "-nameopt", "oneline"});
  }
  std::string Serial(const std::string& certificate) const {
    const std::string line = Openssl({"x509", "-in", Path(certificate), "-noout", "-serial"});
    return line.substr(7, line.size() - 8);  // serial=...\n
  }
  // Returns the CRL of the client port, or with the prefix "peer-" that of the peer port.
  std::string List(const std::string& prefix = "") const {
    const std::string files = Path("members/m1/" + prefix);
    return Openssl({"crl", "-inform", "DER", "-in", files + "crl.der", "-noout", "-text", "-CAfile",
                    files + "ca.pem"});
  }
  // Returns the output of `openssl verify` with these options and the CA bundle `authorities`.
  std::string Verify(const std::string& authorities, const std::string& certificate,
                     const Words& options = {}) const {
    Words argv = {"openssl", "verify", "-x509_strict", "-CAfile", Path(authorities)};
    argv.insert(argv.end(), options.begin(), options.end());
    argv.push_back(Path(certificate));
    const CommandResult result = RunCommand(argv);
    return result.out + result.err;
  }
  fs::perms Mode(const std::string& name) const {
    return fs::status(Path(name)).permissions() & fs::perms::all;
  }

  ScratchDir scratch_;
};

TEST_F(CertsTest, MembersGetServerAndPeerCertificates) {
  Init();
  for (const std::string member : {"m1", "m2", "m3"}) {
    for (const std::string name : {"server", "peer"}) {
      const std::string ca = "members/" + member + (name == "peer" ? "/peer-ca.pem" : "/ca.pem");
      // NOLINTNEXTLINE(performance-inefficient-string-concatenation)
      const std::string certificate = "members/" + member + "/" + name + ".pem";
      EXPECT_THAT(Verify(ca, certificate, {"-purpose", "sslserver"}), EndsWith(": OK\n"));
      EXPECT_THAT(Verify(ca, certificate, {"-purpose", "sslclient"}), EndsWith(": OK\n"));
      EXPECT_THAT(Text(certificate),
                  AllOf(HasSubstr("ASN1 OID: prime256v1"), HasSubstr("CA:FALSE"),
                        HasSubstr("CN = " + member), HasSubstr("ecdsa-with-SHA256")));
    }
  }
  EXPECT_THAT(Text("members/m1/ca.pem"),
              AllOf(HasSubstr("ASN1 OID: prime256v1"), HasSubstr("CA:TRUE, pathlen:0")));
}

TEST_F(CertsTest, NamesOfSeveralKindsAreInTheCertificates) {
  Init();
  EXPECT_THAT(Text("members/m1/peer.pem"),
              HasSubstr("IP Address:10.0.0.1, IP Address:192.168.7.1, DNS:m1.test\n"));
  EXPECT_THAT(Text("members/m3/server.pem"),
              AllOf(HasSubstr("IP Address:FD00:0:0:0:0:0:0:3, "),
                    HasSubstr("IP Address:127.0.0.1, IP Address:0:0:0:0:0:0:0:1, DNS:localhost")));
  const std::string m2 = "members/m2/peer.pem";
  EXPECT_THAT(Verify("members/m2/peer-ca.pem", m2, {"-verify_ip", "10.0.0.2"}), EndsWith(": OK\n"));
  EXPECT_THAT(Verify("members/m2/peer-ca.pem", m2, {"-verify_ip", "127.0.0.1"}),
              HasSubstr("IP address mismatch"));
}

TEST_F(CertsTest, ClientCertificateIsClientOnlyWithItsNameAsCommonName) {
  Init();
  MustCerts({"client", "root", "backup"});
  const std::string certificate = "clients/root/client.pem";
  EXPECT_THAT(Verify("clients/root/ca.pem", certificate, {"-purpose", "sslclient"}),
              EndsWith(": OK\n"));
  EXPECT_THAT(Verify("clients/root/ca.pem", certificate, {"-purpose", "sslserver"}),
              HasSubstr("certificate purpose"));
  EXPECT_THAT(Text(certificate), AllOf(HasSubstr("CN = root"), Not(HasSubstr("Alternative"))));
}

TEST_F(CertsTest, ThePeerCaRejectsTheCertificatesOfTheClientPort) {
  MustCerts({"init", "m1=10.0.0.1"});
  MustCerts({"client", "root"});
  for (const std::string certificate : {"clients/root/client.pem", "members/m1/server.pem"}) {
    EXPECT_THAT(Verify("members/m1/peer-ca.pem", certificate), HasSubstr("local issuer"));
  }
  MustCerts({"revoke", Serial("members/m1/peer.pem")});
  EXPECT_THAT(List("peer-"), HasSubstr(Serial("members/m1/peer.pem")));
}

TEST_F(CertsTest, AnExistingDirectoryKeepsItsSingleCa) {
  MustCerts({"init", "--single-ca", "m1=10.0.0.1"});
  // Without these two files, the directory equals one of 0.5.0.
  fs::remove(Path("members/m1/peer-ca.pem"));
  fs::remove(Path("members/m1/peer-crl.der"));
  MustCerts({"init", "m2=10.0.0.2"});
  MustCerts({"new-ca"});
  MustCerts({"renew", "members/m1/peer"});
  MustCerts({"revoke", "members/m2/peer"});
  for (const std::string certificate : {"members/m1/peer.pem", "members/m2/peer.pem"}) {
    EXPECT_THAT(Verify("members/m1/ca.pem", certificate), EndsWith(": OK\n"));
  }
  EXPECT_THAT(List(), HasSubstr(Serial("members/m2/peer.pem")));
  EXPECT_EQ(Read("members/m1/peer-ca.pem"), Read("members/m1/ca.pem"));
  EXPECT_EQ(Read("members/m1/peer-crl.der"), Read("members/m1/crl.der"));
}

TEST_F(CertsTest, APeerCaIsAddedByARotation) {
  MustCerts({"init", "--single-ca", "m1=10.0.0.1", "m2=10.0.0.2"});
  MustCerts({"client", "root", "thief"});
  MustCerts({"revoke", "members/m2/peer"});
  fs::copy(Path("members/m1"), Path("old"));
  MustCerts({"new-ca", "--peer"});
  EXPECT_THAT(Verify("members/m1/peer-ca.pem", "old/peer.pem"), EndsWith(": OK\n"));
  MustCerts({"revoke", "clients/thief/client"});
  EXPECT_THAT(List("peer-"), AllOf(HasSubstr(Serial("members/m2/peer.pem")),
                                   HasSubstr(Serial("clients/thief/client.pem"))));
  MustCerts({"renew", "--all"});
  MustCerts({"retire-ca"});
  EXPECT_THAT(Verify("members/m1/peer-ca.pem", "members/m1/peer.pem"), EndsWith(": OK\n"));
  EXPECT_THAT(Verify("members/m1/peer-ca.pem", "clients/root/client.pem"),
              HasSubstr("local issuer"));
  EXPECT_EQ(Read("members/m1/ca.pem"), Read("old/ca.pem"));
}

TEST_F(CertsTest, ADirectoryForOnePortGetsNoSecondCa) {
  MustCerts({"init", "--only", "peer", "m1=10.0.0.1"});
  EXPECT_EQ(Certs({"new-ca", "--peer"}).exit_code, 1);
  EXPECT_FALSE(fs::exists(Path("ca/peer")));
}

TEST_F(CertsTest, KeysAreOwnerOnly) {
  Init();
  MustCerts({"client", "root"});
  const fs::perms owner = fs::perms::owner_read | fs::perms::owner_write;
  for (const std::string key :
       {"ca/authority.pem", "ca/peer/authority.pem", "members/m1/server-key.pem",
        "members/m1/peer-key.pem", "clients/root/client-key.pem"})
    EXPECT_EQ(Mode(key), owner) << key;
  for (const std::string directory : {"", "ca", "ca/issued", "members/m1", "clients/root"})
    EXPECT_EQ(Mode(directory), fs::perms::owner_all) << directory;
  const fs::perms all = owner | fs::perms::group_read | fs::perms::others_read;
  for (const std::string file : {"ca.pem", "crl.der", "server.pem"})
    EXPECT_EQ(Mode("members/m1/" + file), all) << file;
  EXPECT_THAT(Read("members/m1/ca.pem"), Not(HasSubstr("PRIVATE")));
}

TEST_F(CertsTest, KeepsExistingFiles) {
  Init();
  const std::string authority = Read("ca/authority.pem");
  const std::string certificate = Read("members/m3/server.pem");
  Init();
  MustCerts({"init", "m4=10.0.0.4"});
  EXPECT_EQ(Read("ca/authority.pem"), authority);
  EXPECT_EQ(Read("members/m3/server.pem"), certificate);
  EXPECT_THAT(Verify("members/m1/peer-ca.pem", "members/m4/peer.pem"), EndsWith(": OK\n"));
  const CommandResult moved = Certs({"init", "m3=10.0.0.33"});
  EXPECT_EQ(moved.exit_code, 1);
  EXPECT_THAT(moved.err, HasSubstr("use renew members/m3/server=ADDRESS"));
  EXPECT_EQ(Read("members/m3/server.pem"), certificate);
}

TEST_F(CertsTest, InterruptedRunIsCompletedWithItsKey) {
  Init();
  const std::string key = Read("members/m2/peer-key.pem");
  fs::remove(Path("members/m2/peer.pem"));
  fs::remove(Path("members/m2/crl.der"));
  fs::create_directory(Path("ca/.new.abcdef"));
  Init();
  EXPECT_EQ(Read("members/m2/peer-key.pem"), key);
  EXPECT_THAT(Verify("members/m1/peer-ca.pem", "members/m2/peer.pem"), EndsWith(": OK\n"));
  EXPECT_EQ(Read("members/m2/crl.der"), Read("members/m1/crl.der"));
  EXPECT_FALSE(fs::exists(Path("ca/.new.abcdef")));
}

TEST_F(CertsTest, RenewalKeepsNamesAndKeyByDefault) {
  Init();
  const std::string names = "IP Address:10.0.0.1, IP Address:192.168.7.1, DNS:m1.test\n";
  const std::string key = Read("members/m1/peer-key.pem");
  const std::string serial = Serial("members/m1/peer.pem");
  MustCerts({"renew", "members/m1/peer"});
  EXPECT_NE(Serial("members/m1/peer.pem"), serial);
  EXPECT_EQ(Read("members/m1/peer-key.pem"), key);
  EXPECT_THAT(Text("members/m1/peer.pem"), HasSubstr(names));
  MustCerts({"renew", "--new-key", "members/m1/peer.pem"});
  EXPECT_NE(Read("members/m1/peer-key.pem"), key);
  EXPECT_THAT(Text("members/m1/peer.pem"), HasSubstr(names));
  EXPECT_EQ(Openssl({"x509", "-in", Path("members/m1/peer.pem"), "-noout", "-pubkey"}),
            Openssl({"pkey", "-in", Path("members/m1/peer-key.pem"), "-pubout"}));
}

TEST_F(CertsTest, RenewalForOtherAddressesMatchesInit) {
  Init();
  MustCerts({"renew", "members/m1/server=10.1.1.1", "members/m1/peer=10.1.1.1"});
  EXPECT_THAT(Text("members/m1/peer.pem"), HasSubstr("IP Address:10.1.1.1\n"));
  EXPECT_THAT(Verify("members/m1/ca.pem", "members/m1/server.pem", {"-verify_ip", "127.0.0.1"}),
              EndsWith(": OK\n"));
  MustCerts({"init", "m1=10.1.1.1"});
}

TEST_F(CertsTest, CrlListsTheRevokedCertificates) {
  Init();
  MustCerts({"client", "thief", "honest"});
  EXPECT_THAT(List(), HasSubstr("No Revoked Certificates"));
  const std::string serial = Serial("clients/thief/client.pem");
  MustCerts({"revoke", "clients/thief/client"});
  MustCerts({"revoke", "clients/thief/client"});
  EXPECT_THAT(List(), AllOf(HasSubstr("Serial Number: " + serial),
                            Not(HasSubstr(Serial("clients/honest/client.pem")))));
  EXPECT_THAT(Certs({"client", "thief"}).out, StartsWith("clients/thief/client.pem is revoked: "));
  const CommandResult again = Certs({"renew", "clients/thief/client"});
  EXPECT_THAT(again.err, HasSubstr("add --new-key")) << again.out;
  MustCerts({"renew", "--new-key", "clients/thief/client"});
  // A certificate that has been replaced is identified by its serial number.
  const std::string replaced = Serial("clients/honest/client.pem");
  MustCerts({"renew", "clients/honest/client"});
  MustCerts({"revoke", replaced});
  EXPECT_THAT(List(), AllOf(HasSubstr("Serial Number: " + replaced),
                            Not(HasSubstr(Serial("clients/thief/client.pem")))));
}

TEST_F(CertsTest, RevokingANameRevokesItsEarlierCertificatesAndNoOthers) {
  MustCerts({"init", "m1=10.0.0.1"});
  MustCerts({"client", "m1"});
  const Words names = {"clients/m1/client", "members/m1/peer", "members/m1/server"};
  std::map<std::string, Words> serials;
  for (const std::string& name : names) {
    serials[name].push_back(Serial(name + ".pem"));
    MustCerts({"renew", "--new-key", name});
    serials[name].push_back(Serial(name + ".pem"));
    MustCerts({"renew", name});
    serials[name].push_back(Serial(name + ".pem"));
  }
  for (size_t revoked = 0; revoked < names.size(); ++revoked) {
    MustCerts({"revoke", names[revoked]});
    const std::string crl = List() + List("peer-");
    for (size_t i = 0; i < names.size(); ++i) {
      for (const std::string& serial : serials[names[i]]) {
        EXPECT_EQ(crl.find(serial) != std::string::npos, i <= revoked) << names[i];
      }
    }
  }
}

TEST_F(CertsTest, ListShowsEarlierCertificatesThatAreStillValid) {
  MustCerts({"init", "m1=10.0.0.1"});
  MustCerts({"client", "app"});
  const std::string first = Serial("clients/app/client.pem");
  MustCerts({"renew", "clients/app/client"});
  MustCerts({"revoke", Serial("clients/app/client.pem")});
  EXPECT_THAT(Certs({"list"}).out,
              HasSubstr("revoked  earlier certificates still valid: " + first + "\n"));
  MustCerts({"revoke", "clients/app/client"});
  EXPECT_THAT(Certs({"list"}).out, Not(HasSubstr("still valid")));
}

TEST_F(CertsTest, AFailedRevocationChangesNothing) {
  MustCerts({"init", "m1=10.0.0.1"});
  EXPECT_EQ(Certs({"revoke", "members/m1/peer", "clients/typo/client"}).exit_code, 1);
  EXPECT_THAT(Certs({"list"}).out, Not(HasSubstr("revoked")));
}

TEST_F(CertsTest, RemovesOnlyItsOwnWorkDirectories) {
  MustCerts({"init", "m1=10.0.0.1"});
  fs::create_directory(Path("ca/.new.aB3dE6"));
  fs::create_directory(Path("ca/.new.authority"));
  MustCerts({"crl"});
  EXPECT_FALSE(fs::exists(Path("ca/.new.aB3dE6")));
  EXPECT_TRUE(fs::exists(Path("ca/.new.authority")));
}

TEST_F(CertsTest, OldAndNewCaAreTrustedUntilTheOldCaIsRetired) {
  Init();
  MustCerts({"client", "root"});
  fs::copy(Path("members/m1"), Path("old"));
  MustCerts({"revoke", "members/m3/peer"});
  MustCerts({"new-ca"});
  EXPECT_THAT(Verify("members/m1/ca.pem", "old/server.pem"), EndsWith(": OK\n"));
  EXPECT_THAT(List("peer-"), HasSubstr(Serial("members/m3/peer.pem")))
      << "of the old one, by the new one";
  const CommandResult early = Certs({"retire-ca"});
  EXPECT_EQ(early.exit_code, 1);
  EXPECT_THAT(early.err, AllOf(HasSubstr("members/m2/peer"), Not(HasSubstr("members/m3/peer"))));
  MustCerts({"renew", "--all"});
  EXPECT_THAT(Verify("members/m1/ca.pem", "members/m1/server.pem"), EndsWith(": OK\n"));
  EXPECT_THAT(Verify("old/ca.pem", "members/m1/server.pem"), Not(EndsWith(": OK\n")));
  MustCerts({"retire-ca"});
  EXPECT_THAT(Verify("clients/root/ca.pem", "members/m1/server.pem"), EndsWith(": OK\n"));
  EXPECT_THAT(Verify("clients/root/ca.pem", "old/server.pem"), Not(EndsWith(": OK\n")));
  EXPECT_THAT(Verify("members/m2/peer-ca.pem", "members/m1/peer.pem"), EndsWith(": OK\n"));
  EXPECT_THAT(Verify("members/m2/peer-ca.pem", "old/peer.pem"), Not(EndsWith(": OK\n")));
}

TEST_F(CertsTest, ValidityIsAsRequestedButCappedByTheCa) {
  MustCerts({"--ca-days", "40", "--days", "30", "init", "m1=10.0.0.1"});
  const std::string month = std::to_string(30 * 86400 - 3600);
  Openssl({"x509", "-in", Path("members/m1/peer.pem"), "-noout", "-checkend", month});
  const CommandResult result = Certs({"init", "m2=10.0.0.2"});
  EXPECT_EQ(result.exit_code, 1);
  EXPECT_THAT(result.err, HasSubstr("the CA expires within 365 days"));
  EXPECT_FALSE(fs::exists(Path("members/m2/server-key.pem")));
}

TEST_F(CertsTest, RejectsInvalidArgumentsBeforeCreatingFiles) {
  for (const Words& args :
       {Words{"init"}, Words{"init", "m1"}, Words{"init", "../m1=10.0.0.1"},
        Words{"init", "m1=10.0.0.1,no host"}, Words{"init", "m1=,"}, Words{"--days", "-1", "list"},
        Words{"--day", "1", "list"}, Words{"renew", "--all"}, Words{"frobnicate"}}) {
    const CommandResult result = Certs(args);
    EXPECT_NE(result.exit_code, 0) << args[0];
    EXPECT_THAT(result.err, AnyOf(StartsWith("kvorum-certs: "), StartsWith("usage: ")));
    EXPECT_FALSE(fs::exists(Path("ca/authority.pem")));
  }
  MustCerts({"init", "m1=10.0.0.1"});
  const std::string authority = Read("ca/authority.pem");
  for (const Words& args :
       {Words{"client"}, Words{"client", "a/b"}, Words{"renew"}, Words{"renew", "members/m2/peer"},
        Words{"renew", "members/m1/peer=a b"}, Words{"renew", "ca/authority"},
        Words{"revoke", "ca/authority"}, Words{"revoke", Serial("ca/authority.pem")},
        Words{"revoke", Serial("ca/peer/authority.pem")}, Words{"new-ca", "peer"},
        Words{"revoke", "ABCDEF"}, Words{"revoke"}}) {
    const CommandResult result = Certs(args);
    EXPECT_EQ(result.exit_code, 1) << args[0];
    EXPECT_THAT(result.err, StartsWith("kvorum-certs: "));
  }
  EXPECT_EQ(Read("ca/authority.pem"), authority);
}

TEST_F(CertsTest, OverviewMarksRevokedAndOldCertificates) {
  Init();
  MustCerts({"client", "root"});
  MustCerts({"revoke", "clients/root/client"});
  EXPECT_THAT(Certs({"list"}).out, HasSubstr(Serial("clients/root/client.pem") + "    revoked\n"));
  MustCerts({"new-ca"});
  MustCerts({"renew", "members/m1/server"});
  std::istringstream lines(Certs({"list"}).out);
  for (std::string line; std::getline(lines, line);) {
    const bool is_new = line.starts_with("ca/") || line.find("members/m1/server ") == 0;
    EXPECT_EQ(line.find("signed by an old CA") == std::string::npos, is_new) << line;
  }
}

TEST_F(CertsTest, ACertificateWithoutACommonNameIsRenewedAndRevokedByItsName) {
  Init();
  MustCerts({"client", "--no-common-name", "patroni"});
  const std::string certificate = "clients/patroni/client.pem";
  const std::string first = Serial(certificate);
  MustCerts({"renew", "--all"});
  EXPECT_THAT(Text(certificate), HasSubstr("Subject: O = kvorum, OU = patroni\n"));
  EXPECT_THAT(Certs({"client", "patroni"}).err, HasSubstr("of the other kind"));
  MustCerts({"revoke", "clients/patroni/client"});
  EXPECT_THAT(List(), AllOf(HasSubstr(first), HasSubstr(Serial(certificate))));
}

TEST_F(CertsTest, ExpiryDoesNotDependOnTheExitCodeOfCheckend) {
  const std::string wrapper = Path("bin/openssl");
  MustCerts({"--days", "5", "--ca-days", "10", "init", "m1=10.0.0.1"});
  fs::create_directory(Path("bin"));
  std::ofstream(wrapper) << "#!/bin/sh\ncase \"$*\" in *-checkend*) exit 0 ;; esac\n"
                            "PATH=${PATH#*:} exec openssl \"$@\"\n";
  fs::permissions(wrapper, fs::perms::owner_all);
  const std::string script = KVORUM_SOURCE_DIR "/deploy/certs/kvorum-certs";
  const CommandResult result = RunCommand(
      {"sh", "-c", R"(PATH="$1/bin:$PATH" exec "$0" --dir "$1" client root)", script, dir()});
  EXPECT_THAT(result.err, HasSubstr("the CA expires within 365 days"));
}

}  // namespace
}  // namespace kvorum::e2e
