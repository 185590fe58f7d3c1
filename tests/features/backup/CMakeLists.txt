kvorum_test_program(backup_tests)
foreach(part store format catalog restore upload)
  add_subdirectory(${part})
endforeach()
