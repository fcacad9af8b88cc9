// The implementation of Clients: the table of connections, the loop that executes their requests, and the limits. The
// commands are in session/commands/commands.h.
//
// Thread-safety: none. Re-entrancy: the Backend may call complete(), hold() and release() from within request().
#pragma once

#include <algorithm>
#include <boost/unordered/unordered_flat_map.hpp>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "session/client/blocked_clients.h"
#include "session/client/client.h"
#include "session/client/subscriptions.h"
#include "session/client/tracking.h"
#include "session/clients.h"
#include "session/latency_events.h"
#include "session/shared/setting_overrides.h"
#include "session/slow_log.h"
#include "session/statistics.h"

namespace chainring::session {

class Session {
 public:
  Session(Settings& settings, Transport& transport, Random& random, Log& log, Backend& backend, RoleFacts facts);

  // The interface of Clients; see there.
  void accepted(ConnId conn, Now now);
  [[nodiscard]] bool owns(ConnId conn) const { return by_conn_.contains(conn); }
  Clients::Outcome on_event(const NetEvent& event, Now now);
  [[nodiscard]] std::span<const std::string> peer_args() const { return peer_args_; }
  void complete(Ticket ticket, std::string_view reply);
  [[nodiscard]] std::string* reply_output(Ticket ticket);
  void complete_in_output(Ticket ticket, std::string& out, size_t begin);
  void push(ClientId client, std::string_view bytes);
  [[nodiscard]] bool is_next(Ticket ticket) const;
  [[nodiscard]] bool has(ClientId client) const { return by_id_.contains(client); }
  bool try_again(ClientId client);
  void flush(Now now);
  [[nodiscard]] Micros next_tick() const;
  void hold(Client& client, HoldReason reason);
  void release(Client& client, HoldReason reason);  // does nothing without such a hold
  void close_all();
  void end_by(Micros latest) { end_by_ = latest; }
  void set_port(uint16_t port) { port_ = port; }
  void set_now(Now now) { now_ = now; }
  void begin_turn(Now now);

