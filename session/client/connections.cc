#include "session/client/connections.h"

#include "base/settings/client_state.h"
#include "protocol/error_kind.h"

namespace chainring::session {
namespace {

using protocol::CommandId;

static_assert(sizeof(Client) <= Connections::kClientBytes);
// About the memory of a request in flight, beside its bytes.
constexpr size_t kPendingRequestBytes = 384;
// A client that has to log in is closed when it leaves so many bytes of replies unread.
constexpr size_t kOutputBeforeLoginMax = size_t{16} * 1024;

bool may_have_errors(std::string_view reply) {
  return reply.starts_with('-') || reply.starts_with('*') || reply.starts_with('%');
}

}  // namespace

Client& Connections::add(ConnId conn) {
  Client& client = *by_conn_.emplace(conn, std::make_unique<Client>(++last_id_, conn, env_.now.mono)).first->second;
  by_id_.emplace(client.id, &client);
  ++counters_.connections;
  account(client);
  env_.transport.allow_half_close(conn, true);
  return client;
}

void Connections::erase(Client& client) {
  current_ = nullptr;
  note_departure(client);
  discount(client);
  pipelines_.note_ended(client.replies.head() + client.replies.pending() - client.completed);
  set_listens(client, false);
  set_expected_reply(client, 0);
  paused_ -= client.holds.has(HoldReason::pause) ? 1 : 0;
  marks_.note_departure(client.id, env_.now.mono);
  state_bytes_ -= client.memory.state_bytes;
  by_id_.erase(client.id);
  by_conn_.erase(by_conn_.find(client.conn));
}

std::vector<Client*> Connections::oldest_first() const {
  std::vector<Client*> all;
  all.reserve(by_id_.size());
  for (const auto& [id, client] : by_id_) all.push_back(client);
  std::sort(all.begin(), all.end(), [](const Client* a, const Client* b) { return a->id < b->id; });
  return all;
}

uint64_t Connections::open_position(Client& client) {
  pipelines_.note_begun();
  const bool muted = (client.options.replies_off || client.options.skip_this) &&
                     (running_ == CommandId::count_ || !changes_subscriptions(protocol::command(running_)));
  const uint64_t position = client.replies.open(muted);
  client.arrivals.came(position, running_, env_.now.mono);
  return position;
}

void Connections::wait_for_reply(Client& client, Awaited awaited) {
  hold(client, awaited.reason());
  client.awaited = std::move(awaited);
}

Awaited Connections::take_awaited(Client& client) {
  release(client, client.awaited->reason());
  return *std::exchange(client.awaited, std::nullopt);
}

[[gnu::always_inline]] inline void Connections::count_reply(Client& client, size_t bytes) {
  ++client.completed;
  pipelines_.note_ended(1);
  client.share.add_reply(bytes);
  if (client.window.takes_note_of(bytes + client.memory.expected_reply)) note_long_reply(client, bytes);
}

[[gnu::always_inline]] inline void Connections::count_output(Client& client, size_t bytes) {
  client.memory.output_bytes += bytes;
  client.memory.written_bytes += bytes;
  add_memory(client, bytes);
  counters_.net_output_bytes += bytes;
}

[[gnu::always_inline]] inline void Connections::after_reply(Client& client) {
  check_output(client);
  if (client.state.closing) remove_if_done(client);
  if (client.state.stalled && client.holds.any()) release_for_backlog(client);
}

void Connections::complete(Client& client, uint64_t position, std::string_view reply, std::string* written,
                           const std::function<void()>* behind) {
  if (may_have_errors(reply)) reply = handle_errors(client, position, reply);
  count_reply(client, reply.size());
  if (!client.replies.is_first(position)) {
    client.replies.keep(position, reply);
    add_memory(client, reply.size());
  } else if (!send_replies(client, position, reply, written)) {
    return;  // the connection is gone, and its `closed` event is about to come
  }
  if (behind != nullptr) (*behind)();
  after_reply(client);
}

// The outline has all errors of the reply.
void Connections::complete_split(Client& client, uint64_t position, const protocol::SplitReply& reply) {
  if (may_have_errors(reply.outline())) count_errors(client, position, reply.outline());
  count_reply(client, reply.size());
  reply.write(env_.transport, client.conn);
  count_output(client, reply.size() - reply.outline().size());
  if (send_replies(client, position, reply.outline(), env_.transport.output(client.conn))) after_reply(client);
}

[[gnu::noinline]] void Connections::note_long_reply(Client& client, size_t bytes) {
  client.window.note_reply(bytes);
  // The room that the next one gets ahead covers a long reply after a short one too [reply-room].
  const size_t expected = std::max(bytes / 3 * 4, client.memory.expected_reply / 4 * 3);
  set_expected_reply(client, expected > Window::kSmallReplyBytesMax ? expected : 0);
}

[[gnu::noinline]] std::string_view Connections::handle_errors(Client& client, uint64_t position,
                                                              std::string_view reply) {
  if (const CommandId id = client.arrivals.command_at(position); id != CommandId::count_ && reply.starts_with('-')) {
    const protocol::CommandSpec& command = protocol::command(id);
    const bool has_not_run =
        protocol::outage_outcome(reply, protocol::runs_script(command)) == protocol::OutageOutcome::not_run;
    if (has_not_run && (id == CommandId::exec || protocol::may_write(command)))
      env_.backend.write_refused({client.id, position}, reply);
  }
  if (reply.starts_with('-') && env_.settings.text(Setting::outage_reply) == "loading")
    reply = fail_as_redis(client, position, reply);
  count_errors(client, position, reply);
  return reply;
}

// [fails-as-redis]. The operator's commands keep their errors, because those say what is wrong.
[[gnu::cold]] std::string_view Connections::fail_as_redis(Client& client, uint64_t position, std::string_view error) {
  const CommandId id = client.arrivals.command_at(position);
  const protocol::CommandSpec* const command = id == CommandId::count_ ? client.last_command : &protocol::command(id);
  if (command == nullptr || command->has(protocol::kAdmin | protocol::kRingCommand)) return error;
  const protocol::OutageOutcome outcome = protocol::outage_outcome(error, protocol::runs_script(*command));
  if (outcome == protocol::OutageOutcome::not_run) return kLoadingReply;
  if (outcome == protocol::OutageOutcome::unknown) {
    // The connection stays open until the later requests have ended, so that they do not overtake the client's retries.
    client.replies.cut_off(position);
    close_after_replies(client);
    resume_later(client);  // which ends its blocking command
  }
  return error;
}

// As in Redis, an error inside a transaction counts for its own command, and not for EXEC.
void Connections::count_errors(Client& client, uint64_t position, std::string_view reply) {
  const CommandId command = client.arrivals.command_at(position);
  const auto count = [this](CommandId id, std::string_view its_reply) {
    const bool is_script = id != CommandId::count_ && protocol::runs_script(protocol::command(id));
    if (is_script || its_reply.starts_with('-')) counters_.count_errors(id, its_reply);
  };
  if (command != CommandId::exec || !protocol::take_number('*', reply)) return count(command, reply);
  if (client.executing == nullptr) return;
  const auto queued = client.executing->extract(position);
  if (queued.empty() || reply.find('-') == std::string_view::npos) return;
  for (const CommandId id : queued.mapped()) count(id, protocol::take_reply(reply).value_or(""));
}

// Sends the client's first reply, and those that have waited for it.
[[gnu::noinline, gnu::flatten]] bool Connections::send_replies(Client& client, uint64_t position,
                                                               std::string_view reply, std::string* written) {
  std::string* const out = written != nullptr ? written : env_.transport.output(client.conn);
  if (out == nullptr) return false;
  ReplyOutput output{env_.transport, client.conn, out, written != nullptr};
  client.replies.send(position, reply, output);
  const size_t added = output.added;
  Micros took = 0;
  client.arrivals.left(client.replies.head(), env_.now.mono, [&](CommandId command, Micros duration, uint64_t times) {
    took = duration;
    counters_.count_answered(command, duration, times, env_.settings.flag(Setting::latency_tracking));
    if (duration < kMicrosPerMilli || command == CommandId::count_ || !latency_.is_on()) return;
    latency_.note(protocol::command(command).has(protocol::kFast) ? "fast-command" : "command", {}, duration);
  });
  client.window.advance(client.replies.head(), client.replies.pending(), took, env_.now.mono);
  // The replies to a pipeline leave in one packet, as they would from Redis, although they come from several nodes, or
  // their requests run one by one.
  if (client.state.stalled ? client.holds.only_keep_order() && !env_.transport.input(client.conn).empty()
                           : client.arrivals.is_within_pipeline()) {
    client.state.output_delayed = true;
    env_.transport.delay_output(client.conn, added);
  } else {
    end_delay(client);
  }
  count_output(client, added);
  return true;
}

void Connections::end_delay(Client& client) {
  if (std::exchange(client.state.output_delayed, false)) env_.transport.end_delay(client.conn);
}

void Connections::evict(Client& client, std::string_view why) {
  env_.log.stranger_warning(
      concat("closed client ", client.id, " at ", env_.transport.peer_name(client.conn), ": it held ",
             std::max(client.memory.counted_bytes + client.memory.promised_bytes, unread_bytes(client)),
             " bytes while requests waited for memory, and ", why));
  ++counters_.evicted_clients;
  kill(client);
}

void Connections::push_to(Client& client, const auto& bytes, std::optional<uint64_t> behind) {
  std::string* const out = env_.transport.output(client.conn);
  if (out == nullptr) return;  // the connection is gone, and its `closed` event is about to come
  ReplyOutput output{env_.transport, client.conn, out};
  count_deliveries(1, bytes.size());
  behind ? client.replies.push_behind(*behind, bytes) : client.replies.push(bytes, output);
  end_delay(client);
  client.memory.output_bytes += output.added;
  client.memory.written_bytes += output.added;
  counters_.net_output_bytes += output.added;
  check_output(client);
}

void Connections::push(ClientId id, std::string_view bytes, std::optional<uint64_t> behind) {
  Client* const client = find_alive(id);
  if (client == nullptr || client->replies.is_cut_off()) return;
  if (!messages_.admits(*client, bytes.size())) return;
  push_to(*client, bytes, behind);
  messages_.note_pushed(*client, bytes.size(), bytes.size());
}

// A short output leaves faster as a copy. The copies of all clients take at most a sixteenth of the budget.
void Connections::push(ClientId id, CommonMessage& message, std::optional<uint64_t> behind) {
  constexpr int64_t kAllCopiesBytesMax = int64_t{8} << 20;
  Client* const client = find_alive(id);
  if (client == nullptr || client->replies.is_cut_off()) return;
  const auto copies_max = static_cast<size_t>(std::min(env_.settings.memory_budget().clients / 16, kAllCopiesBytesMax));
  const size_t unread = unread_bytes(*client) + message.bytes.size();
  if (unread <= kOutputLowWater && unread * by_id_.size() <= copies_max) return push(id, message.bytes, behind);
  if (!messages_.admits(*client, 0)) return;
  const size_t own_before = output_memory(*client);
  push_to(*client, messages_.store(message), behind);
  messages_.note_pushed(*client, message.bytes.size(), std::max(output_memory(*client), own_before) - own_before);
}

void Connections::on_drained(Client& client) {
  client.memory.output_bytes = env_.transport.unsent(client.conn);
  check_output(client);
  client.messages.pace.note_caught_up();
  account(client);
  remove_if_done(client);
  release_for_backlog(client);
}

// The figure that is known without asking the Transport is never too small, so most calls do not ask.
void Connections::check_output(Client& client) {
  const OutputLimit& limit = env_.settings.output_limit(client.listens ? ClientClass::pubsub : ClientClass::normal);
  const uint64_t bytes = client.memory.output_bytes + client.replies.waiting_bytes();
  recent_.output_buffer.see(bytes, env_.now.mono);
  const auto is_below = [bytes](uint64_t bound) { return bound == 0 || bytes < bound; };
  if (bytes < (client.login.authenticated ? kOutputBytesSoftMax : kOutputBeforeLoginMax) &&
      is_below(limit.soft_bytes) && is_below(limit.hard_bytes)) {
    client.memory.over_soft_since = kNever;
  } else {
    enforce_output_limit(client, limit);
  }
}

[[gnu::noinline]] void Connections::enforce_output_limit(Client& client, const OutputLimit& limit) {
  const auto waiting = [&client] { return client.memory.output_bytes + client.replies.waiting_bytes(); };
  const auto reaches = [&](uint64_t bound) { return bound > 0 && waiting() >= bound; };
  if (must_log_in(client) && reaches(kOutputBeforeLoginMax)) {
    client.memory.output_bytes = env_.transport.unsent(client.conn);
    if (reaches(kOutputBeforeLoginMax) && !client.state.dead)
      return close_before_login(client, "it does not read its replies");
  }
  if (reaches(limit.hard_bytes) || reaches(limit.soft_bytes) || reaches(kOutputBytesSoftMax)) {
    client.memory.output_bytes = env_.transport.unsent(client.conn);
  }
  const bool over_soft = reaches(limit.soft_bytes);
  if (!over_soft) {
    client.memory.over_soft_since = kNever;
  } else if (client.memory.over_soft_since == kNever) {
    client.memory.over_soft_since = env_.now.mono;
  }
  const bool too_long =
      over_soft && env_.now.mono - client.memory.over_soft_since > limit.soft_seconds * kMicrosPerSecond;
  if (client.state.dead || !(too_long || reaches(limit.hard_bytes))) return;
  env_.log.stranger_warning(concat("closed client ", client.id, " at ", env_.transport.peer_name(client.conn), ": its ",
                                   waiting(), " bytes of unread replies exceed client-output-buffer-limit"));
  ++counters_.output_limit_closed;
  kill(client);
}

[[gnu::noinline]] void Connections::hold(Client& client, HoldReason reason) {
  if (reason == HoldReason::pause && !client.holds.has(reason)) ++paused_;
  client.holds.add(reason);
  if (!client.holds.only_keep_order()) end_delay(client);
  // While it waits for a link, the client is read until it sends more, to see if it leaves [abandoned-reads].
  if (!std::exchange(client.state.stalled, true) && reason != HoldReason::link)
    env_.transport.set_reading(client.conn, false);
}

// This hold is frequent and short, so it makes no system call. The socket is read until more input comes.
void Connections::hold_for_commit(Client& client, size_t older_output) {
  client.holds.add(HoldReason::commit);
  client.state.stalled = client.state.output_delayed = true;
  const size_t unsent = env_.transport.unsent(client.conn);
  if (unsent > older_output) env_.transport.delay_output(client.conn, unsent - older_output);
}

[[gnu::noinline]] void Connections::hold_for_window(Client& client) {
  client.window.note_full(client.replies.head(), client.replies.pending(), env_.now.mono);
  hold(client, HoldReason::pipeline);
}

[[gnu::noinline]] bool Connections::queue_pipeline(Client& client, size_t requests) {
  using Standing = PipelineQueue::Standing;
  if (!client.state.admitted || client.peer_words != nullptr ||
      !pipelines_.must_wait(client.id, client.replies.pending() + requests, by_id_.size()))
    return false;
  const uint64_t position = client.replies.head() + client.replies.pending();
  Standing standing = Standing::begun;
  if (client.replies.pending() == 0 || position >= client.together_until) {
    const Standing living = client.completed > kNewcomerRepliesMax ? Standing::established : Standing::newcomer;
    standing = client.has_left() ? Standing::left : living;
    client.together_until = position + PipelineQueue::kTogetherMax;
  }
  pipelines_.add(client.id, standing, env_.now.mono);
  client.state.waited_for_room = true;
  client.state.stalled = true;  // So the client is read until it sends more, to see if it leaves.
  hold(client, HoldReason::room);
  return true;
}

void Connections::call_pipelines() {
  const auto has_left = [this](ClientId id) {
    const Client* const client = find_alive(id);
    return client == nullptr || client->has_left() || env_.transport.unread_input(client->conn).has_ended;
  };
  for (const ClientId id : pipelines_.call(by_id_.size(), env_.now.mono, has_left)) {
    if (Client* const client = find_alive(id)) release(*client, HoldReason::room);
  }
}

void Connections::release(Client& client, HoldReason reason) {
  if (!client.holds.remove(reason)) return;
  if (reason == HoldReason::pause && !client.holds.has(reason)) --paused_;
  if (!client.holds.any()) resume_later(client);
}

[[gnu::noinline]] void Connections::release_for_backlog(Client& client) {
  if (client.replies.pending() == 0) release(client, HoldReason::order);
  if (client.replies.pending() == 0) release(client, HoldReason::commit);
  if (client.window.has_room(client.replies.pending())) release(client, HoldReason::pipeline);
  if (client.memory.output_bytes + client.replies.waiting_bytes() <= kOutputBytesSoftMax)
    release(client, HoldReason::output);
}

void Connections::kill(Client& client) {
  if (client.state.dead) return;
  client.state.dead = true;
  dead_.push_back({client.id, false});
}

void Connections::close_after_replies(Client& client) {
  client.state.closing = true;
  env_.transport.set_reading(client.conn, false);
}

void Connections::close_before_login(Client& client, std::string_view why) {
  env_.log.stranger_warning(concat("closed client ", client.id, " at ", env_.transport.peer_name(client.conn),
                                   ": it has not authenticated, and ", why));
  ++counters_.login_closed;
  kill(client);
}

// While much output waits the client stays, and with it the limits on its output. Its `drained` event calls this again.
[[gnu::noinline]] void Connections::remove_if_done(Client& client) {
  if (!client.state.closing || client.state.dead || client.replies.pending() > 0) return;
  if (env_.transport.unsent(client.conn) > kOutputLowWater) return;
  client.state.dead = true;
  dead_.push_back({client.id, true});
}

Client* Connections::close_next_dead() {
  while (!dead_.empty()) {
    const Dead dead = dead_.back();
    dead_.pop_back();
    Client* client = find(dead.id);
    if (client == nullptr) continue;
    dead.flushes ? env_.transport.close_after_flush(client->conn) : env_.transport.close(client->conn);
    return client;
  }
  return nullptr;
}

size_t Connections::output_memory(const Client& client) const {
  return env_.transport.output_memory(client.conn) + client.replies.waiting_bytes() - client.replies.common_bytes() +
         client.memory.part_bytes;
}

size_t Connections::unread_bytes(const Client& client) const {
  return env_.transport.unsent(client.conn) + client.replies.waiting_bytes();
}

[[gnu::flatten]] size_t Connections::memory_of(const Client& client) const {
  return kClientBytes + env_.transport.input(client.conn).size() + output_memory(client) + client.transaction.bytes() +
         client.transaction.watched_bytes();
}

bool Connections::has_room_for(const Client& client, size_t state_bytes) const {
  return has_room_for_state(env_.settings.memory_budget(), state_bytes_ + watch_counts_.bytes(),
                            client.memory.state_bytes + client.transaction.watched_bytes(), state_bytes);
}

bool Connections::admit_name(Client& client, std::string_view before, std::string_view name) {
  if (name.size() > before.size() && !has_room_for(client, name.size() - before.size())) return false;
  count_state(client, before.size(), name.size());
  return true;
}

size_t Connections::client_memory() const {
  size_t bytes = messages_.store().bytes();
  for (const auto& [id, client] : by_id_) bytes += memory_of(*client);
  return bytes;
}

void Connections::account(Client& client) {
  const size_t bytes = memory_of(client) - (client.messages.unread_bytes == 0 ? 0 : messages_.recount(client));
  client_bytes_ += bytes - client.memory.counted_bytes;
  client.memory.counted_bytes = bytes;
}

void Connections::count_parts(ClientId id, size_t before, size_t now) {
  Client* const client = find_alive(id);
  if (client == nullptr) return;
  client->memory.part_bytes += now - before;
  now > before ? add_memory(*client, now - before) : account(*client);
}

void Connections::note_reading(Client& client) const {
  auto& memory = client.memory;
  const size_t unsent = env_.transport.unsent(client.conn);
  // The system may hold megabytes, so a slow reader shows its progress there first.
  const uint64_t taken = memory.written_bytes - unsent + env_.transport.backlog_sent(client.conn);
  if (std::exchange(memory.taken_bytes, taken) != taken || unsent == 0) memory.unread_since = kNever;
  if (unsent != 0) memory.unread_since = std::min(memory.unread_since, env_.now.mono);
}

// A blocked client may never get its reply.
size_t Connections::awaited_bytes(const Client& client) {
  const size_t pending = client.replies.pending();
  if (pending == 0 || (pending == 1 && client.holds.has(HoldReason::blocked))) return 0;
  return client.window.request_bytes() + pending * kPendingRequestBytes;
}

void Connections::promise(Client& client, size_t input_bytes) {
  const size_t bytes = awaited_bytes(client) + std::max(client.memory.reserved_bytes, input_bytes) - input_bytes;
  promised_bytes_ += bytes - std::exchange(client.memory.promised_bytes, bytes);
}

void Connections::add_memory(Client& client, size_t bytes) {
  replied_bytes_ += bytes;
  client.memory.counted_bytes += bytes;
  client_bytes_ += bytes;
}

}  // namespace chainring::session
