#include "cmd/kvorum/flags/container_doubts.h"

#include <absl/strings/escaping.h>
#include <absl/strings/str_split.h>
#include <linux/magic.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <deque>
#include <filesystem>
#include <fstream>
#include <set>
#include <sstream>
#include <system_error>
#include <vector>

#include "base/go/go_quote.h"
#include "base/go/urls.h"
#include "base/strings.h"
#include "features/audit/destination.h"

namespace kvorum::flags {
namespace {

using MountPoints = std::set<std::string>;

// Returns the mount points other than "/". See proc_pid_mountinfo(5).
MountPoints ParseMountPoints(std::string_view mountinfo) {
  constexpr size_t kMountPointField = 4;
  MountPoints points;
  const std::vector<std::string> lines = absl::StrSplit(std::string(mountinfo), '\n');
  for (const std::string& line : lines) {
    const std::vector<std::string> fields = absl::StrSplit(line, ' ');
    std::string point;
    if (fields.size() > kMountPointField && absl::CUnescape(fields[kMountPointField], &point) &&
        point != "/") {
      points.insert(point);
    }
  }
  return points;
}

// Resolves `path`, which need not exist, until it reaches one of `points`. Returns true if it
// reaches none.
bool IsOnRootMount(const std::string& path, const MountPoints& points) {
  namespace fs = std::filesystem;
  int links_left = 40;  // The kernel's limit.
  std::error_code error;
  const fs::path absolute = fs::absolute(path, error);
  if (error) return false;
  std::deque<fs::path> names(absolute.begin(), absolute.end());
  for (fs::path resolved; !names.empty();) {
    const fs::path name = names.front();
    names.pop_front();
    if (name.empty() || name == ".") continue;
    const fs::path next = name == ".." ? resolved.parent_path() : resolved / name;
    if (points.contains(next.string())) return false;
    const fs::path target = fs::read_symlink(next, error);
    if (error) {
      resolved = next;
    } else if (--links_left < 0) {
      return false;
    } else {
      names.insert(names.begin(), target.begin(), target.end());
    }
  }
  return true;
}

bool HasOverlayRoot() {
  struct statfs root = {};
  return statfs("/", &root) == 0 && root.f_type == OVERLAYFS_SUPER_MAGIC;
}

}  // namespace

bool IsContainerMain(const ProcessView& process) {
  // The container may have an init process or a shared PID namespace.
  if (process.overlay_root) return process.pid == 1 || process.parent_pid <= 1;
  // With any storage driver, Docker, Podman and the kubelet mount a hosts file.
  return process.pid == 1 && ParseMountPoints(process.mountinfo).contains("/etc/hosts");
}

std::string ReadContainerMounts() {
  std::ostringstream text;
  text << std::ifstream("/proc/self/mountinfo").rdbuf();
  const ProcessView self{.pid = getpid(),
                         .parent_pid = getppid(),
                         .overlay_root = HasOverlayRoot(),
                         .mountinfo = text.str()};
  return IsContainerMain(self) ? self.mountinfo : "";
}

void DoubtContainerFiles(std::string_view mountinfo, Outcome* outcome) {
  const MountPoints points = ParseMountPoints(mountinfo);
  if (points.empty() || IsOnRootMount(outcome->config->data_dir, points)) return;
  const auto check = [&](const char* flag, const std::string& path) {
    if (path.empty() || !IsOnRootMount(path, points)) return;
    outcome->doubts.push_back(
        {.flag = flag,
         .text = StrCat("--", flag, " names ", GoQuote(path),
                        ", which is on no volume and is deleted with the container. Mount a "
                        "volume there; with kubeadm, pass the patch that adds it."),
         .ineffective = true});
  };
  if (!audit::AuditStreamOf(outcome->audit.path)) check("audit-log", outcome->audit.path);
  const StatusOr<Url> url = ParseUrl(outcome->backup.url);
  if (url.ok() && url->scheme == "file") check("backup-url", url->path);
}

}  // namespace kvorum::flags
