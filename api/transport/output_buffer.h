#pragma once
// OutputBuffer queues bytes for a socket. Small chunks are copied together. Large ones are
// referenced without copying, and released once they are written.

#include <sys/uio.h>

#include <cstddef>
#include <deque>
#include <span>
#include <string>
#include <string_view>

#include "api/wire/byte_buffer.h"

namespace kvorum::api {

class OutputBuffer {
 public:
  void Append(std::string_view bytes);
  // Copies `slice` unless it is large.
  void Append(Slice slice);

  size_t size() const { return size_; }
  bool empty() const { return size_ == 0; }
  // Fills `parts` with chunks from the front of the buffer, and returns their number.
  size_t Front(std::span<iovec> parts) const;
  // Removes the first `bytes` bytes after they have been written.
  void Consume(size_t bytes);

 private:
  struct Chunk {
    Slice shown;         // Used if `copied` is empty.
    std::string copied;  // May still grow.
    std::string_view view() const { return copied.empty() ? shown.view() : copied; }
  };

  std::deque<Chunk> chunks_;
  size_t begin_ = 0;  // Offset in the first chunk.
  size_t size_ = 0;
};

}  // namespace kvorum::api
