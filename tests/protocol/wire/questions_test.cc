#include "protocol/wire/questions.h"

#include <vector>

#include "protocol/resp.h"

#include <catch2/catch.hpp>

namespace chainring::protocol {
namespace {

std::string export_with(std::string_view slot, std::string_view word) {
  std::string bytes;
  append_request(bytes, std::vector<std::string_view>{"RING", "EXPORT", slot, word});
  return bytes;
}

std::optional<Question> question_of(const std::string& bytes) {
  RequestParser parser;
  REQUIRE(parser.parse(bytes) == RequestParser::State::ready);
  return decode_question(parser.args());
}

TEST_CASE("Question: those of wire version 35 keep their bytes") {
  CHECK(encode_question(Question::all_scripts) == export_with("0", "SCRIPTS"));
  CHECK(encode_may_publish("fname") == export_with("0", "fname"));
  CHECK(encode_question(Question::purged, 7) == export_with("7", "PURGED"));
  CHECK(encode_question(Question::visit, 16383) == export_with("16383", "SETTLED"));
}

TEST_CASE("Question: each decodes as itself, and a cursor as none") {
  for (const Question question :
       {Question::all_scripts, Question::purged, Question::visit, Question::settled, Question::settled_in_standby}) {
    CHECK(question_of(encode_question(question)) == question);
  }
  for (const std::string_view script : {"fname", "s0123", "scripts", "settled"})
    CHECK(question_of(encode_may_publish(script)) == Question::may_publish);
  for (const std::string_view cursor : {"0", "4096", "", "x"}) CHECK(!question_of(export_with("5", cursor)));
}

}  // namespace
}  // namespace chainring::protocol
