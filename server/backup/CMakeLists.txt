# The continuous backup. Start reading at target.h.
foreach(part store format catalog restore upload)
  add_subdirectory(${part})
endforeach()
