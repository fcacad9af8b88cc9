// The table of clients and the flow of their bytes: who is read or held, replies in the client's order [client-order],
// and the memory of their buffers. Every other part of Clients reaches clients through it.
//
// Thread-safety: none. What the constructor gets is not owned and outlives it.
// Re-entrancy: only ask() calls the Backend, so all else is safe in the midst of the Backend's work.
#pragma once

#include <boost/unordered/unordered_flat_map.hpp>
#include <utility>

#include "protocol/split_reply.h"
#include "session/client/client.h"
#include "session/client/client_marks.h"
#include "session/client/latency_events.h"
#include "session/client/message_backlog.h"
#include "session/client/message_store.h"
#include "session/client/pipeline_queue.h"
#include "session/client/statistics.h"

namespace chainring::session {

// A client counts as new until it has had about so many replies. The handshake of a library has fewer.
inline constexpr uint64_t kNewcomerRepliesMax = 16;

// SUBSCRIBE, UNSUBSCRIBE and their kin. What answers them belongs to the messages, so CLIENT REPLY does not silence it.
[[nodiscard]] inline bool changes_subscriptions(const protocol::CommandSpec& command) {
  return command.has(protocol::kPubSub) && command.routing == protocol::Routing::session;
}

inline constexpr std::string_view kLoadingReply = "-LOADING Redis is loading the dataset in memory\r\n";
inline constexpr std::string_view kNoRoomForState =
    "OOM this process has too little memory for more watched keys, blocking commands or client names";

class Connections {
 public:
  // The memory of a client beside its buffers, its entries in tables included.
  static constexpr size_t kClientBytes = 1344;
  // While a client leaves so many bytes of replies unread, none of its requests are executed, whatever
  // client-output-buffer-limit allows.
  static constexpr size_t kOutputBytesSoftMax = size_t{32} * 1024 * 1024;

  // Ids of clients are greater than `ids_from`.
  Connections(const Environment& env, LatencyEvents& latency, ClientId ids_from)
      : env_(env), latency_(latency), last_id_(ids_from) {}

  // ---- The table. A Client lives until erase(); look-ups return nullptr when it is gone.
  Client& add(ConnId conn);
  void erase(Client& client);
  [[nodiscard]] Client* find(ClientId id) const {
    if (current_ != nullptr && current_->id == id) return current_;
    const auto found = by_id_.find(id);
    current_ = found == by_id_.end() ? nullptr : found->second;
    return current_;
  }
  [[nodiscard]] Client* find_alive(ClientId id) const {
    Client* const client = find(id);
    return client == nullptr || client->state.dead ? nullptr : client;
  }
  [[nodiscard]] Client* on(ConnId conn) const {
    const auto found = by_conn_.find(conn);
    return found == by_conn_.end() ? nullptr : found->second.get();
  }
  [[nodiscard]] const auto& by_id() const { return by_id_; }
  [[nodiscard]] std::vector<Client*> oldest_first() const;
  [[nodiscard]] bool must_log_in(const Client& client) const {
    return !client.login.authenticated && env_.password_needed();
  }
  // CLIENT NO-TOUCH changes only while its client has no request in flight [no-touch].
  [[nodiscard]] ClientMarks& marks() { return marks_; }

  // ---- Requests
  // The command for which positions are opened now; count_ for none.
  void set_running(protocol::CommandId command) { running_ = command; }
  [[nodiscard]] uint64_t open_position(Client& client);
  [[nodiscard]] ClientRequest request_of(Client& client, uint64_t position, const protocol::CommandSpec& command,
                                         std::span<const std::string_view> args, std::string_view bytes) const {
    const bool alone = client.replies.is_first(position);
    const Client::Options& set = client.options;
    ClientRequest request{{client.id, position}, &command, args, bytes, set.db, set.resp, env_.now.mono, alone};
    request.written = &client.written;
    request.guard = set.guard();
    return request;
  }
  void ask(Client& client, const ClientRequest& request) {
    current_ = &client;
    env_.backend.request(request);
  }
  void wait_for_reply(Client& client, Awaited awaited);  // holds the client until take_awaited()
  Awaited take_awaited(Client& client);

