// The ACL commands that read, the log of refusals, and what else shows users. tests/compare/users.py compares the
// replies with those of Redis.
#include "session/diagnostics/slow_log.h"
#include "session/users/refusal_log.h"
#include "tests/session/users/users_rig.h"

#include <catch2/catch.hpp>

namespace chainring::session {
namespace {

// One line for each entry, the newest first.
std::string logged_refusals(const Rig& rig) {
  std::string text;
  for (const RefusalLog::Entry& entry : rig.clients.refusal_log().entries()) {
    const RefusalLog::Event& event = entry.event;
    append_text(text, entry.count, ' ', event.reason, ' ', event.context, ' ', event.object, ' ', event.user, '\n');
  }
  return text;
}

}  // namespace

using Catch::Contains;

TEST_CASE("ACL USERS, LIST, WHOAMI and DRYRUN: answer from the list, in which default may have no line") {
  UsersRig rig;
  rig.tell({"app on >pw ~a +get +acl|whoami", "zoe off"});
  const ConnId admin = rig.connect();
  CHECK(rig.ask(admin, "ACL USERS") == concat("*3\r\n", bulk("app"), bulk("default"), bulk("zoe")));
  CHECK_THAT(rig.ask(admin, "ACL LIST"), Contains(bulk("user default on nopass sanitize-payload ~* &* +@all")));
  CHECK(rig.ask(rig.log_in("app"), "ACL WHOAMI") == bulk("app"));
  CHECK(rig.ask(admin, "ACL DRYRUN app GET a") == "+OK\r\n");
  CHECK(rig.ask(admin, "ACL DRYRUN app GET b") == bulk("User app has no permissions to access the 'b' key"));
  CHECK(logged_refusals(rig).empty());
}

TEST_CASE("ACL GENPASS: every digit comes from the process's source of entropy") {
  Rig rig;
  const ConnId client = rig.connect();
  constexpr std::string_view kDigits = "0123456789abcdef";  // of the rig's number, from its lowest bits on
  CHECK(rig.ask(client, "ACL GENPASS") == bulk(concat(kDigits, kDigits, kDigits, kDigits)));
  CHECK(rig.ask(client, "ACL GENPASS 65") == bulk(concat(kDigits, '0')));
}

TEST_CASE("RefusalLog: counts equal events of one minute in one entry, and keeps acllog-max-len entries") {
  UsersRig rig;
  rig.tell({"app on >pw ~a +get +multi +publish"});
  const ConnId app = rig.log_in("app");
  for (const std::string_view words : {"GET b", "DEL a", "GET b", "MULTI", "GET b"}) rig.ask(app, words);
  CHECK(logged_refusals(rig) == "1 key multi b app\n2 key toplevel b app\n1 command toplevel del app\n");
  CHECK_THAT(rig.clients.refusal_log().entries().back().client, Contains(" cmd=del user=app "));

  rig.pass((RefusalLog::kMergeInterval + 1) * kMicrosPerMilli);
  rig.tell({"app on >pw ~a +get +multi +publish"});
  rig.set(Setting::acllog_max_len, "3");
  rig.ask(app, "GET b");
  rig.ask(app, concat("PUBLISH ", std::string(130, 'c'), " m"));
  CHECK(logged_refusals(rig) == concat("1 channel multi ", std::string(128, 'c'),
                                       "... (2 more bytes) app\n1 key multi b app\n1 key multi b app\n"));

  const ConnId admin = rig.connect();
  CHECK(rig.ask(admin, "ACL LOG 2").starts_with("*2\r\n*20\r\n"));
  CHECK(rig.ask(admin, "ACL LOG RESET") == "+OK\r\n");
  CHECK(rig.ask(admin, "ACL LOG") == "*0\r\n");
  CHECK_THAT(rig.ask(admin, "INFO stats"),
             Contains("acl_access_denied_cmd:1\r\nacl_access_denied_key:4\r\nacl_access_denied_channel:1\r\n"));
}

TEST_CASE("RefusalLog: a failed login leaves no password, even if it stands in the name's place",
          "[no-secret-logged]") {
  UsersRig rig;
  rig.tell({"app on >hunter2"});
  for (const std::string_view words : {"AUTH app hunter3", "AUTH hunter2 app", "HELLO 3 AUTH apq hunter2"}) {
    rig.ask(rig.connect(), words);
  }
  CHECK(logged_refusals(rig) ==
        "1 auth toplevel AUTH apq\n1 auth toplevel AUTH (redacted)\n1 auth toplevel AUTH app\n");
  CHECK_THAT(rig.ask(rig.connect(), "ACL LOG"), !Contains("hunter"));
}

TEST_CASE("SlowLog and Monitors: show neither passwords nor hashes", "[no-secret-logged]") {
  UsersRig rig;
  rig.tell({"app on >pw"});
  const ConnId monitor = rig.connect();
  rig.ask(monitor, "MONITOR");
  const std::vector<std::vector<std::string_view>> requests = {
      {"AUTH", "app", "hunter2"},
      {"HELLO", "2", "AUTH", "app", "hunter2"},
      {"acl", "setuser", "app", ">hunter2"},
      {"ACL", "SETUSER", ">hunter2"},
      {"ACL", "REPLACE", "user app >hunter2"},
      {"ACL", "DRYRUN", "app", "AUTH", "hunter2"},
      {"CONFIG", "SET", "requirepas", "hunter2"},
      {"CONFIG", "SET", "timeout", "x", "requirepass", "hunter2"}};
  for (const std::vector<std::string_view>& args : requests) {
    rig.clients.slow_log().note({}, args, 1, "n1");
    std::string bytes = request("MULTI");
    protocol::append_request(bytes, args);
    rig.send(rig.connect(), bytes);
  }
  const std::string slow = rig.ask(rig.connect(), "SLOWLOG GET -1");
  CHECK(slow.starts_with(concat('*', requests.size(), "\r\n")));
  CHECK_THAT(slow, Contains("timeout") && !Contains("hunter"));
  CHECK_THAT(rig.transport.take_output(monitor), Contains("MULTI") && !Contains("hunter"));
}

TEST_CASE("CLIENT LIST and CLIENT KILL: select clients by their user") {
  UsersRig rig;
  rig.tell({"app on >pw", "other on >pw"});
  const ConnId app = rig.log_in("app");
  const ConnId other = rig.log_in("other");
  const ConnId admin = rig.connect();
  CHECK_THAT(rig.ask(admin, "CLIENT LIST USER app"),
             Contains(" user=app ") && !Contains("other") && !Contains("default"));
  CHECK(rig.ask(admin, "CLIENT LIST USER nobody") == "-ERR No such user 'nobody'\r\n");
  CHECK(rig.ask(admin, "CLIENT KILL USER chainring") == ":0\r\n");
  CHECK(rig.ask(admin, "CLIENT KILL USER app SKIPME no") == ":1\r\n");
  CHECK_FALSE(rig.open(app));
  CHECK(rig.open(other));
}

}  // namespace chainring::session
