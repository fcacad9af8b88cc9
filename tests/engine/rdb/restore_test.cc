// DUMP and RESTORE at a database: values of all types come back, and a payload that is refused changes nothing.
#include <algorithm>
#include <charconv>
#include <fstream>
#include <string>
#include <vector>

#include "engine/rdb/crc64.h"
#include "engine/rdb/rdb_writer.h"
#include "protocol/slot.h"
#include "tests/engine/session.h"

#include <catch2/catch.hpp>

#include "tests/support/source_path.h"

namespace chainring::engine {
namespace {

std::vector<std::string> payloads_of_redis() {
  std::vector<std::string> all;
  std::ifstream file(testing::source_path("tests/engine/testdata/payloads.tsv"));
  for (std::string line; std::getline(file, line);) {
    std::string& payload = all.emplace_back();
    for (size_t i = 0; line[i] != '\t'; i += 2) {
      uint8_t byte = 0;
      std::from_chars(line.data() + i, line.data() + i + 2, byte, 16);
      payload.push_back(static_cast<char>(byte));
    }
  }
  return all;
}

std::string bulk_text(const std::string& reply) {
  const size_t line = reply.find("\r\n") + 2;
  return reply.substr(line, reply.size() - line - 2);
}

std::string sealed(std::string body) {
  RdbWriter writer(body);
  writer.little_endian(10, 2);
  writer.little_endian(crc64(body), 8);
  return body;
}

// Whether applying the session's last ops to `follower` gives what the session has.
bool follows(const Session& session, Database& follower) {
  for (const Ops::OfSlot& of_slot : session.ops.slots()) {
    if (!follower.apply(of_slot.slot, of_slot.bytes).ok()) return false;
  }
  const Slot slot = protocol::slot_of("k");
  return follower.digest(slot) == session.database.digest(slot);
}

TEST_CASE("RESTORE: what Redis has dumped, and what DUMP makes of it") {
  for (const std::string& payload : payloads_of_redis()) {
    Session session;
    Database follower({.hash_seed = 7});
    CHECK(session.Run({"restore", "k", "0", payload}) == "+OK\r\n");
    CHECK(follows(session, follower));
    const std::string again = bulk_text(session.Run({"dump", "k"}));
    const uint64_t digest = session.database.digest(protocol::slot_of("k"));
    CHECK(session.Run({"restore", "k", "0", again, "replace"}) == "+OK\r\n");
    CHECK(session.database.digest(protocol::slot_of("k")) == digest);
    CHECK(session.Run({"dump", "k"}).substr(0, 4) != "$-1\r");
  }
}

TEST_CASE("RESTORE: any bytes give a whole value or change nothing") {
  constexpr uint64_t kSeed = 20240610;
  INFO("seed " << kSeed);
  const std::vector<std::string> payloads = payloads_of_redis();
  SeededRandom random(kSeed);
  Session session;
  Database follower({.hash_seed = 7});
  size_t restored = 0;
  for (int i = 0; i < 20'000; ++i) {
    std::string body = payloads[random.below(payloads.size())];
    body.resize(std::min<size_t>(body.size() - 10, 400));
    for (uint64_t changes = random.below(4); changes > 0; --changes) {
      body[random.below(body.size())] = static_cast<char>(random.next());
    }
    const uint64_t before = session.database.digest(protocol::slot_of("k"));
    const bool taken = session.Run({"restore", "k", "0", sealed(body), "replace"}) == "+OK\r\n";
    restored += taken;
    REQUIRE(follows(session, follower));
    if (!taken) REQUIRE(session.database.digest(protocol::slot_of("k")) == before);
  }
  CHECK(restored > 4000);
}

}  // namespace
}  // namespace chainring::engine
