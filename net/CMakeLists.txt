# The network libraries that the server and the tools share. They know nothing about etcd's state.
foreach(part tls protojson http dial)
  add_subdirectory(${part})
endforeach()
