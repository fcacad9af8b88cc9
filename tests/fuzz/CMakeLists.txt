add_library(fuzz_targets STATIC)
chainring_compile_together(fuzz_targets warm
  SOURCES client_fuzz.cc engine_fuzz.cc frame_fuzz.cc reply_fuzz.cc resp_fuzz.cc rules_fuzz.cc script_fuzz.cc)
target_link_libraries(fuzz_targets PUBLIC engine_session fake_transport chainring_io chainring_router)

chainring_test(fuzz_test LINK fuzz_targets SOURCES fuzz_test.cc
  SLOW "fuzz_rdb_file:*" "fuzz_commands:*" "fuzz_restore:*" "fuzz_resp:*" "fuzz_batch:*" "fuzz_router:*"
       "fuzz_http:*" "fuzz_delivery:*")

option(CHAINRING_FUZZ "build the fuzz targets for libFuzzer; needs clang and its sanitizers (tests/fuzz/README.md)" OFF)
if(CHAINRING_FUZZ)
  foreach(target resp reply frame rules batch router delivery http commands restore rdb_file script)
    add_executable(${target}_fuzz fuzz_main.cc)
    target_compile_definitions(${target}_fuzz PRIVATE CHAINRING_FUZZ_TARGET=fuzz_${target})
    target_link_libraries(${target}_fuzz PRIVATE fuzz_targets)
    target_link_options(${target}_fuzz PRIVATE -fsanitize=fuzzer)
  endforeach()
endif()
