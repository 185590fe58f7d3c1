# The continuous backup. Start reading at target.h.
# The jobs of a running member, in upload/, are part of kvorum_features.
foreach(part store format catalog restore)
  add_subdirectory(${part})
endforeach()
