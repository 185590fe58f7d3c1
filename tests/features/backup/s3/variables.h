#pragma once
// Environment variables for tests, which must not depend on the host's AWS configuration.

#include <map>
#include <string>
#include <utility>

#include "features/backup/store/store_url.h"

namespace kvorum::backup {

inline GetVariable Variables(std::map<std::string, std::string> values = {}) {
  return [values = std::move(values)](const char* name) {
    return values.contains(name) ? values.at(name) : "";
  };
}

}  // namespace kvorum::backup
