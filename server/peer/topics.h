#pragma once
// A Topic is a small JSON document about a member, which its peers request with Peers::Fetch.
// The parsers accept the result of that request, and ignore unknown fields.

#include <string>
#include <string_view>

#include "base/status.h"
#include "server/peer/handler.h"

namespace kvorum::server::peer {

enum class Topic { kVersion, kSpace, kReport, kCompaction };

struct TopicRoute {
  std::string_view method;
  std::string_view path;
  bool has_cluster_id = false;  // True if the response has the header X-Etcd-Cluster-ID.
};
TopicRoute RouteOf(Topic topic);

// Returns the document of the member that `handler` belongs to.
std::string EncodeTopic(Topic topic, Handler& handler);
std::string EncodeReport(const Report& report);

// Returns the server version, such as "3.7.1".
StatusOr<std::string> ParseVersionTopic(const StatusOr<std::string>& json);
// Fails with kUnimplemented if the member lacks the route, and otherwise with kNoLeader.
Response<SpaceReport> ParseSpace(const StatusOr<std::string>& json);
// Returns the result of Handler::GetCompactionSchedule, or "".
std::string ParseCompactionTopic(const StatusOr<std::string>& json);
StatusOr<Report> ParseReport(const StatusOr<std::string>& json);

}  // namespace kvorum::server::peer
