#include "node/channels/channel_queries.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "base/text.h"
#include "node/execution/execution.h"
#include "node/limits/reply_limit.h"
#include "protocol/channels/listened.h"
#include "protocol/channels/name_table.h"
#include "protocol/command/command.h"
#include "protocol/glob.h"
#include "protocol/reply.h"

namespace chainring::node {

void ChannelQueries::run(const Execution& request) {
  using enum protocol::CommandId;
  constexpr size_t kSliceBytes = 16 << 10;
  const protocol::CommandId id = request.command->id;
  const bool lists = id == pubsub_channels || id == pubsub_shardchannels;
  const auto refuse = [&](std::string_view error) {
    store_.committer.answer(request, 0, protocol::error_reply(error));
  };
  if (lists && request.args.size() > 3)
    return refuse(
        concat("ERR unknown subcommand or wrong number of arguments for '", request.args[1], "'. Try PUBSUB HELP."));
  auto query = std::make_unique<Query>();
  query->requested = static_cast<const RequestContext&>(request);
  query->command = id;
  if (id == pubsub_numpat) query->kind = protocol::ChannelKind::pattern;
  if (id == pubsub_shardchannels || id == pubsub_shardnumsub) query->kind = protocol::ChannelKind::shard;
  query->args.assign(request.args.begin() + 2, request.args.end());
  if (lists && !query->args.empty()) {
    std::string_view pattern = query->args.front();
    query->pattern.emplace(pattern);
    query->prefix = protocol::Glob::take_literal(pattern);
  }
  if (advance(*query, spent_on_new_, std::min(spent_on_new_ + kSliceBytes, kStepBytes))) return;
  query->bytes = sizeof(Query) + request.bytes + query->args.size() * sizeof(std::string) + query->elements.size();
  if (!waiting_.empty() && waiting_bytes_ + query->bytes > store_.memory.queue_bytes_max())
    return refuse("OOM too many PUBSUB commands are waiting at this node; try again");
  waiting_bytes_ += query->bytes;
  waiting_.push_back(std::move(query));
}

void ChannelQueries::work() {
  spent_on_new_ = 0;
  for (size_t spent = 0; !waiting_.empty() && advance(*waiting_.front(), spent, kStepBytes); waiting_.pop_front())
    waiting_bytes_ -= waiting_.front()->bytes;
}

bool ChannelQueries::advance(Query& query, size_t& spent, size_t spent_max) {
  using enum protocol::CommandId;
  const bool counts = query.command == pubsub_numsub || query.command == pubsub_shardnumsub;
  const bool is_complete = counts ? count_subscribers(query, spent, spent_max) : find_names(query, spent, spent_max);
  if (query.elements.size() > std::min<uint64_t>(reply_bytes_max(store_.memory.budget()), protocol::kReplyBytesMax))
    query.error = kReplyNeverFits;
  if (!is_complete && query.error.empty()) return false;
  std::string head;
  protocol::ReplyWriter reply(head, query.requested.resp);
  if (!query.error.empty()) {
    query.elements.clear();
    reply.error(query.error);
  } else if (query.command == pubsub_numpat) {
    reply.integer(static_cast<int64_t>(query.found));
  } else {
    reply.array(counts ? 2 * query.found : query.found);
  }
  store_.committer.answer(query.requested, 0, std::move(query.elements.insert(0, head)));
  return true;
}

bool ChannelQueries::count_subscribers(Query& query, size_t& spent, size_t spent_max) const {
  protocol::ReplyWriter reply(query.elements, query.requested.resp);
  for (; query.found < query.args.size() && spent < spent_max; ++query.found) {
    const std::string& name = query.args[query.found];
    const protocol::Listened* const listened = listeners_.names(query.kind).find(name);
    reply.bulk(name);
    reply.integer(listened == nullptr ? 0 : listeners_.linked_clients(*listened));
    spent += protocol::NameTable::bytes_of(query.kind, name);
  }
  return query.found == query.args.size();
}

bool ChannelQueries::find_names(Query& query, size_t& spent, size_t spent_max) const {
  if (spent >= spent_max) return false;
  protocol::ReplyWriter reply(query.elements, query.requested.resp);
  const protocol::NameSet& names = listeners_.names(query.kind);
  for (auto at = query.after ? names.upper_bound(*query.after) : names.lower_bound(query.prefix);
       at != names.end() && (*at)->name().starts_with(query.prefix) && query.error.empty(); ++at) {
    const std::string_view name = (*at)->name();
    spent += protocol::NameTable::bytes_of(query.kind, name);
    if (listeners_.linked_clients(**at) > 0 && matches(query, name, spent)) {
      ++query.found;
      if (query.command != protocol::CommandId::pubsub_numpat) reply.bulk(name);
    }
    if (spent < spent_max) continue;
    query.after = name;
    return false;
  }
  return true;
}

// Matching can take the square of a long name's length, and one name is matched in one turn [short-turns].
bool ChannelQueries::matches(Query& query, std::string_view name, size_t& spent) {
  constexpr uint64_t kLongStepsMax = uint64_t{1} << 24, kUsualStepsPerByte = 4;
  if (!query.pattern) return true;
  const uint64_t usual = kUsualStepsPerByte * (name.size() + 1);
  const bool has_matched = query.pattern->matches(name, usual + kLongStepsMax - query.long_steps);
  const uint64_t steps = query.pattern->steps();
  spent += steps;
  query.long_steps += steps - std::min(steps, usual);
  if (query.long_steps >= kLongStepsMax)
    query.error = "ERR the pattern takes too long to match with such long channel names";
  return has_matched;
}

}  // namespace chainring::node
