#include "cmd/kvorum/start_check.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <string>

#include "api/listener/endpoints.h"
#include "base/files/durable_dirs.h"
#include "base/files/env.h"
#include "base/go/go_errno.h"
#include "base/strings.h"
#include "cmd/kvorum/check_config.h"
#include "features/audit/destination.h"
#include "features/audit/startup_gap.h"
#include "net/tls/inspect/flag_errors.h"
#include "server/auth/token_provider.h"
#include "server/datadir/data_paths.h"

namespace kvorum {
namespace {

// Creates a temporary file in `dir`, or in its closest existing ancestor. Permissions alone prove
// little for root. A full disk is not an error here.
Status CheckCanCreateIn(std::string dir) {
  struct stat entry = {};
  while (lstat(dir.c_str(), &entry) != 0 && errno == ENOENT && ParentDir(dir) != dir) {
    dir = ParentDir(dir);
  }
  int fd = open(dir.c_str(), O_TMPFILE | O_WRONLY | O_CLOEXEC, 0600);
  if (fd < 0) {  // Not every file system has unnamed files.
    std::string path = JoinPath(dir, ".touch-XXXXXX");
    fd = mkostemp(path.data(), O_CLOEXEC);
    if (fd >= 0) unlink(path.c_str());
  }
  if (fd >= 0) {
    close(fd);
  } else if (const int error = errno; error != ENOSPC && error != EDQUOT) {
    return absl::FailedPreconditionError(
        StrCat("cannot create a file in ", dir, ": ", GoErrno(error)));
  }
  return absl::OkStatus();
}

// An existing file may be writable in a directory that is not.
Status ProbeAuditLog(const std::string& path) {
  Env& env = PosixEnv();
  if (!env.Exists(path)) {
    RETURN_IF_ERROR(CheckCanCreateIn(ParentDir(path)));
  } else {
    ASSIGN_OR_RETURN(const auto file, env.Open(path, OpenMode::kReadWrite));
    RETURN_IF_ERROR(file->TryLock(), path);
  }
  return audit::FindLastRun(env, path, MemberId(0)).status();
}

// FrontEnd::Check would repeat its warnings at each call.
Status CheckClientTls(const server::Config& config) {
  for (const auto* urls :
       {&config.listen_client_urls, &config.listen_client_http_urls, &config.listen_metrics_urls}) {
    if (std::ranges::none_of(*urls, api::IsSecure)) continue;
    const Status loaded = tls::Context::New(config.client_tls).status();
    return loaded.ok() ? loaded : tls::WithFlags(loaded, config.client_tls, "");
  }
  return absl::OkStatus();
}

}  // namespace

Status CheckStartAfterWaiting(const server::Config& config, const flags::Outcome& flags) {
  const server::DataPaths paths = server::DataPaths::Of(config);
  for (const std::string& dir : {paths.data, paths.member, paths.snap, paths.wal}) {
    RETURN_IF_ERROR(CheckCanCreateIn(dir), dir == config.wal_dir ? "--wal-dir" : "--data-dir");
  }
  if (const std::string& path = flags.audit.path; !path.empty() && !audit::AuditStreamOf(path)) {
    RETURN_IF_ERROR(CheckAuditLogPath(path));
    RETURN_IF_ERROR(ProbeAuditLog(path), "cannot open --audit-log");
  }
  RETURN_IF_ERROR(
      server::TokenProvider::New(config.auth_token, config.auth_token_ttl, &SystemClock()).status(),
      "cannot load the keys of --auth-token");
  return CheckClientTls(config);
}

}  // namespace kvorum
