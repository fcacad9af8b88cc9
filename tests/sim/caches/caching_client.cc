#include "tests/sim/caches/caching_client.h"

#include "base/text.h"

namespace chainring::sim {
namespace {

constexpr Micros kCacheDialsAgain = 100 * kMicrosPerMilli;
constexpr size_t kCacheRequestsMost = 12;  // that are in flight
constexpr uint32_t kRereadPercent = 70;
constexpr std::string_view kCachedPrefixes[] = {"price:", "lock:"};

}  // namespace

std::vector<std::string> CacheMode::options() const {
  std::vector<std::string> words;
  if (kind == Kind::opt_in) words = {"OPTIN"};
  if (kind == Kind::opt_out) words = {"OPTOUT"};
  if (kind >= Kind::broadcast) words = {"BCAST"};
  for (const std::string_view prefix : kCachedPrefixes) {
    if (kind == Kind::prefixes) words.insert(words.end(), {"PREFIX", std::string(prefix)});
  }
  if (has_no_loop) words.emplace_back("NOLOOP");
  return words;
}

void CachingClient::turn(Now now, std::span<const NetEvent> events) {
  now_ = now.mono;
  for (const NetEvent& event : events) on_event(event);
  while (const std::optional<Reply> reply = next_reply(listener_)) take_from_listener(*reply);
  while (const std::optional<Reply> reply = next_reply(data_)) take(*reply);
  if (now_ < act_at_) return;
  if (!is_dialled()) return dial();
  if (!is_tracking_ || !calls_) return;
  act_at_ = now_ + static_cast<Micros>(random_.below(static_cast<uint64_t>(plan_.think_most)));
  if (plan_.changes_mode && random_.percent(2) && book_.stalest(plan_.cache, world_time_) == nullptr) return hang_up();
  do {
    if (open_.size() < kCacheRequestsMost) call();
  } while (random_.percent(30));
}

// ---- connections ---------------------------------------------------------------------------------------------------

void CachingClient::dial() {
  mode_ = plan_.draw_mode(random_);
  const bool redirects = mode_.listener_port != 0;
  (redirects ? listener_ : data_) = transport_.connect({"127.0.0.1", redirects ? mode_.listener_port : mode_.port});
}

void CachingClient::hang_up() {
  for (ConnId* const conn : {&data_, &listener_}) {
    if (*conn != kNoConn) transport_.close(std::exchange(*conn, kNoConn));
  }
  book_.drop_all(plan_.cache);
  open_.clear();
  is_tracking_ = false;
  act_at_ = now_ + kCacheDialsAgain;
}

void CachingClient::on_event(const NetEvent& event) {
  if (event.conn != data_ && event.conn != listener_) return;
  if (event.kind == NetEvent::Kind::closed) {
    if (is_tracking_ && must_be_served(world_time_)) complain("a router has closed its connection");
    return hang_up();
  }
  if (event.kind != NetEvent::Kind::connected) return;
  if (event.conn == data_) return begin_tracking();
  send(listener_, {"CLIENT", "ID"});
  send(listener_, {"SUBSCRIBE", "__redis__:invalidate"});
}

void CachingClient::begin_tracking() {
  Command command = mode_.options();
  command.insert(command.begin(), {"CLIENT", "TRACKING", "ON"});
  if (listener_ == kNoConn) {
    ask({"HELLO", "3"}, {});
  } else {
    command.insert(command.end(), {"REDIRECT", concat(listener_id_)});
  }
  ask({"SELECT", concat(plan_.keys.database)}, {});
  ask(command, {.what = Open::What::tracking});
}

void CachingClient::send(ConnId conn, const Command& command) {
  if (std::string* const out = transport_.output(conn))
    protocol::append_request(*out, std::vector<std::string_view>(command.begin(), command.end()));
}

void CachingClient::ask(const Command& command, Open open) {
  send(data_, command);
  open.called = world_time_;
  open_.push_back(std::move(open));
}

// ---- calls ---------------------------------------------------------------------------------------------------------

void CachingClient::call() {
  const std::string_view family = plan_.keys.draw_family(random_);
  if (random_.percent(8)) return write(CachedKeys::draw(family, world_time_, random_));
  const bool mixes_families = random_.percent(20);
  std::vector<std::string> missing;
  for (uint64_t left = 1 + random_.below(3); left > 0; --left) {
    std::string key = CachedKeys::draw(mixes_families ? plan_.keys.draw_family(random_) : family, world_time_, random_);
    if (!book_.holds(plan_.cache, key)) missing.push_back(std::move(key));
  }
  if (!missing.empty()) read(missing, mixes_families || random_.percent(50));
}

// `is_plain`: by GET or MGET.
void CachingClient::read(const std::vector<std::string>& keys, bool is_plain) {
  using Kind = CacheMode::Kind;
  const bool wants_them = (mode_.kind != Kind::opt_in && mode_.kind != Kind::opt_out) || random_.percent(85);
  if (mode_.kind == (wants_them ? Kind::opt_in : Kind::opt_out))
    ask({"CLIENT", "CACHING", wants_them ? "YES" : "NO"}, {});
  Open open = {.what = Open::What::read, .keys = keys};
  for (const std::string& key : keys) {
    const bool has_prefix = key.starts_with(kCachedPrefixes[0]) || key.starts_with(kCachedPrefixes[1]);
    if (wants_them && (mode_.kind != Kind::prefixes || has_prefix)) open.to_cache.insert(key);
  }
  if (!is_plain && random_.percent(50)) {
    ask({"MULTI"}, {});
    for (const std::string& key : keys) ask({"GET", key}, {});
    return ask({"EXEC"}, std::move(open));
  }
  Command command = {keys.size() == 1 ? "GET" : "MGET"};
  if (!is_plain)
    command = {random_.percent(50) ? "EVAL" : "EVAL_RO", "return redis.call('MGET', unpack(KEYS))",
               concat(keys.size())};
  command.insert(command.end(), keys.begin(), keys.end());
  ask(command, std::move(open));
}

void CachingClient::write(const std::string& key) {
  const std::string value = concat("v", notebook_.calls++);
  ask({"SET", key, value}, {.what = Open::What::write, .keys = {key}, .written = value});
  if (random_.percent(50)) read({key}, true);
}

// ---- replies -------------------------------------------------------------------------------------------------------

std::optional<protocol::ReplyValue> CachingClient::next_reply(ConnId conn) {
  if (conn == kNoConn) return std::nullopt;
  Reply reply;
  const protocol::ReplyExtent extent = protocol::parse_reply(transport_.input(conn), reply);
  if (extent.state != protocol::ReplyExtent::State::ready) return std::nullopt;
  transport_.consume(conn, extent.size);
  return reply;
}

void CachingClient::take_from_listener(const Reply& reply) {
  if (reply.kind == Reply::Kind::error) return hang_up();
  if (reply.kind == Reply::Kind::integer) {
    listener_id_ = reply.integer;
  } else if (reply.items.at(0).text == "subscribe") {
    data_ = transport_.connect({"127.0.0.1", mode_.port});
  } else {
    invalidate(reply.items.at(2));
  }
}

void CachingClient::take(const Reply& reply) {
  if (reply.kind == Reply::Kind::push) return invalidate(reply.items.at(1));
  if (open_.empty()) return complain("it got a reply that it has not asked for");
  const Open open = std::move(open_.front());
  open_.pop_front();
  ++notebook_.answered;
  if (reply.kind == Reply::Kind::error) return take_error(open, reply);
  if (open.what == Open::What::tracking) is_tracking_ = true;
  if (open.what == Open::What::write) {
    if (mode_.has_no_loop) book_.drop(plan_.cache, open.keys[0]);
    book_.note(open.keys[0], {open.written, open.called, world_time_});
  }
  if (open.what != Open::What::read) return;
  const std::vector<CacheBook::Value> values = CachedKeys::values_in(reply);
  for (size_t i = 0; i < values.size(); ++i) {
    book_.note(open.keys.at(i), {values[i], open.called, world_time_});
    if (open.to_cache.contains(open.keys[i])) book_.hold(plan_.cache, open.keys[i], values[i], world_time_);
  }
}

void CachingClient::take_error(const Open& open, const Reply& error) {
  ++notebook_.errors;
  const bool lacks_memory = notebook_.keys_may_go && says_out_of_memory(error);
  // The router of the listener may be out of reach.
  const bool is_of_outage = open.what == Open::What::tracking || says_outage(error.text, notebook_);
  if (!lacks_memory && (!is_of_outage || must_be_served(open.called))) complain(error.text);
  // A write with an unknown outcome may still run, and NOLOOP would keep that from this connection.
  const bool may_run_unseen = open.what == Open::What::write && mode_.has_no_loop;
  if (may_run_unseen || open.what == Open::What::tracking || open.what == Open::What::other) hang_up();
}

// On one connection, an invalidation follows the replies that it concerns [invalidation-order]. On a second connection
// it can overtake them, so the client does not cache what it is reading.
void CachingClient::invalidate(const Reply& keys) {
  const bool is_of_all = keys.kind == Reply::Kind::null;
  if (listener_ != kNoConn) {
    for (Open& open : open_) {
      if (is_of_all) open.to_cache.clear();
      for (const Reply& key : keys.items) open.to_cache.erase(key.text);
    }
  }
  if (is_of_all) book_.drop_all(plan_.cache);
  for (const Reply& key : keys.items) {
    const bool was_held = book_.drop(plan_.cache, key.text);
    if (was_held && calls_ && open_.size() < kCacheRequestsMost && random_.percent(kRereadPercent))
      read({key.text}, true);
  }
}

bool CachingClient::must_be_served(Micros from) const {
  const uint16_t failing = notebook_.failing_router;
  return from >= notebook_.no_errors_from &&
         (failing == 0 || (failing != mode_.port && failing != mode_.listener_port));
}

void CachingClient::complain(std::string_view what) {
  notebook_.complaints.push_back(concat("cache ", plan_.cache, " at ", world_time_, ": ", what));
}

}  // namespace chainring::sim
