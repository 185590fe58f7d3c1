#include "features/backup/s3/s3_store.h"

#include <absl/strings/numbers.h>
#include <absl/time/time.h>

#include <functional>
#include <map>
#include <set>
#include <utility>

#include "base/sha256.h"
#include "base/strings.h"
#include "features/backup/s3/s3_client.h"
#include "features/backup/s3/s3_transfer.h"
#include "features/backup/s3/signature.h"
#include "features/backup/store/object_name.h"

namespace kvorum::backup {
namespace {

// These limits stop a listing that never ends.
constexpr size_t kMaxListingPages = 10'000;
constexpr size_t kMaxListedObjects = 1'000'000;
constexpr size_t kMaxS3KeyBytes = 1024;
// The bucket may be shared, so only uploads in the backup's layout (format/names.h) are aborted.
constexpr std::string_view kOwnUploadsDirectory = "v1/";

class S3Store final : public ObjectStore {
 public:
  S3Store(std::unique_ptr<S3Client> client, S3Options options)
      : client_(std::move(client)), options_(std::move(options)) {}

  StatusOr<std::unique_ptr<ObjectWriter>> NewWriter(const std::string& name,
                                                    uint64_t expected_bytes) override {
    RETURN_IF_ERROR(client_->CheckCancelled());
    RETURN_IF_ERROR(CheckObjectName(name));
    return NewS3Writer(*client_, name, S3PartBytes(expected_bytes, options_.min_part_bytes));
  }

  StatusOr<std::unique_ptr<ObjectReader>> NewReader(const std::string& name) override {
    RETURN_IF_ERROR(client_->CheckCancelled());
    RETURN_IF_ERROR(CheckObjectName(name));
    return NewS3Reader(*client_, name, options_.range_bytes);
  }

  StatusOr<std::vector<ListedObject>> List(const std::string& directory,
                                           const std::string& after) override {
    if (!directory.empty()) RETURN_IF_ERROR(CheckObjectName(directory));
    const std::string prefix = client_->prefix() + directory + (directory.empty() ? "" : "/");
    S3Request request = {.method = "GET",
                         .query = {{"list-type", "2"}, {"delimiter", "/"}},
                         .result_element = "ListBucketResult"};
    if (!prefix.empty()) request.query["prefix"] = prefix;
    if (!after.empty()) request.query["start-after"] = prefix + after;
    // Servers differ in the order of keys, and S3 sorts a directory with its trailing slash.
    std::map<std::string, ListedObject> children;
    RETURN_IF_ERROR(
        ForEachListed(
            std::move(request), {{"continuation-token", "NextContinuationToken"}},
            [&](const XmlElement& entry) { return AddChild(entry, prefix, after, &children); }),
        "listing " + client_->Describe(directory));
    std::vector<ListedObject> listed;
    for (auto& [name, child] : children) listed.push_back(std::move(child));
    return listed;
  }

  Status Delete(const std::string& name) override {
    RETURN_IF_ERROR(CheckObjectName(name));
    const Status status = client_->Send({.method = "DELETE", .name = name}).status();
    if (absl::IsNotFound(status)) return absl::OkStatus();
    return WithContext(status, "deleting " + client_->Describe(name));
  }

  Status DeleteAbandonedUploads(WallTime before) override {
    return WithContext(
        ForEachListed({.method = "GET",
                       .query = {{"uploads", ""},
                                 {"prefix", StrCat(client_->prefix(), kOwnUploadsDirectory)}},
                       .result_element = "ListMultipartUploadsResult"},
                      {{"key-marker", "NextKeyMarker"}, {"upload-id-marker", "NextUploadIdMarker"}},
                      [&](const XmlElement& entry) { return AbortIfOld(entry, before); }),
        "aborting the old multipart uploads in " + client_->Describe(""));
  }

  void SetRetryPolicy(const RetryPolicy& policy) override { client_->SetRetryPolicy(policy); }
  Status LatentError() override { return client_->LatentError(); }
  std::string Warning() override { return client_->Warning(); }
  void Cancel() override { client_->Cancel(); }

