#include "api/wire/splice.h"

#include <google/protobuf/io/coded_stream.h>

#include <algorithm>
#include <memory>
#include <span>
#include <string>
#include <utility>

#include "api/wire/page_blocks.h"
#include "base/check.h"
#include "base/serialize.h"

namespace kvorum::api {
namespace {

using google::protobuf::io::CodedOutputStream;
using mvcc::WatchEvent;

// Field tags: number << 3 | wire type (0 varint, 2 length-delimited).
constexpr uint32_t kRangeHeader = 1 << 3 | 2;
constexpr uint32_t kRangeKvs = 2 << 3 | 2;
constexpr uint32_t kWatchEvents = 11 << 3 | 2;
constexpr uint32_t kEventType = 1 << 3;
constexpr uint32_t kEventKv = 2 << 3 | 2;
constexpr uint32_t kEventPrevKv = 3 << 3 | 2;
constexpr size_t kEventTypeDeleteBytes = 2;  // tag and value 1

constexpr uint32_t kStreamRange = 1 << 3 | 2;
constexpr uint32_t kSnapshotBlob = 3 << 3 | 2;

constexpr size_t kSliceBytes = PageBlocks::kBlockBytes;
constexpr size_t kMaxHeadBytes = 1 + 10;  // tag and varint

// All tags above are below 128: one byte.
size_t FieldBytes(size_t length) { return 1 + CodedOutputStream::VarintSize64(length) + length; }
size_t FieldBytes(const mvcc::Row& row) { return FieldBytes(row.bytes.size()); }
bool IsShared(const mvcc::Row& row) { return row.bytes.size() >= kSharedRowBytes; }

uint8_t* WriteHead(uint32_t tag, size_t length, uint8_t* out) {
  *out++ = static_cast<uint8_t>(tag);
  return CodedOutputStream::WriteVarint64ToArray(length, out);
}

uint8_t* WriteField(uint32_t tag, std::string_view bytes, uint8_t* out) {
  out = WriteHead(tag, bytes.size(), out);
  // With different element types, g++ compiles std::copy to a loop over single bytes.
  return std::copy_n(reinterpret_cast<const uint8_t*>(bytes.data()), bytes.size(), out);
}

// Prefetches into the L2 cache only, which allows more outstanding misses than L1. Beyond one page,
// the hardware prefetcher takes over. The function must be inlined, because g++ otherwise considers
// it free of side effects and removes the calls.
[[gnu::always_inline]] inline void Prefetch(std::string_view bytes) {
  constexpr size_t kLineBytes = 64;
  for (size_t at = 0; at < std::min(bytes.size(), 64 * kLineBytes); at += kLineBytes) {
    __builtin_prefetch(bytes.data() + at, /*for writing*/ 0, /*locality*/ 2);
  }
}

uint8_t* Begin(std::string& bytes) { return reinterpret_cast<uint8_t*>(bytes.data()); }

size_t EventBytes(const WatchEvent& event) {
  return (event.is_delete ? kEventTypeDeleteBytes : 0) + FieldBytes(event.kv.size()) +
         (event.prev_kv.empty() ? 0 : FieldBytes(event.prev_kv.size()));
}

size_t SharedSize(const SharedBytes& row) { return row.size() >= kSharedRowBytes ? row.size() : 0; }

// Encodes one WatchResponse. Large rows become slices that all their recipients share, and the
// bytes between them are written into one string.
class WatchChunkWriter {
 public:
  // `copied_bytes` is the size of the message without its shared rows.
  WatchChunkWriter(const etcdserverpb::WatchResponse& head, size_t copied_bytes)
      : copied_(copied_bytes, '\0'), out_(head.SerializeWithCachedSizesToArray(Begin(copied_))) {}

  void Write(const WatchEvent& event) {
    out_ = WriteHead(kWatchEvents, EventBytes(event), out_);
    if (event.is_delete) {
      *out_++ = kEventType;
      *out_++ = 1;
    }
    WriteRow(kEventKv, event.kv);
    if (!event.prev_kv.empty()) WriteRow(kEventPrevKv, event.prev_kv);
  }

  ByteBuffer Finish() {
    CHECK_EQ(written(), copied_.size()) << "the watch response differs from its computed size";
    if (message_.empty()) return ByteBuffer(std::move(copied_));
    if (appended_ < written()) AppendCopied();
    return std::move(message_);
  }

 private:
  size_t written() { return static_cast<size_t>(out_ - Begin(copied_)); }

  void WriteRow(uint32_t tag, const SharedBytes& row) {
    if (SharedSize(row) == 0) {
      out_ = WriteField(tag, row.view(), out_);
      return;
    }
    out_ = WriteHead(tag, row.size(), out_);
    AppendCopied();
    message_.Append(Slice(row.view(), std::make_shared<const SharedBytes>(row)));
  }
  void AppendCopied() {
    message_.Append(Slice(copied_.substr(appended_, written() - appended_)));
    appended_ = written();
  }

