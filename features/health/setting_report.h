#pragma once
// SettingReport holds the settings that kvorumpb.Diagnostics reports.

#include <map>
#include <string>
#include <vector>

namespace kvorum::health {

struct SettingReport {
  struct Flag {
    std::string name;
    std::string value;  // Secrets are masked.
    bool is_set = false;
  };
  std::vector<Flag> flags;
  // The values that must be equal on all members, by flag. Any user may read them.
  std::map<std::string, std::string> shared;
  // The paths of the CA bundles and CRLs, by flag. Their loaded contents must be equal too.
  std::map<std::string, std::string> trust_files;
};

}  // namespace kvorum::health
