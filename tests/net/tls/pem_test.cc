// Tests the variations of PEM files that occur in practice.

#include "net/tls/files/pem.h"

#include <absl/strings/escaping.h>
#include <gmock/gmock.h>

#include <string>

#include "base/files/env.h"
#include "net/tls/files/pem_blocks.h"
#include "tests/testing/certificates.h"
#include "tests/testing/expect_ok.h"
#include "tests/testing/temp_dir.h"

namespace kvorum::tls {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

// Returns "TYPE:bytes" for each block.
std::vector<std::string> Blocks(std::string_view text) {
  std::vector<std::string> blocks;
  for (const PemBlock& block : ParsePem(text).whole) blocks.push_back(block.type + ":" + block.der);
  return blocks;
}

std::string Replaced(std::string text, std::string_view from, std::string_view to) {
  for (size_t at = 0; (at = text.find(from, at)) != std::string::npos; at += to.size()) {
    text.replace(at, from.size(), to);
  }
  return text;
}

constexpr char kOne[] = "-----BEGIN A-----\nb25l\n-----END A-----\n";
constexpr char kTwo[] = "-----BEGIN B C-----\ndHdvLA==\n-----END B C-----\n";

TEST(PemBlocksTest, IgnoresTextAroundBlocks) {
  const std::string text = std::string("subject=x\n\n") + kOne + "issuer: -----\n" + kTwo + "end";
  EXPECT_THAT(Blocks(text), ElementsAre("A:one", "B C:two,"));
  EXPECT_THAT(ParsePem(text).broken, IsEmpty());
  EXPECT_THAT(Blocks(""), IsEmpty());
}

TEST(PemBlocksTest, AcceptsCommonLineEndings) {
  const std::string text = std::string(kOne) + kTwo;
  EXPECT_THAT(Blocks(Replaced(text, "\n", "\r\n")), ElementsAre("A:one", "B C:two,"));
  EXPECT_THAT(Blocks(Replaced(text, "\n", " \t\n")), ElementsAre("A:one", "B C:two,"));
  EXPECT_THAT(Blocks(Replaced(text, "\n", "\n\n")), ElementsAre("A:one", "B C:two,"));
  EXPECT_THAT(Blocks(text.substr(0, text.size() - 1)), ElementsAre("A:one", "B C:two,"));
}

TEST(PemBlocksTest, AByteOrderMarkHidesNoBlock) {
  EXPECT_THAT(Blocks(std::string("\xEF\xBB\xBF") + kOne), ElementsAre("A:one"));
}

TEST(PemBlocksTest, HeadersAreNotData) {
  EXPECT_THAT(Blocks("-----BEGIN A-----\nProc-Type: 4,ENCRYPTED\nDEK-Info: x\n\nb25l\n"
                     "-----END A-----\n"),
              ElementsAre("A:one"));
}

TEST(PemBlocksTest, ABrokenBlockHidesNoOther) {
  for (const std::string broken :
       {"-----BEGIN A-----\nb2*l\n-----END A-----\n",             // Not base64.
        "-----BEGIN A-----\nb25\n-----END A-----\n",              // Truncated.
        "-----BEGIN A-----\nb==l\n-----END A-----\n",             // Padding inside.
        "-----BEGIN A-----\nb25lb===\n-----END A-----\n",         // Too much padding.
        "-----BEGIN A-----\nb25l----\n-----END A-----\n",         //
        "-----BEGIN A-----\nb25l\n-----END B-----\n",             // Mismatched END.
        "-----BEGIN A-----\nb25l\n-----END A----\n",              //
        "-----BEGIN A\nb25l\n-----END A\n",                       //
        "-----BEGIN A-----\nb25l\n",                              // No END.
        "b25l\n-----END A-----\n",                                // No BEGIN.
        "-----BEGIN A-----\nb25l\n-----END A-----x\n",            // Text after END.
        "-----BEGIN A-----\nb25l\n -----END A-----\n",            // Indented END.
        "-----BEGIN A-----\nb25l\n-----BEGIN A-----\nb25l\n"}) {  // Two without END.
    const PemBlocks found = ParsePem(kOne + broken + kTwo);
    ASSERT_EQ(found.whole.size(), 2u) << broken;
    EXPECT_EQ(found.whole[1].der, "two,") << broken;
    ASSERT_FALSE(found.broken.empty()) << broken;
    EXPECT_GE(found.broken[0], 4u) << broken;
    EXPECT_LE(found.broken[0], 5u) << broken;
  }
}

class PemFilesTest : public testing::Test {
 protected:
  std::string Write(const std::string& name, const std::string& text) {
    EXPECT_OK(PosixEnv().WriteFile(dir_ / name, text));
    return dir_ / name;
  }

