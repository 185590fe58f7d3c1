#include "base/files/unused_path.h"

#include "base/strings.h"

namespace kvorum {

StatusOr<std::string> UnusedPath(Env& env, const std::string& path, std::string_view separator) {
  for (int n = 1;; ++n) {
    std::string candidate = n == 1 ? path : StrCat(path, separator, n);
    ASSIGN_OR_RETURN(const bool exists, env.CheckExists(candidate));
    if (!exists) return candidate;
  }
}

}  // namespace kvorum