  // ---- Replies
  void answer(Client& client, std::string_view reply) { complete(client, open_position(client), reply); }
  void answer_error(Client& client, std::string_view text) { answer(client, protocol::error_reply(text)); }
  // `written`: the client's output, when that has the reply already. `behind` pushes what has to follow the reply.
  void complete(Client& client, uint64_t position, std::string_view reply, std::string* written = nullptr,
                const std::function<void()>* behind = nullptr);
  // REQUIRES: the reply can leave now (Clients::reply_output()).
  void complete_split(Client& client, uint64_t position, const protocol::SplitReply& reply);
  // See Clients::push(). With `behind`, the bytes follow the reply of that open position.
  void push(ClientId id, std::string_view bytes, std::optional<uint64_t> behind = {});
  void push(ClientId id, CommonMessage& message, std::optional<uint64_t> behind = {});  // [stored-once]
  void on_drained(Client& client);
  void check_output(Client& client);  // closes a client that leaves too much unread

  // ---- Holds
  void hold(Client& client, HoldReason reason);
  // Holds the client until its requests are answered. Their replies wait for the rest of the pipeline, unless there are
  // `older_output` bytes before them.
  void hold_for_commit(Client& client, size_t older_output);
  void end_delay(Client& client);                   // lets the replies leave that wait for the rest of a pipeline
  void release(Client& client, HoldReason reason);  // does nothing without such a hold
  void hold_for_backlog(Client& client) {
    if (client.window.is_full(client.replies.pending())) hold_for_window(client);
    if (client.memory.output_bytes + client.replies.waiting_bytes() > kOutputBytesSoftMax)
      hold(client, HoldReason::output);
  }
  // Returns true if the client is held before it begins so many requests [short-backlog].
  [[nodiscard]] bool hold_in_overload(Client& client, size_t requests) {
    return pipelines_.is_active() && queue_pipeline(client, requests);
  }
  [[nodiscard]] size_t unanswered() const { return pipelines_.unanswered(); }  // requests of all clients
  void call_pipelines();                                                       // at next_tick()
  void resume_later(Client& client) {
    if (!std::exchange(client.state.resuming, true)) resuming_.push_back(client.id);
  }
  [[nodiscard]] std::vector<ClientId> take_resuming() { return std::exchange(resuming_, {}); }
  [[nodiscard]] Micros next_tick() const {
    if (!resuming_.empty() || !dead_.empty()) return 0;
    return pipelines_.empty() ? kNever : pipelines_.next_call(by_id_.size());
  }

  // ---- Clients that do not read, or have left
  [[nodiscard]] bool leaves_much_unread(const Client& client) const {
    return env_.transport.unsent(client.conn) > kOutputBytesSoftMax;
  }
  [[nodiscard]] bool may_have_much_unread() const {
    return client_bytes_ > kOutputBytesSoftMax + by_id_.size() * kClientBytes;
  }
  void note_reading(Client& client) const;  // updates Client::memory.unread_since
  void note_departure(const Client& client) { has_departure_ |= client.replies.pending() > 0; }
  // Whether a client with unanswered requests has left since forget_departures() [abandoned-reads].
  [[nodiscard]] bool has_departure() const { return has_departure_; }
  void forget_departures() { has_departure_ = false; }

  // ---- Closing
  // Closes without waiting for replies or output, as soon as no caller works with the client.
  void kill(Client& client);
  void evict(Client& client, std::string_view why);  // the same for lack of memory, with a line in the log
  // Takes no more requests of the client, and closes when the replies to the earlier ones have left.
  void close_after_replies(Client& client);
  void close_before_login(Client& client, std::string_view why);
  void remove_if_done(Client& client);
  // Closes the connection of one dead client, which the caller has to erase(); nullptr when none is left.
  [[nodiscard]] Client* close_next_dead();

