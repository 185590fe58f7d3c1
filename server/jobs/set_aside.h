#pragma once
// The inventory of set-aside directories, which hold old data until the operator deletes them.

#include <string>
#include <vector>

#include "server/data_file.h"
#include "server/datadir/data_paths.h"

namespace kvorum::server {

struct ExtensionHost;

// Returns the paths of the set-aside directories among `kinds`, and updates their gauges.
StatusOr<std::vector<std::string>> SurveySetAside(Env& env, const DataPaths& paths,
                                                  DataFiles kinds);

// Makes the member report its own set-aside directories and those among `feature_files`.
void AttachSetAsideReport(const ExtensionHost& host, DataFiles feature_files);

}  // namespace kvorum::server
