#pragma once
// A PEM parser that follows Go's encoding/pem, so that every file that works with etcd works here.
// The BEGIN and END markers must be on their own lines, text between blocks is ignored, and lines
// may end in white space or CR. A malformed block is skipped, and parsing continues after it.
// Unlike Go, the parser also skips a leading byte-order mark.

#include <string>
#include <string_view>
#include <vector>

namespace kvorum::tls {

struct PemBlock {
  std::string type;  // For example "CERTIFICATE".
  std::string der;
  bool encrypted = false;  // Indicated by the type (PKCS #8) or by a Proc-Type header.
};

struct PemBlocks {
  std::vector<PemBlock> whole;
  // The 1-based line numbers of malformed blocks: of the BEGIN line, or of an unmatched END line.
  std::vector<size_t> broken;
};

PemBlocks ParsePem(std::string_view text);

}  // namespace kvorum::tls
