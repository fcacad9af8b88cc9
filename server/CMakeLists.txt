add_subdirectory(config)

# roles.cc is left out, so that tests can link stand-ins for the roles.
chainring_library(server
  LINK chainring_config chainring_node chainring_coordinator chainring_session chainring_io
  EXCEPT allocator config roles.cc)
chainring_embed(server kPageHtml dashboard/page.html dashboard/page.css dashboard/elements.js dashboard/ring.js
  dashboard/load.js dashboard/page.js)

# The allocator of a program that links it. Sanitizers have their own.
add_library(chainring_allocator OBJECT)
target_link_libraries(chainring_allocator PUBLIC chainring_io)
if(NOT CHAINRING_SANITIZE)
  find_library(JEMALLOC libjemalloc_pic.a REQUIRED)
  chainring_compile_together(chainring_allocator hot SOURCES allocator/allocator.cc allocator/large_pages.cc)
  target_link_libraries(chainring_allocator PUBLIC ${JEMALLOC} ${CMAKE_DL_LIBS})
else()
  target_sources(chainring_allocator PRIVATE allocator/no_allocator.cc)
endif()
