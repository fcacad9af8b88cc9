#include "tests/sim/clients/calls.h"

#include <algorithm>
#include <span>

#include "base/text.h"
#include "protocol/placement_rules.h"
#include "protocol/slot.h"
#include "tests/sim/clients/container_calls.h"
#include "tests/sim/history/engine_model.h"
#include "tests/sim/history/long_value.h"

namespace chainring::sim {
namespace {

constexpr size_t kLookedBack = 20;  // operations
constexpr Millis kTtlLeast = 800;
constexpr Millis kTtlMost = 2500;
constexpr std::string_view kAbsent = "nothing";
constexpr std::string_view kBroken = "what nobody has written";
constexpr size_t kPartsLeast = 3;  // of a long value when it is set
constexpr size_t kPartsMost = 8;

const std::vector<std::string> kStrings = {"key1", "key2", "key4", "key5"};
const std::vector<std::string> kCounters = {"count0", "count3"};
const std::vector<std::string> kTotals = {"total"};
const std::vector<std::string> kOrdered = {"{order}first", "{order}second"};
const std::vector<std::string> kTransient = {"brief0", "brief1"};
const std::vector<std::string> kRuled = {"bull:queue:a", "bull:queue:b"};
const std::vector<std::string> kPairs = {"pair0", "pair1"};
const std::vector<std::string> kLong = {"{key1}long0", "{key1}long1"};  // in one slot
const std::vector<std::string> kSlow = {"slow"};
const std::vector<std::string> kLockStrings = {"lock:plain"};
// These say that the command did not run, or that nobody knows. Other errors are what the command answers.
constexpr std::string_view kErrorsOfTheCluster[] = {"CLUSTERDOWN", "TIMEOUT", "MOVED", "TRYAGAIN", "OOM", "LOADING"};
constexpr std::string_view kLockPrefix = "lock:";

bool is_one_of(const std::vector<std::string>& keys, const std::string& key) {
  return std::find(keys.begin(), keys.end(), key) != keys.end();
}

std::vector<std::string> joined(std::initializer_list<const std::vector<std::string>*> kinds) {
  std::vector<std::string> keys;
  for (const auto* kind : kinds) keys.insert(keys.end(), kind->begin(), kind->end());
  return keys;
}

// As in Redis, a script in a transaction may be refused at its first write while the other commands run.
void drop_refused_commands(std::vector<Operation::Command>& commands, const protocol::ReplyValue& reply) {
  if (reply.items.size() != commands.size()) return;
  std::vector<Operation::Command> executed;
  for (size_t i = 0; i < commands.size(); ++i) {
    if (commands[i][0] != "EVAL" || !says_out_of_memory(reply.items[i])) executed.push_back(commands[i]);
  }
  if (!executed.empty()) commands = std::move(executed);
}

struct Chance {
  uint64_t percent;
  Operation::Kind kind;
};

Operation::Kind draw_of(Random& random, std::initializer_list<Chance> chances) {
  uint64_t drawn = random.below(100);
  for (const Chance& chance : chances) {
    if (drawn < chance.percent) return chance.kind;
    drawn -= chance.percent;
  }
  return Operation::Kind::get;
}

}  // namespace

std::vector<std::string> string_keys() { return kStrings; }
std::vector<std::string> counted_keys() { return joined({&kTotals, &kPairs, &kOrdered}); }
std::vector<std::string> ordered_keys() { return kOrdered; }
std::vector<std::string> lock_strings() { return kLockStrings; }
std::vector<std::string> long_keys() { return kLong; }
std::string slow_key() { return kSlow.front(); }
std::vector<std::string> pairs() { return kPairs; }
std::string half_of(const std::string& pair, std::string_view half) { return concat("{", pair, "}", half); }
std::string draw_pair(Random& random) { return kPairs[random.below(kPairs.size())]; }

std::vector<std::string> data_keys() { return joined({&kStrings, &kCounters, &kTotals, &kTransient, &kRuled}); }

std::vector<std::string> all_keys() {
  const std::vector<std::string> data = data_keys();
  const std::vector<std::string> groups = container_groups(), long_groups = long_container_groups();
  return joined({&data, &kPairs, &kOrdered, &kLong, &kSlow, &groups, &long_groups});
}

std::vector<Slot> slots_in_use() {
  std::vector<Slot> slots;
  for (const std::string& key : data_keys()) slots.push_back(protocol::slot_of(key));
  for (const std::string& pair : kPairs) slots.push_back(protocol::slot_of(pair));
  slots.push_back(protocol::slot_of(kOrdered.front()));
  slots.push_back(protocol::slot_of_tag(kPlacementTag));
  slots.push_back(protocol::slot_of(kSlow.front()));
  return slots;
}

std::vector<std::string_view> tags_by_rules(const std::string& key, const Notebook& notebook) {
  std::vector<std::string_view> tags;
  if (notebook.sharding == Sharding::never) return tags;
  if (notebook.sharding == Sharding::sometimes) tags.emplace_back();
  if (is_one_of(kRuled, key)) tags.push_back(kPlacementTag);
  if (!notebook.keys_move || key.starts_with('{')) return tags;
  for (const std::string_view tag : kMovingTags) {
    if (key.find(tag) != std::string::npos) tags.push_back(tag);
  }
  return tags;
}

std::vector<Loss> losses_of(const std::string& key, const Notebook& notebook) {
  if (key.starts_with(kLockPrefix)) return notebook.lost_locks;
  std::vector<Loss> losses;
  // The placement rules in force decided where such a key was, so it may have been lost with either slot.
  const std::vector<std::string_view> tags = tags_by_rules(key, notebook);
  const Slot slot = notebook.sharding == Sharding::never ? protocol::kHomeSlot : protocol::slot_of(key);
  for (const SlotLoss& lost : notebook.lost_slots) {
    const bool ruled = !tags.empty();
    const bool with_rule =
        std::ranges::any_of(tags, [&](auto tag) { return lost.slots.test(protocol::slot_of_tag(tag)); });
    if (!lost.slots.test(slot) && !with_rule) continue;
    Loss loss = lost.when;
    if (ruled) loss.certain = false;
    losses.push_back(loss);
  }
  return losses;
}

void doubt_undecided_msets(Notebook& notebook) {
  if (notebook.lost_slots.empty() || notebook.sharding == Sharding::never) return;
  const auto stayed_locked = [&](const Operation& part, const Loss& loss) {
    return loss.returned >= part.called && std::ranges::none_of(notebook.operations, [&](const Operation& later) {
             return later.key == part.key && later.outcome == Operation::Outcome::returned &&
                    later.called > part.returned && later.returned < loss.called;
           });
  };
  for (const auto& [first, count] : notebook.msets) {
    const std::span parts = std::span(notebook.operations).subspan(first, count);
    for (Operation& part : parts) {
      const auto took_decision_along = [&](const Operation& other) {
        return &other != &part && std::ranges::any_of(losses_of(other.key, notebook),
                                                      [&](const Loss& loss) { return stayed_locked(part, loss); });
      };
      if (part.outcome != Operation::Outcome::returned || std::ranges::none_of(parts, took_decision_along)) continue;
      part.outcome = Operation::Outcome::unknown;
      part.happened_by = part.returned;
    }
  }
}

Calls::Calls(size_t client, uint64_t long_per_mille, Notebook& notebook, const Micros& world_time, Random& random)
    : client_(client), long_per_mille_(long_per_mille), notebook_(notebook), world_time_(world_time), random_(random) {}

Operation Calls::draw() { return draw_for(draw_key()); }

const std::string& Calls::draw_key() {
  static const std::vector<std::string> data = data_keys(), groups = container_groups(),
                                        long_groups = long_container_groups();
  const auto any = [this](const std::vector<std::string>& keys) -> const std::string& {
    return keys[random_.below(keys.size())];
  };
  if (random_.below(1000) < long_per_mille_) return any(random_.percent(50) ? kLong : long_groups);
  if (random_.percent(10)) return any(kLockStrings);
  return any(random_.percent(30) ? groups : data);
}

Operation Calls::draw_for(const std::string& key) { return make(draw_kind(key), key); }

Operation::Kind Calls::draw_kind(const std::string& key) {
  if (is_container_group(key)) return Operation::Kind::run;
  if (is_one_of(kCounters, key)) return draw_of(random_, {{60, Operation::Kind::incr}, {10, Operation::Kind::getdel}});
  if (is_one_of(kTotals, key)) return draw_of(random_, {{80, Operation::Kind::incr}});
  if (is_one_of(kTransient, key)) {
    return draw_of(random_, {{25, Operation::Kind::set_px},
                             {10, Operation::Kind::pexpire},
                             {8, Operation::Kind::set},
                             {7, Operation::Kind::getdel}});
  }
  // Mostly deletes: the rule can be changed only while no such key exists.
  if (is_one_of(kRuled, key)) return draw_of(random_, {{15, Operation::Kind::set_nx}, {55, Operation::Kind::del}});
  if (is_one_of(kLockStrings, key)) {
    return draw_of(random_,
                   {{40, Operation::Kind::set_nx}, {25, Operation::Kind::del}, {10, Operation::Kind::set_ifeq}});
  }
  if (is_one_of(kLong, key)) {
    return draw_of(random_, {{25, Operation::Kind::set},
                             {20, Operation::Kind::append},
                             {20, Operation::Kind::set_part},
                             {5, Operation::Kind::getdel}});
  }
  return draw_of(random_, {{35, Operation::Kind::set},
                           {10, Operation::Kind::set_nx},
                           {10, Operation::Kind::set_ifeq},
                           {10, Operation::Kind::getdel},
                           {5, Operation::Kind::del}});
}

Operation Calls::make(Operation::Kind kind, std::string key) {
  Operation operation;
  operation.client = client_;
  operation.place = notebook_.calls++;
  operation.kind = kind;
  operation.argument = concat("v", client_, ".", operation.place);
  operation.called = world_time_;
  if (kind == Operation::Kind::run) operation.commands = {draw_container_command(key, operation.argument, random_)};
  if (kind == Operation::Kind::set_ifeq) operation.compare = lately_written(key);
  if (kind == Operation::Kind::set_px || kind == Operation::Kind::pexpire) {
    const Millis ttl = kTtlLeast + static_cast<Millis>(random_.below(kTtlMost - kTtlLeast));
    operation.ttl_least = ttl * kMicrosPerMilli - kExpirySkew;
    operation.ttl_most = ttl * kMicrosPerMilli + kExpirySkew;
  }
  if (is_one_of(kLong, key)) {
    operation.part = random_.below(kPartsMost);
    if (kind == Operation::Kind::set) {
      const size_t parts = kPartsLeast + random_.below(kPartsMost - kPartsLeast + 1);
      operation.argument = joined_parts(std::vector<std::string>(parts, operation.argument));
    }
  }
  operation.key = std::move(key);
  return operation;
}

void Calls::add_commands(Operation& operation) {
  for (size_t more = 1 + random_.below(2); more > 0; --more) {
    const std::string value = concat(operation.argument, ".", more);
    operation.commands.push_back(draw_container_command(operation.key, value, random_));
  }
  // The judge takes members that are drawn at random in single commands only.
  std::erase_if(operation.commands,
                [](const Operation::Command& command) { return command[0] == "SPOP" || command[0] == "SRANDMEMBER"; });
  if (operation.commands.size() < 2) operation.commands = container_reads(operation.key);
}

// A value that some client wrote to the key lately. It may still be there.
std::string Calls::lately_written(const std::string& key) const {
  const std::vector<Operation>& operations = notebook_.operations;
  const auto end = operations.rbegin() + static_cast<std::ptrdiff_t>(std::min(kLookedBack, operations.size()));
  const auto last = std::find_if(operations.rbegin(), end, [&](const Operation& other) {
    return other.key == key && (other.kind == Operation::Kind::set || other.kind == Operation::Kind::set_nx);
  });
  return last == end ? std::string(kAbsent) : last->argument;
}

std::vector<std::string> Calls::words(const Operation& operation) {
  const std::string ttl = concat((operation.ttl_most - kExpirySkew) / kMicrosPerMilli);
  switch (operation.kind) {
    case Operation::Kind::set:
      return {"SET", operation.key,
              is_one_of(kLong, operation.key) ? spelled_out(operation.argument) : operation.argument};
    case Operation::Kind::get:
      return {"GET", operation.key};
    case Operation::Kind::incr:
      return {"INCR", operation.key};
    case Operation::Kind::getdel:
      return {"GETDEL", operation.key};
    case Operation::Kind::del:
      return {"DEL", operation.key};
    case Operation::Kind::set_nx:
      return {"SET", operation.key, operation.argument, "NX"};
    case Operation::Kind::set_ifeq:
      return {"SET", operation.key, operation.argument, "IFEQ", operation.compare};
    case Operation::Kind::set_px:
      return {"SET", operation.key, operation.argument, "PX", ttl};
    case Operation::Kind::pexpire:
      return {"PEXPIRE", operation.key, ttl};
    case Operation::Kind::append:
      return {"APPEND", operation.key, spelled_out(operation.argument)};
    case Operation::Kind::set_part:
      return {"SETRANGE", operation.key, concat(operation.part * kLongPartBytes), spelled_out(operation.argument)};
    case Operation::Kind::run:
      return operation.commands[0];
    case Operation::Kind::flush:  // one request for all keys
    case Operation::Kind::loss:   // no command
      break;
  }
  return {};
}

// Scripts and transactions have words of their own before it.
bool says_outage(std::string_view error, const Notebook& notebook) {
  const auto has = [error](std::string_view word) { return error.find(word) != std::string_view::npos; };
  return has("CLUSTERDOWN") || has("TIMEOUT") || has("TRYAGAIN") || (notebook.may_be_loading && has("LOADING"));
}

bool says_out_of_memory(std::string_view error) {
  return error.find("OOM command not allowed") != std::string_view::npos;
}

bool says_out_of_memory(const protocol::ReplyValue& reply) {
  return says_out_of_memory(std::string_view(reply.text)) ||
         std::any_of(reply.items.begin(), reply.items.end(),
                     [](const protocol::ReplyValue& item) { return says_out_of_memory(item); });
}

size_t Calls::note(Operation operation) {
  notebook_.operations.push_back(std::move(operation));
  return notebook_.operations.size() - 1;
}

bool Calls::take(Operation& operation, const protocol::ReplyValue& reply) {
  using Reply = protocol::ReplyValue::Kind;
  const bool of_the_cluster = std::any_of(std::begin(kErrorsOfTheCluster), std::end(kErrorsOfTheCluster),
                                          [&](std::string_view error) { return reply.text.starts_with(error); });
  if (operation.kind == Operation::Kind::run && says_out_of_memory(reply)) {
    drop_refused_commands(operation.commands, reply);
    operation.happened_by = world_time_;
    return true;
  }
  if (reply.kind == Reply::error && (operation.kind != Operation::Kind::run || of_the_cluster)) return false;
  operation.outcome = Operation::Outcome::returned;
  operation.returned = world_time_;
  const bool null = reply.kind == Reply::null;
  switch (operation.kind) {
    case Operation::Kind::get:
    case Operation::Kind::getdel:
      if (null) break;
      operation.result =
          is_one_of(kLong, operation.key) ? summed_up(reply.text).value_or(std::string(kBroken)) : reply.text;
      break;
    case Operation::Kind::append:
    case Operation::Kind::set_part:
      operation.result = concat(static_cast<size_t>(reply.integer) / kLongPartBytes);
      break;
    case Operation::Kind::incr:
    case Operation::Kind::del:
    case Operation::Kind::pexpire:
      operation.result = concat(reply.integer);
      break;
    case Operation::Kind::set_nx:
    case Operation::Kind::set_ifeq:
      operation.result = null ? "0" : "1";
      break;
    case Operation::Kind::run:
      operation.result = told(operation.commands, reply);
      break;
    case Operation::Kind::set:
    case Operation::Kind::set_px:
    case Operation::Kind::flush:
    case Operation::Kind::loss:
      break;
  }
  return true;
}

}  // namespace chainring::sim