  std::string copied_;
  uint8_t* out_;
  size_t appended_ = 0;  // The bytes of `copied_` that are in `message_`.
  ByteBuffer message_;
};

ByteBuffer EncodeChunk(const etcdserverpb::WatchResponse& head,
                       std::span<const WatchEvent> events) {
  size_t size = head.ByteSizeLong();
  size_t shared = 0;
  for (const WatchEvent& event : events) {
    size += FieldBytes(EventBytes(event));
    shared += SharedSize(event.kv) + SharedSize(event.prev_kv);
  }
  if (size > kMaxProtobufBytes) return ByteBuffer::Oversized(size);
  WatchChunkWriter writer(head, size - shared);
  for (const WatchEvent& event : events) writer.Write(event);
  return writer.Finish();
}

etcdserverpb::WatchResponse WatchHead(const etcdserverpb::ResponseHeader& header,
                                      const mvcc::WatchResponse& response) {
  etcdserverpb::WatchResponse head;
  *head.mutable_header() = header;
  head.set_watch_id(response.watch_id);
  head.set_created(response.created);
  head.set_canceled(response.canceled);
  head.set_compact_revision(response.compact_revision.value());
  head.set_cancel_reason(response.cancel_reason);
  return head;
}

}  // namespace

// The fields of a RangeResponse before and after its records.
class RangeEnds {
 public:
  explicit RangeEnds(const etcdserverpb::RangeResponse& rest)
      : header_(rest.header()),
        header_size_(rest.has_header() ? header_.ByteSizeLong() : 0),
        has_header_(rest.has_header()) {
    tail_.set_more(rest.more());
    tail_.set_count(rest.count());
    tail_size_ = tail_.ByteSizeLong();
  }
  size_t head_size() const { return has_header_ ? FieldBytes(header_size_) : 0; }
  size_t tail_size() const { return tail_size_; }
  size_t size() const { return head_size() + tail_size_; }
  uint8_t* WriteHead(uint8_t* out) const {
    if (!has_header_) return out;
    return header_.SerializeWithCachedSizesToArray(api::WriteHead(kRangeHeader, header_size_, out));
  }
  uint8_t* WriteTail(uint8_t* out) const { return tail_.SerializeWithCachedSizesToArray(out); }

 private:
  const etcdserverpb::ResponseHeader& header_;
  const size_t header_size_;
  const bool has_header_;
  etcdserverpb::RangeResponse tail_;
  size_t tail_size_ = 0;
};

size_t RowBytes(std::span<const mvcc::Row> rows) {
  size_t bytes = 0;
  for (const mvcc::Row& row : rows) bytes += FieldBytes(row);
  return bytes;
}

ByteBuffer EncodeRangeResponse(const etcdserverpb::RangeResponse& rest,
                               std::span<const mvcc::Row> rows) {
  const RangeEnds ends(rest);
  std::string bytes(ends.size() + RowBytes(rows), '\0');
  uint8_t* out = ends.WriteHead(Begin(bytes));
  for (const mvcc::Row& row : rows) out = WriteField(kRangeKvs, row.bytes.view(), out);
  out = ends.WriteTail(out);
  CHECK(out == Begin(bytes) + bytes.size())
      << "the encoded range response differs from its computed size";
  return ByteBuffer(std::move(bytes));
}

// Writes a known number of bytes across slice boundaries.
class RangeEncoder::Writer {
 public:
  Writer(RangeEncoder* encoder, size_t bytes) : encoder_(*encoder), left_(bytes) {}
  ~Writer() {
    CHECK(left_ == 0 && slice_free_ == 0) << "the records are shorter than their computed size";
  }

  void WriteField(std::string_view bytes) {
    WriteHead(bytes.size());
    // The destination is as unlikely to be in the CPU cache as the records are.
    if (slice_free_ > kAheadBytes + bytes.size()) Prefetch({out_ + kAheadBytes, bytes.size()});
    Write(bytes);
  }
  void WriteHead(size_t length) {
    uint8_t head[kMaxHeadBytes];
    const uint8_t* const end = api::WriteHead(kRangeKvs, length, head);
    Write({reinterpret_cast<const char*>(head), static_cast<size_t>(end - head)});
  }

 private:
  static constexpr size_t kAheadBytes = 4 << 10;