 private:
  // Calls `visit` for the elements of all pages of a listing. `markers` maps each query parameter
  // that selects the next page to the element that holds its value.
  Status ForEachListed(S3Request request, const std::map<std::string, std::string>& markers,
                       const std::function<Status(const XmlElement&)>& visit) {
    std::set<std::string> positions;
    while (positions.size() < kMaxListingPages) {
      const StatusOr<S3Response> page = client_->Send(request);
      // The server took the bucket for an object, so the endpoint or the style is wrong.
      if (absl::IsNotFound(page.status())) {
        return absl::FailedPreconditionError(page.status().message());
      }
      RETURN_IF_ERROR(page.status());
      for (const XmlElement& entry : page->result.children) RETURN_IF_ERROR(visit(entry));
      if (page->result.Text("IsTruncated") != "true") return absl::OkStatus();
      request.query.erase("start-after");  // S3Proxy rejects it beside a continuation token.
      std::string position;
      for (const auto& [parameter, element] : markers) {
        position += request.query[parameter] = page->result.Text(element);
      }
      if (position.empty() || !positions.insert(HexSha256(position)).second) {
        return absl::InternalError("the listing is truncated, but does not name a new page");
      }
    }
    return absl::ResourceExhaustedError("the listing has too many pages");
  }

  static Status AddChild(const XmlElement& entry, const std::string& prefix,
                         const std::string& after, std::map<std::string, ListedObject>* children) {
    if (entry.name != "Contents" && entry.name != "CommonPrefixes") return absl::OkStatus();
    const std::string key = entry.Text(entry.name == "Contents" ? "Key" : "Prefix");
    if (!key.starts_with(prefix) || key.size() > kMaxS3KeyBytes) return absl::OkStatus();
    const size_t slash = key.find('/', prefix.size());
    ListedObject child = {.name = key.substr(prefix.size(), slash - prefix.size()),
                          .is_directory = slash != std::string::npos || entry.name != "Contents"};
    if (child.name <= after || !IsNameComponent(child.name)) return absl::OkStatus();
    if (!child.is_directory && !absl::SimpleAtoi(entry.Text("Size"), &child.bytes)) {
      return absl::InternalError("the listing has no valid size for " + child.name);
    }
    if (children->size() == kMaxListedObjects) {
      return absl::ResourceExhaustedError("the listing has too many objects");
    }
    // A folder marker without a trailing slash must not hide its directory.
    if (ListedObject& listed = (*children)[child.name]; !listed.is_directory) listed = child;
    return absl::OkStatus();
  }

  Status AbortIfOld(const XmlElement& entry, WallTime before) {
    const std::string key = entry.Text("Key");
    const std::string upload_id = entry.Text("UploadId");
    absl::Time initiated;
    if (entry.name != "Upload" || upload_id.empty() ||
        !key.starts_with(StrCat(client_->prefix(), kOwnUploadsDirectory)) ||
        !absl::ParseTime(absl::RFC3339_full, entry.Text("Initiated"), &initiated, nullptr) ||
        initiated >= absl::FromUnixNanos(before.time_since_epoch().count())) {
      return absl::OkStatus();
    }
    const std::string name = key.substr(client_->prefix().size());
    if (!CheckObjectName(name).ok()) return absl::OkStatus();
    const Status status =
        client_->Send({.method = "DELETE", .name = name, .query = {{"uploadId", upload_id}}})
            .status();
    return absl::IsAborted(status) || absl::IsNotFound(status) ? absl::OkStatus() : status;
  }

  const std::unique_ptr<S3Client> client_;
  const S3Options options_;
};

}  // namespace

StatusOr<std::unique_ptr<ObjectStore>> OpenS3Store(const std::string& url,
                                                   const GetVariable& variable,
                                                   const S3Options& options) {
  ASSIGN_OR_RETURN(const S3Location location, ParseS3Url(url, variable));
  auto client = std::make_unique<S3Client>(location, variable, options);
  if (!options.defer_local_errors) RETURN_IF_ERROR(client->CheckLocalSettings());
  return std::make_unique<S3Store>(std::move(client), options);
}

}  // namespace kvorum::backup
