# Rules for `cmake --install build/release [--prefix DIR]`, which follows a build. The release
# artifacts are assembled from the same files (deploy/release/make-release).

include(GNUInstallDirs)
# Installing does not trigger a build, which would build all tests first.
set(CMAKE_SKIP_INSTALL_ALL_DEPENDENCY ON)

set(scripts deploy/certs/kvorum-certs deploy/backup/kvorum-backup deploy/migrate/kvorum-migrate
  deploy/production/kvorum-deploy)
list(TRANSFORM scripts PREPEND ${CMAKE_SOURCE_DIR}/)

set(pages ${CMAKE_BINARY_DIR}/manual)
set(section8 ${pages}/kvorum.8 ${pages}/kvorum-backup.8 ${pages}/kvorum-certs.8
  ${pages}/kvorum-deploy.8 ${pages}/kvorum-migrate.8)
add_custom_command(
  OUTPUT ${section8} ${pages}/kvorumutl.1 ${pages}/kvorumutl.bash ${pages}/_kvorumutl
    ${pages}/kvorumutl.fish ${pages}/kvorumctl.1 ${pages}/kvorumctl.bash ${pages}/_kvorumctl
    ${pages}/kvorumctl.fish
  COMMAND ${CMAKE_SOURCE_DIR}/deploy/manual/make-manual ${CMAKE_BINARY_DIR} ${pages}
  DEPENDS kvorum kvorumctl kvorumutl ${scripts} ${CMAKE_SOURCE_DIR}/deploy/manual/make-manual
  COMMENT "Writing manual pages")
add_custom_target(manual ALL DEPENDS ${pages}/kvorum.8)

# kvorum_install(<folder under the prefix> <file>...)
function(kvorum_install folder)
  install(FILES ${ARGN} DESTINATION ${folder} COMPONENT kvorum)
endfunction()

install(TARGETS kvorum kvorumctl kvorumutl COMPONENT kvorum)
install(PROGRAMS ${scripts} DESTINATION ${CMAKE_INSTALL_BINDIR} COMPONENT kvorum)
kvorum_install(lib/kvorum deploy/lib/environment-file.bash deploy/lib/deploy-archive.bash
  deploy/lib/deploy-bundle.bash deploy/lib/deploy-history.bash deploy/lib/deploy-install.bash
  deploy/lib/deploy-keys.bash deploy/lib/deploy-members.bash deploy/lib/deploy-recover.bash
  deploy/lib/deploy-settings.bash)
kvorum_install(${CMAKE_INSTALL_MANDIR}/man8 ${section8})
set(bash_completions ${CMAKE_INSTALL_DATADIR}/bash-completion/completions)
install(FILES deploy/manual/kvorum.bash DESTINATION ${bash_completions} RENAME kvorum
  COMPONENT kvorum)
foreach(tool kvorumctl kvorumutl)
  kvorum_install(${CMAKE_INSTALL_MANDIR}/man1 ${pages}/${tool}.1)
  kvorum_install(${CMAKE_INSTALL_DATADIR}/zsh/vendor-completions ${pages}/_${tool})
  kvorum_install(${CMAKE_INSTALL_DATADIR}/fish/vendor_completions.d ${pages}/${tool}.fish)
  install(FILES ${pages}/${tool}.bash DESTINATION ${bash_completions} RENAME ${tool}
    COMPONENT kvorum)
endforeach()
install(FILES LICENSE DESTINATION ${CMAKE_INSTALL_DOCDIR} RENAME copyright COMPONENT kvorum)
install(FILES deploy/systemd/kvorum.sysusers DESTINATION lib/sysusers.d RENAME kvorum.conf
  COMPONENT kvorum)
install(CODE "set(source \"${CMAKE_SOURCE_DIR}/deploy\")
set(units \"${CMAKE_BINARY_DIR}/units\")" COMPONENT kvorum)
install(SCRIPT cmake/install_service.cmake COMPONENT kvorum)

# Messages and alerts name pages by their paths in the source tree, so the layout is the same.
foreach(document LICENSE ${KVORUM_OTHER_DOCUMENTS})
  get_filename_component(folder ${CMAKE_INSTALL_DOCDIR}/${document} DIRECTORY)
  kvorum_install(${folder} ${document})
endforeach()
install(DIRECTORY docs DESTINATION ${CMAKE_INSTALL_DOCDIR} COMPONENT kvorum)
install(DIRECTORY deploy/compose deploy/helm deploy/kubernetes deploy/monitoring
  DESTINATION ${CMAKE_INSTALL_DOCDIR}/deploy COMPONENT kvorum)
# Prometheus can load this copy, which exists even on hosts that do not install documentation.
install(DIRECTORY deploy/monitoring DESTINATION ${CMAKE_INSTALL_DATADIR}/kvorum COMPONENT kvorum)
