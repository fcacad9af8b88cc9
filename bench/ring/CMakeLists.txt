# What is measured about placement, and the program that prints it; built when something asks for it.
add_library(ring_measures STATIC EXCLUDE_FROM_ALL)
chainring_compile_together(ring_measures hot SOURCES history.cc measures.cc)
target_link_libraries(ring_measures PUBLIC chainring_ring)

add_executable(ring_quality EXCLUDE_FROM_ALL ring_quality.cc rivals.cc)
target_link_libraries(ring_quality PRIVATE ring_measures PkgConfig::xxhash)
