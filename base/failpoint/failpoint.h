#pragma once
// Failpoints are named places in the code at which a test can make the server sleep, crash or fail.
//
//   FAILPOINT(walBeforeSync);
//   if (const auto error = FAILPOINT_TEXT(defragOpenFileError)) return Fail(*error);
//
// They exist only in builds with the CMake option KVORUM_FAILPOINTS. In other builds the macros
// inject nothing.
//
// Tests control them with the protocol of etcd's gofail, by passing terms (failpoint_terms.h) in
// $GOFAIL_FAILPOINTS or to the port $GOFAIL_HTTP (cmd/kvorum/failpoint_port.h). A failpoint that
// also exists in etcd has the same name, and a sleep there blocks the same operations as in etcd.
//
//   FAILPOINT(name)             A statement that evaluates the failpoint.
//   FAILPOINT_TEXT(name)        Returns the text of a `return("text")` action, or nullopt.
//   FAILPOINT_ASIDE(name, next) Evaluates the failpoint and then calls next(). If it is enabled,
//                               both run on a new thread, so that a sleep does not block a shared
//                               event loop. etcd has a goroutine for each request there.
//   FAILPOINT_ANY_ON()          Returns true if any failpoint is enabled.
//
// All macros are thread-safe.

#ifdef KVORUM_FAILPOINTS

#include "base/failpoint/failpoint_registry.h"

#define FAILPOINT(name) static_cast<void>(::kvorum::failpoint::point<#name>.Pass())
#define FAILPOINT_TEXT(name) ::kvorum::failpoint::PassForText(::kvorum::failpoint::point<#name>)
#define FAILPOINT_ASIDE(name, ...) \
  ::kvorum::failpoint::PassAside(::kvorum::failpoint::point<#name>, __VA_ARGS__)
#define FAILPOINT_ANY_ON() ::kvorum::failpoint::AnyOn()

#else

#include <optional>
#include <string>

#define FAILPOINT(name) static_cast<void>(0)
#define FAILPOINT_TEXT(name) std::optional<std::string>()
#define FAILPOINT_ASIDE(name, ...) (__VA_ARGS__)()
#define FAILPOINT_ANY_ON() false

#endif
