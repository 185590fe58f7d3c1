#pragma once
// Obtains the temporary credentials of a role over HTTP: from STS in exchange for a web identity
// token, or from the credential endpoint of a container. Creating a provider reads its token file
// and uses no network. Redirects are not followed.

#include <string>

#include "base/status.h"
#include "features/backup/s3/connection_options.h"
#include "features/backup/s3/credentials.h"
#include "features/backup/store/service_url.h"
#include "features/backup/store/store_url.h"

namespace kvorum::backup {

struct WebIdentity {
  std::string token_file;
  std::string role_arn;
  std::string session_name;  // If empty, a name is generated.
};

// Returns the endpoint in AWS_ENDPOINT_URL_STS or AWS_ENDPOINT_URL, or else AWS's endpoint for
// `region`. The latter requires a role of an AWS account, so that AWS receives no token that was
// meant for another service.
StatusOr<ServiceUrl> StsUrl(const GetVariable& variable, const std::string& region,
                            const std::string& role_arn);
StatusOr<CredentialProvider> NewWebIdentityProvider(const WebIdentity& identity,
                                                    const ServiceUrl& sts,
                                                    const ConnectionOptions& connection);

// Returns the endpoint in AWS_CONTAINER_CREDENTIALS_RELATIVE_URI or, without that variable, in
// AWS_CONTAINER_CREDENTIALS_FULL_URI. Plain HTTP is allowed only for loopback and for the addresses
// of the ECS and EKS agents. Returns NotFound if neither variable is set.
StatusOr<ServiceUrl> ContainerCredentialsUrl(const GetVariable& variable);
// The provider never uses a proxy, because the agent runs on this host.
StatusOr<CredentialProvider> NewContainerProvider(const GetVariable& variable,
                                                  const ServiceUrl& url,
                                                  ConnectionOptions connection);

}  // namespace kvorum::backup
