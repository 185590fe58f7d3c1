#include "api/http/http2_headers.h"

#include <algorithm>

#include "net/http/percent.h"

namespace kvorum::api {
namespace {

constexpr size_t kHeaderFieldOverhead = 32;

}  // namespace

void Http2Headers::Clear() {
  has_content_type_ = false;
  is_grpc_ = false;
  size_ = 0;
  text_.clear();
  lengths_.clear();
}

void Http2Headers::Add(std::string_view name, std::string_view value) {
  if (detect_grpc_ && name == "content-type" && !std::exchange(has_content_type_, true)) {
    is_grpc_ = value.find("application/grpc") != std::string_view::npos;
  }
  size_ += name.size() + value.size() + kHeaderFieldOverhead;
  if (is_grpc_ || size_ > kHttp2HeaderBytes) return;
  text_.append(name).append(value);
  lengths_.emplace_back(name.size(), value.size());
}

bool Http2Headers::Parse(http::Request* request) const {
  std::string_view target;
  std::string_view authority;
  std::string_view rest = text_;
  for (const auto& [name_length, value_length] : lengths_) {
    const std::string_view name = rest.substr(0, name_length);
    const std::string_view value = rest.substr(name_length, value_length);
    rest.remove_prefix(name_length + value_length);
    if (name == ":method") request->method = value;
    if (name == ":path") target = value;
    if (name == ":authority") authority = value;
    if (!name.starts_with(':')) request->headers.emplace_back(name, value);
  }
  if (!authority.empty() && request->Header("host") == nullptr) {
    request->headers.emplace(request->headers.begin(), "Host", authority);
  }
  const size_t query_start = std::min(target.find('?'), target.size());
  request->query = target.substr(std::min(query_start + 1, target.size()));
  const bool valid_target =
      target.starts_with('/') || (target == "*" && request->method == "OPTIONS");
  return !request->method.empty() && valid_target &&
         http::PercentDecode(target.substr(0, query_start), &request->path);
}

}  // namespace kvorum::api
