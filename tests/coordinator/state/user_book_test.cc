// The users in the replicated state, and the entries that change them [shared-users].
#include "coordinator/state/user_book.h"

#include "base/text.h"
#include "tests/coordinator/locks/lock_fixture.h"

#include <catch2/catch.hpp>
#include "tests/coordinator/own_entries.h"

namespace chainring::coordinator {
namespace {

struct BookOfUsers : LockFixture {
  // The arguments after ACL, as the session has prepared them. Returns the reply.
  std::string change(std::vector<std::string_view> args) {
    args.insert(args.begin(), "ACL");
    const Result<UsersEntry> entry = state.users().plan({protocol::find_command(args), args}, {});
    if (!entry.ok()) return protocol::error_reply(entry.status().message());
    return apply(encode_entry(*entry)).shared->reply.resp;
  }
  [[nodiscard]] std::vector<std::string> names() const {
    std::vector<std::string> found;
    for (const std::string& line : state.user_list().lines) found.emplace_back(protocol::name_in_line(line));
    return found;
  }
  [[nodiscard]] bool has_just_revoked() const { return state.users().revoked_at() == state.users_revision(); }
};

using UserNames = std::vector<std::string>;
constexpr std::string_view kOpenDefault = "user default on nopass ~* &* +@all";

}  // namespace

TEST_CASE("UserBook: only changes that may take something away are revocations", "[shared-users]") {
  BookOfUsers book;
  const uint64_t shared = book.state.shared_revision();
  REQUIRE(book.change({"SETUSER", "app", "", "on", "nopass", "~a", "+get"}) == "+OK\r\n");
  REQUIRE(book.change({"SETUSER", "app", "", "~b", "+set", "(~c +del)"}) == "+OK\r\n");
  CHECK(book.state.users().revoked_at() == 0);
  CHECK(book.state.shared_revision() == shared + 2);

  const std::string rule = GENERATE(as<std::string>(), "off", "-get", "resetkeys", "clearselectors",
                                    concat('#', protocol::hash_password("pw")));
  REQUIRE(book.change({"SETUSER", "app", "", rule}) == "+OK\r\n");
  CHECK(book.has_just_revoked());
}

TEST_CASE("UserBook: default is taken over by its first change, and cannot be deleted", "[default-taken-over]") {
  BookOfUsers book;
  REQUIRE(book.change({"SETUSER", "default", protocol::User::parse(kOpenDefault)->line(), "on"}) == "+OK\r\n");
  CHECK_FALSE(book.state.users().is_in_use());
  REQUIRE(book.change({"SETUSER", "default", kOpenDefault, "-flushall"}) == "+OK\r\n");
  CHECK(book.has_just_revoked());
  REQUIRE(book.change({"SETUSER", "default", kOpenDefault, "-keys"}) == "+OK\r\n");
  CHECK_THAT(book.state.user_list().lines.at(0), Catch::EndsWith("+@all -flushall -keys"));
  CHECK(book.change({"DELUSER", "default"}) == "-ERR The 'default' user cannot be removed\r\n");
  CHECK_THAT(book.change({"SETUSER", "chainring", "", "off"}), Catch::StartsWith("-ERR"));
}

TEST_CASE("UserBook: a replacement is applied whole or not at all, and leaves default alone", "[no-aclfile]") {
  BookOfUsers book;
  REQUIRE(book.change({"REPLACE", "user b on", "user default off", "user a on"}) == "+OK\r\n");
  for (const std::string_view bad : {"user d +nonsense", "user c off", "user chainring on"}) {
    CHECK_THAT(book.change({"REPLACE", "user c on", bad}), Catch::StartsWith("-ERR"));
  }
  CHECK(book.names() == UserNames{"a", "b", "default"});
  REQUIRE(book.change({"REPLACE", "user c on", "user b on"}) == "+OK\r\n");
  CHECK(book.names() == UserNames{"b", "c", "default"});
  CHECK(book.has_just_revoked());
  CHECK(book.change({"DELUSER", "b", "b", "unknown"}) == ":1\r\n");
  State restored;
  REQUIRE(restored.restore(book.state.snapshot()).ok());
  CHECK(encode(restored.user_list()) == encode(book.state.user_list()));
  CHECK(restored.shared_revision() == book.state.shared_revision());
}

TEST_CASE("UserBook: a full list takes no more, but its users can still be switched off") {
  BookOfUsers book;
  const bool by_count = GENERATE(true, false);
  const std::string pattern = concat('~', std::string(by_count ? 1 : 2000, 'k'));
  size_t count = 0;
  while (book.change({"SETUSER", concat('u', count), "", "on", pattern}) == "+OK\r\n") ++count;
  CHECK((by_count ? count == protocol::kUsersMax : count < protocol::kUserBytesMax / pattern.size()));
  for (size_t i = 0; !by_count && i < count; ++i)
    REQUIRE(book.change({"SETUSER", concat('u', i), "", "off"}) == "+OK\r\n");
}

}  // namespace chainring::coordinator
