#include "net/tls/files/pem_blocks.h"

#include <openssl/crypto.h>
#include <openssl/evp.h>

#include <algorithm>
#include <optional>
#include <utility>

namespace kvorum::tls {
namespace {

constexpr std::string_view kBegin = "-----BEGIN ";
constexpr std::string_view kEnd = "-----END ";
constexpr std::string_view kDashes = "-----";
constexpr std::string_view kByteOrderMark = "\xEF\xBB\xBF";
constexpr std::string_view kBase64Digits =
    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

bool IsBlank(char c) { return c == ' ' || c == '\t' || c == '\r' || c == '\n'; }

// Removes the first line from `text` and returns it without trailing white space.
std::string_view TakeLine(std::string_view* text) {
  std::string_view line = text->substr(0, text->find('\n'));
  text->remove_prefix(std::min(line.size() + 1, text->size()));
  while (!line.empty() && IsBlank(line.back())) line.remove_suffix(1);
  return line;
}

// Skips the headers that precede the data, such as "Proc-Type: 4,ENCRYPTED".
std::string_view WithoutHeaders(std::string_view body) {
  for (std::string_view rest = body; TakeLine(&rest).find(':') != std::string_view::npos;) {
    body = rest;
  }
  return body;
}

// A strict check is needed because OpenSSL's decoder accepts padding in the middle and ignores
// trailing characters that could be an end marker.
bool IsBase64(const std::string& text) {
  const size_t digits = std::min(text.find_first_not_of(kBase64Digits), text.size());
  const size_t padding = text.size() - digits;
  return text.size() % 4 == 0 && padding <= 2 && text.compare(digits, padding, "==", padding) == 0;
}

std::optional<std::string> DecodeBody(std::string_view body) {
  std::string text;
  text.reserve(body.size());
  std::copy_if(body.begin(), body.end(), std::back_inserter(text),
               [](char c) { return !IsBlank(c); });
  std::optional<std::string> der;
  if (IsBase64(text)) {
    der.emplace(text.size() / 4 * 3, '\0');
    EVP_DecodeBlock(reinterpret_cast<unsigned char*>(der->data()),
                    reinterpret_cast<const unsigned char*>(text.data()),
                    static_cast<int>(text.size()));
    der->erase(der->size() - static_cast<size_t>(std::count(text.begin(), text.end(), '=')));
  }
  OPENSSL_cleanse(text.data(), text.size());  // The text may contain a private key.
  return der;
}

// A block whose END line has not been reached yet.
struct Begun {
  size_t line;
  std::string_view label;  // For example "CERTIFICATE-----".
  std::string_view rest;   // The rest of the file after the BEGIN line.
};

std::optional<PemBlock> Finish(const Begun& begun, std::string_view end_line) {
  if (!begun.label.ends_with(kDashes) || end_line.substr(kEnd.size()) != begun.label) return {};
  const auto size = static_cast<size_t>(end_line.data() - begun.rest.data());
  const std::string_view body = begun.rest.substr(0, size);
  std::optional<std::string> der = DecodeBody(WithoutHeaders(body));
  if (!der) return {};
  const std::string_view type = begun.label.substr(0, begun.label.size() - kDashes.size());
  const bool encrypted =
      type == "ENCRYPTED PRIVATE KEY" || body.find("4,ENCRYPTED") != std::string_view::npos;
  return PemBlock{.type = std::string(type), .der = *std::move(der), .encrypted = encrypted};
}

}  // namespace

PemBlocks ParsePem(std::string_view text) {
  if (text.starts_with(kByteOrderMark)) text.remove_prefix(kByteOrderMark.size());
  PemBlocks blocks;
  std::optional<Begun> begun;
  for (size_t number = 1; !text.empty(); ++number) {
    const std::string_view line = TakeLine(&text);
    if (line.starts_with(kBegin)) {
      if (begun) blocks.broken.push_back(begun->line);
      begun = {.line = number, .label = line.substr(kBegin.size()), .rest = text};
    } else if (line.starts_with(kEnd)) {
      std::optional<PemBlock> block = begun ? Finish(*begun, line) : std::nullopt;
      if (block) {
        blocks.whole.push_back(*std::move(block));
      } else {
        blocks.broken.push_back(begun ? begun->line : number);
      }
      begun.reset();
    }
  }
  if (begun) blocks.broken.push_back(begun->line);
  return blocks;
}

}  // namespace kvorum::tls
