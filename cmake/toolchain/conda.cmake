# The CMake toolchain file of the private toolchain from conda-forge (toolchain.bash). It hides the
# host's libraries, which were built against another C and C++ library.
list(APPEND CMAKE_TRY_COMPILE_PLATFORM_VARIABLES KVORUM_CONDA_PREFIX)

set(CMAKE_C_COMPILER ${KVORUM_CONDA_PREFIX}/bin/gcc)
set(CMAKE_CXX_COMPILER ${KVORUM_CONDA_PREFIX}/bin/g++)
set(CMAKE_PREFIX_PATH ${KVORUM_CONDA_PREFIX})
set(CMAKE_IGNORE_PREFIX_PATH / /usr /usr/local)
set(ENV{PKG_CONFIG_LIBDIR} ${KVORUM_CONDA_PREFIX}/lib/pkgconfig)

# The programs load their libraries from the toolchain, also after they have been installed. A
# separate RPATH for the build tree would end in an empty entry, which means the current directory.
set(CMAKE_BUILD_WITH_INSTALL_RPATH ON)
set(CMAKE_INSTALL_RPATH ${KVORUM_CONDA_PREFIX}/lib)

set(KVORUM_NODE_PATH ${KVORUM_CONDA_PREFIX}/console/node_modules CACHE PATH "")
