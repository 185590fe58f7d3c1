#include "net/tls/session/reloader.h"

#include <algorithm>
#include <utility>

#include "base/log/log.h"
#include "base/sha256.h"
#include "base/start_thread.h"
#include "base/strings.h"
#include "net/tls/session/ciphers.h"
#include "net/tls/session/open_sessions.h"

namespace kvorum::tls {
namespace {

struct ReloaderRegistry {
  absl::Mutex mutex;
  std::vector<std::weak_ptr<Reloader>> all ABSL_GUARDED_BY(mutex);
};

ReloaderRegistry& Reloaders() {
  static auto* const registry = new ReloaderRegistry;
  return *registry;
}

// An I/O error, such as running out of file descriptors, can end without a change to the file.
bool IsTransient(const Status& status) { return absl::IsUnavailable(status); }

StatusOr<KeyPair> LoadUsablePair(const std::vector<std::string>& paths, size_t* broken_blocks) {
  ASSIGN_OR_RETURN(KeyPair pair, LoadKeyPair(paths[0], paths[1], broken_blocks));
  RETURN_IF_ERROR(CheckUsable(pair));
  return pair;
}

Status EmptyBundle() { return absl::InvalidArgumentError("the CA file contains no certificates"); }

// These return FileStatus::contents.
std::string ContentsText(const KeyPair&) { return ""; }

std::string ContentsText(const std::set<std::string>& items) {
  if (items.empty()) return "none";
  std::string all;
  for (const std::string& item : items) StrAppend(&all, item.size(), ":", item);
  return StrCat(items.size(), items.size() == 1 ? " entry" : " entries", " with digest ",
                HexSha256(all).substr(0, 12));
}

std::string ContentsText(const std::vector<X509Ptr>& cas) {
  std::set<std::string> fingerprints;
  for (const X509Ptr& ca : cas) {
    std::string sum(Sha256::kSize, '\0');
    X509_digest(ca.get(), EVP_sha256(), reinterpret_cast<unsigned char*>(sum.data()), nullptr);
    fingerprints.insert(std::move(sum));
  }
  return ContentsText(fingerprints);
}

}  // namespace

StatusOr<std::shared_ptr<Reloader>> Reloader::New(std::shared_ptr<const Options> options) {
  std::vector<std::string> unsupported;
  RETURN_IF_ERROR(OpenSslCiphers(options->cipher_suites, &unsupported).status());
  auto reloader = std::make_shared<Reloader>(std::move(options));
  const Materials materials = reloader->LoadChanged();
  for (const Status& status :
       {reloader->cas_.status, reloader->pair_.status, reloader->crl_.status,
        reloader->client_pair_.status, materials.server.status(), materials.client.status()}) {
    // etcd starts with an empty CA bundle, and then trusts no certificate.
    if (status != EmptyBundle()) RETURN_IF_ERROR(status);
  }
  reloader->started_ = true;
  ReloaderRegistry& registry = Reloaders();
  absl::MutexLock lock(&registry.mutex);
  std::erase_if(registry.all, [](const std::weak_ptr<Reloader>& one) { return one.expired(); });
  registry.all.push_back(reloader);
  return reloader;
}

std::vector<std::shared_ptr<Reloader>> Reloader::All() {
  std::vector<std::shared_ptr<Reloader>> all;
  ReloaderRegistry& registry = Reloaders();
  absl::MutexLock lock(&registry.mutex);
  for (const std::weak_ptr<Reloader>& weak : registry.all) {
    if (std::shared_ptr<Reloader> one = weak.lock()) all.push_back(std::move(one));
  }
  return all;
}

Reloader::Reloader(std::shared_ptr<const Options> options) : options_(std::move(options)) {
  const Options& o = *options_;
  const bool serves = !o.empty();
  if (serves) pair_.paths = {o.cert_file, o.key_file};
  if (serves && !o.crl_file.empty()) crl_.paths = {o.crl_file};
  if (!o.client_cert_file.empty()) client_pair_.paths = {o.client_cert_file, o.client_key_file};
  if (!o.trusted_ca_file.empty() && (serves || ChecksPeer(o, /*server=*/false))) {
    cas_.paths = {o.trusted_ca_file};
  }
  for (const auto* paths : {&pair_.paths, &client_pair_.paths, &cas_.paths, &crl_.paths}) {
    paths_.insert(paths_.end(), paths->begin(), paths->end());
  }
  if (!cas_.paths.empty() || !crl_.paths.empty() || o.client_cert_auth) {
    sessions_ = std::make_shared<OpenSessions>();
  }
}

Reloader::~Reloader() {
  std::thread thread;
  {
    absl::MutexLock lock(&mutex_);
    thread = std::move(thread_);
  }
  if (thread.joinable()) thread.join();
}

StatusOr<std::shared_ptr<const Material>> Reloader::Get(bool server) {
  const std::vector<FileStamp> stamps = StampsOf(paths_);
  std::shared_ptr<Reload> reload;
  std::thread finished;
  bool run_inline = false;
  {
    absl::MutexLock lock(&mutex_);
    if (stamps == published_.stamps && !published_.retry) {
      return server ? published_.materials.server : published_.materials.client;
    }
    // A reload that has already begun may have missed this change.
    if (requested_ == nullptr) requested_ = std::make_shared<Reload>();
    reload = requested_;
    if (!std::exchange(running_, true)) {
      StatusOr<std::thread> thread = StartThread("tls-reload", [this] { Run(); });
      run_inline = !thread.ok();
      if (thread.ok()) finished = std::exchange(thread_, *std::move(thread));
    }
  }
  if (finished.joinable()) finished.join();
  // At the thread limit, one slow handshake is better than ignoring a revocation.
  if (run_inline) Run();
  return std::make_shared<const Material>(
      Material{.options = options_, .server = server, .reload = std::move(reload)});
}

Materials Reloader::Current() const {
  absl::MutexLock lock(&mutex_);
  return published_.materials;
}

void Reloader::RecheckSessions() {
  if (sessions_ != nullptr) sessions_->Recheck(Current());
}

std::vector<FileStatus> Reloader::Statuses() const {
  absl::MutexLock lock(&mutex_);
  return published_.statuses;
}

template <typename Contents, typename Load>
bool Reloader::Update(Source<Contents>* source, Load load) {
  // The stamps predate the read, so a concurrent change causes another reload. This covers a
  // rotation during which the new certificate is read with the old key.
  std::vector<FileStamp> stamps = StampsOf(source->paths);
  if (stamps == source->stamps && !IsTransient(source->status)) return false;
  source->stamps = std::move(stamps);
  size_t broken_blocks = 0;
  StatusOr<Contents> contents = load(source->paths, &broken_blocks);
  // As in etcd, startup skips malformed blocks. A new one suggests a partially written file.
  if (contents.ok() && started_ && broken_blocks > source->broken_blocks) {
    contents = absl::InvalidArgumentError("a PEM block is truncated or malformed");
  }
  const Status before = std::exchange(source->status, contents.status());
  if (!contents.ok()) {
    if (started_ && source->status != before) {
      LOG_WARN("failed to reload a TLS file", {"kind", source->kind}, {"paths", source->paths},
               {"error", source->status}, {"effect", EffectOfFailure(source->kind)});
    }
    return false;
  }
  if (started_) LOG_INFO("reloaded a TLS file", {"kind", source->kind}, {"paths", source->paths});
  source->contents = *std::move(contents);
  source->broken_blocks = broken_blocks;
  return true;
}

Materials Reloader::LoadChanged() {
  Published next;
  const auto load_cas = [](const std::vector<std::string>& paths, size_t* broken_blocks) {
    StatusOr<std::vector<X509Ptr>> cas = LoadCaBundle(paths[0], broken_blocks);
    if (cas.ok() && cas->empty()) cas = EmptyBundle();
    return cas;
  };
  const auto load_crl = [](const std::vector<std::string>& paths, size_t*) {
    return LoadRevokedSerials(paths[0]);
  };
  const Status crl_before = crl_.status;
  bool outdated = !built_.server.ok() || !built_.client.ok();
  const auto update = [&](auto* source, auto load) {
    if (source->paths.empty()) return;
    if (Update(source, load)) outdated = true;
    if (IsTransient(source->status)) next.retry = true;
    next.stamps.insert(next.stamps.end(), source->stamps.begin(), source->stamps.end());
    next.statuses.push_back(
        {source->kind, source->paths.front(), source->status, ContentsText(source->contents)});
  };
  // The order is that of `paths_`.
  update(&pair_, LoadUsablePair);
  update(&client_pair_, LoadUsablePair);
  update(&cas_, load_cas);
  update(&crl_, load_crl);
  if (outdated || crl_.status != crl_before) built_ = Build();
  if (!built_.server.ok() || !built_.client.ok()) next.retry = true;
  next.materials = built_;
  absl::MutexLock lock(&mutex_);
  std::swap(published_, next);  // The old Material is freed after the mutex is released.
  return built_;
}

Materials Reloader::Build() const {
  Materials built;
  built.server = std::shared_ptr<const Material>();  // Null without a certificate.
  if (!options_->empty()) {
    built.server = BuildMaterial({.options = options_,
                                  .server = true,
                                  .revoked_serials = crl_.contents,
                                  .revoked_status = crl_.status,
                                  .sessions = sessions_},
                                 pair_.contents, cas_.contents);
  }
  const Source<KeyPair>& pair = client_pair_.paths.empty() ? pair_ : client_pair_;
  // Unlike etcd, a client checks the CRL too. Raft messages flow in both directions on the
  // connections that a member dials, so a revoked member would otherwise stay in the cluster.
  built.client =
      BuildMaterial({.options = options_, .revoked_serials = crl_.contents, .sessions = sessions_},
                    pair.contents, cas_.contents);
  return built;
}

void Reloader::Run() {
  for (;;) {
    std::shared_ptr<Reload> reload;
    {
      absl::MutexLock lock(&mutex_);
      reload = std::exchange(requested_, nullptr);
      running_ = reload != nullptr;
    }
    if (reload == nullptr) return;
    reload->result = LoadChanged();
    reload->done.Notify();
  }
}

}  // namespace kvorum::tls
