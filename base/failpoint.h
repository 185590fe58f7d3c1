#pragma once
// Failpoints: named places at which a test makes a server sleep, end or fail.
//
//   FAILPOINT(walBeforeSync);
//   if (const auto error = FAILPOINT_TEXT(defragOpenFileError)) return Fail(*error);
//
// Only builds with the CMake option KVORUM_FAILPOINTS have them. In all others the macros are
// empty.
//
// Tests say what happens there by the protocol of etcd's gofail: terms (failpoint_terms.h) in
// $GOFAIL_FAILPOINTS, or sent to the port $GOFAIL_HTTP (server/main/failpoint_port.h). A place that
// etcd has, too, has its name there, and stops the same: what waits for a thread that sleeps in
// etcd waits for one here.
//
//   FAILPOINT(name)             a statement
//   FAILPOINT_TEXT(name)        the text of a `return("text")`, if it is one
//   FAILPOINT_ASIDE(name, next) calls next() behind the point. It sleeps on a thread of its own:
//                               for calls that share a thread, where etcd has one for each
//   FAILPOINT_ANY_ON()          whether a test has set one
//
// Any thread.

#ifdef KVORUM_FAILPOINTS

#include "base/failpoint_registry.h"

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
