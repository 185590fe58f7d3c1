#include "features/backup/s3/role_credentials.h"

#include <absl/strings/ascii.h>
#include <absl/strings/str_replace.h>
#include <absl/strings/str_split.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "base/net/ip_address.h"
#include "base/strings.h"
#include "features/backup/s3/blocking_client.h"
#include "features/backup/s3/s3_error.h"
#include "features/backup/s3/signature.h"
#include "features/backup/s3/xml.h"

namespace kvorum::backup {
namespace {

constexpr Duration kRoleRequestTimeout = std::chrono::seconds(15);
constexpr size_t kMaxRoleResponseBytes = 256 << 10;
constexpr char kEcsAgentAddress[] = "169.254.170.2";
constexpr char kEksAgentAddress[] = "169.254.170.23";
constexpr char kEksAgentIpv6Address[] = "fd00:ec2::23";

// A POST request if `body` is not empty, and otherwise a GET request.
struct RoleRequest {
  ServiceUrl url;
  http::Headers headers;
  std::string body;
  std::string token;  // The secret in the request, which is removed from error messages.
};

StatusOr<http::Reply> SendRoleRequest(const RoleRequest& request,
                                      const ConnectionOptions& connection,
                                      Cancellation& cancellation) {
  ASSIGN_OR_RETURN(const auto client,
                   BlockingClient::New(request.url.endpoint, connection, cancellation));
  http::Headers headers = request.headers;
  headers.emplace_back("User-Agent", "kvorum");
  const std::string head =
      http::RequestHead(request.body.empty() ? "GET" : "POST", request.url.target,
                        request.url.host_header, headers, {.bytes = request.body.size()});
  return client->Send({.request = std::make_shared<const std::string>(head + request.body),
                       .response_timeout = kRoleRequestTimeout,
                       .max_body_bytes = kMaxRoleResponseBytes},
                      kRoleRequestTimeout, /*is_cleanup=*/false);
}

// Returns the error for a response with the error code `code` and the explanation `text`.
Status RoleResponseError(const RoleRequest& request, int status, const std::string& code,
                         std::string text) {
  if (!code.empty()) text = StrCat(code, ": ", text);
  if (!request.token.empty()) {
    const std::string encoded = AwsEncode(request.token, /*keep_slashes=*/false);
    absl::StrReplaceAll({{request.token, "..."}, {encoded, "..."}}, &text);
  }
  const std::string message =
      StrCat("HTTP ", status, text.empty() ? "" : " " + QuoteServerText(text));
  // The AWS SDKs retry these codes. STS reports a valid token as invalid while it cannot fetch the
  // keys of the identity provider.
  const bool transient = status >= 500 || status == 408 || status == 429 || code == "Throttling" ||
                         code == "IDPCommunicationError" || code == "InvalidIdentityToken";
  return transient ? absl::UnavailableError(message) : absl::FailedPreconditionError(message);
}

StatusOr<IssuedCredentials> ParseStsResponse(const RoleRequest& request, const http::Reply& reply) {
  const XmlElement root = ParseXml(reply.body).value_or(XmlElement());
  if (reply.status != http::kOk) {
    const XmlElement& error = root.name == "Error" ? root : root.Child("Error");
    return RoleResponseError(request, reply.status, error.Text("Code"), error.Text("Message"));
  }
  const XmlElement& issued = root.Child("AssumeRoleWithWebIdentityResult").Child("Credentials");
  const auto text = [&](const char* name) {
    std::string value = issued.Text(name);
    absl::StripAsciiWhitespace(&value);
    return value;
  };
  if (text("SessionToken").empty() || text("Expiration").empty()) {
    return absl::UnavailableError("the response has no temporary credentials");
  }
  return WithExpiration({text("AccessKeyId"), text("SecretAccessKey"), text("SessionToken")},
                        text("Expiration"), SystemClock().WallNow());
}

StatusOr<IssuedCredentials> ParseContainerResponse(const RoleRequest& request,
                                                   const http::Reply& reply) {
  auto fields = ParseJsonFields(reply.body);
  if (!fields && reply.status == http::kOk) {
    return absl::UnavailableError("the response is not a JSON object");
  }
  // The EKS agent explains an error in plain text. Malformed JSON could contain credentials.
  if (!fields) {
    const bool is_text = reply.body.find('{') == std::string::npos;
    return RoleResponseError(request, reply.status, "", is_text ? reply.body : "");
  }
  auto& field = *fields;
  if (reply.status != http::kOk) {
    return RoleResponseError(request, reply.status, field["code"], field["message"]);
  }
  return WithExpiration({field["accesskeyid"], field["secretaccesskey"], field["token"]},
                        field["expiration"], SystemClock().WallNow());
}

using RoleResponseParser = StatusOr<IssuedCredentials> (*)(const RoleRequest&, const http::Reply&);

// `context` is the prefix of the provider's errors.
CredentialProvider NewRoleProvider(const std::string& context, const RoleRequest& request,
                                   const ConnectionOptions& connection, RoleResponseParser parse) {
  return {.fetch = [=](Cancellation& cancellation) -> StatusOr<IssuedCredentials> {
    const StatusOr<http::Reply> reply = SendRoleRequest(request, connection, cancellation);
    RETURN_IF_ERROR(reply.status(), context);
    StatusOr<IssuedCredentials> issued = parse(request, *reply);
    RETURN_IF_ERROR(issued.status(), context);
    return issued;
  }};
}

// Returns true for arn:PARTITION:iam::ACCOUNT:..., with a partition and an account ID of AWS.
bool IsAwsRole(const std::string& arn) {
  constexpr size_t kAccountDigits = 12;
  const std::vector<std::string> parts = absl::StrSplit(arn, ':');
  return parts.size() > 5 && parts[0] == "arn" && parts[1].starts_with("aws") &&
         parts[4].size() == kAccountDigits &&
         std::ranges::all_of(parts[4], [](char c) { return absl::ascii_isdigit(c); });
}

bool IsLocalAgent(const std::string& host) {
  const std::string ip = CanonicalIp(host).value_or("");
  return absl::AsciiStrToLower(host) == "localhost" || ip.starts_with("127.") || ip == "::1" ||
         ip == kEcsAgentAddress || ip == kEksAgentAddress || ip == kEksAgentIpv6Address;
}

}  // namespace

StatusOr<ServiceUrl> StsUrl(const GetVariable& variable, const std::string& region,
                            const std::string& role_arn) {
  std::string text = variable("AWS_ENDPOINT_URL_STS");
  if (text.empty()) text = variable("AWS_ENDPOINT_URL");
  if (text.empty() && !IsAwsRole(role_arn)) {
    return absl::InvalidArgumentError(
        "the role is not of the form arn:aws:iam::ACCOUNT_ID:role/NAME; correct it, or set "
        "AWS_ENDPOINT_URL_STS for a service other than AWS");
  }
  std::optional<ServiceUrl> url = ParseServiceUrl(text.empty() ? AwsEndpoint("sts", region) : text);
  if (!url) return absl::InvalidArgumentError("the STS endpoint is not a valid http or https URL");
  return *std::move(url);
}

StatusOr<CredentialProvider> NewWebIdentityProvider(const WebIdentity& identity,
                                                    const ServiceUrl& sts,
                                                    const ConnectionOptions& connection) {
  const StatusOr<std::string> token = ReadTokenFile(identity.token_file);
  RETURN_IF_ERROR(token.status(), "reading the web identity token");
  const auto now =
      std::chrono::floor<std::chrono::seconds>(SystemClock().WallNow().time_since_epoch());
  const std::string session =
      identity.session_name.empty() ? StrCat("kvorum-", now.count()) : identity.session_name;
  // The token authenticates this request, which has no signature.
  const RoleRequest request = {.url = sts,
                               .headers = {{"Content-Type", "application/x-www-form-urlencoded"}},
                               .body = EncodeQuery({{"Action", "AssumeRoleWithWebIdentity"},
                                                    {"Version", "2011-06-15"},
                                                    {"RoleArn", identity.role_arn},
                                                    {"RoleSessionName", session},
                                                    {"WebIdentityToken", *token}}),
                               .token = *token};
  return NewRoleProvider("AssumeRoleWithWebIdentity at " + sts.host_header, request, connection,
                         ParseStsResponse);
}

StatusOr<ServiceUrl> ContainerCredentialsUrl(const GetVariable& variable) {
  const std::string relative = variable("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI");
  if (!relative.empty() && !relative.starts_with('/')) {
    return absl::InvalidArgumentError(
        "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI must begin with a slash");
  }
  const std::string text = relative.empty() ? variable("AWS_CONTAINER_CREDENTIALS_FULL_URI")
                                            : StrCat("http://", kEcsAgentAddress, relative);
  if (text.empty()) return absl::NotFoundError("no container credentials are configured");
  std::optional<ServiceUrl> url = ParseServiceUrl(text);
  if (!url) {
    return absl::InvalidArgumentError(
        "the URI of the container credentials is not a valid http or https URL");
  }
  if (!url->endpoint.is_secure() && !IsLocalAgent(url->host)) {
    return absl::InvalidArgumentError(
        StrCat("AWS_CONTAINER_CREDENTIALS_FULL_URI must use https, unless its host is loopback, ",
               kEcsAgentAddress, ", ", kEksAgentAddress, " or ", kEksAgentIpv6Address));
  }
  return *std::move(url);
}

StatusOr<CredentialProvider> NewContainerProvider(const GetVariable& variable,
                                                  const ServiceUrl& url,
                                                  ConnectionOptions connection) {
  RoleRequest request = {.url = url,
                         .headers = {{"Accept", "application/json"}},
                         .token = variable("AWS_CONTAINER_AUTHORIZATION_TOKEN")};
  if (const std::string file = variable("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"); !file.empty()) {
    const StatusOr<std::string> token = ReadTokenFile(file);
    RETURN_IF_ERROR(token.status(), "reading the container's authorization token");
    request.token = *token;
  }
  if (std::ranges::any_of(request.token, [](char c) { return absl::ascii_iscntrl(c); })) {
    return absl::InvalidArgumentError(
        "the container's authorization token has a line break or another control character");
  }
  if (!request.token.empty()) request.headers.emplace_back("Authorization", request.token);
  connection.proxy_rules = nullptr;
  return NewRoleProvider("container credentials from " + url.host_header, request, connection,
                         ParseContainerResponse);
}

}  // namespace kvorum::backup
