# The top-level build of kvorum. Each folder is a static library, whose DEPS follow the layers in
# ARCHITECTURE.md, "Folders". A call into a higher layer fails to link, and tests/tidy checks
# includes.
cmake_minimum_required(VERSION 4.4)
project(kvorum VERSION 0.6.0 LANGUAGES C CXX)

# Clang builds only the fuzz targets. The arm64 release is cross-compiled, and the newest cross
# compiler for it is GCC 15 (docs/design/building.md).
set(oldest_compiler 16)
if(CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
  set(oldest_compiler 22)
elseif(CMAKE_CROSSCOMPILING AND CMAKE_SYSTEM_PROCESSOR STREQUAL "aarch64")
  set(oldest_compiler 15.2)
endif()
if(CMAKE_CXX_COMPILER_VERSION VERSION_LESS oldest_compiler)
  message(FATAL_ERROR "kvorum requires GCC 16 or later, but ${CMAKE_CXX_COMPILER} is "
    "${CMAKE_CXX_COMPILER_ID} ${CMAKE_CXX_COMPILER_VERSION}. Unset CXX and build with ./dev, "
    "which can install the compiler, or set CC and CXX to GCC 16 and configure with --fresh.")
endif()

set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)  # The project has none, and the scan doubles the build's steps.
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
set(CMAKE_POSITION_INDEPENDENT_CODE OFF)
set(BUILD_SHARED_LIBS OFF)

if(NOT CMAKE_BUILD_TYPE)
  message(FATAL_ERROR "Configure through a preset: cmake --preset release (see CMakePresets.json)")
endif()

set(KVORUM_TOOLCHAIN system CACHE STRING "The source of the libraries: apt, conda or system")
set(KVORUM_GCC_DIR "" CACHE STRING "The directory of the GCC that ./dev has chosen")
if(NOT KVORUM_TOOLCHAIN STREQUAL "system")
  include(cmake/toolchain/own_libraries.cmake)
endif()

set(KVORUM_SANITIZE "" CACHE STRING "Comma separated -fsanitize= list; empty for none")
option(KVORUM_FAILPOINTS "Compile failpoints for tests (base/failpoint/)" OFF)
option(KVORUM_WERROR "Treat compiler warnings as errors, as CI does" OFF)

add_compile_options(-Wall -Wextra -Wno-missing-field-initializers)
# gRPC and GoogleTest add this option, and a precompiled header needs the same options everywhere.
add_compile_options(-pthread)
if(KVORUM_WERROR)
  add_compile_options(-Werror)
endif()
# Beast has an assertion that a client can trigger by splitting the end of a chunked body across two
# reads.
add_compile_definitions(BOOST_DISABLE_ASSERTS)
if(CMAKE_CXX_COMPILER_ID STREQUAL "Clang")
  add_compile_options(-Wthread-safety)
  if(KVORUM_GCC_DIR)  # Clang would otherwise use the C++ library of Debian's older GCC.
    add_compile_options(--gcc-install-dir=${KVORUM_GCC_DIR})
    add_link_options(--gcc-install-dir=${KVORUM_GCC_DIR} LINKER:-rpath,${KVORUM_GCC_DIR})
  endif()
else()
  # By default, g++ starts garbage collection at 128 MiB, which costs an eighth of the compile time
  # and frees little. This setting does not affect the generated code.
  add_compile_options(--param=ggc-min-heapsize=1048576)
endif()
if(KVORUM_FAILPOINTS)
  add_compile_definitions(KVORUM_FAILPOINTS)
