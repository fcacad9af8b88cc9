#include "engine/change/events.h"

#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include "base/text.h"
#include "engine/audience.h"
#include "engine/hash/hash_ops.h"
#include "engine/stream/changes.h"

namespace chainring::engine {
namespace {

using protocol::CommandId;
using protocol::CommandSpec;
using protocol::DataType;
using Args = std::span<const std::string_view>;

uint32_t class_of(const CommandSpec& command) {
  if (command.type == DataType::list || command.id == CommandId::sort) return kListEvent;
  if (command.type == DataType::set) return kSetEvent;
  if (command.type == DataType::hash) return kHashEvent;
  if (command.type == DataType::sorted_set) return kZsetEvent;
  if (command.type == DataType::stream) return kStreamEvent;
  return command.type == DataType::string ? kStringEvent : kGenericEvent;
}

bool has(Args args, size_t from, std::string_view word) {
  return std::any_of(args.begin() + static_cast<ptrdiff_t>(std::min(from, args.size())), args.end(),
                     [word](std::string_view arg) { return equals_ignoring_case(arg, word); });
}

// Whether a key that the command has deleted was deleted because the command removed its last element.
bool removes_elements(const CommandSpec& command) {
  const bool has_elements = command.type == DataType::list || command.type == DataType::set ||
                            command.type == DataType::hash || command.type == DataType::sorted_set;
  return has_elements && !command.has(protocol::kStoresResult);
}

// The event's name for a key that the command has changed; empty for none.
std::string_view name_of(const CommandSpec& command, Args args, std::string_view key) {
  const auto left = [&](size_t arg) { return equals_ignoring_case(args[arg], "left"); };
  switch (command.id) {
    case CommandId::set:
    case CommandId::setnx:
    case CommandId::setex:
    case CommandId::psetex:
    case CommandId::getset:
    case CommandId::mset:
    case CommandId::msetex:
    case CommandId::msetnx:
    case CommandId::bitop:
      return "set";
    case CommandId::incr:
    case CommandId::decr:
    case CommandId::decrby:
      return "incrby";
    case CommandId::increx:
      return has(args, 2, "byfloat") ? "incrbyfloat" : "incrby";
    case CommandId::bitfield:
      return "setbit";
    case CommandId::pfmerge:
      return "pfadd";
    case CommandId::expireat:
    case CommandId::pexpire:
    case CommandId::pexpireat:
      return "expire";
    case CommandId::copy:
      return "copy_to";
    case CommandId::sort:
      return "sortstore";
    case CommandId::lpushx:
      return "lpush";
    case CommandId::rpushx:
      return "rpush";
    case CommandId::blpop:
      return "lpop";
    case CommandId::brpop:
      return "rpop";
    case CommandId::lmpop:
    case CommandId::blmpop:
      return has(args, 1, "left") ? "lpop" : "rpop";
    case CommandId::lmove:
    case CommandId::blmove:
      if (key == args[1]) return left(3) ? "lpop" : "rpop";
      return left(4) ? "lpush" : "rpush";
    case CommandId::rpoplpush:
    case CommandId::brpoplpush:
      return key == args[1] ? "rpop" : "lpush";
    case CommandId::smove:
      return key == args[1] ? "srem" : "sadd";
    case CommandId::hmset:
    case CommandId::hsetnx:
    case CommandId::hsetex:
      return "hset";
    case CommandId::hgetdel:
      return "hdel";
    case CommandId::zadd:
      return has(args, 2, "incr") ? "zincr" : "zadd";
    case CommandId::zincrby:
      return "zincr";
    case CommandId::geoadd:
      return "zadd";
    case CommandId::georadius:
    case CommandId::georadiusbymember:
      return "georadiusstore";
    case CommandId::bzpopmax:
      return "zpopmax";
    case CommandId::bzpopmin:
      return "zpopmin";
    case CommandId::zmpop:
    case CommandId::bzmpop:
      return has(args, 1, "min") ? "zpopmin" : "zpopmax";
    case CommandId::xackdel:
    case CommandId::xdelex:
      return "xdel";
    case CommandId::xreadgroup:
    case CommandId::xnack:
    case CommandId::xack:
    case CommandId::xclaim:
    case CommandId::xautoclaim:
    case CommandId::xgroup_createconsumer:  // see note()
      return {};
    default:
      return command.name;
  }
}

// Whether the command gives its key a deadline, or takes it away. Others only keep it.
bool changes_deadline(const CommandSpec& command, Args args) {
  switch (command.id) {
    case CommandId::set:
      return has(args, 3, "ex") || has(args, 3, "px") || has(args, 3, "exat") || has(args, 3, "pxat");
    case CommandId::msetex:  // it has changed something, so its number of keys is valid
      return !has(args, 2 + 2 * parse_uint(args[1]).value_or(0), "keepttl");
    case CommandId::setex:
    case CommandId::psetex:
    case CommandId::getex:
      return true;
    default:
      return false;
  }
}

bool sets_field_deadlines(CommandId id) {
  return id == CommandId::hexpire || id == CommandId::hpexpire || id == CommandId::hexpireat ||
         id == CommandId::hpexpireat || id == CommandId::hgetex || id == CommandId::hsetex;
}

// The event for an op of such a command; empty if the op does not concern deadlines of fields.
std::string_view field_deadline_event(const Op& op) {
  if (op.code == kHashRemove) return "hdel";
  if (op.code != kHashExpireAt && op.code != kHashSetUntil) return {};
  Millis deadline = 0;
  ByteReader{op.payload}(deadline);
  return deadline == kNoDeadline ? "hpersist" : "hexpire";
}

// What one command did to a key.
struct Change {
  uint8_t db = 0;
  std::string_view key;
  bool dropped = false;
  bool lost_entries = false;                      // of a stream
  std::optional<Millis> deadline = std::nullopt;  // that it was given
  bool deadline_alone = false;                    // an op changed only the deadline
  std::string_view field_event = {};              // field_deadline_event() of its last op on fields
};

class Collector {
 public:
  Collector(Call& call, std::string_view ops, size_t offset) : call_(call), ops_(ops), offset_(offset) {}

