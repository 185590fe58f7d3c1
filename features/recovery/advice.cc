#include "features/recovery/advice.h"

#include <absl/strings/str_join.h>

#include <algorithm>
#include <filesystem>
#include <system_error>
#include <vector>

#include "base/go/shell_word.h"
#include "base/strings.h"
#include "server/datadir/data_paths.h"

namespace kvorum::recovery {
namespace {

// The operator's working directory is not the server's.
std::string AsPathWord(const std::string& path) {
  std::error_code error;
  std::string whole = std::filesystem::absolute(path, error);
  while (whole.ends_with('/')) whole.pop_back();
  return ShellWord(error ? path : whole);
}

void AppendToClusterList(const std::string& name, const std::vector<std::string>& urls,
                         std::string* list) {
  for (const std::string& url : urls) StrAppend(list, list->empty() ? "" : ",", name, "=", url);
}

}  // namespace

std::string HowToRestore(const server::Config& config, const server::MemberInfo& self,
                         const BackupWitness& backup, const server::BackupListing& listing,
                         uint64_t bump_revision) {
  const std::string& timeline = listing.timeline;
  // The data directory itself may be a mount point, so only its contents move.
  const std::string data = AsPathWord(server::DataPaths::Of(config).data);
  const std::string aside = StrCat(data, "/before-recovery-", timeline);
  // The two restore commands have different defaults, so the amount is always spelled out.
  const std::string bump =
      StrCat(" --bump-revision ", bump_revision, bump_revision == 0 ? "" : " --mark-compacted");
  std::string move = StrCat("  mkdir ", aside, " &&\n  mv ", data, "/member ", aside, "/");
  const std::string wal = config.wal_dir.empty() ? "" : AsPathWord(config.wal_dir);
  if (!wal.empty()) {
    StrAppend(&move, " &&\n  mkdir -p ", aside, "/member/wal &&\n  mv ", wal, "/*.wal ", aside,
              "/member/wal/");
  }
  const std::string chown = StrCat(" &&\n  chown -R --reference=", aside, "/member ", aside);
  std::string intro =
      "If the other members still exist, start them or repair the network, which loses nothing. If "
      "they are permanently gone, restore the backup.\n";
  if (listing.is_inferred) {
    StrAppend(
        &intro, "This member has not recorded that timeline, which may belong to a clone or ",
        "an earlier cluster. Before the restore, check its times with `kvorumutl backup list ",
        ShellWord(backup.url), "`.\n");
  }
  // Once no host has data, --backup-bootstrap could found a cluster before the operator does.
  if (config.external_bootstrap) {
    return StrCat(
        intro, "Stop the servers on all other hosts, including empty ones, and then this ",
        "server. Run this as root or the server's user:\n", move, chown,
        "\nStart only this server, with --cluster-exists (ETCD_CLUSTER_EXISTS=true), and ",
        "run:\n  kvorumutl recover-from-backup --data-dir ", data, " --timeline ", timeline, bump,
        "\nThen start the other hosts with empty data directories. They join by themselves.");
  }
  const auto& urls =
      config.has_explicit_peer_urls ? config.initial_advertise_peer_urls : self.peer_urls;
  std::string list;
  AppendToClusterList(config.name, urls, &list);
  const std::string file = data + "/restored.db";
  const std::string restored = data + "/restored";
  return StrCat(intro,
                "Stop this server and all other survivors. Run this as root or the server's ",
                "user, with the server's credentials for the backup:\n  kvorumutl backup restore ",
                ShellWord(backup.url), " --timeline ", timeline,
                backup.key_file.empty() ? "" : " --key-file " + AsPathWord(backup.key_file),
                " --output ", file, " &&\n  kvorumutl snapshot restore ", file, " --data-dir ",
                restored, " --name ", ShellWord(config.name), " --initial-advertise-peer-urls ",
                ShellWord(absl::StrJoin(urls, ",")), " --initial-cluster ", ShellWord(list),
                " --initial-cluster-token ", timeline, bump, " &&\n", move,
                wal.empty() ? "" : StrCat(" &&\n  mv ", restored, "/member/wal/*.wal ", wal, "/"),
                " &&\n  mv ", restored, "/member ", data, "/ &&\n  rm -r ", file, " ", restored,
                chown, " ", data, "/member", wal.empty() ? "" : StrCat(" ", wal, "/*.wal"),
                "\nStart this server, and add learners with empty data directories; see "
                "docs/members.md#add-a-learner.");
}

std::string HowToRegrow(const server::Config& config, const server::MemberInfo& self,
                        const Comparison& former) {
  if (config.external_bootstrap) {
    return "Hosts with --auto-join and empty data directories now join by themselves, so do not "
           "run `member add`. On other survivors, move the data aside, and start them again.";
  }
  if (former.front().info.peer_urls != self.peer_urls) {
    return "Add the other hosts as learners, with their new peer URLs; see "
           "docs/members.md#add-a-member.";
  }
  std::vector<server::MemberInfo> others;
  for (const ComparedMember& member : former) {
    if (member.info.id != self.id && !member.info.name.empty()) others.push_back(member.info);
  }
  // A learner that stays one could use up --max-learners.
  std::ranges::stable_sort(others, {}, &server::MemberInfo::is_learner);
  if (others.empty()) return "Add members as learners; see docs/members.md#add-a-learner.";
  std::string text = StrCat(
      "Add the former members one at a time, as learners, which cannot cost the quorum. Use your "
      "usual client credentials, and repeat a command that fails in the first seconds. If a host ",
      "sets ETCD_INITIAL_CLUSTER or ETCD_INITIAL_CLUSTER_STATE, change that variable instead of ",
      "adding its flag.\n",
      "  export ETCDCTL_ENDPOINTS=", ShellWord(absl::StrJoin(config.advertise_client_urls, ",")));
  std::string list;
  AppendToClusterList(config.name, self.peer_urls, &list);
  for (const server::MemberInfo& member : others) {
    const std::string name = ShellWord(member.name);
    const std::string urls = absl::StrJoin(member.peer_urls, ",");
    AppendToClusterList(member.name, member.peer_urls, &list);
    StrAppend(&text, "\n\n  etcdctl member add ", name, " --learner --peer-urls=", ShellWord(urls),
              "\nStart ", name,
              " with an empty data directory and --initial-cluster=", ShellWord(list),
              " --initial-cluster-state=existing");
    if (member.is_learner) continue;
    StrAppend(&text, "\n  etcdctl member promote \"$(etcdctl member list | grep -F ",
              ShellWord(StrCat(", ", urls, ", ")), " | cut -d, -f1)\"");
  }
  return text;
}

}  // namespace kvorum::recovery