endif()
if(KVORUM_SANITIZE)
  add_compile_options(-fsanitize=${KVORUM_SANITIZE} -fno-omit-frame-pointer)
  add_link_options(-fsanitize=${KVORUM_SANITIZE})
  if(KVORUM_SANITIZE MATCHES "thread" AND CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    add_compile_options(-Wno-tsan)  # atomic_thread_fence in third-party headers
  endif()
  if(KVORUM_SANITIZE MATCHES "address" AND CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    add_compile_options(-Wno-maybe-uninitialized)  # false positives in instrumented code of Boost
  endif()
  if(KVORUM_SANITIZE MATCHES "undefined")
    # These four checks make compilation 2.6 times slower and add the least value, because
    # AddressSanitizer or a CPU fault catches most of the same errors.
    add_compile_options(-fno-sanitize-recover=undefined
      -fno-sanitize=null,alignment,object-size,vptr)
  endif()
endif()
find_program(KVORUM_MOLD mold)
if(KVORUM_MOLD)
  add_link_options(-fuse-ld=mold)
  # mold 2.37 to 2.40 cannot parse the linker script with which GCC 16 adds libatomic.
  if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND CMAKE_CXX_COMPILER_VERSION VERSION_GREATER_EQUAL 16)
    add_link_options(-fno-link-libatomic)
  endif()
endif()

find_package(Threads REQUIRED)
# Debian's Protobuf has no config file, and CMake's find module conflicts with that of newer ones.
find_package(Protobuf CONFIG QUIET)
if(NOT Protobuf_FOUND)
  find_package(Protobuf MODULE REQUIRED)
endif()
find_package(gRPC CONFIG REQUIRED)
find_package(absl CONFIG REQUIRED)
# Debian 12's Abseil includes <ciso646>, which has a #warning. The macro is that header's include
# guard, so every other #warning still appears.
if(absl_VERSION VERSION_LESS 20240116)
  add_compile_definitions(_GLIBCXX_CISO646)
endif()
# The libraries' headers keep their assertions if possible. A recent Abseil that was built without
# them links only with code that omits them too. CHECK does not depend on NDEBUG.
include(CheckCXXSourceCompiles)
block()
  set(CMAKE_REQUIRED_LIBRARIES absl::synchronization)
  check_cxx_source_compiles("#include <absl/synchronization/mutex.h>
    int main() { absl::Mutex mutex; }" KVORUM_ABSL_ALLOWS_ASSERTIONS)
endblock()
if(NOT KVORUM_ABSL_ALLOWS_ASSERTIONS)
  add_compile_definitions(NDEBUG)
endif()
# This release deprecates functions of absl::Mutex whose replacements Debian's versions lack.
if(absl_VERSION VERSION_GREATER_EQUAL 20250814)
  add_compile_options(-Wno-deprecated-declarations)
endif()
find_package(RocksDB CONFIG REQUIRED)
find_package(nlohmann_json CONFIG REQUIRED)
find_package(OpenSSL REQUIRED)
find_package(Boost 1.81 CONFIG REQUIRED)
find_package(spdlog CONFIG REQUIRED)
find_package(ZLIB REQUIRED)
# pkg_check_modules caches <prefix>_LIBRARIES and other variables, which the find modules of other
# packages would read at the next configuration. Every prefix therefore begins with PC_.
find_package(PkgConfig REQUIRED)

# Uses only the core library's headers. The package's CMake file would also require its web server's
# libraries.
pkg_check_modules(PC_PROMETHEUS REQUIRED IMPORTED_TARGET prometheus-cpp-core)
pkg_check_modules(PC_NGHTTP2 REQUIRED IMPORTED_TARGET libnghttp2)
pkg_check_modules(PC_CARES REQUIRED IMPORTED_TARGET libcares)
pkg_check_modules(PC_YAML REQUIRED IMPORTED_TARGET yaml-0.1)
pkg_check_modules(PC_JEMALLOC REQUIRED IMPORTED_TARGET jemalloc)

# Distributions backport nghttp2's limits on stream resets and CONTINUATION frames, so its version
# does not tell whether it has them. The second limit is the more recent one.
file(STRINGS ${PC_NGHTTP2_INCLUDEDIR}/nghttp2/nghttp2.h has_limits
  REGEX nghttp2_option_set_max_continuations)
if(NOT has_limits)
  message(FATAL_ERROR "nghttp2 ${PC_NGHTTP2_VERSION} lacks the protection against floods of "
    "CONTINUATION frames. Upgrade it to 1.61 or later, or run ./dev with KVORUM_TOOLCHAIN=conda.")
endif()

# The repository root is the only include directory of our own code: #include "raft/raft.h".
include_directories(${CMAKE_SOURCE_DIR})

include(cmake/unity.cmake)
include(cmake/headers.cmake)
include(cmake/pgo.cmake)
include(cmake/tests.cmake)
include(cmake/documents.cmake)

# kvorum_library(<name> [COLD | COLD_FOLDERS <folder>...] SOURCES <file>... DEPS <library>...) adds
# the static library of one folder. COLD marks all of its sources as cold (kvorum_cold_sources), and
# COLD_FOLDERS marks those that lie directly in the given subfolders.
function(kvorum_library name)
  cmake_parse_arguments(ARG "COLD" "" "COLD_FOLDERS;SOURCES;DEPS" ${ARGN})
  add_library(${name} STATIC)
  set(hot "")
  set(cold "")
  foreach(source ${ARG_SOURCES})
    get_filename_component(folder ${source} DIRECTORY)
    if(ARG_COLD OR folder IN_LIST ARG_COLD_FOLDERS)
      list(APPEND cold ${source})
    else()
      list(APPEND hot ${source})
    endif()
  endforeach()
  if(hot)
    kvorum_sources(${name} ${hot})
    kvorum_profile_sources(${name})
  endif()
  if(cold)
    kvorum_cold_sources(${name} ${cold})
  endif()
  target_link_libraries(${name} PUBLIC ${ARG_DEPS})
  kvorum_use_headers(${name})
endfunction()

enable_testing()

add_subdirectory(proto)

kvorum_headers(standard_headers
  DEPS absl::statusor absl::synchronization
  HEADERS ${KVORUM_STANDARD_HEADERS})
kvorum_headers(proto_headers
  DEPS protobuf::libprotobuf absl::statusor absl::synchronization
  HEADERS ${KVORUM_STANDARD_HEADERS} ${KVORUM_PROTO_HEADERS})

set(precompiled_headers standard_headers)
add_subdirectory(base)
add_subdirectory(mvcc)
add_subdirectory(net)
set(precompiled_headers proto_headers)
add_subdirectory(raft)
add_subdirectory(wal)
add_subdirectory(server)
add_subdirectory(api)
add_subdirectory(features)
add_subdirectory(cmd)

if(NOT KVORUM_SANITIZE AND NOT KVORUM_FAILPOINTS)
  include(cmake/install.cmake)
  add_library(kvorum_static_setup OBJECT EXCLUDE_FROM_ALL
    base/net/static_glibc.cc net/tls/static_openssl.cc)
  include(cmake/static.cmake)
endif()

find_package(GTest CONFIG QUIET)
find_package(rapidcheck CONFIG QUIET)
if(TARGET GTest::gmock AND rapidcheck_FOUND)
  add_subdirectory(tests)
else()
  message(STATUS "The tests are omitted, because they need GoogleTest, GoogleMock and RapidCheck")
  add_subdirectory(tests/training)  # A release needs it.
endif()