  const TempDir dir_;
  const CertificateAuthority first_{"first"};
  const CertificateAuthority second_{"second"};
};

TEST_F(PemFilesTest, TrustsCasAfterABrokenBlock) {
  std::string broken = first_.cert_pem();
  broken[broken.find('\n') + 10] = '*';
  ASSERT_OK_AND_ASSIGN(const auto all, LoadCaBundle(Write("ca", broken + second_.cert_pem())));
  EXPECT_EQ(all.size(), 1u);
}

// The output of `openssl x509 -trustout` holds more than a certificate. etcd rejects it too.
TEST_F(PemFilesTest, ATrustedCertificateOfOpenSslIsRefused) {
  const std::string text =
      "-----BEGIN TRUSTED CERTIFICATE-----\nMAA=\n"
      "-----END TRUSTED CERTIFICATE-----\n";
  EXPECT_CODE(kInvalidArgument, LoadCaBundle(Write("ca", text)));
}

TEST_F(PemFilesTest, AcceptsAKeyPairSavedOnWindows) {
  const CertificatePair pair = first_.Intermediate("middle").Issue({.common_name = "m"});
  const auto windows = [](const std::string& text) {
    return "\xEF\xBB\xBF" + Replaced(text, "\n", "\r\n");
  };
  ASSERT_OK_AND_ASSIGN(const KeyPair loaded, LoadKeyPair(Write("cert", windows(pair.cert_pem)),
                                                         Write("key", windows(pair.key_pem))));
  EXPECT_EQ(loaded.chain.size(), 1u);
}

TEST_F(PemFilesTest, CommonMistakesInAPairAreNamed) {
  const CertificatePair pair = first_.Issue({.common_name = "m"});
  const auto load = [&](const std::string& cert, const std::string& key) {
    return std::string(LoadKeyPair(Write("cert", cert), Write("key", key)).status().message());
  };
  const auto der = [](const std::string& pem) { return ParsePem(pem).whole.at(0).der; };
  EXPECT_THAT(load(der(pair.cert_pem), pair.key_pem), HasSubstr("is a DER certificate"));
  EXPECT_THAT(load(pair.cert_pem, der(pair.key_pem)), HasSubstr("is a DER private key"));
  EXPECT_THAT(load(absl::Base64Escape(pair.cert_pem), pair.key_pem), HasSubstr("base64-encoded"));
  EXPECT_THAT(load(Replaced(pair.cert_pem, "\n", " "), pair.key_pem), HasSubstr("line breaks"));
  EXPECT_THAT(load("\xff\xfe-", pair.key_pem), HasSubstr("UTF-16"));
  EXPECT_THAT(load(first_.cert_pem() + pair.cert_pem, pair.key_pem), HasSubstr("must come first"));
}

TEST_F(PemFilesTest, ACaFileWithoutCertificatesIsNamed) {
  const std::string key = first_.Issue({.common_name = "m"}).key_pem;
  const auto load = [&](const std::string& text) {
    return std::string(LoadCaBundle(Write("ca", text)).status().message());
  };
  EXPECT_THAT(load(key), HasSubstr("the CA file contains no certificates"));
  EXPECT_THAT(load(first_.cert_pem() + key), HasSubstr("must contain only certificates"));
  testing::internal::CaptureStderr();
  EXPECT_EQ(load(""), "") << "etcd starts with an empty file";
  EXPECT_THAT(testing::internal::GetCapturedStderr(), HasSubstr("contains no certificates"));
}

TEST_F(PemFilesTest, RejectsAKeyPairFileWithoutBlocks) {
  const CertificatePair pair = first_.Issue({.common_name = "m"});
  const auto load = [&](const std::string& cert, const std::string& key) {
    return std::string(LoadKeyPair(Write("cert", cert), Write("key", key)).status().message());
  };
  EXPECT_EQ(load("", pair.key_pem),
            "tls: failed to find any PEM data in certificate input: the file is empty");
  EXPECT_EQ(load(pair.cert_pem, "x"), "tls: failed to find any PEM data in key input");
  EXPECT_THAT(load(pair.key_pem, pair.cert_pem), HasSubstr("PEM inputs may have been switched"));
}

}  // namespace
}  // namespace kvorum::tls
