// Settings for the encodings of small values, from CONFIG to the engine.
#include "node/limits/encoding_limits.h"
#include "tests/node/scene.h"

#include <catch2/catch.hpp>

namespace chainring::node::test {

TEST_CASE("encoding_limits: the defaults are the engine's own") {
  const engine::EncodingLimits limits = encoding_limits(Settings(kNodeRole));
  const engine::EncodingLimits own;
  CHECK(limits.hash_max_listpack_entries == own.hash_max_listpack_entries);
  CHECK(limits.hash_max_listpack_value == own.hash_max_listpack_value);
  CHECK(limits.list_max_listpack_size == own.list_max_listpack_size);
  CHECK(limits.set_max_intset_entries == own.set_max_intset_entries);
  CHECK(limits.set_max_listpack_entries == own.set_max_listpack_entries);
  CHECK(limits.set_max_listpack_value == own.set_max_listpack_value);
  CHECK(limits.zset_max_listpack_entries == own.zset_max_listpack_entries);
  CHECK(limits.zset_max_listpack_value == own.zset_max_listpack_value);
  CHECK(limits.stream_node_max_bytes == own.stream_node_max_bytes);
  CHECK(limits.stream_node_max_entries == own.stream_node_max_entries);
  CHECK(limits.hll_sparse_max_bytes == own.hll_sparse_max_bytes);
}

TEST_CASE("encoding_limits: a listpack stays small, whatever is set") {
  Settings settings(kNodeRole);
  REQUIRE(settings.set(Setting::hash_max_listpack_entries, "1000000000000").ok());
  REQUIRE(settings.set(Setting::zset_max_listpack_value, "1gb").ok());
  CHECK(encoding_limits(settings).hash_max_listpack_entries == 16384);
  CHECK(encoding_limits(settings).zset_max_listpack_value == 4096);
}

TEST_CASE("Node: CONFIG knows the settings by both names that Redis gave them") {
  Scene scene;
  scene.serve({kSelf});
  const ConnId client = scene.client();
  CHECK(scene.say(client, "CONFIG SET hash-max-ziplist-entries 7") == "+OK\r\n");
  CHECK(scene.say(client, "CONFIG GET hash-max-listpack-entries") ==
        "*2\r\n$25\r\nhash-max-listpack-entries\r\n$1\r\n7\r\n");
  CHECK(scene.say(client, "CONFIG GET hash-max-ziplist-entries") ==
        "*2\r\n$24\r\nhash-max-ziplist-entries\r\n$1\r\n7\r\n");
}

}  // namespace chainring::node::test
