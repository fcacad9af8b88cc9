#include "router/peer/every_router.h"

#include <optional>
#include <utility>

#include "base/text.h"
#include "protocol/resp.h"
#include "protocol/split_replies.h"
#include "router/operation/merge.h"
#include "router/operation/node_info.h"

namespace chainring::router {
namespace {

using protocol::CommandId;

// CLIENT KILL with an address alone. It answers OK or an error, and no number.
bool kills_one_address(CommandId command, size_t arg_count) {
  return command == CommandId::client_kill && arg_count == 3;
}

// The elements of a reply that is an array; none for another reply.
std::vector<std::string_view> elements_in(std::string_view reply) {
  std::vector<std::string_view> elements;
  for (int64_t left = protocol::take_number('*', reply).value_or(0); left > 0; --left) {
    const std::optional<std::string_view> element = protocol::take_reply(reply);
    if (!element) break;
    elements.push_back(*element);
  }
  return elements;
}

// The entries of all routers' logs, the newest first. Each is an array that has its time at the index `time_at`.
std::vector<std::string_view> newest_entries(std::span<const std::string> replies, size_t time_at, size_t count_max) {
  std::vector<std::pair<int64_t, std::string_view>> by_time;
  for (const std::string& reply : replies) {
    for (const std::string_view entry : elements_in(reply)) {
      std::vector<std::string_view> fields = elements_in(entry);
      if (fields.size() > time_at) by_time.emplace_back(protocol::take_number(':', fields[time_at]).value_or(0), entry);
    }
  }
  std::stable_sort(by_time.begin(), by_time.end(), [](const auto& a, const auto& b) { return a.first > b.first; });
  std::vector<std::string_view> entries(std::min(by_time.size(), count_max));
  for (size_t i = 0; i < entries.size(); ++i) entries[i] = by_time[i].second;
  return entries;
}

// The count of SLOWLOG GET and ACL LOG. Each router has applied a negative one by itself.
size_t entries_asked_for(std::span<const std::string> args) {
  constexpr int64_t kDefaultCount = 10;
  const int64_t asked = args.size() > 2 ? parse_int(args[2]).value_or(kDefaultCount) : kDefaultCount;
  return asked < 0 ? SIZE_MAX : static_cast<size_t>(asked);
}

void merge_slow_logs(std::span<const std::string> replies, size_t count_max, protocol::ReplyWriter& writer) {
  constexpr size_t kTimeAt = 1;
  const std::vector<std::string_view> entries = newest_entries(replies, kTimeAt, count_max);
  writer.array(entries.size());
  for (const std::string_view entry : entries) writer.raw(entry);  // the same in both versions of RESP
}

// The routers answer in RESP2. In RESP3 an entry is a map, and its age is a number.
void merge_refusal_logs(std::span<const std::string> replies, size_t count_max, protocol::ReplyWriter& writer) {
  constexpr size_t kAgeAt = 11;
  constexpr size_t kTimeAt = 19;
  const std::vector<std::string_view> entries = newest_entries(replies, kTimeAt, count_max);
  writer.array(entries.size());
  for (const std::string_view entry : entries) {
    std::vector<std::string_view> fields = elements_in(entry);
    writer.map(fields.size() / 2);
    for (size_t i = 0; i < fields.size() / 2 * 2; ++i) {
      if (i == kAgeAt && writer.version() == protocol::RespVersion::resp3) {
        writer.raw(concat(',', protocol::take_bulk(fields[i]).value_or("0"), "\r\n"));
      } else {
        writer.raw(fields[i]);
      }
    }
  }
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
  std::string merged;
  protocol::ReplyWriter writer(merged, resp);
  if (command == CommandId::slowlog_get) {
    merge_slow_logs(replies, entries_asked_for(args), writer);
  } else if (command == CommandId::acl_log) {
    merge_refusal_logs(replies, entries_asked_for(args), writer);
  } else if (command == CommandId::client_list) {
    std::string lines;
    for (const std::string& reply : replies) lines.append(text_of_reply(reply).value_or(std::string()));
    writer.verbatim(lines);
  } else {
    int64_t sum = 0;
    for (std::string_view reply : replies) sum += protocol::take_number(':', reply).value_or(0);
    writer.integer(sum);
  }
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
  asked_at_ = now;
  give_up_at_ = std::min(deadline_, now + kInfoWaitMax);
}

void EveryRouter::asked(size_t routers) {
  expected_ = routers + 1;
  // The node's confirmation has taken one round trip, and the answers of the other routers take two.
  const Micros round_trip = services_.clients.env().now.mono - asked_at_;
  give_up_at_ = std::min(deadline_, asked_at_ + kInfoWaitMax + 2 * round_trip);
  if (replies_.size() >= expected_) finish();
}

void EveryRouter::replied(std::string_view reply) {
  replies_.emplace_back(reply);
  if (replies_.size() >= expected_) finish();
}

void EveryRouter::try_again(Micros now) {
  if (call_ == 0 && services_.links.reaches_a_node()) ask(now);
}

void EveryRouter::time_passed(Micros now) {
  const bool node_is_silent = call_ != 0 && expected_ == SIZE_MAX;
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
