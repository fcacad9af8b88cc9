#include "engine/change/events.h"

#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include "base/text.h"
#include "engine/audience.h"
#include "engine/change/untouched.h"
#include "engine/hash/hash_ops.h"
#include "engine/list/events.h"
#include "engine/stream/changes.h"
#include "engine/string/events.h"
#include "engine/type_events.h"
#include "protocol/split_reply.h"

namespace chainring::engine {
namespace {

using protocol::CommandId;
using protocol::CommandSpec;

EventNames generic_event_names(const EventCause& cause) {
  switch (cause.command.id) {
    case CommandId::expireat:
    case CommandId::pexpire:
    case CommandId::pexpireat:
      return {"expire"};
    case CommandId::copy:
      return {"copy_to"};
    case CommandId::sort:
      return {"sortstore"};
    default:
      return {cause.command.name};
  }
}

const TypeEvents& events_of(const CommandSpec& command) {
  static constexpr TypeEvents kOfAnyType = {kGenericEvent, generic_event_names, nullptr, nullptr};
  static constexpr TypeEvents kOfSort = {kListEvent, generic_event_names, nullptr, nullptr};
  if (!command.type) return command.id == CommandId::sort ? kOfSort : kOfAnyType;
  return *command.type == ValueType::string ? kStringEvents : type_ops(*command.type).events;
}

// A hash whose last field expires counts as deleted. `before` is the event of the op before this one.
KeyEvent expiry_event(const Op& op, const KeyEvent& before) {
  if (op.code == kHashRemove) return {kHashEvent, "hexpired", op.db, op.key};
  const bool is_emptied = before.event_class == kHashEvent && before.db == op.db && before.key == op.key;
  return is_emptied ? KeyEvent{kGenericEvent, "del", op.db, op.key} : KeyEvent{kExpiredEvent, "expired", op.db, op.key};
}

// What one command did to a key.
struct Change {
  uint8_t db = 0;
  std::string_view key;
  bool dropped = false;
  std::optional<Millis> deadline = std::nullopt;  // that it was given
  bool deadline_alone = false;                    // an op changed only the deadline
  std::string_view op_event = {};                 // see TypeEvents::note_op
  bool rest_expired = false;                      // the command left only fields that had expired
};

class Collector {
 public:
  Collector(Call& call, std::string_view ops, size_t offset)
      : call_(call), type_(events_of(call.command)), ops_(ops), offset_(offset) {}

  // Events in their order. `reply` has the first two bytes of the command's reply.
  [[nodiscard]] std::vector<KeyEvent> events(std::string_view reply);

 private:
  void note(const Op& op, bool marked);
  [[nodiscard]] Change& change(uint8_t db, std::string_view key);
  void add(uint32_t event_class, std::string_view name, uint8_t db, std::string_view key) {
    events_.push_back({event_class, name, db == kGuestDatabase ? call_.context.db : db, key});
  }
  void add_own(const Change& change);
  void note_expiry(const Op& op);
  void complete_changes(std::string_view reply);

