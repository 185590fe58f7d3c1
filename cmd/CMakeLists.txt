# The three programs, and the command-line library of the two tools.
foreach(part cli kvorum kvorumutl kvorumctl)
  add_subdirectory(${part})
endforeach()
