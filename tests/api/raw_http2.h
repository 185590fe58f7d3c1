#pragma once
// A frame-level HTTP/2 client, for input that no gRPC library sends.

#include <arpa/inet.h>
#include <gtest/gtest.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>

namespace kvorum::api {

enum class FrameType : uint8_t {
  kData = 0,
  kHeaders = 1,
  kRstStream = 3,
  kSettings = 4,
  kPing = 6,
  kGoAway = 7,
  kWindowUpdate = 8
};
inline constexpr uint8_t kAck = 0x1;
inline constexpr uint8_t kEndStream = 0x1;
inline constexpr uint8_t kEndHeaders = 0x4;

// Encodes the lowest `size` bytes of `number` in big-endian order.
inline std::string BigEndian(uint64_t number, int size) {
  std::string bytes;
  for (int i = size; i-- > 0;) bytes += static_cast<char>(number >> (8 * i));
  return bytes;
}

inline std::string Frame(FrameType type, uint8_t flags, uint32_t stream,
                         const std::string& payload) {
  return BigEndian(payload.size(), 3) + static_cast<char>(type) + static_cast<char>(flags) +
         BigEndian(stream, 4) + payload;
}

// Encodes an HPACK string without Huffman coding.
inline std::string HpackString(const std::string& text) {
  constexpr size_t kShort = 127;
  if (text.size() < kShort) return static_cast<char>(text.size()) + text;
  std::string length(1, static_cast<char>(kShort));
  size_t rest = text.size() - kShort;
  for (; rest >= 128; rest >>= 7) length += static_cast<char>(0x80 | (rest & 0x7f));
  return length + static_cast<char>(rest) + text;
}

// Encodes a header field. Remember::kYes adds it to the HPACK dynamic table, so that
// kLastRemembered repeats it.
enum class Remember : char { kNo = 0, kYes = 0x40 };
inline std::string HeadLine(const std::string& name, const std::string& value,
                            Remember remember = Remember::kNo) {
  return static_cast<char>(remember) + HpackString(name) + HpackString(value);
}
inline constexpr char kLastRemembered = '\xbe';

// Returns the header fields that every RPC has.
inline std::string CallHead(const std::string& method) {
  return HeadLine(":method", "POST") + HeadLine(":scheme", "http") + HeadLine(":path", method) +
         HeadLine(":authority", "x") + HeadLine("te", "trailers") +
         HeadLine("content-type", "application/grpc");
}

// Returns a length-prefixed gRPC message, as the payload for DATA frames.
inline std::string Message(const std::string& bytes, bool compressed = false) {
  return std::string(1, compressed ? '\1' : '\0') + BigEndian(bytes.size(), 4) + bytes;
}

class RawHttp2Client {
 public:
  // Connects to `address` ("127.0.0.1:port") and sends the preface and empty settings.
  explicit RawHttp2Client(const std::string& address) : fd_(socket(AF_INET, SOCK_STREAM, 0)) {
    const size_t colon = address.rfind(':');
    sockaddr_in to = {};
    to.sin_family = AF_INET;
    to.sin_port = htons(static_cast<uint16_t>(std::stoi(address.substr(colon + 1))));
    inet_pton(AF_INET, address.substr(0, colon).c_str(), &to.sin_addr);
    EXPECT_EQ(connect(fd_, reinterpret_cast<sockaddr*>(&to), sizeof(to)), 0);
    const timeval timeout = {.tv_sec = 30, .tv_usec = 0};  // Makes a test fail instead of hanging.
    setsockopt(fd_, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof(timeout));
    Send("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + Frame(FrameType::kSettings, 0, 0, ""));
  }
  ~RawHttp2Client() { close(fd_); }
  RawHttp2Client(const RawHttp2Client&) = delete;

  // Returns false if the server has closed the connection.
  bool Send(std::string_view bytes) {
    while (!bytes.empty()) {
      const ssize_t sent = send(fd_, bytes.data(), bytes.size(), MSG_NOSIGNAL);
      if (sent < 0) return false;
      bytes.remove_prefix(static_cast<size_t>(sent));
    }
    return true;
  }
  // Reads until `text` arrives or the server closes the connection, and returns the bytes read.
  std::string ReadUntil(std::string_view text) {
    std::string all;
    char bytes[4096];
    for (size_t searched = 0; all.find(text, searched) == std::string::npos;) {
      searched = all.size() - std::min(all.size(), text.size());
      const ssize_t received = recv(fd_, bytes, sizeof(bytes), 0);
      if (received <= 0) break;
      all.append(bytes, static_cast<size_t>(received));
    }
    return all;
  }
  std::string ReadToEnd() { return ReadUntil(std::string_view("\0never\0", 7)); }

 private:
  const int fd_;
};

}  // namespace kvorum::api
