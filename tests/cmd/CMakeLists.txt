foreach(part cli kvorum kvorumctl kvorumutl)
  add_subdirectory(${part})
endforeach()
