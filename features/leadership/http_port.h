#pragma once
// HttpPort is the PriorityPort of a real member: `POST /kvorum/priority` on the peer port, with an
// empty request and a JSON response.
//
// Thread-safe.

#include <memory>
#include <string>
#include <string_view>

#include "features/leadership/priority_port.h"
#include "server/peer/transport.h"

namespace kvorum::leadership {

std::string EncodeReport(const Report& report);
// Ignores unknown fields, and returns InvalidArgument for anything else that is invalid.
StatusOr<Report> ParseReport(std::string_view json);

class HttpPort final : public PriorityPort {
 public:
  // Mounts the path. `transport` must outlive this object, and must not serve yet.
  explicit HttpPort(server::peer::Transport* transport);

  void ServeReports(std::function<Report()> report) override;
  void RequestReport(const std::string& url, Duration timeout, ReportDone done) override;
  bool SupportsReports(MemberId id) const override { return transport_.HasIncarnation(id); }

 private:
  class Route;

  server::peer::Transport& transport_;
  const std::shared_ptr<Route> route_;  // Shared with the transport.
};

}  // namespace kvorum::leadership
