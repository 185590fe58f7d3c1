#pragma once
// The blocks of a PEM file, read as Go's encoding/pem does, so that files that serve etcd serve
// here: a block begins and ends with a line of its own, text around blocks counts for nothing,
// lines may end in blanks and CR, and a broken block is skipped, not what stands behind it. Beyond
// Go, a byte-order mark hides no block.

#include <string>
#include <string_view>
#include <vector>

namespace kvorum::server::tls {

struct PemBlock {
  std::string type;  // "CERTIFICATE"
  std::string der;
  bool encrypted = false;  // by its type (PKCS #8) or by a Proc-Type header
};

struct PemBlocks {
  std::vector<PemBlock> whole;
  std::vector<size_t> broken;  // where such a one begins, or ends without a beginning: lines from 1
};

PemBlocks ParsePem(std::string_view text);

}  // namespace kvorum::server::tls
