# Rules for `cmake --install build/release [--prefix DIR]`, which follows a build, and for the
# Debian packages of `./dev package` (deploy/README.md). They use the GNU directory layout.

include(GNUInstallDirs)
# Installing does not trigger a build, which would build all tests first.
set(CMAKE_SKIP_INSTALL_ALL_DEPENDENCY ON)

# ---- kvorum ----

set(KVORUM_MANUAL_DIR "" CACHE PATH "Pages of another build, for one whose programs do not run here")
if(KVORUM_MANUAL_DIR)
  set(pages ${KVORUM_MANUAL_DIR})
else()
  set(pages ${CMAKE_BINARY_DIR}/manual)
  add_custom_command(
    OUTPUT ${pages}/kvorum.8 ${pages}/kvorumutl.1 ${pages}/kvorumutl.bash ${pages}/_kvorumutl
      ${pages}/kvorumutl.fish
    COMMAND ${CMAKE_SOURCE_DIR}/deploy/manual/make-manual ${CMAKE_BINARY_DIR} ${pages}
    DEPENDS kvorum kvorumutl ${CMAKE_SOURCE_DIR}/deploy/manual/make-manual
    COMMENT "Writing manual pages")
  add_custom_target(manual ALL DEPENDS ${pages}/kvorum.8)
endif()

# kvorum_install(<folder under the prefix> <file>...)
function(kvorum_install folder)
  install(FILES ${ARGN} DESTINATION ${folder} COMPONENT kvorum)
endfunction()

install(TARGETS kvorum kvorumutl COMPONENT kvorum)
install(
  PROGRAMS deploy/certs/kvorum-certs deploy/backup/kvorum-backup deploy/migrate/kvorum-migrate
  DESTINATION ${CMAKE_INSTALL_BINDIR} COMPONENT kvorum)
kvorum_install(lib/kvorum deploy/lib/environment-file.bash)
kvorum_install(${CMAKE_INSTALL_MANDIR}/man8 ${pages}/kvorum.8)
kvorum_install(${CMAKE_INSTALL_MANDIR}/man1 ${pages}/kvorumutl.1)
kvorum_install(${CMAKE_INSTALL_DATADIR}/zsh/vendor-completions ${pages}/_kvorumutl)
kvorum_install(${CMAKE_INSTALL_DATADIR}/fish/vendor_completions.d ${pages}/kvorumutl.fish)
set(bash_completions ${CMAKE_INSTALL_DATADIR}/bash-completion/completions)
install(FILES deploy/manual/kvorum.bash DESTINATION ${bash_completions} RENAME kvorum
  COMPONENT kvorum)
install(FILES ${pages}/kvorumutl.bash DESTINATION ${bash_completions} RENAME kvorumutl
  COMPONENT kvorum)
install(FILES LICENSE DESTINATION ${CMAKE_INSTALL_DOCDIR} RENAME copyright COMPONENT kvorum)
install(FILES deploy/systemd/kvorum.sysusers DESTINATION lib/sysusers.d RENAME kvorum.conf
  COMPONENT kvorum)
install(CODE "set(source \"${CMAKE_SOURCE_DIR}/deploy\")
set(units \"${CMAKE_BINARY_DIR}/units\")" COMPONENT kvorum)
install(SCRIPT cmake/install_service.cmake COMPONENT kvorum)

# Only the etcd compatibility package installs etcd's command and unit names.
install(PROGRAMS deploy/debian/take-over-etcd DESTINATION lib/kvorum
  COMPONENT etcd EXCLUDE_FROM_ALL)
install(SCRIPT cmake/install_etcd_names.cmake COMPONENT etcd EXCLUDE_FROM_ALL)

# ---- The Debian packages ----

set(CPACK_GENERATOR DEB)
set(CPACK_PACKAGE_NAME kvorum)
set(CPACK_PACKAGE_CONTACT "The kvorum maintainers <root@localhost>")
set(CPACK_PACKAGE_DIRECTORY ${CMAKE_BINARY_DIR}/packages)
set(CPACK_COMPONENTS_ALL kvorum etcd)
set(CPACK_DEB_COMPONENT_INSTALL ON)
# Configuration files are installed in /etc, outside the prefix.
set(CPACK_SET_DESTDIR ON)
set(CPACK_INSTALL_PREFIX /usr)
set(CPACK_KVORUM_STRIP ${CMAKE_STRIP})
set(CPACK_PRE_BUILD_SCRIPTS ${CMAKE_SOURCE_DIR}/cmake/strip_debug.cmake)
set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
set(CPACK_DEBIAN_COMPRESSION_TYPE zstd)

set(CPACK_DEBIAN_KVORUM_PACKAGE_NAME kvorum)
set(CPACK_DEBIAN_KVORUM_PACKAGE_SECTION database)
set(CPACK_DEBIAN_KVORUM_PACKAGE_SHLIBDEPS ON)
set(CPACK_DEBIAN_KVORUM_PACKAGE_DEPENDS "systemd | systemd-standalone-sysusers")
set(CPACK_DEBIAN_KVORUM_PACKAGE_RECOMMENDS "etcd-client, curl")
set(CPACK_DEBIAN_KVORUM_PACKAGE_SUGGESTS openssl)
set(CPACK_DEBIAN_KVORUM_DESCRIPTION "etcd-compatible key-value store, replicated by Raft
It takes etcd's place under etcdctl, scripts and Kubernetes: the same API, flags, variables and
protocol between members. The service is kvorum.service, its settings are in /etc/default/kvorum.")
file(GLOB CPACK_DEBIAN_KVORUM_PACKAGE_CONTROL_EXTRA ${CMAKE_SOURCE_DIR}/deploy/debian/kvorum/*)

set(CPACK_DEBIAN_ETCD_PACKAGE_NAME kvorum-etcd)
set(CPACK_DEBIAN_ETCD_PACKAGE_SECTION database)
set(CPACK_DEBIAN_ETCD_PACKAGE_DEPENDS kvorum)
set(CPACK_DEBIAN_ETCD_PACKAGE_PROVIDES etcd-server)
set(CPACK_DEBIAN_ETCD_PACKAGE_CONFLICTS etcd-server)
set(CPACK_DEBIAN_ETCD_PACKAGE_REPLACES etcd-server)
set(CPACK_DEBIAN_ETCD_DESCRIPTION "kvorum in the place of etcd
The commands etcd and etcdutl and the service etcd are kvorum's. The first installation takes over
the settings and the data that etcd 3.6 or 3.7 has left on this machine.")
file(GLOB CPACK_DEBIAN_ETCD_PACKAGE_CONTROL_EXTRA ${CMAKE_SOURCE_DIR}/deploy/debian/etcd/*)

include(CPack)