  // For the commands.
  [[nodiscard]] Settings& settings() { return settings_; }
  [[nodiscard]] const Settings& settings() const { return settings_; }
  [[nodiscard]] Transport& transport() { return transport_; }
  [[nodiscard]] Backend& backend() { return backend_; }
  [[nodiscard]] const RoleFacts& facts() const { return facts_; }
  [[nodiscard]] const Counters& counters() const { return counters_; }
  [[nodiscard]] Now now() const { return now_; }
  [[nodiscard]] uint16_t port() const { return port_; }
  [[nodiscard]] bool speaks_cluster() const { return facts_.mode == "cluster"; }
  [[nodiscard]] size_t client_count() const { return by_id_.size(); }
  [[nodiscard]] Status health(Now now) const;
  [[nodiscard]] size_t memory_of(const Client& client) const;
  [[nodiscard]] size_t client_memory() const;  // of all of them
  [[nodiscard]] Client* find(ClientId id);     // nullptr when the client is gone
  // All clients, in the order in which they connected.
  [[nodiscard]] std::vector<Client*> clients() const;
  // Over the last 1.6 seconds.
  [[nodiscard]] int64_t commands_per_second() { return sampled(command_rate_, counters_.commands); }
  [[nodiscard]] int64_t input_per_second() { return sampled(input_rate_, counters_.net_input_bytes); }
  [[nodiscard]] int64_t output_per_second() { return sampled(output_rate_, counters_.net_output_bytes); }
  // The largest buffers of a single client over the last seconds, in bytes.
  [[nodiscard]] uint64_t input_peak() const { return input_peak_.peak(now_.mono); }
  [[nodiscard]] uint64_t output_peak() const { return output_peak_.peak(now_.mono); }
  void reset_statistics();
  // Sets whether the client is logged in, and gives it the limits of that state.
  void set_authenticated(Client& client, bool authenticated);
  [[nodiscard]] bool password_needed() const;
  // The client gave a wrong password. From the second time on its next request waits, longer with each failure.
  void note_failed_login(Client& client);
  // Call it after settings were changed: gives all clients the new limits, and tells the role and the process.
  void settings_changed();
  // Closes without waiting for replies or output, as soon as no caller works with the client.
  void kill(Client& client);
  // Takes no more requests of the client, and closes when the replies to the earlier ones have left.
  void close_after_replies(Client& client);
  [[nodiscard]] Subscriptions& subscriptions() { return subscriptions_; }
  [[nodiscard]] SlowLog& slow_log() { return slow_log_; }
  void note_slow(Ticket ticket, std::span<const std::string_view> args, Micros duration, std::string_view server);
  void note_event(std::string_view event, std::string_view of, Micros duration);
  void add_monitor(Client& client);
  void keep_monitored(bool keep) { keeps_monitored_ = keep; }
  [[nodiscard]] std::string take_monitored() { return std::exchange(monitored_, {}); }
  void show_monitored(std::string_view lines);
  [[nodiscard]] bool shows_commands() const { return !monitors_.empty() || keeps_monitored_; }
  void script_ran(Ticket ticket, const protocol::ScriptRan& ran);
  [[nodiscard]] bool any_monitors();
  [[nodiscard]] LatencyEvents& latency_events() { return latency_events_; }
  [[nodiscard]] std::string run_for(ClientId caller, std::span<const std::string_view> args,
                                    protocol::RespVersion resp);
  [[nodiscard]] Tracking& tracking() { return tracking_; }
  void invalidate(const protocol::Invalidated& invalidated);
  void forget_keys(const std::function<bool(std::string_view key)>& gone);
  void stop_tracking(ClientId client);
  [[nodiscard]] std::vector<protocol::Redirected> take_redirected() { return std::exchange(redirected_, {}); }
  bool tell_redirected(const protocol::Redirected& redirected);
  void redirect_is_broken(ClientId reader, ClientId told);
  // Whether the client that is told instead is gone, as far as is known.
  [[nodiscard]] bool is_broken(const Tracking::Mode& mode) const {
    return mode.elsewhere ? mode.broken : mode.redirect != 0 && !has(mode.redirect);
  }
  void listeners_known(uint64_t version);
  [[nodiscard]] std::optional<protocol::Listeners> take_listener_changes();
  int64_t deliver(const protocol::Published& published);
  void pause(Micros until, bool all);
  void unpause();
  void follow(const protocol::Shared& said);
  [[nodiscard]] bool pause_holds(const protocol::CommandSpec& command, std::span<const std::string_view> args) const;
  [[nodiscard]] SettingOverrides& overrides() { return overrides_; }
  // CLIENT UNBLOCK. Returns whether the client waited.
  bool unblock(ClientId id, bool with_error);
  // In a blocking command, or held back by CLIENT PAUSE.
  [[nodiscard]] size_t blocked_count() const {
    return blocked_.count() + static_cast<size_t>(std::count_if(by_id_.begin(), by_id_.end(), [](const auto& client) {
             return client.second->holds.has(HoldReason::pause);
           }));
  }
  [[nodiscard]] bool is_blocked(const Client& client) const {
    return client.holds.has(HoldReason::pause) || blocked_.has(client.id);
  }

 private:
  enum class Verdict { executed, postponed, peer };
  struct Dead {
    ClientId id;
    bool flushes;  // closes only after its output has left
  };

  Clients::Outcome serve(Client& client);
  Verdict execute(Client& client, const ParsedRequest& request);
  [[nodiscard]] std::span<const ParsedRequest> parse(Client& client, std::string_view input);
  bool admit(Client& client);
  void note_turned_away();
  // The error that the request gets instead of being executed; empty for none.
  [[nodiscard]] std::string refusal(const Client& client, const protocol::CommandSpec* command,
                                    std::span<const std::string_view> args) const;
  void answer_error(Client& client, std::string_view text);
  void answer(Client& client, std::string_view reply);
  void run(Client& client, const ParsedRequest& request);
  Verdict begin_peer_handshake(Client& client, std::span<const std::string_view> args);
  void become_peer(std::span<const std::string_view> args);

