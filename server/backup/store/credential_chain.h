#pragma once
// Chooses the provider of the S3 credentials. As in the AWS SDKs, the first that is configured
// wins, and its failure does not select the next:
//
//   1. AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.
//   2. AWS_WEB_IDENTITY_TOKEN_FILE and AWS_ROLE_ARN.
//   3. The profile AWS_PROFILE or "default": keys in the credentials file, a web identity,
//      credential_process, or keys in the config file.
//   4. Container credentials.
//
// The SDKs end with the instance metadata service. kvorum never contacts it, because no setting
// would have named it.

#include <string>

#include "base/status.h"
#include "server/backup/store/connection_options.h"
#include "server/backup/store/credentials.h"
#include "server/backup/store/store_url.h"

namespace kvorum::server::backup {

struct CredentialSettings {
  GetVariable variable;
  std::string region;
  ConnectionOptions connection;
};

// Reads the current variables and files, without using the network or starting a process.
StatusOr<CredentialProvider> ChooseCredentialProvider(const CredentialSettings& settings);

}  // namespace kvorum::server::backup
