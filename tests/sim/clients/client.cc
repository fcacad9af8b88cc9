#include "tests/sim/clients/client.h"

#include <algorithm>
#include <ranges>

#include "base/text.h"
#include "protocol/reply.h"
#include "tests/sim/clients/container_calls.h"
#include "tests/support/number.h"

namespace chainring::sim {
namespace {

constexpr Micros kDialAgain = 30 * kMicrosPerMilli;
constexpr size_t kPipelineMost = 5;
constexpr size_t kManyMost = 4;
constexpr uint64_t kWalksPerMille = 5;    // of the times that it calls
constexpr uint64_t kFlushesPerMille = 2;  // of the times that it calls
constexpr uint64_t kSlowPerMille = 5;     // of the times that it calls
constexpr size_t kEagerOpenMost = 12;
constexpr Micros kEagerThinkMost = 2 * kMicrosPerMilli;
// The default of request-timeout-ms, and the same less the drift of a router's fast clock.
constexpr Micros kRequestTimeout = 3 * kMicrosPerSecond;
constexpr Micros kGivenUpAfter = kRequestTimeout - kRequestTimeout / 1'000'000 * kDriftPpmMost;

using Kind = protocol::ReplyValue::Kind;

std::string in_millis(Micros time) { return concat(time / kMicrosPerMilli); }

std::string lock_key(size_t lock) { return concat("lock:", lock); }

int64_t number(const protocol::ReplyValue& reply, size_t item) {
  return item < reply.items.size() ? parse_int(reply.items[item].text).value_or(0) : 0;
}

// Members do not keep the answer to a write with a value this long. So the outcome is unknown when the write is sent
// again [run-once].
bool may_be_forgotten(const Operation& operation) {
  static const std::vector<std::string> keys = long_keys();
  return operation.kind == Operation::Kind::getdel && std::find(keys.begin(), keys.end(), operation.key) != keys.end();
}

// Whether the operation was a write that changed something, judging by its reply.
bool is_record(const Operation& operation) {
  switch (operation.kind) {
    case Operation::Kind::set:
    case Operation::Kind::set_px:
    case Operation::Kind::incr:
    case Operation::Kind::append:
    case Operation::Kind::set_part:
      return true;
    case Operation::Kind::getdel:
      return operation.result.has_value();
    case Operation::Kind::del:
    case Operation::Kind::set_nx:
    case Operation::Kind::set_ifeq:
    case Operation::Kind::pexpire:
      return operation.result == "1";
    case Operation::Kind::run:
      return operation.commands.size() == 1 && always_changes(operation.commands[0]) && operation.result &&
             !operation.result->starts_with("error");
    case Operation::Kind::get:
    case Operation::Kind::flush:  // the slot may have been empty
    case Operation::Kind::loss:
      break;
  }
  return false;
}

}  // namespace

Client::Client(Plan plan, Notebook& notebook, const Micros& world_time, Transport& transport, Random& random)
    : plan_(std::move(plan)),
      notebook_(notebook),
      world_time_(world_time),
      transport_(transport),
      random_(random),
      calls_(plan_.id, plan_.long_per_mille, notebook, world_time, random) {}

Status Client::start(Now now) {
  dial_any(now);
  return {};
}

void Client::request_stop(Now) { calling_ = false; }

void Client::dial(Now now, size_t router) {
  given_up_.clear();
  router_ = router;
  conn_ = transport_.connect(plan_.routers[router]);
  up_ = false;
  call_at_ = now.mono;
  dial_at_ = kNever;
}

Micros Client::next_wake() const {
  if (conn_ == kNoConn) return dial_at_;
  return up_ && calling_ && may_call() ? call_at_ : kNever;
}

bool Client::may_call() const {
  if (open_.empty()) return true;
  return plan_.eager && calling_ && !watching_ && open_.size() < kEagerOpenMost;
}

void Client::turn(Now now, std::span<const NetEvent> events) {
  if (is_at_failing_router()) {
    for (const Open& open : open_) notebook_.at_failing_router.emplace(plan_.id, open.called);
  }
  for (const NetEvent& event : events) {
    if (event.conn != conn_) continue;
    if (event.kind == NetEvent::Kind::connected) up_ = true;
    if (event.kind == NetEvent::Kind::closed) {
      lost();
      conn_ = kNoConn;
      dial_at_ = now.mono + kDialAgain;
    }
  }
  if (conn_ == kNoConn) {
    if (now.mono >= dial_at_) dial_any(now);
    return;
  }
  take_replies(now);
  if (reads_through_ && open_.empty()) return read_all_through(now, *reads_through_);
  if (!up_ || !calling_ || !may_call() || now.mono < call_at_) return;
  call_some();
  call_at_ = now.mono +
             static_cast<Micros>(random_.below(static_cast<uint64_t>(same_key_ ? kEagerThinkMost : plan_.think_most)));
}

void Client::take_replies(Now now) {
  for (;;) {
    protocol::ReplyValue reply;
    const protocol::ReplyExtent extent = protocol::parse_reply(transport_.input(conn_), reply);
    if (extent.state != protocol::ReplyExtent::State::ready) break;
    transport_.consume(conn_, extent.size);
    if (open_.empty()) return complain("a reply that nobody asked for", reply);
    answered(reply);
    if (!open_.empty()) continue;
    if (watching_) end_swap();
    call_at_ = now.mono + static_cast<Micros>(random_.below(static_cast<uint64_t>(plan_.think_most)));
  }
}

// The connection is lost: open operations may have happened or not.
void Client::lost() {
  if (world_time_ >= notebook_.no_errors_from && !is_at_failing_router()) complain("its router", "hung up");
  open_.clear();
  watching_.reset();
  same_key_.reset();
}

void Client::send(const std::vector<std::string>& words) {
  const std::vector<std::string_view> views(words.begin(), words.end());
  if (std::string* out = transport_.output(conn_)) protocol::append_request(*out, views);
}

// ---- calling -------------------------------------------------------------------------------------------------------

void Client::call_some() {
  if (same_key_ || (plan_.eager && random_.percent(50))) return call_eagerly();
  if (open_.empty() && random_.percent(10)) return begin_swap();
  const size_t count = random_.percent(60) ? 1 : 1 + random_.below(kPipelineMost);
  if (random_.below(1000) < kWalksPerMille) return walk();
  if (plan_.flushes && random_.below(1000) < kFlushesPerMille) return flush();
  if (plan_.slow_commands && random_.below(1000) < kSlowPerMille) {
    return call(calls_.make(Operation::Kind::incr, slow_key()));
  }
  for (size_t i = 0; i < count; ++i) {
    const uint64_t choice = random_.below(100);
    if (choice < 12 && plan_.locks > 0) {
      call_lock();
    } else if (choice < 24) {
      const auto kind = random_.percent(60) ? Operation::Kind::incr : Operation::Kind::get;
      call_transaction(kind, draw_pair(random_));
    } else if (choice < 34) {
      while (random_.percent(30)) call_many();  // [joint-order]
      call_many();
    } else if (choice < 40) {
      call_in_order();
    } else {
      call_drawn();
    }
  }
}

void Client::read_all_through(Now now, size_t router) {
  if (router_ != router) {
    transport_.close(conn_);
    return dial(now, router);
  }
  if (!up_) return;
  for (const std::string& key : data_keys()) call(calls_.make(Operation::Kind::get, key));
  for (const std::string& key : lock_strings()) call(calls_.make(Operation::Kind::get, key));
  for (const std::string& key : long_keys()) call(calls_.make(Operation::Kind::get, key));
  for (const auto& groups : {container_groups(), long_container_groups()}) {
    for (const std::string& group : groups) read_containers(group);
  }
  call(calls_.make(Operation::Kind::get, slow_key()));
  for (size_t lock = 0; lock < plan_.locks; ++lock) acquire(lock_key(lock));
  for (const std::string& pair : pairs()) call_transaction(Operation::Kind::get, pair);
  read_ordered();
  if (++*reads_through_ == plan_.routers.size()) reads_through_.reset();
}

// Two calls on one key shortly after one another are on their way together, and may reach the slot while its head
// changes.
void Client::call_eagerly() {
  const bool goes_on = same_key_.has_value();
  Operation operation = goes_on ? calls_.draw_for(*same_key_) : calls_.draw();
  same_key_ = goes_on ? std::nullopt : std::optional(operation.key);
  call(std::move(operation));
}

void Client::call_drawn() {
  Operation operation = calls_.draw();
  if (operation.kind == Operation::Kind::run && random_.percent(20)) calls_.add_commands(operation);
  call(std::move(operation));
}

void Client::read_containers(const std::string& group) {
  Operation reads = calls_.make(Operation::Kind::run, group);
  reads.commands = container_reads(group);
  call(std::move(reads));
}

void Client::call(Operation operation) {
  const size_t commands = operation.commands.size();
  if (commands > 1) {
    send({"MULTI"});
    for (const Operation::Command& command : operation.commands) send(command);
    send({"EXEC"});
    open_.insert(open_.end(), commands + 1, Open{Open::What::plain});
  } else {
    send(Calls::words(operation));
  }
  open_.push_back({Open::What::operation, calls_.note(std::move(operation)), world_time_});
}

void Client::call_many() {
  std::vector<std::string> keys = string_keys();
  const size_t count = 2 + random_.below(std::min(kManyMost, keys.size()) - 1);
  for (size_t i = 0; i < count; ++i) std::swap(keys[i], keys[i + random_.below(keys.size() - i)]);
  const auto kind = random_.percent(50) ? Operation::Kind::set : Operation::Kind::get;
  std::vector<std::string> words = {kind == Operation::Kind::set ? "MSET" : "MGET"};
  const size_t first = notebook_.operations.size();
  for (size_t i = 0; i < count; ++i) {
    Operation leg = calls_.make(kind, keys[i]);
    words.push_back(leg.key);
    if (kind == Operation::Kind::set) words.push_back(leg.argument);
    calls_.note(std::move(leg));
  }
  if (kind == Operation::Kind::set) notebook_.msets.push_back({first, count});
  if (kind == Operation::Kind::get && random_.percent(30)) {  // [snapshot-read]; the reply looks like that of MGET
    send({"MULTI"});
    for (size_t i = 0; i < count; ++i) send({"GET", keys[i]});
    words = {"EXEC"};
    open_.insert(open_.end(), count + 1, Open{Open::What::plain});
  }
  send(words);
  open_.push_back({Open::What::legs, first, world_time_, count});
}

void Client::flush() {
  const size_t first = notebook_.operations.size();
  const std::vector<std::string> keys = all_keys();
  for (const std::string& key : keys) calls_.note(calls_.make(Operation::Kind::flush, key));
  send({random_.percent(50) ? "FLUSHALL" : "FLUSHDB"});
  open_.push_back({Open::What::legs, first, world_time_, keys.size()});
}

void Client::call_in_order() {
  if (random_.percent(50)) {
    for (const std::string& key : ordered_keys()) call(calls_.make(Operation::Kind::incr, key));
    return;
  }
  if (random_.percent(50)) {
    const std::vector<std::string> keys = ordered_keys();
    for (const std::string& key : keys | std::views::reverse) call(calls_.make(Operation::Kind::get, key));
    open_.back().what = Open::What::behind;
    return;
  }
  read_ordered();
}

void Client::read_ordered() {
  std::vector<std::string> words = {"MGET"};
  const size_t first = notebook_.operations.size();
  for (const std::string& key : ordered_keys()) {
    words.push_back(key);
    calls_.note(calls_.make(Operation::Kind::get, key));
  }
  send(words);
  open_.push_back({Open::What::ordered, first, world_time_, words.size() - 1});
}

void Client::walk() {
  const uint64_t choice = random_.below(100);
  if (choice < 20) {
    send({"DBSIZE"});
    return open_.push_back({Open::What::dbsize, 0, world_time_});
  }
  const size_t walk = notebook_.walks.size();
  notebook_.walks.emplace_back().called = world_time_;
  if (choice < 80) return scan(walk, "0");
  send({"KEYS", "*"});
  open_.push_back({Open::What::keys, walk, world_time_});
}

void Client::scan(size_t walk, const std::string& cursor) {
  send({"SCAN", cursor});
  open_.push_back({Open::What::scan, walk, world_time_});
}

void Client::call_transaction(Operation::Kind kind, std::string pair) {
  Operation operation = calls_.make(kind, std::move(pair));
  send({"MULTI"});
  for (const std::string_view half : {"left", "right"}) {
    send({kind == Operation::Kind::incr ? "INCR" : "GET", half_of(operation.key, half)});
  }
  send({"EXEC"});
  open_.insert(open_.end(), 3, Open{Open::What::plain});
  open_.push_back({Open::What::transaction, calls_.note(std::move(operation)), world_time_});
}

void Client::begin_swap() {
  const std::vector<std::string> keys = string_keys();
  Operation read = calls_.make(Operation::Kind::get, keys[random_.below(keys.size())]);
  send({"WATCH", read.key});
  open_.push_back({Open::What::plain, 0, world_time_});
  call(std::move(read));
  watching_ = notebook_.operations.size() - 1;
}

void Client::end_swap() {
  const Operation read = notebook_.operations[*std::exchange(watching_, std::nullopt)];
  if (read.outcome != Operation::Outcome::returned) {
    send({"UNWATCH"});
    open_.push_back({Open::What::plain});
    return;
  }
  const auto kind = read.result ? Operation::Kind::set_ifeq : Operation::Kind::set_nx;
  Operation swap = calls_.make(kind, read.key);
  swap.compare = read.result.value_or("");
  send({"MULTI"});
  send({"SET", swap.key, swap.argument});
  send({"EXEC"});
  open_.insert(open_.end(), 2, Open{Open::What::plain});
  open_.push_back({Open::What::swap, calls_.note(std::move(swap)), world_time_});
}

void Client::call_lock() {
  const std::string key = lock_key(random_.below(plan_.locks));
  for (Grant& held : notebook_.grants) {
    const bool ours = held.key == key && held.owner.starts_with(concat("c", plan_.id, "."));
    if (ours && held.given_back == kNever && world_time_ <= std::max(held.called, held.renewed) + held.ttl) {
      return call_for_held(held);
    }
  }
  acquire(key);
}

void Client::call_for_held(Grant& held) {
  const uint64_t choice = random_.below(100);
  if (choice < 60) return release(held);
  if (choice < 85) {
    send({"LOCK", "RENEW", held.key, held.owner, "TTL", in_millis(held.ttl)});
  } else {
    send({"LOCK", "TOKEN", held.key, held.owner});
  }
  open_.push_back({choice < 85 ? Open::What::renew : Open::What::token, 0, world_time_, 1, held});
}

void Client::acquire(const std::string& key) {
  Grant wanted;
  wanted.key = key;
  wanted.owner = concat("c", plan_.id, ".", notebook_.calls++);
  wanted.called = world_time_;
  wanted.ttl = kLockTtl;
  send({"LOCK", "ACQUIRE", key, wanted.owner, "TTL", in_millis(kLockTtl)});
  open_.push_back({Open::What::acquire, 0, world_time_, 1, std::move(wanted)});
}

void Client::release(Grant& held) {
  held.given_back = world_time_;
  send({"LOCK", "RELEASE", held.key, held.owner});
  open_.push_back({Open::What::release, 0, world_time_, 1, held});
}

// ---- replies -------------------------------------------------------------------------------------------------------

void Client::answered(const protocol::ReplyValue& reply) {
  const Open open = open_.front();
  open_.pop_front();
  ++notebook_.answered;
  const bool is_of_exec = std::exchange(is_queuing_, reply.text == "QUEUED");
  if (is_of_exec && reply.kind == Kind::error && reply.text.starts_with(protocol::errors::kExecAbort)) {
    protocol::ReplyValue cause = reply;  // it is judged like the same error of any other command
    cause.text.erase(0, protocol::errors::kExecAbort.size());
    ++notebook_.errors;
    return failed(open, cause);
  }
  if (reply.kind == Kind::error) ++notebook_.errors;
  if (open.what == Open::What::scan || open.what == Open::What::keys || open.what == Open::What::dbsize) {
    notebook_.all_slots_calls.push_back({plan_.id, open.called, world_time_});
  }
  switch (open.what) {
    case Open::What::operation:
      if (!take(open.index, reply)) failed(open, reply);
      return;
    case Open::What::behind:
      return answered_behind(open, reply);
    case Open::What::legs:
      return answered_legs(open, reply);
    case Open::What::ordered:
      answered_legs(open, reply);
      if (reply.kind == Kind::array)
        notebook_.ordered_reads.push_back({number(reply, 0), number(reply, 1), world_time_});
      return;
    case Open::What::scan:
    case Open::What::keys:
      return answered_walk(open, reply);
    case Open::What::dbsize:
      if (reply.kind != Kind::integer && !is_known_error(open, reply)) complain("DBSIZE", reply);
      return;
    case Open::What::plain:
      // Of these commands only WATCH is sent on by the router, so only it can fail.
      if (reply.kind != Kind::simple && !(open.called != 0 && is_known_error(open, reply))) complain("OK", reply);
      return;
    case Open::What::transaction:
      return answered_transaction(open, reply);
    case Open::What::swap:
      return answered_swap(open, reply);
    case Open::What::acquire:
      return answered_acquire(open, reply);
    case Open::What::release:
    case Open::What::renew:
    case Open::What::token:
      return answered_held(open, reply);
  }
}

bool Client::take(size_t index, const protocol::ReplyValue& reply) {
  Operation& operation = notebook_.operations[index];
  if (!calls_.take(operation, reply)) return false;
  if (is_record(operation) && operation.called > mset_answered_at_) settle(operation);
  return true;
}

// The slot's record of the write has the number up to which its sender's writes were settled when it was sent
// [run-once].
void Client::settle(const Operation& write) {
  std::erase_if(given_up_, [&](const GivenUp& one) {
    Operation& before = notebook_.operations[one.index];
    if (before.key != write.key || one.told >= write.called) return false;
    before.not_behind = write.place;
    return true;
  });
}

void Client::answered_legs(const Open& open, const protocol::ReplyValue& reply) {
  if (notebook_.operations[open.index].kind == Operation::Kind::set) mset_answered_at_ = world_time_;
  if (reply.kind == Kind::error) return failed(open, reply);
  const bool reads = notebook_.operations[open.index].kind == Operation::Kind::get;
  if (reads && reply.items.size() != open.count) return complain("MGET", reply);
  for (size_t i = 0; i < open.count; ++i) {
    if (!take(open.index + i, reads ? reply.items[i] : reply)) complain(notebook_.operations[open.index].key, reply);
  }
}

// The first read must not see a later state than the read after it.
void Client::answered_behind(const Open& open, const protocol::ReplyValue& reply) {
  const Operation& of_first = notebook_.operations[open.index];
  const Operation& of_second = notebook_.operations[open.index - 1];
  if (!take(open.index, reply)) return failed(open, reply);
  if (of_second.outcome != Operation::Outcome::returned) return;
  const auto count = [](const Operation& read) { return parse_int(read.result.value_or("0")).value_or(0); };
  notebook_.ordered_reads.push_back({count(of_first), count(of_second), world_time_});
}

void Client::answered_walk(const Open& open, const protocol::ReplyValue& reply) {
  if (is_known_error(open, reply)) return;
  const bool scans = open.what == Open::What::scan;
  if (reply.kind != Kind::array || (scans && reply.items.size() != 2)) return complain("SCAN or KEYS", reply);
  Walk& walk = notebook_.walks[open.index];
  for (const protocol::ReplyValue& key : scans ? reply.items[1].items : reply.items) walk.keys.push_back(key.text);
  if (scans && reply.items[0].text != "0") return scan(open.index, test::through_double(reply.items[0].text));
  walk.returned = world_time_;
}

void Client::answered_transaction(const Open& open, const protocol::ReplyValue& reply) {
  if (reply.kind == Kind::error) return failed(open, reply);
  if (reply.kind != Kind::array || reply.items.size() != 2) return complain("EXEC", reply);
  const protocol::ReplyValue& left = reply.items[0];
  const protocol::ReplyValue& right = reply.items[1];
  const bool same = left.kind == right.kind && left.text == right.text && left.integer == right.integer;
  if (!same && !notebook_.keys_may_go) complain("half of a transaction was seen", right);
  if (!take(open.index, left)) complain("EXEC", left);
}

// EXEC may return null without a reason that the client knows, and then nothing was executed.
void Client::answered_swap(const Open& open, const protocol::ReplyValue& reply) {
  Operation& swap = notebook_.operations[open.index];
  if (reply.kind == Kind::error) return failed(open, reply);
  if (reply.kind == Kind::null) {
    swap.outcome = Operation::Outcome::refused;
    swap.returned = world_time_;
    return;
  }
  if (reply.kind != Kind::array || reply.items.size() != 1) return complain("EXEC", reply);
  if (!take(open.index, reply.items[0])) complain("EXEC", reply.items[0]);
}

void Client::answered_acquire(const Open& open, const protocol::ReplyValue& reply) {
  if (is_known_error(open, reply)) return;  // the outcome is unknown
  const bool held_by_another = reply.kind == Kind::null && open.called < notebook_.locks_free_from;
  if (held_by_another) return;
  if (reply.kind != Kind::array || reply.items.size() != 2) return complain("LOCK ACQUIRE", reply);
  Grant& grant = notebook_.grants.emplace_back(open.lock);
  grant.returned = world_time_;
  grant.token = reply.items[0].integer;
  if (!calling_) release(grant);
}

void Client::answered_held(const Open& open, const protocol::ReplyValue& reply) {
  if (is_known_error(open, reply)) return;
  const auto held = std::find_if(notebook_.grants.rbegin(), notebook_.grants.rend(),
                                 [&](const Grant& grant) { return grant.owner == open.lock.owner; });
  const bool releases = open.what == Open::What::release;
  const bool holds_no_more = releases ? reply.kind == Kind::integer && reply.integer == 0 : reply.kind == Kind::null;
  if (holds_no_more) {
    held->gone = std::min(held->gone, world_time_);
    held->given_back = std::min(held->given_back, open.called);
    return;
  }
  const bool renews = open.what == Open::What::renew;
  const bool fits =
      renews ? reply.kind == Kind::array && reply.items.size() == 2 && reply.items[0].integer == open.lock.token
             : reply.kind == Kind::integer && reply.integer == (releases ? 1 : open.lock.token);
  if (!fits) return complain(concat("what the holder of ", open.lock.key, " asked"), reply);
  if (renews) held->renewed = std::max(held->renewed, open.called);
}

void Client::failed(const Open& open, const protocol::ReplyValue& reply) {
  const Operation& first = notebook_.operations[open.index];
  if (may_be_forgotten(first) && reply.text.starts_with("TIMEOUT")) {
    notebook_.forgotten_at[first.place] = world_time_;
    return;
  }
  if (!is_known_error(open, reply)) return complain(first.key, reply);
  if (reply.text.starts_with("TIMEOUT")) return note_given_up(open);
  // Of a command for several slots some may have had room.
  const bool in_part = open.count > 1 && reply.text.starts_with("OOM") && notebook_.sharding != Sharding::never;
  for (size_t i = 0; i < open.count; ++i) {
    Operation& operation = notebook_.operations[open.index + i];
    if (in_part) operation.happened_by = world_time_;
    if (!in_part) operation.outcome = Operation::Outcome::refused;
  }
}

// A router numbers the writes that it sends, and gives up those that time out in the order of their numbers. For keys
// that a placement rule may move nothing follows from this, because the next write may go to another slot.
void Client::note_given_up(const Open& open) {
  if (world_time_ - open.called < kGivenUpAfter || open.called <= mset_answered_at_) return;
  for (size_t i = open.index; i < open.index + open.count; ++i) {
    if (tags_by_rules(notebook_.operations[i].key, notebook_).empty()) given_up_.push_back({i, world_time_});
  }
}

// "Not executed" and "outcome unknown". Whether the router was allowed to give up before the request's timeout is
// judged at the end of the run.
bool Client::is_known_error(const Open& open, const protocol::ReplyValue& reply) {
  if (reply.kind != Kind::error || open.called >= notebook_.no_errors_from) return false;
  if (notebook_.keys_may_go && says_out_of_memory(reply)) return true;
  const bool has_not_run = reply.text.starts_with(notebook_.may_be_loading ? "LOADING" : "CLUSTERDOWN");
  if (!has_not_run && !reply.text.starts_with("TIMEOUT")) return false;
  // A command on several slots may be a transaction. Its node aborts it after three quarters of the timeout, so that
  // the router still learns the outcome [abort-is-told].
  const bool may_be_aborted = open.what == Open::What::legs && has_not_run;
  if (world_time_ - open.called < (may_be_aborted ? kGivenUpAfter / 4 * 3 : kGivenUpAfter)) {
    notebook_.given_up_early.push_back({open.called, world_time_, concat("client ", plan_.id, ": ", reply.text)});
  }
  return true;
}

void Client::complain(std::string_view about, std::string_view what) {
  notebook_.complaints.push_back(concat("client ", plan_.id, " at ", world_time_, ": ", about, ": ", what));
}

void Client::complain(std::string_view about, const protocol::ReplyValue& reply) {
  complain(about, reply.text.empty() ? std::string_view("(no text)") : std::string_view(reply.text));
}

}  // namespace chainring::sim
