# What loads a cluster while bench/failover.py makes it fail; built when something asks for it.
add_library(load STATIC EXCLUDE_FROM_ALL)
chainring_compile_together(load hot SOURCES ledger.cc links.cc load.cc operations.cc topology.cc window.cc)
target_link_libraries(load PUBLIC chainring_protocol)

add_executable(cluster_load EXCLUDE_FROM_ALL main.cc)
target_link_libraries(cluster_load PRIVATE load chainring_io)

# The load generator of bench/generator.py.
add_executable(batches EXCLUDE_FROM_ALL batches.cc)
target_include_directories(batches PRIVATE ${PROJECT_SOURCE_DIR})
add_library(copied_bytes MODULE EXCLUDE_FROM_ALL copied_bytes.cc)

# The clients of bench/transactions.py, bench/messages.py and bench/locks.py.
pkg_check_modules(HIREDIS REQUIRED IMPORTED_TARGET hiredis)
add_executable(transactions EXCLUDE_FROM_ALL transactions.cc)
add_executable(messages EXCLUDE_FROM_ALL messages.cc)
add_executable(lock_pairs EXCLUDE_FROM_ALL lock_pairs.cc lock_wire.cc)
foreach(client transactions messages lock_pairs)
  target_link_libraries(${client} PRIVATE PkgConfig::HIREDIS)
  # The linter judges a header by the options of the source that is named most like it.
  target_include_directories(${client} PRIVATE ${PROJECT_SOURCE_DIR})
endforeach()
add_library(slow_sync MODULE EXCLUDE_FROM_ALL slow_sync.cc)