  // ---- Figures; memory is in bytes.
  [[nodiscard]] size_t memory_of(const Client& client) const;      // without the stored messages
  [[nodiscard]] size_t output_memory(const Client& client) const;  // the part of that for replies and messages
  [[nodiscard]] size_t unread_bytes(const Client& client) const;   // its replies and messages, stored ones included
  [[nodiscard]] MessageBacklog& messages() { return messages_; }
  [[nodiscard]] size_t client_memory() const;  // of all of them
  // The same, cheap, and never too small.
  [[nodiscard]] size_t counted_memory() const { return client_bytes_ + messages_.bytes(); }
  void account(Client& client);  // updates the memory that is counted for it
  // A reply to the client is gathered from parts, and these take `now` bytes instead of `before`.
  void count_parts(ClientId id, size_t before, size_t now);
  void discount(Client& client) {
    client_bytes_ -= std::exchange(client.memory.counted_bytes, 0);
    promised_bytes_ -= std::exchange(client.memory.promised_bytes, 0);
    messages_.discount(client);
  }
  // Its requests in flight.
  [[nodiscard]] static size_t awaited_bytes(const Client& client);
  void promise(Client& client, size_t input_bytes);  // updates Client::memory.promised_bytes
  [[nodiscard]] size_t bytes_in_flight() const { return client_bytes_ + promised_bytes_; }  // without messages
  // The part of `bytes` that exceeds what all clients take when they are idle.
  [[nodiscard]] size_t beyond_idle(size_t bytes) const { return bytes - std::min(bytes, idle_bytes()); }
  [[nodiscard]] size_t idle_bytes() const { return by_id_.size() * kClientBytes + watch_counts_.bytes(); }
  [[nodiscard]] uint64_t replied_bytes() const { return replied_bytes_; }  // ever; an early reply counts twice
  // The work for all messages so far, as a TurnLine counts it [fan-out-yields].
  [[nodiscard]] uint64_t message_cost() const { return message_cost_; }
  void count_deliveries(size_t count, size_t bytes) { message_cost_ += count * (64 + std::min<size_t>(bytes, 4096)); }
  // The room that the client's next reply gets ahead [reply-room].
  void set_expected_reply(Client& client, size_t bytes) {
    expecting_ -= std::exchange(client.memory.expected_reply, bytes) != 0 ? 1 : 0;
    expecting_ += bytes != 0 ? 1 : 0;
  }
  [[nodiscard]] bool any_expects_reply() const { return expecting_ != 0; }
  void set_listens(Client& client, bool listens) {
    listening_ -= std::exchange(client.listens, listens) ? 1 : 0;
    listening_ += listens ? 1 : 0;
  }
  [[nodiscard]] size_t listening() const { return listening_; }  // clients, as is the next one
  [[nodiscard]] size_t paused() const { return paused_; }
  [[nodiscard]] Counters& counters() { return counters_; }
  [[nodiscard]] RecentLoad& recent() { return recent_; }
  [[nodiscard]] WatchCounts& watch_counts() { return watch_counts_; }

  // ---- Names, watched keys and blocking commands [state-has-room]. A client without room gets kNoRoomForState.
  [[nodiscard]] bool has_room_for(const Client& client, size_t state_bytes) const;
  // A name or the blocking command of the client takes `now` bytes instead of `before`.
  void count_state(Client& client, size_t before, size_t now) {
    client.memory.state_bytes += now - before;
    state_bytes_ += now - before;
  }
  // Counts a name that replaces `before`. Returns false if there is no room for it.
  [[nodiscard]] bool admit_name(Client& client, std::string_view before, std::string_view name);

 private:
  void count_reply(Client& client, size_t bytes);
  void count_output(Client& client, size_t bytes);
  void after_reply(Client& client);
  [[nodiscard]] bool send_replies(Client& client, uint64_t position, std::string_view reply, std::string* written);
  // These two return the reply that the client gets.
  [[nodiscard]] std::string_view handle_errors(Client& client, uint64_t position, std::string_view reply);
  [[nodiscard]] std::string_view fail_as_redis(Client& client, uint64_t position, std::string_view error);
  void count_errors(Client& client, uint64_t position, std::string_view reply);
  void push_to(Client& client, const auto& bytes, std::optional<uint64_t> behind);
  void hold_for_window(Client& client);
  [[nodiscard]] bool queue_pipeline(Client& client, size_t requests);
  void note_long_reply(Client& client, size_t bytes);

  struct Dead {
    ClientId id;
    bool flushes;  // closes only after its output has left
  };

  [[gnu::cold]] void enforce_output_limit(Client& client, const OutputLimit& limit);
  void release_for_backlog(Client& client);
  void add_memory(Client& client, size_t bytes);

  const Environment env_;
  LatencyEvents& latency_;
  WatchCounts watch_counts_;  // outlives the clients
  boost::unordered_flat_map<ConnId, std::unique_ptr<Client>> by_conn_;
  boost::unordered_flat_map<ClientId, Client*> by_id_;
  ClientMarks marks_;
  mutable Client* current_ = nullptr;  // that was looked up or served last
  protocol::CommandId running_ = protocol::CommandId::count_;
  ClientId last_id_;
  std::vector<Dead> dead_;
  std::vector<ClientId> resuming_;
  size_t client_bytes_ = 0;
  size_t promised_bytes_ = 0;
  size_t state_bytes_ = 0;  // without the watched keys
  size_t listening_ = 0;
  size_t expecting_ = 0;
  size_t paused_ = 0;
  PipelineQueue pipelines_;
  uint64_t replied_bytes_ = 0;
  uint64_t message_cost_ = 0;
  bool has_departure_ = false;
  Counters counters_;
  RecentLoad recent_;
  MessageBacklog messages_{env_, *this};
};

}  // namespace chainring::session
