// Configures name resolution in the statically linked programs (cmake/static.cmake).
//
// Even a static glibc loads the NSS modules that /etc/nsswitch.conf lists. They are linked against
// the host's glibc, and crash the process if its version differs. The "files" and "dns" services
// are built in, and selecting them here also stops glibc from rereading that file.

#include <nss.h>

namespace kvorum {
namespace {

[[gnu::constructor]] void UseBuiltInNameServices() {
  __nss_configure_lookup("hosts", "files dns");
  __nss_configure_lookup("services", "files");
}

}  // namespace
}  // namespace kvorum
