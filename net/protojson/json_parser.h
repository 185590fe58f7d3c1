#pragma once
// Parses JSON into a message, as strictly as etcd's gateway and with its error texts.
//
// The protobuf library's parser accepts trailing commas, unquoted keys, duplicates and other input
// that etcd rejects, so this parser uses reflection instead. Fields are matched by their proto name
// or its lowerCamelCase form. Unknown fields and enum names are skipped, and null leaves a field
// unset. Nesting beyond kMaxMessageDepth (base/serialize.h) is rejected, which bounds the stack.
//
// Follows google.golang.org/protobuf/encoding/protojson (Unmarshal with DiscardUnknown) for the
// field types of etcd's API, which has no maps, floats, extensions or well-known types.

#include <google/protobuf/message.h>

#include <string_view>

#include "base/status.h"

namespace kvorum::protojson {

// `value` must be one value that JsonScanner has accepted, without surrounding white space. Returns
// InvalidArgument ("proto: ...") if it does not match the message type, and leaves `*message`
// partially filled.
Status ParseJson(std::string_view value, google::protobuf::Message* message);

// Like ParseJson, for any text. The text must have exactly one value, and at most 100 nested
// messages: gRPC's client could not parse the response to a deeper txn, after it was applied.
Status ParseJsonText(std::string_view text, google::protobuf::Message* message);

}  // namespace kvorum::protojson
