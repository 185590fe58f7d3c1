// Fuzzes the web console's POST /ui/diagnose, from the JSON to the report.
#include "base/check.h"
#include "features/console/site.h"
#include "tests/fuzz/target.h"

namespace kvorum::console::diagnose_fuzz {

KVORUM_FUZZ(diagnose, bytes) {
  const Site site;
  const int status = site.Handle({.method = "POST", .path = "/ui/diagnose"}, bytes).status;
  CHECK(status == 200 || status == 400 || status == 413) << status;
}

}  // namespace kvorum::console::diagnose_fuzz
