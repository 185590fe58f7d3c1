#pragma once
// An OpenSSL BIO for a socket. It sends without raising SIGPIPE, and records what Go's error
// messages need: the system error, and the position in the TLS record stream at which the data
// stopped.

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>

#include "net/tls/openssl_ptr.h"

namespace kvorum::tls {

// Tracks the TLS record boundaries in a byte stream that arrives in arbitrary chunks.
class RecordMeter {
 public:
  void Add(const unsigned char* bytes, size_t size);

  // Returns true if the bytes so far end at a record boundary.
  bool at_boundary() const { return header_bytes_ == 0 && body_left_ == 0; }
  // These describe the first record: its header and, if it is an alert, its body.
  bool has_first_header() const { return first_bytes_ >= kHeaderBytes; }
  uint8_t first_type() const { return first_[0]; }
  uint16_t first_version() const { return static_cast<uint16_t>(first_[1] << 8 | first_[2]); }
  bool has_first_alert() const { return first_bytes_ == first_.size() && first_[4] == 2; }
  uint8_t first_alert_level() const { return first_[5]; }
  uint8_t first_alert() const { return first_[6]; }
  // Returns the first record length that exceeded the TLS limit, or 0 if none did.
  size_t oversized() const { return oversized_; }

 private:
  static constexpr size_t kHeaderBytes = 5;
  static constexpr size_t kBodyBytesMax = 16384 + 2048;

  void EndHeader();

  std::array<uint8_t, kHeaderBytes> header_{};
  std::array<uint8_t, kHeaderBytes + 2> first_{};
  size_t header_bytes_ = 0;
  size_t body_left_ = 0;
  size_t oversized_ = 0;
  size_t first_bytes_ = 0;
};

// The state of a BIO from NewSocketBio. It must outlive the BIO.
struct SocketState {
  int fd = -1;
  RecordMeter received;
  bool more_follows = false;  // If true, the kernel may delay a write to combine it with the next.
  bool short_read = false;    // The last read returned fewer bytes than it had room for.
  bool ended = false;         // True once the socket has returned EOF.
  // The first error in each direction, with Go's message.
  std::string read_error;
  std::string write_error;
};

BIO* NewSocketBio(SocketState* state);

}  // namespace kvorum::tls
