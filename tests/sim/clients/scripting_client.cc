#include "tests/sim/clients/scripting_client.h"

#include "base/text.h"

namespace chainring::sim {
namespace {

// Appends ARGV[1] and returns the value, with ARGV[2] KiB of padding. It counts in ARGV[3], if there is one.
constexpr std::string_view kAppendAndStray =
    "if ARGV[3] then redis.call('incr', ARGV[3]) end redis.call('append', KEYS[1], ARGV[1]) "
    "local reply, pad = {redis.call('get', KEYS[1])}, string.rep('x', ARGV[2] == '0' and 0 or 1024) "
    "for i = 1, ARGV[2] do reply[i + 1] = pad end return reply";

std::string first_text_of(const protocol::ReplyValue& reply) {
  const protocol::ReplyValue& first = reply.items.empty() ? reply : reply.items.front();
  return first.kind == protocol::ReplyValue::Kind::integer ? concat(first.integer) : first.text;
}

}  // namespace

void ScriptingClient::expect(const Command& command, std::string reply) {
  set_up(command);
  expected_.push_back(std::move(reply));
}

void ScriptingClient::call() {
  expected_.clear();
  mismatch_.clear();
  for (size_t which = 0; which < keys_.size(); ++which) {
    if (has_failed_) keys_[which] = concat("queue:scripted", notebook_.calls++);
    values_[which] = "s";
    expect({"SET", keys_[which], "s"}, "OK");
  }
  has_failed_ = false;
  for (uint64_t left = 2 + random_.below(10); left > 0; --left) add_step(random_.below(2));
  expected_.push_back(values_[0]);
  send({"GET", keys_[0]});
}

void ScriptingClient::add_step(size_t which) {
  const std::string& key = keys_[which];
  std::string& value = values_[which];
  const std::string mark = concat(',', expected_.size());
  const uint64_t choice = random_.below(100);
  if (choice < 55) {
    Command script = {"EVAL", std::string(kAppendAndStray), "1", key, mark, random_.percent(2) ? "1100" : "0"};
    if (random_.percent(7)) script.push_back(key + ":strayed");
    expect(script, value += mark);
  } else if (choice < 75) {
    expect({"APPEND", key, mark}, concat((value += mark).size()));
  } else if (choice < 87) {
    expect({"MGET", key, keys_[1 - which]}, value);
  } else if (choice < 95) {
    expect({"DEL", key, key + ":absent"}, std::exchange(value, {}).empty() ? "0" : "1");
  } else {
    values_.fill(mark);
    expect({"MSET", keys_[0], mark, keys_[1], mark}, "OK");
  }
}

void ScriptingClient::take_skipped(const protocol::ReplyValue& reply) {
  if (reply.kind == protocol::ReplyValue::Kind::error) {
    static_cast<void>(accepts(reply));
    has_failed_ = true;
  } else if (mismatch_.empty() && first_text_of(reply) != expected_.front()) {
    mismatch_ = concat("got '", first_text_of(reply), "' instead of '", expected_.front(), "'");
  }
  expected_.pop_front();
}

void ScriptingClient::take_reply(const protocol::ReplyValue& reply) {
  take_skipped(reply);
  // An operator may have accepted the loss of all copies of their slots.
  has_failed_ |= std::ranges::any_of(keys_, [&](const auto& key) { return !losses_of(key, notebook_).empty(); });
  if (has_failed_ || mismatch_.empty()) return;
  notebook_.complaints.push_back(concat("the pipeline of client ", plan_.id, " from ", asked_at_, " on ", keys_[0],
                                        " and ", keys_[1], " ran out of order: it ", mismatch_));
}

}  // namespace chainring::sim