  // Events in their order.
  [[nodiscard]] std::vector<KeyEvent> events();

 private:
  void note(const Op& op, bool marked);
  [[nodiscard]] Change& change(uint8_t db, std::string_view key);
  void add(uint32_t event_class, std::string_view name, uint8_t db, std::string_view key) {
    events_.push_back({event_class, name, db == kGuestDatabase ? call_.context.db : db, key});
  }
  void add_own(const Change& change);
  [[nodiscard]] bool made_to_expire() const;

  Call& call_;
  const std::string_view ops_;
  const size_t offset_;  // of ops_ among all ops of the slot
  std::vector<Change> changes_;
  std::vector<KeyEvent> events_;
  std::optional<bool> changes_deadline_;  // found once, because a command may have many keys and many options
};

Change& Collector::change(uint8_t db, std::string_view key) {
  // Commands that come back to a key have only a few.
  constexpr ptrdiff_t kRecent = 8;
  const auto recent = changes_.end() - std::min(kRecent, std::ssize(changes_));
  const auto known =
      std::find_if(recent, changes_.end(), [&](const Change& one) { return one.db == db && one.key == key; });
  return known != changes_.end() ? *known : changes_.emplace_back(Change{db, key});
}

// `marked`: see Ops::mark().
void Collector::note(const Op& op, bool marked) {
  if (changes_whole_slot(op.code) || is_message(op.code) || op.code == OpCode::protect) return;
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
  if (marked) return add(kExpiredEvent, "expired", op.db, op.key);
  Change& changed = change(op.db, op.key);
  changed.dropped = op.code == OpCode::drop;
  if (op.code == stream_op(StreamOp::trim) || op.code == stream_op(StreamOp::erase)) changed.lost_entries = true;
  if (op.code == OpCode::put || op.code == OpCode::expire_at) {
    Millis deadline = 0;
    ByteReader reader(op.payload);
    reader(deadline);
    changed.deadline = deadline;
    changed.deadline_alone = op.code == OpCode::expire_at;
  }
  if (!changed.dropped && sets_field_deadlines(call_.command.id)) changed.field_event = field_deadline_event(op);
}

void Collector::add_own(const Change& change) {
  const CommandSpec& command = call_.command;
  std::string_view name = name_of(command, call_.args, change.key);
  if (command.id == CommandId::getex) name = {};
  if (!change.field_event.empty() && (command.id != CommandId::hsetex || change.field_event == "hdel")) name = {};
  if (!changes_deadline_) changes_deadline_ = changes_deadline(command, call_.args);
  const bool has_new_deadline =
      change.deadline && (*changes_deadline_ || (command.id == CommandId::increx && change.deadline_alone));
  const bool expire_comes_first = has_new_deadline && command.id == CommandId::msetex;  // as in Redis
  if (expire_comes_first) add(kGenericEvent, "expire", change.db, change.key);
  if (name == "xdel" && !change.lost_entries) name = {};  // it has only changed what is pending
  if (!name.empty()) add(class_of(command), name, change.db, change.key);
  if (!change.field_event.empty()) add(kHashEvent, change.field_event, change.db, change.key);
  if (command.id == CommandId::xadd && change.lost_entries) add(kStreamEvent, "xtrim", change.db, change.key);
  if (!has_new_deadline || expire_comes_first) return;
  add(kGenericEvent, change.deadline == kNoDeadline ? "persist" : "expire", change.db, change.key);
}

// SET with a deadline that is over leaves nothing, but Redis tells it like any other.
bool Collector::made_to_expire() const {
  return call_.args.size() > 3 && call_.reply.out().ends_with("+OK\r\n") &&
         std::all_of(changes_.begin(), changes_.end(), [](const Change& change) { return change.dropped; });
}

std::vector<KeyEvent> Collector::events() {
  size_t at = offset_;
  for_each_op(ops_, [&](const Op& op, std::string_view bytes) {
    call_.step();
    note(op, call_.ops.marked_at(at));
    at += bytes.size();
  });
  if (call_.command.id == CommandId::set && made_to_expire()) {
    add(kStringEvent, "set", call_.context.db, call_.args[1]);
    add(kGenericEvent, "expire", call_.context.db, call_.args[1]);
    return std::move(events_);
  }
  // To or from a guest, a key is renamed by a copy and a removal.
  if ((call_.command.id == CommandId::rename || call_.command.id == CommandId::renamenx) && !changes_.empty()) {
    add(kGenericEvent, "rename_from", call_.context.db, call_.args[1]);
    add(kGenericEvent, "rename_to", call_.context.db, call_.args[2]);
    return std::move(events_);
  }
  for (const Change& change : changes_) {
    call_.step();
    if (!protocol::may_write(call_.command)) continue;  // PFCOUNT keeps what it has counted
    if (!change.dropped || removes_elements(call_.command)) add_own(change);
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

void run_with_events(Call& call, Handler handler) {
  const uint32_t wanted = call.context.events;
  if (wanted == 0 || protocol::runs_script(call.command)) {
    handler(call);
    return call.finish();
  }
  const Slot slot = call.context.slot.value_or(0);
  const size_t before = call.ops.empty() ? 0 : call.ops.bytes_of(slot).size();
  handler(call);
  call.finish();
  if (call.ops.empty() && call.command.id != CommandId::set) return;
  std::string made;
  if (!call.ops.empty()) {
    // Its own copy: the ops move when they grow.
    const std::string_view ops = call.ops.bytes_of(slot);
    call.append(made, ops.substr(before));
  }
  for (const KeyEvent& event : Collector(call, made, before).events()) {
    call.step();
    tell_event(wanted, event, [&](std::string_view channel, std::string_view message) {
      if (call.context.audience->listeners(channel, false) == 0) return;
      call.ops.add(slot, {OpCode::publish, 0, channel, message});
      call.ops.note(Ops::kEvent);
    });
  }
}

}  // namespace chainring::engine
