// `chainring ask`: sends one Redis command, as the built-in user where it can [built-in-user].
#pragma once

#include <string>
#include <vector>

#include "client/find_cluster.h"
#include "client/redis_client.h"
#include "console/command.h"

namespace chainring::cli {

struct AskCommand : client::ClusterOptions {
  std::vector<std::string> words;  // a Redis command and its arguments; not empty
  int db = 0;
  int64_t timeout_seconds = 60;
};

// One line for each element; nil is an empty line. With `escapes`, control characters cannot reach a terminal. Pure.
[[nodiscard]] std::string reply_lines(const client::RedisReply& reply, bool escapes);

[[nodiscard]] console::CommandParser define_ask(console::CommandBuilder app);

}  // namespace chainring::cli
