#include "features/backup/format/keys.h"

#include <absl/strings/ascii.h>
#include <absl/strings/escaping.h>
#include <absl/strings/str_split.h>
#include <absl/strings/strip.h>

#include <algorithm>
#include <optional>
#include <utility>

#include <boost/algorithm/hex.hpp>

#include "base/strings.h"
#include "features/backup/format/cipher.h"

namespace kvorum::backup {
namespace {

constexpr size_t kKeyIdBytes = 8;
constexpr size_t kMaxKeyFileBytes = 1 << 20;

std::optional<std::string> DecodeSecret(absl::string_view text) {
  std::string secret;
  if (text.size() == 2 * kKeyBytes && std::ranges::all_of(text, absl::ascii_isxdigit)) {
    return boost::algorithm::unhex(std::string(text));
  }
  // Encoding it again rejects the lenient forms, so that a passphrase is not taken for a key.
  if (absl::Base64Unescape(text, &secret) && secret.size() == kKeyBytes &&
      absl::Base64Escape(secret) == text) {
    return secret;
  }
  return std::nullopt;
}

StatusOr<std::string> ReadKeyFile(Env& env, const std::string& path) {
  ASSIGN_OR_RETURN(const std::unique_ptr<File> file, env.Open(path, OpenMode::kRead));
  std::string text(kMaxKeyFileBytes + 1, '\0');
  ASSIGN_OR_RETURN(const size_t size, file->ReadAt(0, text));
  if (size > kMaxKeyFileBytes) {
    return absl::InvalidArgumentError(StrCat(path, " is larger than 1 MiB"));
  }
  text.resize(size);
  return text;
}

}  // namespace

StatusOr<KeyRing> KeyRing::Parse(std::string_view text) {
  constexpr std::string_view kAdvice = "create a key with `openssl rand -hex 32`";
  KeyRing ring;
  size_t number = 0;
  for (absl::string_view line :
       absl::StrSplit(absl::StripPrefix(ToAbsl(text), "\xEF\xBB\xBF"), '\n')) {
    ++number;
    line = absl::StripAsciiWhitespace(line.substr(0, line.find('#')));
    if (line.empty()) continue;
    std::optional<std::string> secret = DecodeSecret(line);
    if (!secret) {
      return absl::InvalidArgumentError(
          StrCat("line ", number, " is not a key of 32 bytes in hex or base64; ", kAdvice));
    }
    ASSIGN_OR_RETURN(const std::string id,
                     DeriveKey(*secret, "", "kvorum backup key id", kKeyIdBytes));
    ring.keys.push_back({.id = absl::BytesToHexString(id), .secret = *std::move(secret)});
  }
  if (ring.keys.empty()) return absl::InvalidArgumentError(StrCat("no key was found; ", kAdvice));
  return ring;
}

StatusOr<KeyRing> KeyRing::Load(Env& env, const std::string& path) {
  const StatusOr<std::string> text = ReadKeyFile(env, path);
  RETURN_IF_ERROR(text.status(), "cannot read the backup key file");
  StatusOr<KeyRing> ring = Parse(*text);
  RETURN_IF_ERROR(ring.status(), StrCat("backup key file ", path));
  return ring;
}

}  // namespace kvorum::backup
