#include "session/pubsub/subscription_requests.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "base/shared_bytes.h"
#include "base/text.h"
#include "protocol/channels/listened.h"
#include "protocol/command/command.h"
#include "protocol/reply.h"
#include "session/client/client.h"
#include "session/client/connections.h"
#include "session/client/holds.h"
#include "session/pubsub/subscription_sets.h"

namespace chainring::session {
namespace {

// The work for one client before the next one has its turn.
constexpr size_t kSubscriberSliceBytes = 8 << 10;

protocol::ChannelKind kind_of(protocol::CommandId id) {
  using enum protocol::CommandId;
  if (id == psubscribe || id == punsubscribe) return protocol::ChannelKind::pattern;
  return id == ssubscribe || id == sunsubscribe ? protocol::ChannelKind::shard : protocol::ChannelKind::channel;
}

}  // namespace

void SubscriptionRequests::Request::add_names(const auto& all) {
  size_t bytes = 0;
  ends.reserve(all.size());
  for (const std::string_view one : all) ends.push_back(bytes += one.size());
  names.reserve(bytes);
  for (const std::string_view one : all) names.append(one);
}

std::string_view SubscriptionRequests::Request::name(size_t index) const {
  const size_t begin = index == 0 ? 0 : ends[index - 1];
  return std::string_view(names).substr(begin, ends[index] - begin);
}

// ---- requests as they come

void SubscriptionRequests::run(Client& client, const protocol::CommandSpec& command,
                               std::span<const std::string_view> args) {
  using Id = protocol::CommandId;
  const bool subscribes = command.id == Id::subscribe || command.id == Id::psubscribe || command.id == Id::ssubscribe;
  if (subscribes && !env_.role.has_pubsub) {
    return connections_.answer_error(client,
                                     "ERR coordinators do not support subscriptions; connect to a router or a node");
  }
  const Action ending = args.size() == 1 ? Action::unsubscribe_all : Action::unsubscribe;
  Request request{subscribes ? Action::subscribe : ending, kind_of(command.id), command.name,
                  connections_.open_position(client)};
  request.add_names(args.subspan(1));
  begin(client, std::move(request));
}

void SubscriptionRequests::add_prefixes(Client& client, uint64_t position, std::span<const std::string> prefixes,
                                        std::function<void(Client&)> on_refusal) {
  Request request{Action::subscribe, Kind::prefix, {}, position};
  request.add_names(prefixes);
  request.reply = "+OK\r\n";
  request.on_refusal = std::move(on_refusal);
  begin(client, std::move(request));
}

void SubscriptionRequests::unsubscribe_at_once(Client& client, std::span<const std::string_view> args,
                                               protocol::ReplyWriter& reply) {
  const protocol::CommandSpec& command = *protocol::find_command(args);
  const Kind kind = kind_of(command.id);
  const auto end = [&](std::string_view name) {
    sets_.end(client.id, kind, name);
    confirm(client.id, command.name, kind, name, reply);
  };
  if (args.size() == 1 && sets_.names(client.id, kind).empty()) confirm(client.id, command.name, kind, {}, reply);
  while (args.size() == 1 && !sets_.names(client.id, kind).empty())
    end((*sets_.names(client.id, kind).begin())->name());
  std::ranges::for_each(args.subspan(1), end);
  connections_.set_listens(client, sets_.listens(client.id));
  begin(client, std::nullopt);
}

void SubscriptionRequests::end_all(Client& client, Kind kind) {
  if (sets_.names(client.id, kind).empty()) return;
  sets_.end_all(client.id, kind);
  connections_.set_listens(client, sets_.listens(client.id));
  begin(client, std::nullopt);
}

void SubscriptionRequests::forget(Client& client) {
  if (const auto own = waiting_.find(client.id); own != waiting_.end()) own->second.reset();
  for (const Kind kind : {Kind::channel, Kind::pattern, Kind::shard, Kind::prefix}) end_all(client, kind);
  unanswered_.erase(client.id);
}

void SubscriptionRequests::answer(Client& client, std::string_view reply) {
  if (!sets_.has_ended(client.id) && unknown_bytes() < kStepBytes) return connections_.answer(client, reply);
  begin(client, Request{.position = connections_.open_position(client), .reply = std::string(reply)});
}

void SubscriptionRequests::begin(Client& client, std::optional<Request> request) {
  if (waiting_.empty()) window_.outdate_room();
  if (request && request->action == Action::subscribe)
    unanswered_.try_emplace(client.id, Unanswered{window_.version() + 1}).first->second.last = request->position;
  if (spent_on_new_ < kStepBytes && advance(client.id, request, spent_on_new_, 2 * kUnknownBytesMax)) return;
  has_work_ = true;
  std::optional<Request>& own = waiting_[client.id];
  if (!request) return;
  request->is_held = true;
  connections_.hold(client, HoldReason::execution);
  own = std::move(request);
}

// ---- steps

// The clients take turns, so a short request waits for one slice of each long one.
void SubscriptionRequests::work() {
  spent_on_new_ = 0;
  size_t spent = 0;
  for (size_t idle = 0; idle < waiting_.size() && spent < kStepBytes;) {
    auto next = waiting_.upper_bound(served_last_);
    if (next == waiting_.end()) next = waiting_.begin();
    served_last_ = next->first;
    const size_t before = spent;
    if (advance(next->first, next->second, spent, kUnknownBytesMax)) {
      waiting_.erase(next);
    } else {
      idle = spent == before ? idle + 1 : 0;
    }
  }
  has_work_ = spent >= kStepBytes && !waiting_.empty();
}

bool SubscriptionRequests::advance(ClientId id, std::optional<Request>& request, size_t& spent,
                                   size_t unknown_bytes_max) {
  Client* const client = connections_.find_alive(id);
  if (client == nullptr) request.reset();
  const size_t spent_max = spent + kSubscriberSliceBytes;
  Progress progress = Progress::goes_on;
  while (progress == Progress::goes_on && spent < spent_max && unknown_bytes() < unknown_bytes_max) {
    if (sets_.has_ended(id)) {
      const uint64_t before = sets_.changed_bytes();
      sets_.remove_one(id);
      spent += sets_.changed_bytes() - before;
    } else {
      progress = request ? step(*client, *request, spent) : Progress::done;
    }
  }
  if (!request) return !sets_.has_ended(id);
  const size_t bytes = progress == Progress::done
                           ? 0
                           : request->names.size() + request->ends.size() * sizeof(size_t) + request->reply.size();
  if (const size_t before = std::exchange(request->counted_bytes, bytes); before != bytes)
    connections_.count_parts(id, before, bytes);
  connections_.set_listens(*client, sets_.listens(id));
  if (progress == Progress::done) finish(*client, *std::exchange(request, std::nullopt));
  return progress == Progress::done;
}

SubscriptionRequests::Progress SubscriptionRequests::step(Client& client, Request& request, size_t& spent) {
  protocol::ReplyWriter reply(request.reply, client.options.resp);
  const protocol::NameSet& own = sets_.names(client.id, request.kind);
  const bool ends_all = request.action == Action::unsubscribe_all;
  if (ends_all && own.empty() && request.done == 0) confirm(client.id, request.event, request.kind, {}, reply);
  if (ends_all ? own.empty() : request.done == request.ends.size()) return Progress::done;
  const std::string_view name = ends_all ? (*own.begin())->name() : request.name(request.done);
  if (request.action != Action::subscribe || request.is_refused) {
    sets_.end(client.id, request.kind, name);
    if (!request.is_refused) confirm(client.id, request.event, request.kind, name, reply);
    ++request.done;
  } else if (subscribe(client, request, name) == Progress::waits) {
    return Progress::waits;
  }
  spent += SubscriptionSets::bytes_of(request.kind, name);
  return Progress::goes_on;
}

SubscriptionRequests::Progress SubscriptionRequests::subscribe(Client& client, Request& request,
                                                               std::string_view name) {
  const bool is_new = !sets_.names(client.id, request.kind).contains(name);
  const std::optional<std::string> error = is_new ? admit(client, request, name) : std::string();
  if (!error) return Progress::waits;
  if (is_new && error->empty()) sets_.add(client.id, request.kind, name, window_.version() + 1);
  ++request.done;
  protocol::ReplyWriter reply(request.reply, client.options.resp);
  if (request.kind != Kind::prefix) {
    error->empty() ? confirm(client.id, request.event, request.kind, name, reply) : reply.error(*error);
  } else if (!error->empty()) {  // the request goes through its earlier prefixes again, and ends them
    request.is_refused = true;
    request.reply = protocol::error_reply(*error);
    request.ends.resize(std::exchange(request.done, 0) - 1);
  }
  return Progress::goes_on;
}

// Nothing is refused while ended subscriptions are about to free memory, so a gateway can come back at once.
std::optional<std::string> SubscriptionRequests::admit(const Client& client, Request& request, std::string_view name) {
  constexpr size_t kReservedParts = 8;  // one part in so many is for small clients
  const SubscriptionSets::Own& own = sets_.of(client.id);
  if (env_.role.is_sentinel && (own.count() >= kSentinelNamesMax || name.size() > kSentinelNameBytesMax)) {
    return concat("ERR a client of a Sentinel port may subscribe to at most ", kSentinelNamesMax,
                  " channels, with names of at most ", kSentinelNameBytesMax, " bytes");
  }
  if (own.count() >= kNamesMax) return concat("ERR a client may subscribe to at most ", kNamesMax, " channels");
  const size_t bytes = SubscriptionSets::bytes_of(request.kind, name);
  const bool is_small = own.bytes() + bytes <= kSmallClientBytesMax;
  const auto budget = static_cast<size_t>(env_.settings.memory_budget().subscriptions);
  const bool fits_here = sets_.bytes() + bytes <= budget - (is_small ? 0 : budget / kReservedParts);
  // A node also counts the copy of a router in its own process.
  if (fits_here && window_.take_room(2 * bytes, is_small)) return std::string();
  if (sets_.has_ended() || (fits_here && request.asked == 0)) {
    if (window_.known() >= request.asked) request.asked = window_.ask();
    return std::nullopt;
  }
  if (!fits_here) return "OOM this process has no memory for more subscriptions";
  if (window_.known() < request.asked || 2 * bytes <= window_.room(is_small)) return std::nullopt;
  return "OOM a node has no memory for more subscriptions";
}

// The count is that of sharded channels, or of channels and patterns together.
void SubscriptionRequests::confirm(ClientId client, std::string_view event, Kind kind,
                                   std::optional<std::string_view> name, protocol::ReplyWriter& reply) const {
  const auto of = [&](Kind counted) { return static_cast<int64_t>(sets_.names(client, counted).size()); };
  reply.push(3);
  reply.bulk(event);
  name ? reply.bulk(*name) : reply.null();
  reply.integer(kind == Kind::shard ? of(Kind::shard) : of(Kind::channel) + of(Kind::pattern));
}

// ---- replies

// The end of a subscription reaches the nodes as fast as its reply reaches the client, unless it is queued behind many
// other changes. Only then does the reply wait for the nodes.
void SubscriptionRequests::finish(Client& client, Request request) {
  if (request.is_held) connections_.release(client, HoldReason::execution);
  if (request.is_refused && request.on_refusal) request.on_refusal(client);
  if (request.action != Action::subscribe && !request.is_held && unknown_bytes() < kStepBytes)
    return connections_.complete(client, request.position, request.reply);
  unconfirmed_.push_back({window_.version() + 1, {client.id, request.position}, std::move(request.reply)});
  if (!env_.role.has_pubsub) note_told();
}

// A reply that came with no change waits only for the earlier ones.
void SubscriptionRequests::note_told() {
  spent_on_new_ = 0;
  for (auto one = unconfirmed_.rbegin(); one != unconfirmed_.rend() && one->version > window_.version(); ++one)
    one->version = window_.version();
  if (!unconfirmed_.empty() && unconfirmed_.front().version <= window_.known()) note_known();
}

void SubscriptionRequests::note_known() {
  has_work_ = !waiting_.empty();
  while (!unconfirmed_.empty() && unconfirmed_.front().version <= window_.known()) {
    Unconfirmed confirmed = std::move(unconfirmed_.front());
    unconfirmed_.pop_front();
    const auto [id, position] = confirmed.ticket;
    if (const auto open = unanswered_.find(id); open != unanswered_.end() && open->second.last == position)
      unanswered_.erase(open);
    Client* const client = connections_.find_alive(id);
    if (client != nullptr) connections_.complete(*client, position, *offer(std::move(confirmed.reply)));
  }
}

}  // namespace chainring::session
