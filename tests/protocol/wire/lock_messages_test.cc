#include "protocol/wire/lock_messages.h"

#include <catch2/catch.hpp>

namespace chainring::protocol {

TEST_CASE("take_messages: the messages come off a reply in their order", "[lock-messages]") {
  const std::string bytes = with_messages({{false, "a", "1"}, {true, "b", ""}}, ":1\r\n");
  std::string_view reply = bytes;
  const std::vector<LockMessage> messages = take_messages(reply);
  CHECK(reply == ":1\r\n");
  REQUIRE(messages.size() == 2);
  CHECK(messages[0].channel == "a");
  CHECK(messages[0].text == "1");
  CHECK(messages[1].sharded);
}

TEST_CASE("take_messages: a reply without messages is plain RESP", "[lock-messages]") {
  CHECK(with_messages({}, "+OK\r\n") == "+OK\r\n");
  std::string_view reply = "+OK\r\n";
  CHECK(take_messages(reply).empty());
  CHECK(reply == "+OK\r\n");
}

TEST_CASE("take_messages: messages that are cut short turn the reply into an error") {
  const std::string bytes = with_messages({{false, "channel", "text"}}, "");
  std::string_view reply = std::string_view(bytes).substr(0, bytes.size() - 1);
  static_cast<void>(take_messages(reply));
  CHECK(reply.starts_with("-ERR "));
}

}  // namespace chainring::protocol