  Call& call_;
  const TypeEvents& type_;
  const std::string_view ops_;
  const size_t offset_;  // of ops_ among all ops of the slot
  std::vector<Change> changes_;
  std::vector<KeyEvent> events_;
  std::optional<bool> changes_deadline_;  // found once, because a command may have many keys and many options
  bool in_expired_fields_ = false;        // the ops remove fields that have expired
};

Change& Collector::change(uint8_t db, std::string_view key) {
  // Commands that come back to a key have only a few.
  constexpr ptrdiff_t kRecent = 8;
  const auto older = changes_.rbegin() + std::min(kRecent, std::ssize(changes_));
  const auto known =
      std::find_if(changes_.rbegin(), older, [&](const Change& one) { return one.db == db && one.key == key; });
  return known != older ? *known : changes_.emplace_back(Change{db, key});
}

// `marked`: see Ops::mark().
void Collector::note(const Op& op, bool marked) {
  if (changes_whole_slot(op.code) || is_message(op.code) || op.code == OpCode::protect || op.code == OpCode::used)
    return;
  if (op.code == OpCode::rename && call_.command.id != CommandId::move) {
    const std::string_view target = op.payload.substr(1);
    add(kGenericEvent, "rename_from", op.db, op.key);
    return add(kGenericEvent, "rename_to", static_cast<uint8_t>(op.payload[0]), target);
  }
  if (op.code == OpCode::rename) {
    add(kGenericEvent, "move_from", op.db, op.key);
    return add(kGenericEvent, "move_to", static_cast<uint8_t>(op.payload[0]), op.payload.substr(1));
  }
  if (op.code == OpCode::copy) {
    return add(kGenericEvent, "copy_to", static_cast<uint8_t>(op.payload[0]), op.payload.substr(1));
  }
  if (marked && op.code == stream_op(StreamOp::set_consumer)) {
    return add(kStreamEvent, "xgroup-createconsumer", op.db, op.key);
  }
  if (marked || in_expired_fields_) return note_expiry(op);
  const bool sets_key = op.code == OpCode::set || op.code == OpCode::put;
  if (sets_key && sets_many_strings(call_.command.id)) changes_.push_back({op.db, op.key});  // also a repeated key
  Change& changed = change(op.db, op.key);
  changed.dropped = op.code == OpCode::drop;
  if (op.code == OpCode::put || op.code == OpCode::expire_at) {
    Millis deadline = 0;
    ByteReader reader(op.payload);
    reader(deadline);
    changed.deadline = deadline;
    changed.deadline_alone = op.code == OpCode::expire_at;
  }
  if (type_.note_op != nullptr) type_.note_op(call_.command.id, op, changed.op_event);
}

// See note_expired_fields() for the order of the ops.
void Collector::note_expiry(const Op& op) {
  in_expired_fields_ = op.code == kHashRemove && !op.payload.empty();
  if (in_expired_fields_) return;
  if (op.code == kHashRemove && !changes_.empty() && changes_.back().key == op.key) {
    changes_.back().rest_expired = true;
    return;
  }
  const KeyEvent event = expiry_event(op, events_.empty() ? KeyEvent() : events_.back());
  add(event.event_class, event.name, event.db, event.key);
}

void Collector::add_own(const Change& change) {
  const CommandSpec& command = call_.command;
  if (!changes_deadline_) changes_deadline_ = changes_deadline(command, call_.args);
  const bool has_new_deadline =
      change.deadline && (*changes_deadline_ || (command.id == CommandId::increx && change.deadline_alone));
  const bool expire_comes_first = has_new_deadline && command.id == CommandId::msetex;  // as in Redis
  if (expire_comes_first) add(kGenericEvent, "expire", change.db, change.key);
  const EventNames names = type_.names_of({command, call_.args, change.key, change.op_event});
  for (const std::string_view name : {names.first, names.second}) {
    if (!name.empty()) add(type_.event_class, name, change.db, change.key);
  }
  if (!has_new_deadline || expire_comes_first) return;
  add(kGenericEvent, change.deadline == kNoDeadline ? "persist" : "expire", change.db, change.key);
}

// Redis has events for some changes that cancel each other out, and for which we make no op.
void Collector::complete_changes(std::string_view reply) {
  const CommandId id = call_.command.id;
  const bool rotates = moves_list_element(id) && call_.args[1] == call_.args[2];
  const bool sets_fields = id == CommandId::hsetex && reply == ":1";
  const bool sets_expired_key = id == CommandId::set && reply == "+O" && (changes_.empty() || changes_[0].dropped);
  if (sets_expired_key) changes_.assign(1, {.db = call_.context.db, .key = call_.args[1], .deadline = 0});
  if (reply.starts_with('-') || (!rotates && !sets_fields && id != CommandId::ltrim)) return;
  const Key key = call_.key(1);
  const bool exists = call_.store.find(key) != nullptr;
  if (rotates && exists) add(kListEvent, push_event(id, call_.args), key.db, key.text);
  if (!changes_.empty()) return;
  if (sets_fields) {  // their deadline has passed
    changes_.push_back({.db = key.db, .key = key.text, .dropped = !exists, .op_event = "hdel"});
  } else if (exists) {
    changes_.push_back({key.db, key.text});
  }
}

std::vector<KeyEvent> Collector::events(std::string_view reply) {
  size_t at = offset_;
  for_each_op(ops_, [&](const Op& op, std::string_view bytes) {
    call_.step();
    note(op, call_.ops.marked_at(at));
    at += bytes.size();
  });
  complete_changes(reply);
  // To or from a guest, a key is renamed by a copy and a removal.
  if ((call_.command.id == CommandId::rename || call_.command.id == CommandId::renamenx) && !changes_.empty()) {
    add(kGenericEvent, "rename_from", call_.context.db, call_.args[1]);
    add(kGenericEvent, "rename_to", call_.context.db, call_.args[2]);
    return std::move(events_);
  }
  const bool removes_elements = type_.removes_elements != nullptr && type_.removes_elements(call_.command);
  for (const Change& change : changes_) {
    call_.step();
    if (!protocol::may_write(call_.command)) continue;  // PFCOUNT keeps what it has counted
    if (!change.dropped || removes_elements) add_own(change);
    if (change.rest_expired) add(kHashEvent, "hexpired", change.db, change.key);
    if (change.dropped) add(kGenericEvent, "del", change.db, change.key);
  }
  return std::move(events_);
}

}  // namespace

void tell_event(uint32_t wanted, const KeyEvent& event,
                const std::function<void(std::string_view channel, std::string_view message)>& publish) {
  if ((wanted & event.event_class) == 0) return;
  std::string name(event.name);
  std::replace(name.begin(), name.end(), '|', '-');
  if ((wanted & kKeyspaceChannel) != 0) publish(concat("__keyspace@", event.db, "__:", event.key), name);
  if ((wanted & kKeyeventChannel) != 0) publish(concat("__keyevent@", event.db, "__:", name), event.key);
}

void for_each_removal_event(std::string_view ops, KeyspaceEvent cause,
                            const std::function<void(const KeyEvent&)>& visit) {
  KeyEvent event;
  for_each_op(ops, [&](const Op& op, std::string_view) {
    if (op.code != OpCode::drop && op.code != kHashRemove) return;
    event = cause == kExpiredEvent ? expiry_event(op, event) : KeyEvent{cause, "evicted", op.db, op.key};
    visit(event);
  });
}

void run_with_events(Call& call, Handler handler) {
  const uint32_t wanted = call.context.events;
  if (wanted == 0 || protocol::runs_script(call.command)) {
    handler(call);
    return call.finish();
  }
  const Slot slot = call.context.slot.value_or(0);
  const size_t before = call.ops.empty() ? 0 : call.ops.bytes_of(slot).size();
  const size_t reply_begin = call.reply.out().size();
  handler(call);
  call.finish();
  if (call.ops.empty() && !protocol::may_write(call.command)) return;
  const std::string reply = call.reply.out().substr(std::min(reply_begin, call.reply.out().size()), 2);
  std::string made;
  if (!call.ops.empty()) {
    // Its own copy: the ops move when they grow.
    const std::string_view ops = call.ops.bytes_of(slot);
    call.append(made, ops.substr(before));
  }
  for (const KeyEvent& event : Collector(call, made, before).events(reply)) {
    call.step();
    tell_event(wanted, event, [&](std::string_view channel, std::string_view message) {
      if (!call.context.audience->wants_event(channel)) return;
      call.ops.add(slot, {OpCode::publish, 0, channel, message});
      call.ops.note(Ops::kEvent);
    });
  }
}

static void run_sampled(Call& call, Handler handler) {
  const Observation& observation = call.store.observation();
  if (observation.samples) call.sample_weight = observation.observer->draw_command();
  if (call.sample_weight == 0) return run_with_events(call, handler);
  const auto reply_bytes = [&reply = call.reply] {
    return reply.out().size() + (reply.lent() != nullptr ? reply.lent()->bytes() : 0);
  };
  const size_t before = reply_bytes();
  run_with_events(call, handler);
  observation.observer->on_sampled_command(call, std::max(before, reply_bytes()) - before);
}

void run_observed(Call& call, Handler handler) {
  call.context.no_touch ? run_untouched(call, handler, run_sampled) : run_sampled(call, handler);
}

}  // namespace chainring::engine
