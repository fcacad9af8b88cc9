find_library(RAPIDCHECK rapidcheck REQUIRED)

chainring_test(session_test
  LINK chainring_session fake_transport ${RAPIDCHECK}
  SOURCES blocking_test.cc client_commands_test.cc connection_commands_test.cc coordinator_link_test.cc
          half_close_test.cc handshake_test.cc
          info_test.cc limits_test.cc link_rig.cc metrics_test.cc observing_test.cc peer_test.cc
          pipeline_test.cc pubsub_test.cc relay_test.cc reply_queue_test.cc rig.cc server_commands_test.cc
          tracking_test.cc transaction_test.cc transcript_test.cc turn_share_test.cc
          pieces_test.cc reader_test.cc request_batch_test.cc slot_queue_test.cc)
set_source_files_properties(transcript_test.cc PROPERTIES COMPILE_DEFINITIONS
  "CHAINRING_TESTDATA=\"${CMAKE_CURRENT_SOURCE_DIR}/testdata\"")
