# Limits CMake's search to the prefixes of the toolchain that ./dev has chosen. By default, CMake also
# searches the parent of each directory in the PATH, and the prefixes that variables name. Libraries
# from there would be mixed with the headers and libraries of the toolchain.
set(CMAKE_FIND_USE_SYSTEM_ENVIRONMENT_PATH OFF)
set(CMAKE_FIND_USE_PACKAGE_ROOT_PATH OFF)
set(CMAKE_FIND_USE_PACKAGE_REGISTRY OFF)
set(CMAKE_FIND_USE_CMAKE_ENVIRONMENT_PATH OFF)
# CMake also searches its own prefix, which has other libraries if CMake comes from conda-forge.
if(KVORUM_TOOLCHAIN STREQUAL "apt")
  set(CMAKE_SYSTEM_PREFIX_PATH /usr/local /usr /)
endif()
# pkg_check_modules and the module for OpenSSL do not follow these settings.
unset(ENV{OPENSSL_ROOT_DIR})
unset(ENV{CMAKE_PREFIX_PATH})
unset(ENV{PKG_CONFIG_PATH})
