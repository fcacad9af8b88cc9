#include "session/client/request_batch.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "protocol/resp.h"

#include <catch2/catch.hpp>

namespace chainring::session {
namespace {

size_t count_batched(const std::vector<std::string_view>& args, size_t times) {
  std::string bytes;
  for (size_t i = 0; i < times; ++i) protocol::append_request(bytes, args);
  RequestBatch batch;
  std::string_view rest = bytes;
  size_t count = 0;
  while (batch.add(rest, 0)) ++count;
  CHECK(rest.size() == bytes.size() / times * (times - count));
  return count;
}

}  // namespace

TEST_CASE("RequestBatch: whatever it takes, RequestParser reads alike") {
  const std::string whole = "*3\r\n$3\r\nSET\r\n$0\r\n\r\n$12\r\nab\r\n$2\r\nefgh\r\n";
  const auto takes = [](std::string_view input) {
    RequestBatch batch;
    std::string_view rest = input;
    if (!batch.add(rest, 0)) return false;
    protocol::RequestParser parser;
    REQUIRE(parser.parse(input) == protocol::RequestParser::State::ready);
    CHECK(batch.requests().front().bytes.size() == parser.size());
    CHECK(std::ranges::equal(batch.requests().front().args, parser.args()));
    return true;
  };
  CHECK(takes(whole));
  for (size_t at = 0; at < whole.size(); ++at) {
    CHECK_FALSE(takes(whole.substr(0, at)));
    takes(std::string(whole).erase(at, 1));
    for (const char other : std::string_view("0129*$-+ \r\nx")) {
      takes(std::string(whole).replace(at, 1, 1, other));
      takes(std::string(whole).insert(at, 1, other));
    }
  }
}

TEST_CASE("RequestBatch: requests with the same first word may have different commands") {
  using protocol::CommandId;
  const std::vector<std::pair<std::vector<std::string_view>, CommandId>> requests = {
      {{"GET", "a"}, CommandId::get},           {{"GET", "b"}, CommandId::get},
      {{"SET", "a", "1"}, CommandId::set},      {{"CLIENT"}, CommandId::client},
      {{"CLIENT", "ID"}, CommandId::client_id}, {{"CLIENT", "LIST"}, CommandId::client_list}};
  std::string bytes;
  for (const auto& [args, id] : requests) protocol::append_request(bytes, args);
  RequestBatch batch;
  std::string_view rest = bytes;
  for (const auto& [args, id] : requests) {
    REQUIRE(batch.add(rest, 0));
    CHECK(batch.requests().back().command == &protocol::command(id));
  }
}

TEST_CASE("RequestBatch: ends at its limits") {
  CHECK(count_batched({"GET", "k"}, 20) == RequestBatch::kRequestsMax);
  CHECK(count_batched(std::vector<std::string_view>(RequestBatch::kArgsMax / 2, "k"), 3) == 2);
  CHECK(count_batched({"GET", std::string(RequestBatch::kRequestBytesMax, 'k')}, 1) == 0);
}

}  // namespace chainring::session
