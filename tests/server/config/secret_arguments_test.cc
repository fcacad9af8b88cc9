#include "server/config/secret_arguments.h"

#include "base/text.h"
#include "tests/support/fixtures.h"

namespace chainring::server {

TEST_CASE("without_secrets: asterisks stand for secrets, and other arguments stay", "[no-secret-logged]") {
  const auto shown = [](std::vector<std::string> arguments) {
    return join_with(" ", without_secrets(std::move(arguments)));
  };
  CHECK(shown({"node", "--requirepass", "a=b", "--peer-secret-previous=a=b", "--tls-key-file-pass", "x", "--dir",
               "a://b@c"}) == "node --requirepass *** --peer-secret-previous=*** --tls-key-file-pass * --dir a://b@c");
  CHECK(shown({"status", "--password", "--json", "--user", "ann"}) == "status --password ****** --user ann");
  CHECK(shown({"import", "--from=redis://a:p@w@old", "a@b"}) == "import --from=redis://*****@old a@b");
  CHECK(shown({"ask", "ACL", "SETUSER", "a", ">pw"}) == "ask *** ******* * ***");
  CHECK(shown({"status", "--password"}) == "status --password");
  CHECK(shown({"up", "--requirepass a=b", "--masterauth", "abc"}) == "up --requirepass *** --masterauth ***");
  CHECK(shown({}).empty());
}

}  // namespace chainring::server
