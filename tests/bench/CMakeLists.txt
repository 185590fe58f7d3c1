# A baseline for `./dev bench`, linked with the server's allocator.
if(NOT KVORUM_SANITIZE)
  add_executable(bare_store bare_store.cc)
  target_link_libraries(bare_store PRIVATE kvorum_mvcc RocksDB::rocksdb PkgConfig::PC_JEMALLOC)
endif()

# Microbenchmarks of individual components. Only `./dev bench micro [FILTER]` builds them.
find_package(benchmark QUIET)
if(NOT benchmark_FOUND)
  return()
endif()

add_executable(micro_bench EXCLUDE_FROM_ALL
  get_bench.cc
  index_bench.cc
  micro_main.cc
  store_bench.cc
  wal_bench.cc
  watch_bench.cc)
target_compile_options(micro_bench PRIVATE -O2)  # The benchmarks also measure inline functions.
target_link_libraries(micro_bench PRIVATE kvorum_server benchmark::benchmark)
