#pragma once
// Ends a test that lacks a tool which ./dev installs. The test is skipped on a developer's host,
// and fails if $CI is set. Use GTEST_SKIP for what no installation can provide, such as a feature
// of the kernel.

#include <gtest/gtest.h>

#include <cstdlib>

#define KVORUM_MISSING_TOOL(tool)                                      \
  do {                                                                 \
    if (std::getenv("CI") != nullptr) FAIL() << "missing: " << (tool); \
    GTEST_SKIP() << "missing: " << (tool);                             \
  } while (false)
