#pragma once
// Identity holds this member's ID and cluster ID. It builds the headers of outgoing Raft requests
// and streams, and checks the version and cluster ID of incoming ones.
//
// The headers include the incarnation, "CLUSTER-MEMBER-RANDOM" in hex, which is new in each process
// and tells a member from a clone of it, and the directory ID. etcd and earlier releases neither
// send nor read these.
//
// etcd 3.4 crashes on kvorum's Raft entries, so no message may pass between them. kvorum rejects
// its requests, and announces a minimum cluster version for which etcd 3.4 rejects kvorum's.
//
// Threads: immutable once the transport has started. Follows etcd rafthttp/util.go, http.go.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/types.h"
#include "net/http/message.h"
#include "server/peer/directory_id.h"

namespace kvorum::server::peer {

inline constexpr char kIncompatibleVersion[] = "incompatible version";
inline constexpr char kClusterIdMismatch[] = "cluster ID mismatch";
inline constexpr char kIncarnationHeader[] = "X-Kvorum-Incarnation";
inline constexpr char kDirectoryHeader[] = "X-Kvorum-Directory";
// With this query, /raft/probing returns the incarnation as its body. That also passes a proxy that
// forwards only etcd's paths and headers.
inline constexpr char kIncarnationQuery[] = "incarnation";

class Identity {
 public:
  Identity() = default;  // An unset identity.
  Identity(MemberId self, ClusterId cluster, const std::vector<std::string>& peer_urls);

  MemberId self() const { return self_; }
  ClusterId cluster() const { return cluster_; }
  // Returns the headers to send with a request to another member.
  const http::Headers& request_headers() const { return request_headers_; }

  const std::string& incarnation() const { return incarnation_; }
  // Returns true if `text` is an incarnation of `member` of this cluster.
  bool IsIncarnationOf(MemberId member, std::string_view text) const;
  // Returns the incarnation in `headers`, or an empty string unless it is one of `member`.
  std::string IncarnationOf(MemberId member, const http::Headers& headers) const;
  // Adds this process's incarnation and directory ID to the response headers if `request` has an
  // incarnation too.
  void AddIncarnation(const http::Request& request, http::Headers* response) const;

  void SetDirectory(DirectoryId directory);
  // Returns the directory ID in `headers`, or nullopt unless they have one of `member`.
  std::optional<DirectoryId> DirectoryOf(MemberId member, const http::Headers& headers) const;

  // Returns the body of the 412 response if `request` must be rejected, or nullopt if it is
  // accepted.
  std::optional<std::string> Refusal(const http::Request& request) const;

 private:
  MemberId self_;
  ClusterId cluster_;
  std::string incarnation_;
  DirectoryId directory_;
  http::Headers request_headers_;
};

// Returns major * 1000 + minor for a full "major.minor.patch" version, and nullopt otherwise.
std::optional<int> MinorOfFullVersion(std::string_view version);
// Returns true if this member can read a stream from a server of `server_version`. A null pointer
// (no header) means version 2.0.
bool StreamVersionIsUsable(const std::string* server_version);

// Parses a hexadecimal ID of at most 64 bits, in either case. Returns nullopt if it is invalid.
std::optional<uint64_t> ParseHexId(std::string_view text);

}  // namespace kvorum::server::peer
