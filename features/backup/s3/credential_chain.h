#pragma once
// Chooses the provider of the S3 credentials. The first that is configured wins, and its failure
// does not select the next:
//
//   1. AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.
//   2. The keys of the profile AWS_PROFILE or "default" in the credentials file.
//   3. AWS_WEB_IDENTITY_TOKEN_FILE and AWS_ROLE_ARN.
//   4. The profile's web identity, its credential_process, or its keys in the config file.
//   5. Container credentials.
//
// The AWS SDK for Go swaps 2 and 3. A webhook may inject the variables of 3 for another purpose,
// and must not change the identity of a deployment that was set up with a file.
//
// The SDKs end with the instance metadata service. kvorum never contacts it, because no setting
// would have named it.

#include <string>

#include "base/status.h"
#include "features/backup/s3/connection_options.h"
#include "features/backup/s3/credentials.h"
#include "features/backup/store/store_url.h"

namespace kvorum::backup {

struct CredentialSettings {
  GetVariable variable;
  std::string region;
  ConnectionOptions connection;
};

// Reads the current variables and files, without using the network or starting a process.
StatusOr<CredentialProvider> ChooseCredentialProvider(const CredentialSettings& settings);

}  // namespace kvorum::backup
