#include "ctl/commands/history_command.h"

#include <string>
#include <utility>

#include "ctl/client/concurrently.h"
#include "ctl/client/session.h"
#include "ctl/commands/status_command.h"
#include "ctl/history/remote_key.h"
#include "ctl/history/report.h"
#include "ctl/status/member_links.h"

namespace kvorum::ctl {
namespace {

Status CheckHistoryArguments(const cli::Invocation& invocation) {
  if (invocation.args.front().empty()) return absl::InvalidArgumentError("the key is empty");
  if (invocation.flags.Int("limit") < 1 || invocation.flags.Int("limit") > 10'000) {
    return absl::InvalidArgumentError("--limit must be between 1 and 10000");
  }
  if (invocation.flags.Int("rev") < 0) {
    return absl::InvalidArgumentError("--rev must not be negative");
  }
  return absl::OkStatus();
}

kvorumpb::AuditSearchRequest AuditRequestOf(const std::string& key,
                                            const history::Revisions& revisions, size_t limit) {
  kvorumpb::AuditSearchRequest request;
  request.set_key(key);
  request.set_limit(static_cast<int64_t>(limit));
  request.set_max_revision(revisions.last);
  if (revisions.changes.size() >= limit || (!revisions.compacted && revisions.error.ok())) {
    // MVCC has all changes that will be shown, so older records are of no use.
    request.set_min_revision(revisions.changes.empty() ? revisions.last
                                                       : revisions.changes.back().revision);
  }
  return request;
}

Status SearchAuditLogs(Client& client, const kvorumpb::AuditSearchRequest& request,
                       std::vector<history::MemberAudit>* audits) {
  ASSIGN_OR_RETURN(const std::vector<MemberLink> links, LinkMembers(client));
  const CallOptions call = client.NewCallOptions();
  audits->resize(links.size());
  RunConcurrently(links.size(), [&](size_t i) {
    const auto search = [&](const auto& page_request, auto* page) {
      return links[i].Call("/kvorumpb.Audit/Search", page_request, page, call);
    };
    history::MemberAudit& audit = (*audits)[i];
    audit = history::SearchAuditLog(search, request);
    audit.id = links[i].id;
    audit.name = links[i].name;
  });
  return absl::OkStatus();
}

}  // namespace

std::vector<cli::FlagSpec> HistoryFlags() {
  return {
      {.name = "limit",
       .kind = cli::FlagKind::kInt,
       .initial = "20",
       .help = "maximum number of changes, newest first"},
      {.name = "rev",
       .kind = cli::FlagKind::kInt,
       .initial = "0",
       .help = "show the changes up to this revision instead of the current one"},
  };
}

cli::Ending RunHistory(const OnlineInvocation& online) {
  if (const Status status = CheckHistoryArguments(online.invocation); !status.ok()) {
    return cli::ErrorEnding(status, cli::kExitBadArgs);
  }
  // Two timeouts allow another attempt after an endpoint that does not respond.
  const Duration timeout = online.client.NewCallOptions().deadline - SystemClock().Now();
  Session session(online.client, 2 * timeout);
  if (const Status status = session.Open(); !status.ok()) {
    return cli::ErrorEnding(status, kExitBadConnection);
  }
  const std::string& key = online.invocation.args.front();
  const auto limit = static_cast<size_t>(online.invocation.flags.Int("limit"));
  const size_t read_limit = limit + 1;  // The extra change shows whether there are more.
  history::RemoteKey source(session, key);
  StatusOr<history::Revisions> revisions =
      history::ReadRevisions(source, online.invocation.flags.Int("rev"), read_limit);
  if (!revisions.ok()) return cli::ErrorEnding(revisions.status());

  std::vector<history::MemberAudit> audits;
  const Status searched =
      SearchAuditLogs(online.client, AuditRequestOf(key, *revisions, read_limit), &audits);
  history::History joined = history::Join(*std::move(revisions), std::move(audits), limit);
  joined.members_error = searched;
  *online.context.out << (online.format == OutputFormat::kJson ? history::HistoryJson(key, joined)
                                                               : history::HistoryText(joined));
  return {.code = history::HasFailure(joined) ? kExitWarning : 0};
}

}  // namespace kvorum::ctl