  void Write(std::string_view bytes) {
    while (!bytes.empty()) {
      if (slice_free_ == 0) NewSlice();
      const size_t n = std::min(slice_free_, bytes.size());
      out_ = std::copy_n(bytes.data(), n, out_);
      slice_free_ -= n;
      bytes.remove_prefix(n);
    }
  }
  void NewSlice() {
    slice_free_ = std::min(left_, kSliceBytes);
    CHECK(slice_free_ > 0) << "the records are longer than their computed size";
    left_ -= slice_free_;
    encoder_.slices_.push_back(encoder_.reservation_.NewSlice(slice_free_, &out_));
  }

  RangeEncoder& encoder_;
  size_t left_;  // Bytes to write after the current slice.
  char* out_ = nullptr;
  size_t slice_free_ = 0;  // Free bytes in the current slice.
};

void RangeEncoder::Add(std::vector<mvcc::Row> rows) {
  for (size_t first = 0; first < rows.size();) {
    // Handles a run of records to copy, plus the field header of the shared record after them.
    size_t bytes = 0;
    size_t last = first;
    for (; last < rows.size() && !IsShared(rows[last]); ++last) bytes += FieldBytes(rows[last]);
    const bool shares = last < rows.size();
    if (shares) bytes += FieldBytes(rows[last]) - rows[last].bytes.size();
    Writer writer(this, bytes);
    for (; first < last; ++first) {
      if (first + 2 < last) Prefetch(rows[first + 2].bytes.view());
      writer.WriteField(std::exchange(rows[first].bytes, {}).view());
    }
    row_bytes_ += bytes;
    if (!shares) continue;
    SharedBytes shared = std::exchange(rows[first++].bytes, {});
    row_bytes_ += shared.size();
    writer.WriteHead(shared.size());
    slices_.push_back(reservation_.ShareSlice(std::move(shared)));
  }
}

ByteBuffer RangeEncoder::RangeResponse(const etcdserverpb::RangeResponse& rest) {
  const RangeEnds ends(rest);
  std::string head(ends.head_size(), '\0');
  ends.WriteHead(Begin(head));
  return Assemble(std::move(head), ends);
}

ByteBuffer RangeEncoder::RangeStreamResponse(const etcdserverpb::RangeResponse& rest) {
  const RangeEnds ends(rest);
  const size_t size = ends.size() + row_bytes_;
  std::string head(FieldBytes(size) - size + ends.head_size(), '\0');
  ends.WriteHead(WriteHead(kStreamRange, size, Begin(head)));
  return Assemble(std::move(head), ends);
}

ByteBuffer RangeEncoder::Assemble(std::string head, const RangeEnds& ends) {
  ByteBuffer whole(std::move(head));
  for (Slice& slice : std::exchange(slices_, {})) whole.Append(std::move(slice));
  std::string tail(ends.tail_size(), '\0');
  ends.WriteTail(Begin(tail));
  whole.Append(Slice(std::move(tail)));
  return whole;
}

ByteBuffer EncodeSnapshotResponse(uint64_t remaining_bytes, Slice blob,
                                  const std::string& version) {
  etcdserverpb::SnapshotResponse head;
  head.set_remaining_bytes(remaining_bytes);
  std::string bytes(head.ByteSizeLong() + FieldBytes(blob.size()) - blob.size(), '\0');
  WriteHead(kSnapshotBlob, blob.size(), head.SerializeWithCachedSizesToArray(Begin(bytes)));
  etcdserverpb::SnapshotResponse tail;
  tail.set_version(version);
  ByteBuffer whole(std::move(bytes));
  whole.Append(std::move(blob));
  whole.Append(Slice(SerializeBounded(tail)));
  return whole;
}

std::vector<ByteBuffer> EncodeWatchResponse(const etcdserverpb::ResponseHeader& header,
                                            const mvcc::WatchResponse& response,
                                            size_t fragment_bytes) {
  etcdserverpb::WatchResponse head = WatchHead(header, response);
  std::span<const WatchEvent> events = response.events;
  size_t whole = head.ByteSizeLong();
  for (const WatchEvent& event : events) whole += FieldBytes(EventBytes(event));
  std::vector<ByteBuffer> chunks;
  if (!response.may_fragment || whole < fragment_bytes || events.size() < 2) {
    chunks.push_back(EncodeChunk(head, events));
    return chunks;
  }
  head.set_fragment(true);
  const size_t head_bytes = head.ByteSizeLong();
  while (!events.empty()) {
    size_t count = 1;
    size_t bytes = head_bytes + FieldBytes(EventBytes(events[0]));
    while (count < events.size()) {
      bytes += FieldBytes(EventBytes(events[count]));
      if (bytes >= fragment_bytes) break;
      ++count;
    }
    if (count == events.size()) head.set_fragment(false);
    chunks.push_back(EncodeChunk(head, events.first(count)));
    events = events.subspan(count);
  }
  return chunks;
}

}  // namespace kvorum::api
