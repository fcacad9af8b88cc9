set(Boost_USE_STATIC_LIBS ON)
find_package(Boost 1.81 REQUIRED COMPONENTS context)
chainring_library(base PRIVATE Boost::context SOURCES
  check.cc fiber.cc keyspace_events.cc log.cc long_memory.cc metrics.cc output_limits.cc settings.cc
  settings_markdown.cc settings_rules.cc shared_bytes.cc size.cc text.cc utf8.cc)
# Its table and its names for roles are like those of settings.cc.
set_source_files_properties(metrics.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
