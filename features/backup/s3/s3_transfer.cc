#include "features/backup/s3/s3_transfer.h"

#include <absl/strings/numbers.h>
#include <absl/strings/str_split.h>

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "base/strings.h"
#include "features/backup/s3/s3_error.h"

namespace kvorum::backup {
namespace {

constexpr size_t kMaxS3Parts = 10'000;
constexpr size_t kMaxS3PartBytes = 512 << 20;
constexpr size_t kMaxEtagBytes = 256;
// The largest object that can be read from a server that ignores the Range header.
constexpr size_t kMaxUnrangedBytes = 64 << 20;

struct S3Range {
  std::string bytes;
  uint64_t object_bytes = 0;
};

// Returns bytes of the object from `offset`: at least one unless it is empty, and usually `size`.
StatusOr<S3Range> GetS3Range(S3Client& client, const std::string& name, uint64_t offset,
                             size_t size) {
  StatusOr<S3Response> response =
      client.Send({.method = "GET",
                   .name = name,
                   .range = S3Request::Range{.offset = offset, .bytes = size},
                   .max_response_bytes = kMaxUnrangedBytes});
  if (absl::IsOutOfRange(response.status()) && offset == 0) return S3Range();
  RETURN_IF_ERROR(response.status());
  std::string& body = response->reply.body;
  // Some servers send a range with status 200, so the header decides.
  const std::string* const header = http::FindHeader(response->reply.headers, "Content-Range");
  if (header == nullptr) {
    if (response->reply.status != http::kOk || offset > body.size()) {
      return absl::InternalError("the response has no Content-Range");
    }
    return S3Range{.bytes = body.substr(offset), .object_bytes = body.size()};
  }
  if (body.empty() && offset == 0 && header->ends_with("/0")) return S3Range();
  const std::vector<std::string> fields = absl::StrSplit(*header, '/');
  uint64_t total = 0;
  if (body.empty() || fields.size() != 2 || !absl::SimpleAtoi(fields[1], &total) ||
      fields[0] != StrCat("bytes ", offset, "-", offset + body.size() - 1) ||
      offset + body.size() > total) {
    return absl::InternalError("unexpected Content-Range " + QuoteServerText(*header));
  }
  return S3Range{.bytes = std::move(body), .object_bytes = total};
}

class S3Reader final : public ObjectReader {
 public:
  S3Reader(S3Client& client, std::string name, size_t range_bytes)
      : client_(client),
        name_(std::move(name)),
        max_range_bytes_(range_bytes),
        range_bytes_(range_bytes) {}

  StatusOr<std::string> Read(size_t size) override {
    RETURN_IF_ERROR(client_.CheckCancelled());
    RETURN_IF_ERROR(failure_);
    std::string bytes;
    do {
      if (unread_.empty() && offset_ != object_bytes_) {
        failure_ = WithContext(Fill(), "reading " + client_.Describe(name_));
        RETURN_IF_ERROR(failure_);
      }
      const std::string_view taken = unread_.substr(0, size - bytes.size());
      bytes.append(taken);
      unread_.remove_prefix(taken.size());
    } while (bytes.size() < size && offset_ != object_bytes_);
    return bytes;
  }

 private:
  Status Fill() {
    ASSIGN_OR_RETURN(S3Range range, GetS3Range(client_, name_, offset_, range_bytes_));
    if (object_bytes_.value_or(range.object_bytes) != range.object_bytes) {
      return absl::DataLossError("the object's size changed");
    }
    object_bytes_ = range.object_bytes;
    buffer_ = std::move(range.bytes);
    unread_ = buffer_;
    offset_ += buffer_.size();
    // After a broken download has shortened a range, the following ranges grow gradually.
    range_bytes_ = std::clamp<size_t>(buffer_.size() * 5 / 4 + 1, max_range_bytes_ / 128 + 1,
                                      max_range_bytes_);
    return absl::OkStatus();
  }

  S3Client& client_;
  const std::string name_;
  const size_t max_range_bytes_;
  size_t range_bytes_;
  std::optional<uint64_t> object_bytes_;  // Known after the first response.
  uint64_t offset_ = 0;                   // The position after buffer_.
  std::string buffer_;
  std::string_view unread_;  // A suffix of buffer_.
  Status failure_;
};

class S3Writer final : public ObjectWriter {
 public:
  S3Writer(S3Client& client, std::string name, size_t part_bytes)
      : client_(client), name_(std::move(name)), part_bytes_(part_bytes) {}

  // If the abort fails, DeleteAbandonedUploads frees the parts later.
  ~S3Writer() override {
    if (upload_id_.empty()) return;
    client_
        .Send({.method = "DELETE",
               .name = name_,
               .query = {{"uploadId", upload_id_}},
               .is_cleanup = true})
        .IgnoreError();
  }