  // A command of an open transaction, or its EXEC, was answered by an error. Returns the error to answer.
  [[nodiscard]] static std::string fail_transaction(Client& client, const protocol::CommandSpec* command,
                                                    std::string error);
  [[nodiscard]] bool admits(const Transaction& transaction, std::optional<Place> place) const;
  void queue(Client& client, const protocol::CommandSpec& command, std::span<const std::string_view> args);
  void exec(Client& client);
  void ask_wide(Client& client, uint64_t position);
  void run_queued(Client& client, uint64_t position);
  void continue_exec(Client& client);  // REQUIRES: the awaited reply has come
  void finish_exec(Client& client, uint64_t position, std::string_view reply);
  void watch(Client& client, const protocol::CommandSpec& command, std::span<const std::string_view> args,
             std::string_view bytes);
  void wait_for_reply(Client& client, Awaited awaited);
  Awaited take_awaited(Client& client);
  void on_awaited_reply(Client& client, std::string_view reply);

  void subscribe(Client& client, const protocol::CommandSpec& command, std::span<const std::string_view> args);

  void show_to_monitors(const protocol::CommandSpec& command, std::span<const std::string_view> args, uint8_t db,
                        std::string_view address);
  void ask_backend(Client& client, const ParsedRequest& request);
  void note_duration(protocol::CommandId command, Micros duration);
  void note_answered_at_once(const Client& client, std::span<const std::string_view> args);
  // DEBUG OBJECT. Returns false when it is something else.
  [[nodiscard]] bool describe_value(Client& client, std::span<const std::string_view> args);
  // DEBUG SLEEP. Returns false when it is something else.
  [[nodiscard]] bool delay_reply(Client& client, std::span<const std::string_view> args);
  void wake_sleeping();

  void push_behind_confirmation(ClientId client, std::string_view text);

  // ---- session_shared.cc
  void apply_limits();
  [[nodiscard]] bool is_paused(const Client& client, const protocol::CommandSpec& command,
                               std::span<const std::string_view> args) const;
  [[nodiscard]] bool only_reads(const protocol::CommandSpec& command, std::span<const std::string_view> args) const;
  void end_pauses();
  [[nodiscard]] Micros pause_ends() const;
  void resume_postponed();

  // ---- tracking_commands.cc
  void track(Client& client, std::span<const std::string_view> args);
  void start_tracking(Client& client, uint64_t position, Tracking::Mode mode);
  void find_elsewhere(Client& client, Tracking::Mode mode);
  void on_found(Client& client, std::string_view reply);
  [[nodiscard]] bool caches_reads(ClientId client);
  [[nodiscard]] bool tracks(ClientId client);
  // Notes the keys of a client that tracks. Returns whether it caches what the request reads.
  [[nodiscard]] bool track_request(Ticket ticket, const protocol::CommandSpec& command,
                                   std::span<const std::string_view> args);
  [[nodiscard]] bool track_transaction(Ticket ticket, std::string_view payload);  // the same
  void tell_behind_reply(const Client& client, uint64_t position, bool failed);
  void tell_changes(ClientId client, const std::vector<std::string>& keys);
  void tell_to_forget(ClientId client, const std::vector<std::string>* keys);  // in one message
  void tell_changed(const Client& receiver, bool instead, const std::vector<std::string>* keys);

  // ---- session_blocking.cc
  void block(Client& client, const protocol::CommandSpec& command, std::span<const std::string_view> args,
             const protocol::BlockingCall& call);
  void try_blocked(Client& client);
  void on_blocked_reply(Client& client, std::string_view reply);
  void watch_for_end(Client& client);
  void answer_blocked(Client& client, std::string_view reply);
  void end_blocking(Client& client, std::string answer);
  void continue_blocked();

