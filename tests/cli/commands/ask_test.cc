#include "cli/commands/ask.h"

#include "tests/support/fixtures.h"

namespace chainring::cli {

TEST_CASE("reply_lines: each element has a line, and a terminal gets no control characters") {
  using ReplyKind = client::RedisReply::Kind;
  const client::RedisReply inner{ReplyKind::list, "", 2, {{ReplyKind::integer, "", -1, {}}, {}}};
  const client::RedisReply reply{ReplyKind::list, "", 2, {{ReplyKind::text, "a\r\n\x1b", 0, {}}, inner}};
  CHECK(reply_lines(reply, false) == "a\r\n\x1b\n-1\n\n");
  CHECK(reply_lines(reply, true) == "a\n\\x1b\n-1\n\n");
}

}  // namespace chainring::cli
