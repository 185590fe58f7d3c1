#pragma once
// The ObjectStore of an s3:// URL.

#include <cstddef>
#include <memory>
#include <string>

#include "base/clock.h"
#include "base/status.h"
#include "features/backup/store/object_store.h"
#include "features/backup/store/store_url.h"

namespace kvorum::http {
class Resolver;
}

namespace kvorum::backup {

struct S3Options {
  // See StoreAccess in open_store.h.
  bool use_proxy_environment = false;
  bool defer_local_errors = false;

  // Only tests change the remaining values.
  bool avoid_md5 = false;  // Acts as if OpenSSL lacked MD5, as it does in FIPS mode.
  int attempts = 4;
  // The delay doubles with each retry, and jitter shortens it by up to half.
  Duration first_backoff = std::chrono::milliseconds(200);
  Duration max_backoff = std::chrono::seconds(10);
  // The first attempt of a small request is abandoned after this time, unless recent requests were
  // slow too. The limit grows with each attempt, and the last has only the two limits below.
  Duration first_timeout = std::chrono::seconds(2);
  // The limit for an established connection that makes no progress.
  Duration stall_timeout = std::chrono::seconds(30);
  // The limit for one attempt, which an upload extends by its size. Without a RetryPolicy, no retry
  // starts after this time.
  Duration request_timeout = std::chrono::minutes(2);
  size_t min_part_bytes = 8 << 20;
  size_t range_bytes = 8 << 20;
  std::shared_ptr<http::Resolver> resolver;  // If null, the system's resolver is used.
};

// Validates the URL, the credentials and the CA bundle, without using the network.
StatusOr<std::unique_ptr<ObjectStore>> OpenS3Store(const std::string& url,
                                                   const GetVariable& variable,
                                                   const S3Options& options = {});

}  // namespace kvorum::backup
