#include "net/tls/inspect/expiry_monitor.h"

#include <set>
#include <utility>

#include "base/log/log.h"
#include "base/start_thread.h"
#include "net/tls/inspect/remote_problems.h"
#include "net/tls/session/reload_status.h"

namespace kvorum::tls {

ExpiryMonitor::ExpiryMonitor(const std::vector<CertificateFile>& files, const Clock* clock)
    : clock_(clock) {
  for (const CertificateFile& file : files) watched_.push_back({.file = file});
}

ExpiryMonitor::~ExpiryMonitor() {
  stop_.Notify();
  if (thread_.joinable()) thread_.join();
}

Status ExpiryMonitor::Start(Duration interval) {
  if (watched_.empty()) return absl::OkStatus();
  Poll();
  const auto run = [this, interval] {
    while (!stop_.WaitFor(interval)) Poll();
  };
  ASSIGN_OR_RETURN(thread_, StartThread("certificates", run));
  return absl::OkStatus();
}

void ExpiryMonitor::Poll() {
  const TimePoint now = clock_->Now();
  ReloadChangedFiles();
  ExamineClients(clock_->WallNow());
  std::set<std::string> rejected;
  for (const FileStatus& file : FileStatuses()) {
    if (!file.status.ok()) rejected.insert(file.path);
  }
  std::vector<CertificateInUse> in_use;
  for (Watched& watched : watched_) {
    // The certificates of a rejected file are not in use, and must not hide the expiry of those
    // that are.
    if (watched.certificates.empty() || !rejected.contains(watched.file.path)) Reload(&watched);
    if (now >= watched.next_warning &&
        WarnOfExpiry(watched.file, watched.certificates, clock_->WallNow())) {
      watched.next_warning = now + kWarningInterval;
    }
    for (const Validity& certificate : watched.certificates) {
      in_use.push_back({.file = watched.file, .validity = certificate});
    }
  }
  absl::MutexLock lock(&mutex_);
  in_use_ = std::move(in_use);
}

void ExpiryMonitor::Reload(Watched* watched) {
  // The stamp predates the read, so a concurrent change causes another read at the next poll.
  const FileStamp stamp = StampsOf({watched->file.path}).front();
  if (watched->error.empty() && stamp != FileStamp() && stamp == watched->stamp) return;
  StatusOr<std::vector<Validity>> all = ReadValidities(watched->file.path);
  const std::string error(all.status().message());
  if (!all.ok() && error != watched->error) {
    LOG_WARN("cannot read the expiry time of a certificate", {"flag", watched->file.flag},
             {"path", watched->file.path}, {"error", error});
  }
  watched->error = error;
  if (!all.ok()) return;
  watched->stamp = stamp;
  std::vector<Validity> certificates = SelectReported(*std::move(all));
  if (certificates != watched->certificates) watched->next_warning = TimePoint::min();
  watched->certificates = std::move(certificates);
}

void ExpiryMonitor::Collect(metrics::Samples* samples) const {
  CollectFileStatuses(samples);
  for (const auto& [file, certificate] : Certificates()) {
    samples->AddGauge("kvorum_certificate_expiration_timestamp_seconds",
                      "Time at which a certificate expires, in seconds since the Unix epoch.",
                      static_cast<double>(certificate.not_after),
                      {{"flag", file.flag},
                       {"index", std::to_string(certificate.index)},
                       {"subject", certificate.subject}});
  }
  // One client may present several certificates with one subject, but a series must be unique.
  std::set<metrics::Labels> seen;
  for (const RemoteProblem& one : RemoteProblems(clock_->Now())) {
    const metrics::Labels labels = {
        {"address", one.ip}, {"problem", std::string(one.type)}, {"subject", one.subject}};
    if (!seen.insert(labels).second) continue;
    samples->AddGauge("kvorum_remote_certificate_problem",
                      "1 for each client that needs a new certificate, and for each peer that is "
                      "rejected because of its address.",
                      1, labels);
  }
}

std::vector<CertificateInUse> ExpiryMonitor::Certificates() const {
  absl::MutexLock lock(&mutex_);
  return in_use_;
}

}  // namespace kvorum::tls
