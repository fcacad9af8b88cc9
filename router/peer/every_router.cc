#include "router/peer/every_router.h"

#include <optional>
#include <utility>

#include "base/text.h"
#include "protocol/resp.h"
#include "router/operation/merge.h"
#include "router/operation/node_info.h"

namespace chainring::router {
namespace {

using protocol::CommandId;

// CLIENT KILL with an address alone. It answers OK or an error, and no number.
bool kills_one_address(CommandId command, size_t arg_count) {
  return command == CommandId::client_kill && arg_count == 3;
}

std::string merge_slow_logs(std::span<const std::string> args, std::span<const std::string> replies) {
  constexpr int64_t kDefaultCount = 10;
  std::vector<std::pair<int64_t, std::string_view>> entries;  // by their time
  for (std::string_view reply : replies) {
    const int64_t count = protocol::take_number('*', reply).value_or(0);
    for (int64_t i = 0; i < count; ++i) {
      const std::optional<std::string_view> entry = protocol::take_reply(reply);
      if (!entry) break;
      std::string_view fields = *entry;
      static_cast<void>(protocol::take_number('*', fields));
      static_cast<void>(protocol::take_number(':', fields));  // its id
      entries.emplace_back(protocol::take_number(':', fields).value_or(0), *entry);
    }
  }
  std::stable_sort(entries.begin(), entries.end(), [](const auto& a, const auto& b) { return a.first > b.first; });
  const int64_t asked = args.size() > 2 ? parse_int(args[2]).value_or(kDefaultCount) : kDefaultCount;
  if (asked >= 0) entries.resize(std::min(entries.size(), static_cast<size_t>(asked)));
  std::string merged;
  protocol::ReplyWriter writer(merged, protocol::RespVersion::resp2);  // the same in both versions
  writer.array(entries.size());
  for (const auto& [time, entry] : entries) writer.raw(entry);
  return merged;
}

}  // namespace

std::string merge_routers(CommandId command, std::span<const std::string> args, std::span<const std::string> replies,
                          protocol::RespVersion resp) {
  const std::string& own = replies.front();
  if (kills_one_address(command, args.size())) {
    const auto found =
        std::find_if(replies.begin(), replies.end(), [](const auto& one) { return !one.starts_with('-'); });
    return found == replies.end() ? own : *found;
  }
  if (own.starts_with('-') || own.starts_with('+')) return own;
  if (command == CommandId::slowlog_get) return merge_slow_logs(args, replies);
  std::string merged;
  protocol::ReplyWriter writer(merged, resp);
  if (command == CommandId::client_list) {
    std::string lines;
    for (const std::string& reply : replies) lines.append(text_of_reply(reply).value_or(std::string()));
    writer.verbatim(lines);
    return merged;
  }
  int64_t sum = 0;
  for (std::string_view reply : replies) sum += protocol::take_number(':', reply).value_or(0);
  writer.integer(sum);
  return merged;
}

EveryRouter::EveryRouter(Services& services, const session::ClientRequest& request, Micros deadline,
                         OtherRouters& others)
    : Caller(services, request, deadline, Reach::alone),
      others_(others),
      command_(request.command->id),
      args_(request.args.begin(), request.args.end()) {}

// Whether this router's reply is the client's, whatever others would say.
bool EveryRouter::is_settled_here(std::span<const std::string_view> args) const {
  const std::string& own = replies_.front();
  const bool one_address = kills_one_address(command_, args.size());
  if (own.starts_with('-')) return !one_address;
  const bool by_id = command_ == CommandId::client_kill && args.size() == 4 && equals_ignoring_case(args[2], "id");
  const bool concerns_one = one_address || by_id || command_ == CommandId::client_unblock;
  return concerns_one && own != ":0\r\n";
}

void EveryRouter::start(Micros now) {
  const std::vector<std::string_view> args(args_.begin(), args_.end());
  replies_.push_back(services_.clients.run(ticket_.client, args, protocol::RespVersion::resp2));
  is_settled_here(args) ? finish() : ask(now);
}

void EveryRouter::ask(Micros now) {
  call_ = others_.ask(std::vector<std::string_view>(args_.begin(), args_.end()), *this);
  if (call_ == 0) return finish();
  give_up_at_ = std::min(deadline_, now + kInfoWaitMax);
}

void EveryRouter::asked(size_t routers) {
  expected_ = routers + 1;
  if (replies_.size() >= expected_) finish();
}

void EveryRouter::replied(std::string_view reply) {
  replies_.emplace_back(reply);
  if (replies_.size() >= expected_) finish();
}

void EveryRouter::time_passed(Micros now) {
  const bool node_is_silent = expected_ == SIZE_MAX;
  if (!node_is_silent || std::exchange(asked_again_, true)) return finish();
  others_.forget(call_);
  replies_.resize(1);
  ask(now);
}

void EveryRouter::finish() {
  others_.forget(call_);
  answer(merge_routers(command_, args_, replies_, resp_));
}

}  // namespace chainring::router
