#include "node/transaction/ignored_calls.h"

#include <utility>
#include <vector>

#include "base/bytes.h"

namespace chainring::node {
namespace {

constexpr size_t kHeldCallsBytesMax = size_t{4} << 20;
// A longer call is sent at once, which saves a copy.
constexpr size_t kHeldCallBytesMax = size_t{256} << 10;
// Calls that are sent and not checked. Their results may wait in the attempt.
constexpr size_t kSentCallsMax = 4096;
// What a script may do after an unchecked call: 10 million Lua instructions, 65,536 ignored calls or 64 awaited ones.
constexpr size_t kUncheckedElementsMax = size_t{1} << 20;
constexpr size_t kElementsPerIgnoredCall = kUncheckedElementsMax / 65'536;
constexpr size_t kElementsPerAwaitedCall = kUncheckedElementsMax / 64;

struct HeldCall {
  protocol::CommandId command = {};
  std::vector<std::string_view> args;
  uint8_t db = 0;
  protocol::RespVersion resp = protocol::RespVersion::resp2;
  bool needs_memory = false;
  bool raises = false;

  void fields(auto& a) { a(command, args, db, resp, needs_memory, raises); }
};

}  // namespace

IgnoredCalls::IgnoredCalls(const PlanInputs& inputs, Attempt& attempt, engine::ScriptHost& host)
    : inputs_(inputs), attempt_(attempt), host_(host) {
  uint64_t& first_attempt = attempt.known().ahead.first_attempt;
  if (first_attempt == 0) first_attempt = attempt.id().number;
}

// A read is awaited even if it is ignored, because a loop of reads could pile up large replies.
bool IgnoredCalls::take(const Called& called) {
  if (taken_ >= attempt_.known().ahead.calls_max) {
    check_all();
    return false;
  }
  if (!called.is_ignored || !protocol::may_write(called.command) || protocol::covers_keyspace(called.command)) {
    send_held();
    count_work(kElementsPerAwaitedCall);
    return false;
  }
  ++taken_;
  adds_data_ = adds_data_ || called.command.has(protocol::kDenyOom) || protocol::publishes(called.command);
  hold(called);
  count_work(kElementsPerIgnoredCall);
  return true;
}

void IgnoredCalls::hold(const Called& called) {
  const size_t known = attempt_.known().count;
  std::vector<size_t> positions;
  if (protocol::takes_keys(called.command)) protocol::key_positions(called.command, called.args, positions);
  for (const size_t position : positions) attempt_.locate(called.args[position]);
  found_keys_ = found_keys_ || attempt_.known().count > known;

  const size_t bytes = bytes_of(called.args);
  if (bytes > kHeldCallBytesMax || held_.size() + bytes > kHeldCallsBytesMax) {
    send_held();
    return send(called);
  }
  std::vector<std::string_view> args(called.args.begin(), called.args.end());
  ByteWriter{held_}(
      HeldCall{called.command.id, std::move(args), called.db, called.resp, called.needs_memory, called.raises});
  attempt_.fiber().pace(cost_of(bytes) / 4);
}

void IgnoredCalls::send_held() {
  const std::string held = std::exchange(held_, {});
  for (ByteReader reader(held); !reader.complete();) {
    HeldCall call;
    reader(call);
    ASSERT(!reader.failed(), "hold() has encoded the call");
    send({protocol::command(call.command), call.args, call.db, call.resp, call.needs_memory, true, true, call.raises});
  }
}

void IgnoredCalls::send(const Called& called) {
  if (sent_.size() == kSentCallsMax) check_oldest();
  PlannedCommand command{inputs_, attempt_, called.command, called.args, called.db, called.resp, called.needs_memory};
  command.in_script = command.is_ignored = true;
  sent_.push_back({start_command(std::move(command)), &called.command, called.raises});
}

// An error of redis.pcall() only has to be counted. OOM is an exception: the script has taken that call for its first
// write, after which memory refuses nothing.
void IgnoredCalls::check_oldest() {
  const Sent& call = sent_.front();
  if (const std::string reply = call.reply(); reply.starts_with('-')) {
    if (call.raises || reply.starts_with("-OOM ")) {
      await_unchecked_next_time();
      attempt_.give_up({protocol::Vote::Verdict::moved});
    }
    engine::FailedCalls failed;
    failed.note(call.command, true, std::string_view(reply).substr(1, reply.size() - 3));
    host_.calls_failed(failed);
  }
  sent_.pop_front();
  ++checked_;
}

void IgnoredCalls::check_all() {
  send_held();
  while (!sent_.empty()) check_oldest();
  work_ = 0;
  adds_data_ = found_keys_ = false;
}

void IgnoredCalls::count_work(size_t elements) {
  if (checked_ == taken_) return;
  work_ += elements;
  if (work_ >= kUncheckedElementsMax) check_all();
}

// The request for votes usually follows the last calls at once. In two cases a round trip is cheaper. If the calls
// change nothing, the transaction needs no commit. And in a retry, calls on new keys should be able to wait for a
// transaction that has voted [wait-for-voted].
void IgnoredCalls::end_script() {
  send_held();
  const bool may_change_nothing = !adds_data_ && !attempt_.records();
  const bool is_retry = attempt_.known().ahead.first_attempt != attempt_.id().number;
  if (may_change_nothing || (is_retry && found_keys_)) check_all();
}

// The data may differ in the next attempt, so that an earlier call fails. The attempt after that waits for every call.
bool IgnoredCalls::await_unchecked_next_time() {
  if (checked_ == taken_) return false;
  uint64_t& calls_max = attempt_.known().ahead.calls_max;
  calls_max = calls_max == UINT64_MAX ? checked_ : 0;
  return true;
}

}  // namespace chainring::node
