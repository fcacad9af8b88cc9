#include "tests/sim/clients/waiting_client.h"

#include <algorithm>
#include <utility>

#include "base/text.h"

namespace chainring::sim {
namespace {

using Kind = protocol::ReplyValue::Kind;

constexpr Micros kWaitedTtl = 300 * kMicrosPerMilli;
constexpr uint64_t kWaitMillisMost = 400;
constexpr size_t kSeats = 2;
constexpr uint64_t kProtectedKeys = 40;

}  // namespace

void WaitingClient::ask(Call what, const Command& command) {
  what_ = what;
  send(command);
}

void WaitingClient::call() {
  if (claim_.grant.token != 0) return call_as_holder();
  if (!claim_.names.empty()) return acquire();
  const uint64_t choice = random_.below(100);
  if (choice < (holds_pattern_key_ ? 70 : 25)) return use_pattern_key();
  if (choice < 35) return ask(Call::other, {"SET", concat("kept:", random_.below(kProtectedKeys)), "taken", "NX"});
  begin_claim();
  acquire();
}

void WaitingClient::use_pattern_key() {
  const std::string key(kPatternKey), owner = concat("w", plan_.id);
  if (!holds_pattern_key_) return ask(Call::pattern_key, {"SET", key, owner, "NX", "PX", "400"});
  if (random_.percent(10)) return ask(Call::pattern_key, {"DELIFEQ", key, owner});
  ask(Call::pattern_key, {"SET", key, owner, "IFEQ", owner, "PX", "400"});
}

void WaitingClient::begin_claim() {
  const uint64_t choice = random_.below(100);
  claim_.names = {std::string(kWaitedLocks[choice < 65 ? 0 : choice < 75 ? 1 : 2])};
  if (choice < 12) claim_.names.emplace_back(kWaitedLocks[1]);
  if (choice < 6) std::swap(claim_.names[0], claim_.names[1]);
  if (choice >= 80) claim_.grant.most = kSeats;
  claim_.grant.owner = concat("w", plan_.id, ".", notebook_.calls++);
  claim_.grant.called = world_time_;
  claim_.grant.ttl = kWaitedTtl;
  // A short wait often ends while its grant is in flight.
  claim_.wait = static_cast<Micros>(1 + random_.below(random_.percent(30) ? 5 : kWaitMillisMost)) * kMicrosPerMilli;
  claim_.lets_expire = random_.percent(8);
}

RouterClient::Command WaitingClient::lock_command(std::string_view verb, const Command& options) const {
  Command command = {"LOCK", std::string(verb), claim_.names.front(), claim_.grant.owner};
  command.insert(command.end(), options.begin(), options.end());
  if (claim_.names.size() > 1) command.insert(command.end(), {"WITH", claim_.names.back()});
  return command;
}

void WaitingClient::acquire() {
  Command options = {"TTL", concat(kWaitedTtl / kMicrosPerMilli), "WAIT", concat(claim_.wait / kMicrosPerMilli)};
  if (claim_.grant.most > 1) options.insert(options.end(), {"SHARED", "MOST", concat(kSeats)});
  ask(Call::acquire, lock_command("ACQUIRE", options));
  if (!random_.percent(12)) return;
  hang_up(true);
  if (random_.percent(25)) claim_ = {};
}

void WaitingClient::call_as_holder() {
  const bool guards = std::ranges::count(claim_.names, kWaitedLocks[0]) > 0;
  if (claim_.has_ended) {
    if (guards && random_.percent(30)) return write_guarded();
    claim_ = {};
    return call();
  }
  const uint64_t choice = random_.below(100);
  if (guards && choice < 25) return write_guarded();
  if (guards && choice < 35) return ask(Call::length, {"LLEN", std::string(kGuardedList)});
  if (claim_.lets_expire || choice < 40) {
    return ask(Call::token, {"LOCK", "TOKEN", claim_.names.front(), claim_.grant.owner});
  }
  if (choice < 60) return ask(Call::renew, lock_command("RENEW", {"TTL", concat(kWaitedTtl / kMicrosPerMilli)}));
  for (Grant& grant : noted_grants()) grant.given_back = std::min(grant.given_back, world_time_);
  claim_.has_ended = true;
  ask(Call::release, lock_command("RELEASE", {}));
}

// The guard of a connection names no token. So it also holds for a later grant to the same owner.
void WaitingClient::write_guarded() {
  const std::string token = concat(claim_.grant.token), name(kWaitedLocks[0]);
  claim_.has_guarded = true;
  const Command write = {"RPUSH", std::string(kGuardedList), token};
  if (!claim_.is_unsure && random_.percent(40)) {
    set_up({"CLIENT", "SETNAME", concat("guard/", claim_.grant.owner, "/", name)});
    is_named_ = true;
    return ask(Call::write, write);
  }
  set_up({"MULTI"});
  set_up({"LOCK", "GUARD", name, claim_.grant.owner, "TOKEN", token});
  set_up(write);
  ask(Call::write, {"EXEC"});
}

void WaitingClient::last_call(size_t) { ask(Call::list, {"LRANGE", std::string(kGuardedList), "0", "-1"}); }

void WaitingClient::lost() {
  is_named_ = false;
  if (std::exchange(what_, Call::other) == Call::acquire) claim_.is_unsure = true;
}

// ---- replies

void WaitingClient::take_reply(const protocol::ReplyValue& reply) {
  const Call what = std::exchange(what_, Call::other);
  if (std::exchange(is_named_, false)) set_up({"CLIENT", "SETNAME", ""});
  if (what == Call::pattern_key && std::exchange(holds_pattern_key_, reply.text == "OK") &&
      reply.text.find("is being removed") != std::string::npos)
    complain("could not renew or release its lock while a pattern was removed");  // [holders-served]
  if (reply.kind == Kind::error) {
    if (what == Call::write && reply.text.starts_with("FENCED")) return note_gone();
    if (accepts(reply) && what == Call::acquire) claim_.is_unsure = true;
    return;
  }
  if (what == Call::acquire) take_acquired(reply);
  if (what == Call::renew || what == Call::token || what == Call::release) take_held(what, reply);
  if (what == Call::length)
    notebook_.locks.readings.push_back({claim_.grant.token, static_cast<size_t>(reply.integer)});
  if (what != Call::list) return;
  for (const protocol::ReplyValue& token : reply.items) notebook_.locks.guarded.push_back(*parse_int(token.text));
}

void WaitingClient::take_acquired(const protocol::ReplyValue& reply) {
  if (reply.kind == Kind::null) {
    if (world_time_ - asked_at_ < claim_.wait - claim_.wait / 20 && !has_met_drain())
      complain("was told no before its time was up");
    if (!claim_.is_unsure) notebook_.locks.denied.insert(claim_.grant.owner);
    claim_ = {};
    return;
  }
  if (reply.kind != Kind::array || reply.items.size() != 2) return complain("got neither a grant nor null");
  Grant& grant = claim_.grant;
  grant.token = reply.items[0].integer;
  grant.returned = world_time_;
  grant.renewed = asked_at_;
  claim_.noted_at = notebook_.grants.size();
  for (const std::string& name : claim_.names) notebook_.grants.emplace_back(grant).key = name;
  if (claim_.names.size() == 1 && claim_.names[0] == kWaitedLocks[0] && !claim_.is_unsure) {
    notebook_.locks.waits.push_back({grant.called, grant.token});
  }
}

void WaitingClient::take_held(Call what, const protocol::ReplyValue& reply) {
  if (reply.kind == Kind::null) return note_gone();
  if (what == Call::release) {
    if (std::cmp_not_equal(reply.integer, claim_.names.size())) note_gone();
    return;
  }
  if ((what == Call::renew ? reply.items.at(0).integer : reply.integer) != claim_.grant.token) {
    // A request that it gave up may have got the lock anew, after the first grant had expired.
    return claim_.is_unsure ? note_gone() : complain("was told another token");
  }
  if (what != Call::renew) return;
  for (Grant& grant : noted_grants()) grant.renewed = asked_at_;
}

void WaitingClient::note_gone() {
  const bool was_released = std::exchange(claim_.has_ended, true) && noted_grants().front().given_back < asked_at_;
  // A guarded write keeps its lock from expiring until the transaction is over, but not the claim's other lock.
  const bool may_keep_one = claim_.has_guarded && claim_.names.size() > 1;
  if (!claim_.is_unsure && !may_keep_one) notebook_.locks.denied.insert(claim_.grant.owner);
  if (was_released) return;
  for (Grant& grant : noted_grants()) {
    grant.gone = std::min(grant.gone, world_time_);
    grant.given_back = std::min(grant.given_back, asked_at_);
  }
}

std::span<Grant> WaitingClient::noted_grants() const {
  return std::span(notebook_.grants).subspan(claim_.noted_at, claim_.names.size());
}

void WaitingClient::complain(std::string_view what) {
  notebook_.complaints.push_back(concat("the owner ", claim_.grant.owner, " ", what, " at ", world_time_));
}

}  // namespace chainring::sim
