#pragma once
// Names the target of a denied RPC whose request is not a change in the Raft log.

#include <google/protobuf/descriptor.h>

#include <string>

#include "api/wire/wire.h"

namespace kvorum::audit {

// Returns the fields of an audit record for the member, lease, user, role, key or prefix that
// `request` names, or "" if it names none or is malformed.
std::string DeniedTargetFields(const google::protobuf::MethodDescriptor& method,
                               const api::ByteBuffer& request);

}  // namespace kvorum::audit
