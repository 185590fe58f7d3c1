#include "net/tls/session/reload_status.h"

#include <absl/strings/escaping.h>

#include <map>
#include <memory>
#include <utility>

#include "base/utf8.h"
#include "net/tls/session/reloader.h"

namespace kvorum::tls {

std::vector<FileStatus> FileStatuses() {
  // Several ports can use one file.
  std::map<std::pair<std::string, std::string>, FileStatus> merged;
  for (const std::shared_ptr<Reloader>& reloader : Reloader::All()) {
    for (const FileStatus& file : reloader->Statuses()) {
      merged.try_emplace({file.kind, file.path}, file).first->second.status.Update(file.status);
    }
  }
  std::vector<FileStatus> all;
  for (const auto& [key, file] : merged) all.push_back(file);
  return all;
}

void ReloadChangedFiles() {
  for (const std::shared_ptr<Reloader>& reloader : Reloader::All()) {
    const StatusOr<std::shared_ptr<const Material>> material = reloader->Get(/*server=*/false);
    if (material.ok() && (*material)->reload != nullptr) (*material)->reload->done.Wait();
    reloader->RecheckSessions();
  }
}

std::string_view EffectOfFailure(std::string_view kind) {
  return kind == "crl" ? "New connections that present a certificate are rejected."
                       : "New connections use the version that was loaded before.";
}

void CollectFileStatuses(metrics::Samples* samples) {
  for (const FileStatus& file : FileStatuses()) {
    // Prometheus rejects the whole scrape if a label is not UTF-8.
    const std::string path = IsUtf8(file.path) ? file.path : absl::CHexEscape(file.path);
    samples->AddGauge("kvorum_tls_reload_failing", "1 while a TLS file cannot be loaded.",
                      file.status.ok() ? 0 : 1, {{"kind", file.kind}, {"path", path}});
  }
}

}  // namespace kvorum::tls
