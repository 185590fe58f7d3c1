#include "net/tls/x509/chain.h"

#include <openssl/err.h>

#include "base/check.h"
#include "net/tls/x509/go_chain.h"
#include "net/tls/x509/openssl_chain.h"

namespace kvorum::tls {

ChainResult VerifyChain(X509_STORE_CTX* chain, Usage usage, const std::string& host) {
  ChainResult result = VerifyByGoRules(chain, usage, host);
  if (result.verdict != Verdict::kTrusted && PassesOpenSslRules(chain, usage, host)) {
    result.verdict = Verdict::kTrusted;
  }
  ERR_clear_error();
  return result;
}

bool ChecksTime(X509_STORE_CTX* chain) {
  const X509_VERIFY_PARAM* const how = X509_STORE_CTX_get0_param(chain);
  return (X509_VERIFY_PARAM_get_flags(how) & X509_V_FLAG_NO_CHECK_TIME) == 0;
}

// The calls below fail only if memory runs out.

ChainContext::ChainContext(X509_STORE* trusted, const std::vector<X509Ptr>& presented)
    : presented_(sk_X509_new_null()), context_(X509_STORE_CTX_new()) {
  CHECK(presented_ != nullptr && context_ != nullptr && !presented.empty());
  for (const X509Ptr& certificate : presented) {
    CHECK(sk_X509_push(presented_, certificate.get()) > 0);
  }
  CHECK(X509_STORE_CTX_init(context_, trusted, presented.front().get(), presented_) == 1);
  X509_VERIFY_PARAM_set_auth_level(X509_STORE_CTX_get0_param(context_), kSecurityLevel);
}

ChainContext::~ChainContext() {
  X509_STORE_CTX_free(context_);
  sk_X509_free(presented_);
}

StorePtr NewStore(const std::vector<X509Ptr>& cas) {
  StorePtr store(X509_STORE_new());
  CHECK(store != nullptr);
  for (const X509Ptr& ca : cas) CHECK(X509_STORE_add_cert(store.get(), ca.get()) == 1);
  return store;
}

std::vector<X509Ptr> TrustedWithSubject(X509_STORE_CTX* chain, const X509_NAME* subject) {
  STACK_OF(X509)* const found = X509_STORE_CTX_get1_certs(chain, subject);
  std::vector<X509Ptr> all;
  for (int i = 0; i < sk_X509_num(found); ++i) all.emplace_back(sk_X509_value(found, i));
  sk_X509_free(found);
  return all;
}

}  // namespace kvorum::tls
