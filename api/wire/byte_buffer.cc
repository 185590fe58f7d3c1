#include "api/wire/byte_buffer.h"

namespace kvorum::api {

std::string ByteBuffer::ToString() const {
  std::string all;
  all.reserve(size_);
  for (const Slice& slice : slices_) all += slice.view();
  return all;
}

bool ByteBufferReader::Next(const void** data, int* size) {
  while (unread_ == 0) {
    if (next_ == slices_.size()) return false;
    unread_ = slices_[next_++].size();
  }
  const std::string_view slice = slices_[next_ - 1].view();
  *data = slice.data() + slice.size() - unread_;
  *size = static_cast<int>(unread_);
  read_ += static_cast<int64_t>(unread_);
  unread_ = 0;
  return true;
}

void ByteBufferReader::BackUp(int count) {
  unread_ += static_cast<size_t>(count);
  read_ -= count;
}

bool ByteBufferReader::Skip(int count) {
  const void* data = nullptr;
  for (int size = 0; count > 0; count -= size) {
    if (!Next(&data, &size)) return false;
    if (size > count) {
      BackUp(size - count);
      return true;
    }
  }
  return true;
}

}  // namespace kvorum::api
