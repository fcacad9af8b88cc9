#include "node/serve/peeks.h"

#include "node/transaction/leader.h"

namespace chainring::node {

bool Peeks::reads_large_key(const Execution& request) const {
  if (!store_.arrivals.any_large() || request.command == nullptr || request.waiter != 0 || request.tracks) return false;
  const protocol::CommandSpec& command = *request.command;
  return protocol::reads_named_keys(command) && engine::Database::runs(command.id) &&
         only_key_of(command, request.args) == 1 && store_.chains().heads(request.slot, 0) &&
         store_.arrivals.is_large(request.slot, store_.database()->hash_of(request.args[1]));
}

Peeks::Handle Peeks::begin_early(const Execution& request) {
  return reads_large_key(request) && short_.use_count() <= kShortMax ? begin(request, true) : nullptr;
}

Peeks::Handle Peeks::begin(const Execution& request, bool is_short) {
  Handle peek = std::make_shared<Peek>(Peek{store_.arrivals.changes_of_large(), is_short ? short_ : nullptr});
  const uint64_t number = ++last_number_;
  in_flight_.emplace(number, peek);
  if (!is_short) last_long_ = number;
  RequestContext requested;
  requested.slot = request.slot;
  requested.db = request.db;
  requested.resp = request.resp;
  requested.to = {this, kNoConn, number, {0, number}};
  leader_.begin_own(requested, request.args, is_short ? Purpose::short_peek : Purpose::peek);
  return peek;
}

bool Peeks::answer(const Execution& request, Handle& peek) {
  if (!reads_large_key(request)) return false;
  if (peek == nullptr || peek->must_repeat || peek->as_of != store_.arrivals.changes_of_large()) {
    if (!in_flight_.contains(last_long_)) {
      peek = begin(request, false);
    } else if (peek == nullptr || !peek->is_too_long) {
      peek = begin_early(request);
    }
  }
  if (peek == nullptr || !peek->reply) return false;
  const uint64_t hash = store_.database()->hash_of(request.args[1]);
  store_.committer.answer(request, store_.committer.rests_on(request, {&hash, 1}), *std::move(peek->reply));
  return true;
}

// After a refusal, the request waits for its key. That is usually about to arrive.
void Peeks::release(Slot /*slot*/, const Destination& to, std::string_view reply) {
  const Handle peek = in_flight_.extract(to.request).mapped();
  peek->must_repeat = peek->is_too_long = reply == kPeekTooLong;
  if (!reply.starts_with('-') || reply.starts_with("-WRONGTYPE")) {
    peek->reply = reply;
  } else {
    peek->counted.reset();
  }
  store_.locks().note_change();
}

}  // namespace chainring::node