  Status Append(std::string_view bytes) override {
    RETURN_IF_ERROR(client_.CheckCancelled());
    while (!bytes.empty()) {
      if (buffer_.size() == part_bytes_) RETURN_IF_ERROR(Annotate(UploadPart()));
      const size_t size = std::min(bytes.size(), part_bytes_ - buffer_.size());
      buffer_.append(bytes.substr(0, size));
      bytes.remove_prefix(size);
    }
    return absl::OkStatus();
  }

  Status Commit() override {
    if (upload_id_.empty()) {
      return Annotate(
          client_.Send({.method = "PUT", .name = name_, .body = buffer_, .creates_object = true})
              .status());
    }
    RETURN_IF_ERROR(Annotate(UploadPart()));
    RETURN_IF_ERROR(Annotate(Complete()));
    upload_id_.clear();
    return absl::OkStatus();
  }

 private:
  Status Annotate(const Status& status) const {
    if (status.ok()) return status;
    return WithContext(absl::IsNotFound(status) ? absl::AbortedError(status.message()) : status,
                       "writing " + client_.Describe(name_));
  }

  Status Begin() {
    ASSIGN_OR_RETURN(const S3Response response,
                     client_.Send({.method = "POST",
                                   .name = name_,
                                   .query = {{"uploads", ""}},
                                   .result_element = "InitiateMultipartUploadResult",
                                   .creates_object = true}));
    upload_id_ = response.result.Text("UploadId");
    if (upload_id_.empty()) return absl::InternalError("the response has no UploadId");
    return absl::OkStatus();
  }

  Status UploadPart() {
    if (upload_id_.empty()) RETURN_IF_ERROR(Begin());
    if (++parts_ > kMaxS3Parts) {
      return absl::ResourceExhaustedError("the object needs more than 10,000 parts");
    }
    ASSIGN_OR_RETURN(
        const S3Response response,
        client_.Send({.method = "PUT",
                      .name = name_,
                      .query = {{"partNumber", StrCat(parts_)}, {"uploadId", upload_id_}},
                      .body = buffer_}));
    // The ETag is opaque. With a KMS key it is not the MD5 of the part.
    const std::string* const etag = http::FindHeader(response.reply.headers, "ETag");
    if (etag == nullptr || etag->size() > kMaxEtagBytes) {
      return absl::InternalError("the response has no valid ETag");
    }
    StrAppend(&parts_xml_, "<Part><PartNumber>", parts_, "</PartNumber><ETag>", EscapeXml(*etag),
              "</ETag>");
    if (!response.checksum.empty()) {
      StrAppend(&parts_xml_, "<ChecksumSHA256>", response.checksum, "</ChecksumSHA256>");
    }
    parts_xml_ += "</Part>";
    uploaded_bytes_ += buffer_.size();
    buffer_.clear();
    return absl::OkStatus();
  }

  Status Complete() {
    const std::string body =
        StrCat(R"(<CompleteMultipartUpload xmlns="http://s3.amazonaws.com/doc/2006-03-01/">)",
               parts_xml_, "</CompleteMultipartUpload>");
    const StatusOr<S3Response> response =
        client_.Send({.method = "POST",
                      .name = name_,
                      .query = {{"uploadId", upload_id_}},
                      .body = body,
                      .result_element = "CompleteMultipartUploadResult"});
    if (!absl::IsAborted(response.status())) return response.status();
    // The upload no longer exists, perhaps because an attempt whose response was lost completed it.
    const StatusOr<S3Range> stored = GetS3Range(client_, name_, 0, 1);
    if (absl::IsCancelled(stored.status())) return stored.status();
    const bool complete = stored.ok() && stored->object_bytes == uploaded_bytes_;
    return complete ? absl::OkStatus() : response.status();
  }

  S3Client& client_;
  const std::string name_;
  const size_t part_bytes_;
  std::string buffer_;
  std::string upload_id_;  // Empty unless a multipart upload is in progress.
  size_t parts_ = 0;
  std::string parts_xml_;
  uint64_t uploaded_bytes_ = 0;
};

}  // namespace

size_t S3PartBytes(uint64_t expected_bytes, size_t min_part_bytes) {
  return std::clamp<uint64_t>(expected_bytes / (kMaxS3Parts / 2) + 1, min_part_bytes,
                              kMaxS3PartBytes);
}

std::unique_ptr<ObjectWriter> NewS3Writer(S3Client& client, const std::string& name,
                                          size_t part_bytes) {
  return std::make_unique<S3Writer>(client, name, part_bytes);
}

std::unique_ptr<ObjectReader> NewS3Reader(S3Client& client, const std::string& name,
                                          size_t range_bytes) {
  return std::make_unique<S3Reader>(client, name, range_bytes);
}

}  // namespace kvorum::backup
