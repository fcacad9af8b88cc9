// What is fuzzed. Each takes any bytes, and dies by a CHECK or a sanitizer when what must hold for all inputs does
// not. They run under libFuzzer (fuzz_main.cc), and in the ordinary suite over the corpus and mutations of it
// (fuzz_test.cc).
#pragma once

#include <string_view>

namespace chainring::fuzz {

void fuzz_resp(std::string_view input);   // requests: parser, command lookup, keys
void fuzz_reply(std::string_view input);  // replies: scanner and tree
void fuzz_frame(std::string_view input);  // frames and the messages in them
void fuzz_rules(std::string_view input);  // the rules of users, and the judgement of requests

void fuzz_batch(std::string_view input);     // requests: batches against the parser, places of keys, digests
void fuzz_router(std::string_view input);    // a client of a router without a cluster: handshakes, session commands
void fuzz_delivery(std::string_view input);  // messages and invalidations, on their way to clients
void fuzz_http(std::string_view input);      // a connection to the port for monitoring

void fuzz_commands(std::string_view input);  // requests to the engine
void fuzz_restore(std::string_view input);   // payloads of DUMP
void fuzz_rdb_file(std::string_view input);  // RDB files
void fuzz_script(std::string_view input);    // Lua source

}  // namespace chainring::fuzz
