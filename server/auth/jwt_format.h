#pragma once
// Encoding and parsing of JSON Web Tokens (RFC 7515, 7519). A token is a header, claims and a
// signature, each in unpadded base64url, separated by dots. An etcd token contains:
//
//   {"alg":"RS256","typ":"JWT"} . {"exp":1767225600,"revision":7,"username":"ann"} . signature
//
// Tokens from other issuers may have more claims. Parsing follows golang-jwt v5: the last of
// duplicate names wins, `exp` and `nbf` are optional, and 0 means absent. Unlike golang-jwt, it
// rejects a header with `crit`, as the standard requires if no extension is supported.
//
// All functions are pure.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/clock.h"
#include "base/status.h"
#include "server/auth/token_provider.h"

namespace kvorum::server {

struct JwtText {
  std::string_view signed_part;  // Points into the token.
  std::string signature;
  std::string algorithm;
  AuthInfo user;
  std::optional<WallTime> begin;
  std::optional<WallTime> end;  // Exclusive.
};

// Parses `token` without verifying it, so the result is untrusted until the signature is checked.
// Returns InvalidArgument if the token is malformed or lacks a user name or revision.
StatusOr<JwtText> ParseJwt(std::string_view token);

// Returns the encoded header and claims, with `end` truncated to seconds. REQUIRES: the user name
// is valid UTF-8.
std::string JwtSignedPart(std::string_view algorithm, const AuthInfo& user, WallTime end);
// Returns the complete token.
std::string JwtWithSignature(std::string_view signed_part, std::string_view signature);

}  // namespace kvorum::server
