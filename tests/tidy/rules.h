#pragma once
// The project's coding rules that a text scanner can check. Each function checks one file, or all
// files, and returns the violations. tree_test.cc applies the rules to the source tree, and
// rules_test.cc to known-bad snippets.

#include <vector>

#include "tests/tidy/code_view.h"

namespace kvorum::tidy {

// A folder includes headers only from lower layers (ARCHITECTURE.md, "Folders"), and a feature
// includes no other feature.
Findings CheckLayers(const SourceFile& file);

// server/ and api/ name no feature, not even in a comment, except in five files.
Findings CheckCoreNamesNoFeature(const SourceFile& file);

// Within a top-level folder, a subfolder includes headers only from lower subfolders, so that they
// form no cycles. Every subfolder must have a place in that order.
Findings CheckSubfolderOrder(const SourceFile& file);

// Each large third-party library is used only in its designated folders and files.
Findings CheckLibraryBoundaries(const SourceFile& file);

// raft/ uses no threads, clocks, random sources or files of its own.
Findings CheckRaftIsPure(const SourceFile& file);

// Bans an immediately invoked coroutine lambda with captures, which are destroyed with the
// temporary closure at the first suspension. To fix a finding, pass the values as parameters.
Findings CheckCoroutines(const SourceFile& file);

// The main header of each module opens with its contract.
Findings CheckContract(const SourceFile& file);

Findings CheckPragmaOnce(const SourceFile& file);
Findings CheckLineLength(const SourceFile& file);
Findings CheckNoTabs(const SourceFile& file);

// Unfinished work must name its issue, as in TODO(#12). Other markers are not allowed.
Findings CheckTodos(const SourceFile& file);

// A sentence in a comment must name its subject. Only a question may begin with "Who" or "What".
Findings CheckSubjects(const SourceFile& file);

// No timeout depends on the wall clock, which an operator or NTP may step. Bans the timed waits
// that use CLOCK_REALTIME, and reading that clock other than through Clock::WallNow().
Findings CheckNoWallClockTimeouts(const SourceFile& file);

// Protobuf messages are serialized and parsed through base/serialize.h. Bans the library calls that
// hide a failure or truncate a size, and ignoring the result of the others.
Findings CheckProtobufResults(const SourceFile& file);

// Tests must not sleep. They wait for a condition or advance a clock.
Findings CheckNoSleepInTests(const SourceFile& file);

// Every .cc and .proto file is listed in the CMakeLists.txt of its own, a parent or a sibling
// folder.
Findings CheckNamedByCMake(const std::vector<SourceFile>& files);

// Every header is included by another file.
Findings CheckHeadersAreIncluded(const std::vector<SourceFile>& files);

}  // namespace kvorum::tidy
