#include "cli/users/cluster_users.h"

#include <utility>

#include "protocol/users/users.h"

namespace chainring::cli {

// In this order, a `default` that is taken over between the two questions is listed with its new line.
Result<std::vector<std::string>> ask_user_lines(client::RingConnection& ring) {
  const Result<client::RedisReply> setting = ring.command({"CONFIG", "GET", "requirepass"});
  if (!setting) return setting.status();
  const bool is_taken_over = setting->elements.empty();
  Result<client::RedisReply> list = ring.command({"ACL", "LIST"});
  if (!list) return list.status();
  std::vector<std::string> lines;
  for (client::RedisReply& line : list->elements) {
    if (is_taken_over || protocol::name_in_line(line.text) != protocol::kDefaultUser)
      lines.push_back(std::move(line.text));
  }
  return lines;
}

}  // namespace chainring::cli
