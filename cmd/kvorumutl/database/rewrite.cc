#include "cmd/kvorumutl/database/rewrite.h"

#include <set>
#include <string_view>

#include "mvcc/boltfile/reader.h"
#include "mvcc/boltfile/writer.h"

namespace kvorum::utl {
namespace {

namespace bolt = mvcc::boltfile;

constexpr size_t kBufferBytes = 1 << 20;

// Buffers small chunks into large sequential writes.
class FileSink {
 public:
  explicit FileSink(File& file) : file_(file) {}

  Status Write(std::string_view bytes) {
    buffer_ += bytes;
    return buffer_.size() < kBufferBytes ? absl::OkStatus() : Flush();
  }
  Status Flush() {
    RETURN_IF_ERROR(file_.WriteAt(written_, buffer_));
    written_ += buffer_.size();
    buffer_.clear();
    return absl::OkStatus();
  }

 private:
  File& file_;
  uint64_t written_ = 0;
  std::string buffer_;
};

Status CopyBucket(const bolt::Reader& reader, const std::string& name, const BucketChange& change,
                  bolt::Writer& writer) {
  RETURN_IF_ERROR(writer.StartBucket(name));
  auto changed = change.rows.begin();
  const auto add_changed = [&]() -> Status {
    const auto& [key, value] = *changed++;
    return value ? writer.Add(key, *value) : absl::OkStatus();
  };
  const bolt::BucketInfo* const bucket = reader.FindBucket(name);
  if (bucket != nullptr && !change.clear) {
    bolt::Cursor row = reader.NewCursor(*bucket);
    for (row.SeekToFirst(); row.Valid(); row.Next()) {
      while (changed != change.rows.end() && changed->first < row.key()) {
        RETURN_IF_ERROR(add_changed());
      }
      if (changed != change.rows.end() && changed->first == row.key()) continue;
      RETURN_IF_ERROR(writer.Add(row.key(), row.value()));
    }
    RETURN_IF_ERROR(row.status());
  }
  while (changed != change.rows.end()) RETURN_IF_ERROR(add_changed());
  return absl::OkStatus();
}

StatusOr<bolt::FileLayout> Feed(const bolt::Reader& reader, const DatabaseChange& change,
                                bolt::Writer& writer) {
  std::set<std::string> names;
  for (const bolt::BucketInfo& bucket : reader.buckets()) names.insert(bucket.name);
  for (const auto& [name, rows] : change) names.insert(name);
  static const BucketChange kNone;
  for (const std::string& name : names) {
    const auto it = change.find(name);
    RETURN_IF_ERROR(CopyBucket(reader, name, it == change.end() ? kNone : it->second, writer),
                    name);
  }
  return writer.Finish();
}

}  // namespace

Status RewriteDatabase(File& from, const DatabaseChange& change, File& to) {
  ASSIGN_OR_RETURN(const bolt::Reader reader, bolt::Reader::Open(from));
  bolt::Writer sizing;
  ASSIGN_OR_RETURN(const bolt::FileLayout layout, Feed(reader, change, sizing));
  FileSink sink(to);
  bolt::Writer writer(layout, [&sink](std::string_view bytes) { return sink.Write(bytes); });
  RETURN_IF_ERROR(Feed(reader, change, writer).status());
  return sink.Flush();
}

}  // namespace kvorum::utl
