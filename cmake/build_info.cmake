# Writes the definitions of base/build_info.h. Every build runs this script, which leaves the file
# untouched if its contents would not change.
#
#   cmake -DSOURCE_DIR=<dir> -DVERSION=<version> -DOUTPUT=<file> -P build_info.cmake

cmake_minimum_required(VERSION 3.25)

# `git archive` replaces this placeholder with the commit hash (.gitattributes).
set(archived "$Format:%H$")

set(commit unknown)
# Without .git in the source tree itself, git would describe an enclosing repository.
if(EXISTS "${SOURCE_DIR}/.git")
  set(git git --no-optional-locks -C "${SOURCE_DIR}")
  execute_process(COMMAND ${git} rev-parse --verify HEAD
    RESULT_VARIABLE failed OUTPUT_VARIABLE hash ERROR_QUIET)
  if(NOT failed)
    string(SUBSTRING "${hash}" 0 12 commit)
    execute_process(COMMAND ${git} status --porcelain --untracked-files=no
      RESULT_VARIABLE failed OUTPUT_VARIABLE changes ERROR_QUIET)
    if(failed OR NOT changes STREQUAL "")
      string(APPEND commit -dirty)
    endif()
  endif()
elseif(archived MATCHES "^[0-9a-f]+$")
  string(SUBSTRING "${archived}" 0 12 commit)
endif()

file(CONFIGURE OUTPUT "${OUTPUT}" @ONLY CONTENT [[
#include "base/build_info.h"

const char kvorum::kKvorumVersion[] = "@VERSION@";
const char kvorum::kKvorumCommit[] = "@commit@";
]])
