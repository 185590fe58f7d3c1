foreach(part store format catalog restore upload)
  add_subdirectory(${part})
endforeach()
