#include "protocol/error_kind.h"

#include <catch2/catch.hpp>

namespace chainring::protocol {

TEST_CASE("error_kind: the replies of released servers keep their kinds") {
  CHECK(error_kind("-BUSYKEY Target key name already exists.\r\n") == ErrorKind::busy_key);
  CHECK(error_kind("BUSY Redis is busy running a script") == ErrorKind::busy);
  CHECK(error_kind("ERR operator refused: wrong peer secret") == ErrorKind::wrong_peer_secret);
  CHECK(error_kind("ERR peer refused: this is a router") == ErrorKind::peer_refused);
  CHECK(error_kind("ERR CONFIG SET failed - give the present peer-secret, too") == ErrorKind::needs_peer_secret);
  CHECK(error_kind("TRYAGAIN the keys are still being checked; send it again") == ErrorKind::still_checking);
  CHECK(error_kind("TRYAGAIN the coordinators have no leader within reach") == ErrorKind::no_leader);
  CHECK(error_kind("TRYAGAIN the slot is moving") == ErrorKind::try_again);
}

TEST_CASE("error_kind: a code within a reply, or a reply that is no error, has no meaning") {
  CHECK(error_kind("ERR no node is called NOAUTH") == ErrorKind::other_refusal);
  CHECK(error_kind("+NOAUTH\r\n") == ErrorKind::none);
  CHECK(error_kind("") == ErrorKind::none);
}

TEST_CASE("error_details: finds what a reply names") {
  const ErrorDetails rule = error_details("ERR Error in ACL SETUSER modifier 'a': b': Syntax error");
  CHECK(rule.subject == "a': b");
  CHECK(rule.reason == "Syntax error");
  CHECK(error_details("NOPERM User o'k has no permissions to run the 'get' command").subject == "get");
  CHECK(error_details("NOPERM No permissions to access a key").subject.empty());
  CHECK(error_details("ERR not saved: n1: full").reason == "n1: full");
  CHECK(error_details("ERR not saved").reason.empty());
}

}  // namespace chainring::protocol
