#include "cli/users/users_file.h"

#include "base/text.h"
#include "protocol/wire/user_messages.h"

#include <catch2/catch.hpp>

namespace chainring::cli {
namespace {

using Catch::Contains;
using Catch::StartsWith;
using protocol::NewChannels;
using protocol::User;

std::string line_by_rules(std::string name, const std::vector<std::string_view>& rules) {
  User user(std::move(name));
  REQUIRE(user.apply(rules).ok());
  return user.line();
}

std::vector<std::string> lines_read(std::string text, NewChannels channels = NewChannels::none) {
  const Result<UsersFile> file = parse_users_file(std::move(text), "f", channels);
  INFO(file.status().message());
  REQUIRE(file.ok());
  std::vector<std::string> lines;
  for (const User& user : file->users) lines.push_back(user.line());
  return lines;
}

std::string refusal_of_file(std::string text) {
  const Result<UsersFile> file = parse_users_file(std::move(text), "f", NewChannels::none);
  REQUIRE_FALSE(file.ok());
  return std::string(file.status().message());
}

std::string in_utf16(std::string_view ascii) {
  std::string bytes = "\xff\xfe";
  for (const char c : ascii) append_text(bytes, c, '\0');
  return bytes;
}

TEST_CASE("parse_users_file: files as people save them give the same users", "[no-aclfile]") {
  const std::string a = "user a on >pw ~a:* +get (~b:* +set)", b = "user b off";
  const std::string text = GENERATE_COPY(
      concat(a, '\n', b, '\n'), concat(a, '\n', b), concat("\xef\xbb\xbf", a, "\r\n", b, "\r\n"), concat(a, '\r', b),
      in_utf16(concat(a, "\r\n", b, "\r\n")), concat("# Bob's\n\n \t\n  ", a, "  # it's a\n  #user c on\n", b, " \n\n"),
      concat("USER\ta\ton\t>pw \t~a:* +get  ( ~b:*  +set )\n", b),
      concat("user \"a\" on '>pw' \"~a:\\x2a\" +get \"(~b:* +set)\"\n", b),
      concat("bind 127.0.0.1\nsave \"\"\nuser a on >\"pw\" ~a:* +get (~b:* +set)\nrepl-diskless-load disabled\n", b),
      concat("127.0.0.1:6379> acl list\n 1) \"", a, "\"\n10) \"", b, "\"\n127.0.0.1:6379> \n"));
  CHECK(lines_read(text) ==
        std::vector{line_by_rules("a", {"on", ">pw", "~a:*", "+get", "(~b:* +set)"}), line_by_rules("b", {"off"})});
}

TEST_CASE("parse_users_file: quotation marks are read in the only way that is valid") {
  CHECK(lines_read("user a >it's") == std::vector{line_by_rules("a", {">it's"})});
  CHECK(lines_read("user a >\"two words\"") == std::vector{line_by_rules("a", {">two words"})});
  CHECK(lines_read("user a '>\"pw\"'") == std::vector{line_by_rules("a", {">\"pw\""})});
  CHECK(lines_read("1) \"user a ~\\\"k\\\"\"") == std::vector{line_by_rules("a", {"~\"k\""})});
  CHECK_THAT(refusal_of_file("user a >\"pw\""), StartsWith("f:1: it is not clear"));
}

TEST_CASE("parse_users_file: a mistake is named by its line, and no word of the file is shown", "[no-secret-logged]") {
  const auto [line, reason] = GENERATE(table<std::string, std::string>({
      {"user b on hunter2", "word 4 is not valid: Syntax error"},
      {"user b on <hunter2", "word 4 is not valid"},
      {"user b on #hunter2", "word 4 is not valid"},
      {"user b >hunter2 +@nosuch", "word 4 is not valid: Unknown command"},
      {"user b >hunter2 db=0,1", "word 4 is not valid: A user cannot be limited to some databases"},
      {"user b >hunter2 (resetdbs +get)", "cannot be limited to some databases"},
      {"acl-pubsub-default hunter2", "must be allchannels or resetchannels"},
      {"user b (>hunter2)", "is not valid"},
      {"user b \"(hunter2': hunter2\"", "lacks its closing parenthesis"},
      {"user b \">hunter2", "do not match"},
      {"user b >hunter2\xc2\xa0~*", "word 3 has an invisible character"},
      {"user >hunter2 on", "name is missing"},
      {"user", "name is missing"},
      {"user chainring >hunter2", "reserved"},
      {"user a >hunter2", "line 1 defines the same user"},
      {"usr b >hunter2", "does not begin with `user`"},
      {">hunter2 -flushall", "does not begin with `user`"},
      {"ACL SETUSER b >hunter2", "does not begin with `user`"},
  }));
  const std::string refusal = refusal_of_file(concat("user a on\r\n\r\n", line, "\r\nuser c on\r\n"));
  CHECK_THAT(refusal, StartsWith("f:3: ") && Contains(reason) && !Contains("hunter2") && !Contains("\n"));
}

TEST_CASE("parse_users_file: the rest of a wrapped line does not pass for a setting") {
  const std::string rest = GENERATE("-flushall -keys", "resetkeys ~a:*", "off");
  CHECK_THAT(refusal_of_file(concat("port 6379\nuser a on ~* +@all\n", rest)), StartsWith("f:3: "));
}

TEST_CASE("parse_users_file: settings that concern users are followed or named") {
  CHECK(lines_read("user a", NewChannels::all) == std::vector{line_by_rules("a", {"allchannels"})});
  CHECK(lines_read("user a\nacl-pubsub-default allchannels") == std::vector{line_by_rules("a", {"allchannels"})});
  CHECK(lines_read("user a\nacl-pubsub-default resetchannels", NewChannels::all) ==
        std::vector{line_by_rules("a", {})});
  const Result<UsersFile> file = parse_users_file("requirepass hunter2\naclfile /x\nuser a", "f", NewChannels::none);
  REQUIRE(file.ok());
  REQUIRE(file->notes.size() == 2);
  CHECK_THAT(file->notes[0], StartsWith("f:1: requirepass is not read") && !Contains("hunter2"));
  CHECK_THAT(file->notes[1], StartsWith("f:2: the file that this line names is not read"));
}

TEST_CASE("parse_users_file: a file has no more users than a cluster") {
  std::string text;
  for (size_t i = 0; i < protocol::kUsersMax; ++i) append_text(text, "user u", i, '\n');
  CHECK(lines_read(text).size() == protocol::kUsersMax);
  CHECK_THAT(refusal_of_file(text + "user last"), StartsWith("f:1001: a cluster has at most"));
}

TEST_CASE("users_file_text: every user is read back as it was", "[no-aclfile]") {
  const std::vector<std::string> plain = {line_by_rules("a", {"on", ">pw", "~\xc3\xa4\\*", "(~b +get)"})};
  CHECK(users_file_text(plain) == plain[0] + '\n');
  const std::vector<std::string> lines = {plain[0],
                                          line_by_rules("\"b\"", {"~\"k\"", "&it's\\", "(\"~'x'\" \"&a)\" +get)"}),
                                          line_by_rules(">c", {"~a\x01\xc2\xa0"}), line_by_rules("#", {"~\xff"})};
  CHECK(lines_read(users_file_text(lines), NewChannels::all) == lines);
}

TEST_CASE("parse_users_file: the lines of Valkey are read") {
  CHECK(
      lines_read("user a on alldbs -@all +commandlog|get -client|capa +clusterscan (~b alldbs -script|show)") ==
      std::vector{line_by_rules("a", {"on", "+commandlog|get", "-client|capa", "+clusterscan", "(~b -script|show)"})});
}

TEST_CASE("parse_users_file: every line about security that is not read has a note") {
  const std::string line =
      GENERATE("rename-command FLUSHALL \"\"", "RENAME-COMMAND config hunter2", "protected-mode yes",
               "tls-auth-clients yes", "bind ::1", "enable-debug-command no", "masterauth hunter2", "usr b >hunter2");
  std::string text = "user a\nsave 60 1\n";
  for (int i = 0; i < 30; ++i) append_text(text, line, '\n');
  const Result<UsersFile> file = parse_users_file(text, "f", NewChannels::none);
  REQUIRE(file.ok());
  REQUIRE(file->notes.size() == 30);
  CHECK_THAT(file->notes[0], StartsWith("f:3: ") && !Contains("hunter2"));
}

}  // namespace
}  // namespace chainring::cli
