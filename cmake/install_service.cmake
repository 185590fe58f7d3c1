# Runs at install time, when the prefix is known. Installs systemd units for the programs in that
# prefix, and their configuration files unless they already exist. `source` is the deploy/ folder,
# and `units` is a writable folder for the generated units.

set(prefix ${CMAKE_INSTALL_PREFIX})
if(prefix STREQUAL "/usr")
  set(settings /etc/default)
  set(systemd /lib/systemd/system)  # The path that Debian 12 uses.
else()
  set(settings ${prefix}/etc/default)
  set(systemd ${prefix}/lib/systemd/system)
endif()

foreach(unit systemd/kvorum.service backup/kvorum-backup.service backup/kvorum-backup.timer
    backup/kvorum-drill.service backup/kvorum-drill.timer)
  file(READ ${source}/${unit} text)
  string(REPLACE /usr/bin/ ${prefix}/bin/ text "${text}")
  string(REPLACE /etc/default/ ${settings}/ text "${text}")
  get_filename_component(name ${unit} NAME)
  file(WRITE ${units}/${name} "${text}")
  file(INSTALL ${units}/${name} DESTINATION ${systemd})
endforeach()

foreach(file systemd/kvorum.env backup/kvorum-backup.env)
  get_filename_component(name ${file} NAME_WE)
  if(NOT EXISTS $ENV{DESTDIR}${settings}/${name})
    file(INSTALL ${source}/${file} DESTINATION ${settings} RENAME ${name}
      PERMISSIONS OWNER_READ OWNER_WRITE GROUP_READ)
  endif()
endforeach()
