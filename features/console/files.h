#pragma once
// The console's files, which the build embeds (features/console/embed.cmake).

#include <span>
#include <string_view>

namespace kvorum::console {

struct EmbeddedFile {
  std::string_view name;  // Such as "console.js".
  std::string_view hash;  // The first half of the SHA-256 hash of `bytes`, in hex.
  std::string_view bytes;
  std::string_view gzip_bytes;
};

// Returns no files if the build lacked esbuild or a JavaScript library.
std::span<const EmbeddedFile> EmbeddedFiles();

}  // namespace kvorum::console
