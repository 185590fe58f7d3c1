#include "server/peer/link/duplicate_reports.h"

#include <utility>

#include "base/log/log.h"
#include "base/strings.h"

namespace kvorum::server::peer {
namespace {

// The host is that of a proxy if there is one, and is empty on a Unix socket.
std::string DescribeDuplicate(MemberId id, std::string_view host) {
  const bool is_address = !host.empty() && host.size() <= 64 &&
                          host.find_first_not_of("0123456789abcdef.:") == std::string_view::npos;
  return StrCat("A second process", is_address ? StrCat(", which connects from ", host, ",") : "",
                " uses the ID of member ", HexId(id),
                " and is rejected, because it does not respond at that member's peer URL.");
}

}  // namespace

void DuplicateReports::OnPeerCloned(MemberId peer, std::string_view host) {
  Report(peer, DescribeDuplicate(peer, host));
}

void DuplicateReports::OnRejectedBy(MemberId peer) {
  Report(
      context_->self(),
      StrCat("Member ", HexId(peer), " rejects this process, because another process with the ID ",
             HexId(context_->self()), " has responded at this member's peer URL."));
}

void DuplicateReports::OnProbe(const http::Request& probe) {
  const Identity& identity = context_->identity;
  const std::string value = probe.HeaderText(kDuplicateHeader);
  const std::string_view incarnation = std::string_view(value).substr(0, value.find(' '));
  if (!identity.IsIncarnationOf(identity.self(), incarnation) ||
      incarnation == identity.incarnation()) {
    return;
  }
  std::string_view host = std::string_view(value).substr(incarnation.size());
  if (!host.empty()) host.remove_prefix(1);
  Report(identity.self(), DescribeDuplicate(identity.self(), host));
}

void DuplicateReports::Report(MemberId id, std::string detail) {
  context_->accept_loop->Post([this, id, detail = std::move(detail)] {
    std::unique_ptr<http::Timer>& expiry = expiries_[id];
    if (expiry == nullptr) {
      expiry = std::make_unique<http::Timer>(context_->accept_loop.get());
      LOG_ERROR("two processes use one member ID", {"local-member-id", HexId(context_->self())},
                {"duplicate-member-id", HexId(id)}, {"detail", detail},
                {"advice",
                 "stop the process that is not at the member's peer URL and keep both data "
                 "directories; see docs/members.md#two-processes-with-one-id"});
      context_->handler->OnDuplicateMember(id, detail);
    }
    expiry->After(context_->timing.duplicate_timeout, [this, id] {
      LOG_INFO("a second process with one member ID is no longer seen",
               {"local-member-id", HexId(context_->self())}, {"duplicate-member-id", HexId(id)});
      context_->handler->OnDuplicateMemberGone(id);
      expiries_.erase(id);
    });
  });
}

}  // namespace kvorum::server::peer
