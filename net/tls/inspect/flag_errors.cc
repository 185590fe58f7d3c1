#include "net/tls/inspect/flag_errors.h"

#include <string>

#include "base/strings.h"
#include "net/tls/files/pem.h"
#include "net/tls/session/context.h"

namespace kvorum::tls {
namespace {

std::string FlagText(std::string_view prefix, std::string_view flag, const std::string& file) {
  return StrCat("--", prefix, flag, "=", file);
}

}  // namespace

Status WithFlags(const Status& error, const Options& options, std::string_view prefix) {
  const auto is_from = [&error](const Status& status) {
    return !status.ok() && status.message() == error.message();
  };
  const auto pair_error = [&](const std::string& cert_file, const std::string& key_file) {
    return !cert_file.empty() && is_from(LoadKeyPair(cert_file, key_file).status());
  };
  if (pair_error(options.cert_file, options.key_file)) {
    return WithContext(error, StrCat(FlagText(prefix, "cert-file", options.cert_file), " ",
                                     FlagText(prefix, "key-file", options.key_file)));
  }
  if (pair_error(options.client_cert_file, options.client_key_file)) {
    return WithContext(error,
                       StrCat(FlagText(prefix, "client-cert-file", options.client_cert_file), " ",
                              FlagText(prefix, "client-key-file", options.client_key_file)));
  }
  const std::string& cas = options.trusted_ca_file;
  if (!cas.empty() && is_from(LoadCaBundle(cas).status())) {
    return WithContext(error, FlagText(prefix, "trusted-ca-file", cas));
  }
  if (!options.crl_file.empty() && is_from(LoadRevokedSerials(options.crl_file).status())) {
    const std::string_view flag = prefix.empty() ? "client-crl-file" : "crl-file";
    return WithContext(error, FlagText(prefix, flag, options.crl_file));
  }
  return error;
}

Status CheckClientFiles(const Options& options, std::string_view prefix) {
  if (!options.empty()) {
    const Status pair =
        Context::New({.cert_file = options.cert_file, .key_file = options.key_file}).status();
    RETURN_IF_ERROR(pair, StrCat(FlagText(prefix, "cert", options.cert_file), " ",
                                 FlagText(prefix, "key", options.key_file)));
  }
  if (options.trusted_ca_file.empty()) return absl::OkStatus();
  const StatusOr<std::vector<X509Ptr>> cas = LoadCaBundle(options.trusted_ca_file);
  Status status = cas.status();
  if (cas.ok() && cas->empty() && !options.skip_server_verification) {
    status = absl::InvalidArgumentError("the CA file contains no certificates");
  }
  return WithContext(status, FlagText(prefix, "cacert", options.trusted_ca_file));
}

}  // namespace kvorum::tls
