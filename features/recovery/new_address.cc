#include "features/recovery/new_address.h"

#include <absl/strings/str_join.h>

#include "base/strings.h"
#include "base/threads/notification.h"
#include "server/health/peer_url_check.h"

namespace kvorum::recovery {

std::vector<std::string> AnnounceNewPeerUrls(server::PeerSource& peers,
                                             const server::Config& config,
                                             const std::vector<std::string>& recorded,
                                             server::LocalRequest& request) {
  std::string evidence;
  Notification done;
  server::FindOutdatedPeerUrls(peers, config, recorded, [&](const std::string& found) {
    evidence = found;
    done.Notify();
  });
  done.Wait();
  if (evidence.empty()) return {};
  request.Say(
      StrCat("\nThis member has moved. ", evidence, "\nThe recovery will record its peer URL as ",
             absl::StrJoin(config.initial_advertise_peer_urls, ","), ".\n",
             "If other members have moved too, they were not compared and may have newer data.\n",
             "In that case, first see docs/quorum-loss.md#all-addresses-have-changed."));
  return config.initial_advertise_peer_urls;
}

}  // namespace kvorum::recovery
