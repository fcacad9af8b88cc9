#include "protocol/command/version_gate.h"

#include <vector>

#include <catch2/catch.hpp>

namespace chainring::protocol {

TEST_CASE("new_name_in: it finds commands, settings and the rules of users", "[new-behaviour-waits]") {
  constexpr std::array<std::string_view, 4> kNames = {"strlen", "lock|guard", "slowlog", "maxmemory"};
  const auto found = [&](const std::vector<std::string_view>& args) {
    return new_name_in({"next", 40, kNames}, *find_command(args), args);
  };
  CHECK(found({"STRLEN", "k"}) == "strlen");
  CHECK(found({"LOCK", "GUARD", "k", "me"}) == "lock|guard");
  CHECK(found({"SLOWLOG", "GET"}) == "slowlog");
  CHECK(found({"CONFIG", "SET", "timeout", "1", "MAXMEMORY", "1"}) == "maxmemory");
  CHECK(found({"ACL", "SETUSER", "app", "(~k +STRLEN)"}) == "strlen");
  CHECK(found({"ACL", "REPLACE", "user app on +@all -lock|guard"}) == "lock|guard");
  CHECK(found({"SET", "strlen", "+strlen"}).empty());
  CHECK(found({"LOCK", "INFO", "k"}).empty());
  CHECK(found({"CONFIG", "SET", "dir", "maxmemory"}).empty());
  CHECK(found({"ACL", "SETUSER", "strlen", "~strlen", "+lock"}).empty());
}

}  // namespace chainring::protocol
