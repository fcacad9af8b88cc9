#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/random.h"
#include "base/text.h"
#include "protocol/wire/frame.h"
#include "protocol/wire/messages.h"
#include "tests/protocol/wire/archives.h"
#include "tests/protocol/wire/message_samples.h"

#include <rapidcheck.h>
#include <rapidcheck/catch.h>
#include <catch2/catch.hpp>

namespace chainring::protocol {
namespace {

using testing::for_each_message;
using testing::Numbering;
using testing::Randomizing;

}  // namespace

TEST_CASE("messages: what is encoded is decoded again") {
  rc::prop("decode(encode(x)) == x", [](uint64_t seed) {
    SeededRandom random(seed);
    for_each_message([&](const char*, FrameType, auto message) {
      Randomizing values(random);
      message.fields(values);
      const std::string bytes = encode(message, kWireVersion);
      const auto back = decode<decltype(message)>(bytes, kWireVersion);
      RC_ASSERT(back.has_value());
      RC_ASSERT(encode(*back, kWireVersion) == bytes);
    });
  });
}

TEST_CASE("messages: what is cut short or has bytes behind it is refused") {
  for_each_message([&](const char* name, FrameType, auto message) {
    Numbering numbers;
    message.fields(numbers);
    const std::string bytes = encode(message, kWireVersion);
    INFO(name);
    for (size_t size = 0; size < bytes.size(); ++size) {
      CHECK_FALSE(decode<decltype(message)>(std::string_view(bytes).substr(0, size), kWireVersion).has_value());
    }
    CHECK_FALSE(decode<decltype(message)>(bytes + 'x', kWireVersion).has_value());
  });
}

TEST_CASE("messages: random bytes and flipped bits decode to something or to nothing") {
  rc::prop("no crash", [](uint64_t seed) {
    SeededRandom random(seed);
    for_each_message([&](const char*, FrameType, auto message) {
      Randomizing values(random);
      message.fields(values);
      std::string bytes = encode(message, kWireVersion);
      for (int i = 0; i < 4 && !bytes.empty(); ++i) {
        const auto bits = static_cast<char>(random.next());
        char& byte = bytes[random.below(bytes.size())];
        byte = static_cast<char>(byte ^ bits);
      }
      const auto back = decode<decltype(message)>(bytes, kWireVersion);
      if (back) RC_ASSERT(decode<decltype(message)>(encode(*back, kWireVersion), kWireVersion).has_value());
      for (char& c : bytes) c = static_cast<char>(random.next());
      RC_ASSERT(!decode<decltype(message)>(bytes + std::string(100'000, '\x7f'), kWireVersion).has_value());
    });
  });
}

TEST_CASE("messages: a declared count reserves no more than the bytes that are there could hold") {
  std::string bytes;
  ByteWriter writer(bytes);
  writer.varint(uint64_t{1} << 40);
  writer.raw(std::string(5000, '\xff'));
  Records records;
  ByteReader reader(bytes);
  reader(records);
  CHECK(reader.failed());
  CHECK(records.records.capacity() == 0);

  bytes.clear();
  writer.varint(4000);
  writer.raw(std::string(5000, '\xff'));
  ByteReader second(bytes);
  second(records);
  CHECK(second.failed());
  CHECK(records.records.capacity() <= 1024);
}

}  // namespace chainring::protocol