  int64_t sampled(RecentRate& rate, uint64_t counted) {
    rate.sample(counted, now_.mono);
    return rate.per_second();
  }
  // `written`: the client's output, when that has the reply already.
  void complete(Client& client, uint64_t position, std::string_view reply, std::string* written = nullptr);
  [[nodiscard]] uint64_t open_position(Client& client) const;
  void check_output(Client& client);
  void hold_for_backlog(Client& client);
  void release_for_backlog(Client& client);
  void resume_all();
  void remove_if_done(Client& client);
  void remove_dead();
  void forget(Client& client);
  void wind_up();
  void check_clients();
  [[nodiscard]] bool clients_need_checks() const;
  void close_for_its_query(Client& client);
  void close_before_login(Client& client, std::string_view why);
  [[nodiscard]] bool must_log_in(const Client& client) const;
  void end_login_delays();
  void account(Client& client);  // updates the memory that is counted for it
  void add_memory(Client& client, size_t bytes);
  void evict_clients();
  [[nodiscard]] size_t client_memory_limit() const;  // 0: no limit
  [[nodiscard]] std::string_view too_many_clients() const;
  [[nodiscard]] protocol::RequestLimits request_limits(bool authenticated) const;

  Settings& settings_;
  Transport& transport_;
  Random& random_;
  Log& log_;
  Backend& backend_;
  const RoleFacts facts_;
  uint16_t port_ = 0;
  Now now_;  // the time of the present turn

  boost::unordered_flat_map<ConnId, std::unique_ptr<Client>> by_conn_;
  boost::unordered_flat_map<ClientId, Client*> by_id_;
  Client* current_ = nullptr;                                  // the client whose request is being executed
  protocol::CommandId running_ = protocol::CommandId::count_;  // the command that is being executed
  ClientId last_id_ = 0;
  size_t admitted_ = 0;
  Micros full_until_ = 0;
  std::vector<Dead> dead_;
  std::vector<ClientId> resuming_;
  uint64_t turn_ = 0;
  std::vector<ClientId> waiting_for_turn_;
  std::vector<std::string> peer_args_;
  Pause pause_;                       // of this process's clients
  Pause shared_pause_;                // of all processes, as the next ones
  std::vector<std::string> readers_;  // see protocol::Shared
  uint64_t resets_ = 0;
  SettingOverrides overrides_;
  std::multimap<Micros, ClientId> login_delays_;  // by their end
  // Answers to SUBSCRIBE that wait until the nodes know of this version.
  struct Unconfirmed {
    uint64_t version;
    Ticket ticket;
    std::string reply;
  };
  Subscriptions subscriptions_;
  SlowLog slow_log_;
  LatencyEvents latency_events_;
  std::vector<ClientId> monitors_;
  bool keeps_monitored_ = false;
  std::string monitored_;  // lines for clients of other processes
  struct Sleeping {
    Ticket ticket;
    Micros length = 0;
    std::string seconds;  // as the client has said it
  };
  std::multimap<Micros, Sleeping> sleeping_;  // by their end
  Tracking tracking_;
  std::vector<protocol::Redirected> redirected_;
  std::string told_events_;  // of notify-keyspace-events
  std::deque<Unconfirmed> unconfirmed_;
  // The last number that was delivered, by sender and slot, so that no message comes twice.
  static constexpr size_t kPublishersMax = 65'536;
  std::map<std::pair<Incarnation, Slot>, uint64_t> last_published_;
  BlockedClients blocked_;
  std::vector<ClientId> trying_;           // their blocking commands are sent again at the end of the turn
  std::vector<ClientId> gave_up_waiting_;  // the Backend is still to be told
  Micros end_by_ = kNever;                 // of end_by()
  bool winding_up_ = false;                // nothing more is read
  Micros check_at_ = 0;                    // next check of idle times and of soft limits
  size_t client_bytes_ = 0;                // memory of all clients; never less than the true value
  RecentPeak input_peak_;
  RecentPeak output_peak_;

  Counters counters_;
  RecentRate command_rate_, input_rate_, output_rate_;
  RequestBatch batch_;  // of the client that is being served
  ParsedRequest unbatched_;
  std::string scratch_;       // the reply of the session's command that is being executed
  std::string inline_bytes_;  // an inline command as RESP
};

}  // namespace chainring::session
