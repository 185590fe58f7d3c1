#include "server/peer/identity.h"

#include <absl/strings/str_join.h>

#include <charconv>

#include "base/log/log.h"
#include "base/parse_number.h"
#include "base/random.h"
#include "base/strings.h"
#include "server/version.h"

namespace kvorum::server::peer {
namespace {

// The version assumed if the header is missing.
constexpr std::string_view kAncientVersion = "2.0.0";
constexpr int kPerMajor = 1000;

bool TakeNumber(std::string_view* text, int* number) {
  const auto [end, error] = std::from_chars(text->data(), text->data() + text->size(), *number);
  if (error != std::errc() || *number < 0) return false;
  text->remove_prefix(static_cast<size_t>(end - text->data()));
  return true;
}

bool TakeDot(std::string_view* text) {
  if (!text->starts_with('.')) return false;
  text->remove_prefix(1);
  return true;
}

int OwnMinor() { return *MinorOfFullVersion(kServerVersion); }

std::optional<int> HeaderMinor(const http::Request& request, std::string_view name) {
  const std::string* const value = http::FindHeader(request.headers, name);
  return MinorOfFullVersion(value == nullptr ? kAncientVersion : std::string_view(*value));
}

bool VersionsFit(const http::Request& request) {
  const std::optional<int> server = HeaderMinor(request, "X-Server-Version");
  const std::optional<int> min_cluster = HeaderMinor(request, "X-Min-Cluster-Version");
  return server && min_cluster && *server >= *MinorOfFullVersion(kOldestPeerVersion) &&
         *min_cluster <= OwnMinor();
}

std::string IncarnationPrefix(ClusterId cluster, MemberId member) {
  return StrCat(HexId(cluster), "-", HexId(member), "-");
}

}  // namespace

Identity::Identity(MemberId self, ClusterId cluster, const std::vector<std::string>& peer_urls)
    : self_(self),
      cluster_(cluster),
      incarnation_(IncarnationPrefix(cluster, self) + HexId(NewSystemRandom()->Next())),
      request_headers_{{"X-Server-From", HexId(self)},
                       {"X-Server-Version", kServerVersion},
                       {"X-Min-Cluster-Version", kOldestPeerVersion},
                       {"X-Etcd-Cluster-ID", HexId(cluster)},
                       {kIncarnationHeader, incarnation_}} {
  if (!peer_urls.empty()) {
    request_headers_.emplace_back("X-PeerURLs", absl::StrJoin(peer_urls, ","));
  }
}

bool Identity::IsIncarnationOf(MemberId member, std::string_view text) const {
  constexpr size_t kMaxDigits = 16;
  const std::string prefix = IncarnationPrefix(cluster_, member);
  return text.starts_with(prefix) && text.size() <= prefix.size() + kMaxDigits &&
         ParseHexId(text.substr(prefix.size())).has_value();
}

std::string Identity::IncarnationOf(MemberId member, const http::Headers& headers) const {
  const std::string* const text = http::FindHeader(headers, kIncarnationHeader);
  return text != nullptr && IsIncarnationOf(member, *text) ? *text : "";
}

void Identity::AddIncarnation(const http::Request& request, http::Headers* response) const {
  if (request.Header(kIncarnationHeader) == nullptr) return;
  response->emplace_back(kIncarnationHeader, incarnation_);
  response->emplace_back(kDirectoryHeader, HexId(directory_.value()));
}

void Identity::SetDirectory(DirectoryId directory) {
  directory_ = directory;
  request_headers_.emplace_back(kDirectoryHeader, HexId(directory.value()));
}

std::optional<DirectoryId> Identity::DirectoryOf(MemberId member,
                                                 const http::Headers& headers) const {
  const std::string* const text = http::FindHeader(headers, kDirectoryHeader);
  if (text == nullptr || IncarnationOf(member, headers).empty()) return std::nullopt;
  const std::optional<uint64_t> id = ParseHexId(*text);
  return id ? std::optional(DirectoryId(*id)) : std::nullopt;
}

std::optional<std::string> Identity::Refusal(const http::Request& request) const {
  if (!VersionsFit(request)) {
    LOG_WARN(
        "failed version compatibility check", {"local-member-id", HexId(self_)},
        {"local-member-cluster-id", HexId(cluster_)},
        {"local-member-server-version", kServerVersion},
        {"local-member-server-minimum-cluster-version", kOldestPeerVersion},
        {"remote-peer-server-name", request.HeaderText("X-Server-From")},
        {"remote-peer-server-version", request.HeaderText("X-Server-Version")},
        {"remote-peer-server-minimum-cluster-version", request.HeaderText("X-Min-Cluster-Version")},
        {"error", kIncompatibleVersion});
    return kIncompatibleVersion;
  }
  const std::string cluster = request.HeaderText("X-Etcd-Cluster-ID");
  if (cluster != HexId(cluster_)) {
    LOG_WARN(
        "request cluster ID mismatch", {"local-member-id", HexId(self_)},
        {"local-member-cluster-id", HexId(cluster_)},
        {"local-member-server-version", kServerVersion},
        {"local-member-server-minimum-cluster-version", kOldestPeerVersion},
        {"remote-peer-server-name", request.HeaderText("X-Server-From")},
        {"remote-peer-server-version", request.HeaderText("X-Server-Version")},
        {"remote-peer-server-minimum-cluster-version", request.HeaderText("X-Min-Cluster-Version")},
        {"remote-peer-cluster-id", cluster});
    return kClusterIdMismatch;
  }
  return std::nullopt;
}

std::optional<int> MinorOfFullVersion(std::string_view version) {
  int major = 0;
  int minor = 0;
  int patch = 0;
  if (!TakeNumber(&version, &major) || !TakeDot(&version) || !TakeNumber(&version, &minor) ||
      !TakeDot(&version) || !TakeNumber(&version, &patch)) {
    return std::nullopt;
  }
  const bool ends = version.empty() || version[0] == '-' || version[0] == '+';
  if (!ends || major >= kPerMajor || minor >= kPerMajor) return std::nullopt;
  return major * kPerMajor + minor;
}

// etcd's table of supported stream types goes back to version 2.1.
bool StreamVersionIsUsable(const std::string* server_version) {
  const std::optional<int> minor = MinorOfFullVersion(
      server_version == nullptr ? kAncientVersion : std::string_view(*server_version));
  return minor && *minor >= *MinorOfFullVersion("2.1.0");
}

std::optional<uint64_t> ParseHexId(std::string_view text) {
  return ParseNumber<uint64_t>(text, 16);
}

}  // namespace kvorum::server::peer
