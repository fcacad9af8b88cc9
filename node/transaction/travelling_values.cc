// Plans for commands that need a value in another slot than its own. Values go in pieces, by way of home.
#include <algorithm>
#include <deque>
#include <map>
#include <optional>
#include <utility>

#include "base/text.h"
#include "engine/change/events.h"
#include "engine/step.h"
#include "node/keys/moved_keys_check.h"
#include "node/transaction/plans.h"

namespace chainring::node {
namespace {

using protocol::CommandId;
using Kind = protocol::Step::Kind;

// Of values whose pieces are asked for together.
constexpr uint64_t kTravellingBytesMax = uint64_t{1} << 20;
// A table with a million results would take too long to grow [short-turns].
constexpr size_t kStepsInFlightMax = 16384;

struct Location {
  Slot slot;
  uint8_t db;
  std::string_view key;
};

struct Transfer {
  Location from, to;
  uint64_t bytes = 0;  // of the value, about
  Kind read = Kind::read;
  uint16_t options = 0;  // see protocol::Step::last
};

protocol::Step step_on(const PlannedCommand& command, Kind kind, const Location& at, std::string_view argument = {}) {
  protocol::Step step = command.step(kind, at.slot, {at.key});
  if (kind != Kind::look && kind != Kind::find) step.args.push_back(argument);
  step.db = at.db;
  if (engine::uses_trace(kind) || kind == Kind::find) step.hashes = {command.inputs.table.trace_era(at.key)};
  return step;
}

// Runs a step on each key, which locks the key, and returns the replies in the same order.
template <class Reply>
std::vector<Reply> ask_about(const PlannedCommand& command, Kind kind, const std::vector<Location>& keys) {
  std::deque<Attempt::Ticket> tickets;
  std::vector<Reply> replies;
  for (auto next = keys.begin(); replies.size() < keys.size(); tickets.pop_front()) {
    for (; next != keys.end() && tickets.size() < kStepsInFlightMax; ++next)
      tickets.push_back(command.attempt.send(step_on(command, kind, *next)));
    command.attempt.fiber().pace(1);
    replies.push_back(decode_reply<Reply>(command.attempt, command.attempt.take(tickets.front()).reply));
  }
  return replies;
}

// A value of several pieces is built as a draft, so that its key can be read meanwhile [draft-values]. `draft` has the
// name between the calls.
void write_piece(const PlannedCommand& command, const Transfer& value, const engine::ValuePiece& piece, bool is_first,
                 std::string& draft) {
  Attempt& attempt = command.attempt;
  const auto post = [&](Kind kind) {
    protocol::Step step = step_on(command, kind, value.to, kind == Kind::write ? piece.ops : draft);
    if (kind == Kind::draft) step.args.push_back(piece.ops);
    step.last = value.options;
    attempt.post(std::move(step));
  };
  const bool is_replicated = value.to.slot != protocol::kLockPart && value.to.db != engine::kGuestDatabase;
  if (is_first && !piece.next.empty() && is_replicated && attempt.may_draft()) draft = attempt.name_draft();
  if (is_first || !piece.ops.empty()) post(draft.empty() ? Kind::write : Kind::draft);
  if (piece.next.empty() && !draft.empty()) post(Kind::adopt);
}

// Each target becomes what its source is, also when that is absent.
void transfer(const PlannedCommand& command, const std::vector<Transfer>& transfers) {
  struct Asked {
    const Transfer* transfer;
    Attempt::Ticket ticket;
    bool first;
  };
  Attempt& attempt = command.attempt;
  std::deque<Asked> asked;
  std::vector<std::string> drafts(transfers.size());
  uint64_t bytes = 0;
  for (auto next = transfers.begin(); next != transfers.end() || !asked.empty(); asked.pop_front()) {
    for (; next != transfers.end() && bytes < kTravellingBytesMax; ++next) {
      bytes += next->bytes;
      asked.push_back({&*next, attempt.send(step_on(command, next->read, next->from)), true});
    }
    const auto [value, ticket, first] = asked.front();
    const std::string reply = attempt.take(ticket).reply;
    const auto piece = decode_reply<engine::ValuePiece>(attempt, reply);
    if (piece.next.empty()) {
      bytes -= value->bytes;
    } else {
      asked.push_back({value, attempt.send(step_on(command, value->read, value->from, piece.next)), false});
    }
    write_piece(command, *value, piece, first, drafts[static_cast<size_t>(value - transfers.data())]);
  }
}

void tell_event(const PlannedCommand& command, std::string_view name, const Location& at) {
  engine::Audience& audience = command.inputs.audience;
  if (at.slot == protocol::kLockPart) return;
  engine::tell_event(audience.events(), {kGenericEvent, name, at.db, at.key}, [&](auto channel, auto message) {
    if (!audience.wants_event(channel)) return;
    command.attempt.post(command.step(Kind::run, command.attempt.id().home, {"PUBLISH", channel, message}));
  });
}

// Returns false when the options of COPY are wrong.
bool read_copy_options(std::span<const std::string_view> args, uint8_t& db, bool& replaces) {
  for (size_t at = 3; at < args.size(); ++at) {
    if (equals_ignoring_case(args[at], "replace")) {
      replaces = true;
      continue;
    }
    if (!equals_ignoring_case(args[at], "db") || ++at == args.size()) return false;
    const int64_t number = parse_int(args[at]).value_or(-1);
    if (number < 0 || number >= engine::kDatabaseCount) return false;
    db = static_cast<uint8_t>(number);
  }
  return true;
}

// Whether the command only replaces the key.
bool is_target(const PlannedCommand& command, const PlannedCommand::Key& key) {
  if (!protocol::may_write(command.spec) || command.spec.id == CommandId::pfmerge) return false;
  const protocol::KeySearch::Kind search = command.spec.search.kind;
  const bool source_comes_first =
      search == protocol::KeySearch::Kind::store || search == protocol::KeySearch::Kind::sort;
  return source_comes_first != (&key == &command.keys.front());
}

// The keys of one command that come to the slot where it runs.
class Guests {
 public:
  explicit Guests(const PlannedCommand& command) : command_(command) {}

  // `keys`: whether the value of each is read. The first call chooses the host: the slot that has most of these values.
  void invite(const std::map<std::string_view, bool>& keys) {
    std::vector<Location> homes;
    for (const auto& [name, is_read] : keys) homes.push_back({command_.attempt.locate(name), command_.db, name});
    fetch_keys(command_);
    const auto looks = ask_about<engine::KeyLook>(command_, Kind::look, homes);
    if (!host_) choose_host(keys, homes, looks);
    std::vector<Transfer> transfers;
    for (size_t at = 0; at < homes.size(); ++at) {
      if (homes[at].slot == *host_) continue;
      if (looks[at].exists && keys.at(homes[at].key)) {
        transfers.push_back({homes[at], room_of(homes[at].key), looks[at].bytes});
        continue;
      }
      std::string stand_in;  // of a target it only matters whether it is there
      if (looks[at].exists) engine::append_op(stand_in, {engine::OpCode::set, 0, {}, {}});
      command_.attempt.post(step_on(command_, Kind::write, room_of(homes[at].key), stand_in));
    }
    transfer(command_, transfers);
  }

  [[nodiscard]] Slot host() const { return *host_; }

  // Those that were changed take their values home.
  void dismiss(const std::vector<std::string>& changed) {
    std::vector<Transfer> transfers;
    for (const std::string& name : changed)
      transfers.push_back({room_of(name), {command_.attempt.locate(name), command_.db, name}});
    transfer(command_, transfers);
    command_.attempt.post({Kind::dismiss, *host_});
  }

 private:
  [[nodiscard]] Location room_of(std::string_view name) const { return {*host_, engine::kGuestDatabase, name}; }

  void choose_host(const std::map<std::string_view, bool>& keys, const std::vector<Location>& homes,
                   const std::vector<engine::KeyLook>& looks) {
    host_ = command_.attempt.id().home;
    std::map<Slot, uint64_t> bytes;
    for (size_t at = 0; at < homes.size(); ++at) {
      command_.attempt.fiber().pace(1);
      if (homes[at].slot == protocol::kLockPart) continue;
      const uint64_t there = bytes[homes[at].slot] += 1 + (keys.at(homes[at].key) ? looks[at].bytes : 0);
      if (there > bytes[*host_]) host_ = homes[at].slot;
    }
  }

  const PlannedCommand& command_;
  std::optional<Slot> host_;
};

// Moves the small keys that their previous slots have, by one step in each slot [sweeps-by-slot]. Returns the others.
std::vector<Attempt::Moves::Key> move_together(const PlannedCommand& sweep,
                                               const std::vector<Attempt::Moves::Key>& keys) {
  Attempt& attempt = sweep.attempt;
  const ring::Table& table = sweep.inputs.table;
  struct Source {
    std::vector<const Attempt::Moves::Key*> keys;
    protocol::Step step;
    Attempt::Ticket ticket = 0;
    std::string reply;
  };
  std::map<Slot, Source> sources;
  for (const Attempt::Moves::Key& key : keys) sources[key.from].keys.push_back(&key);
  for (auto& [slot, source] : sources) {
    source.step = sweep.step(Kind::leave, slot);
    source.step.last = has_logs(table, slot) ? protocol::Step::kLeavesTraces : 0;
    for (const Attempt::Moves::Key* const key : source.keys) {
      source.step.args.emplace_back(key->name);
      source.step.hashes.push_back(table.trace_era(key->name));
    }
    source.ticket = attempt.send(source.step);
  }
  std::vector<Attempt::Moves::Key> others;
  std::map<std::pair<Slot, uint16_t>, protocol::Step> arrivals;  // by slot and options
  for (auto& [slot, source] : sources) {
    source.reply = attempt.take(source.ticket).reply;
    auto values = decode_reply<std::vector<std::string_view>>(attempt, source.reply);
    if (values.size() != source.keys.size())
      attempt.give_up({protocol::Vote::Verdict::refused, std::string(engine::kMalformedValue)});
    for (size_t at = 0; at < values.size(); ++at) {
      const Attempt::Moves::Key& key = *source.keys[at];
      if (values[at].empty()) {
        others.push_back(key);
        continue;
      }
      protocol::Step& arrival = arrivals[{key.to, source.step.last}];
      arrival.args.insert(arrival.args.end(), {key.name, values[at]});
      arrival.hashes.push_back(source.step.hashes[at]);
      ++attempt.moves().carried;
    }
  }
  for (auto& [place, arrival] : arrivals) {
    arrival.kind = Kind::arrive;
    std::tie(arrival.slot, arrival.last) = place;
    attempt.post(std::move(arrival));
  }
  return others;
}

}  // namespace

std::string move_value(const PlannedCommand& command) {
  const bool copies = command.spec.id == CommandId::copy;
  const Location from{command.keys[0].slot, command.db, command.keys[0].name};
  Location to{command.keys[1].slot, command.db, command.keys[1].name};
  bool replaces = command.spec.id == CommandId::rename;
  if (!read_copy_options(command.args, to.db, replaces)) return command.syntax_error();
  const auto looks = ask_about<engine::KeyLook>(command, Kind::look, {from, to});
  if (!looks[0].exists && !copies) return protocol::error_reply(protocol::errors::kNoSuchKey);
  if (!looks[0].exists || (looks[1].exists && !replaces)) return ":0\r\n";
  transfer(command, {{from, to}});
  if (!copies) {
    command.attempt.post(step_on(command, Kind::write, from));
    tell_event(command, "rename_from", from);
  }
  tell_event(command, copies ? "copy_to" : "rename_to", to);
  return command.spec.id == CommandId::rename ? "+OK\r\n" : ":1\r\n";
}

// A key is in both slots only if a slot has gone back in time. The new slot then has the later value, or its arrival
// note shows that the key was deleted there. Without that note, a fallback counts as the key [moved-keys-durable].
// No memory limit refuses these steps, because a move that has begun must end [move-fits].
void fetch_keys(const PlannedCommand& command, Purpose purpose) {
  Attempt& attempt = command.attempt;
  Attempt::Moves& moves = attempt.moves();
  if (moves.due.empty()) return;
  std::vector<Attempt::Moves::Key> keys = std::exchange(moves.due, {});
  const PlannedCommand fetch{command.inputs, attempt, command.spec, {}, 0, command.resp, false, command.in_script};
  if (purpose == Purpose::sweep) keys = move_together(fetch, keys);
  const auto is_large = [&](const engine::FoundKey& found) { return found.bytes > attempt.travelling_piece_bytes(); };
  std::vector<Location> places;
  for (const Attempt::Moves::Key& key : keys) {
    for (const Slot slot : {key.from, key.to}) places.push_back({slot, 0, key.name});
  }
  const auto found_at = ask_about<std::vector<engine::FoundKey>>(fetch, Kind::find, places);
  auto next_found = found_at.begin();
  std::vector<Transfer> transfers;
  std::vector<std::pair<Kind, Location>> last_steps;
  for (const Attempt::Moves::Key& key : keys) {
    attempt.fiber().pace(1);
    const std::vector<engine::FoundKey>& left_behind = *next_found++;
    const std::vector<engine::FoundKey>& arrived = *next_found++;
    if (purpose == Purpose::shared_fetch && arrived.empty() && std::ranges::any_of(left_behind, is_large)) {
      moves.too_large.push_back(key.hash);
      continue;
    }
    const auto has_arrived_in = [&](uint8_t db) { return std::ranges::count(arrived, db, &engine::FoundKey::db) != 0; };
    const bool has_note = has_arrived_in(engine::kArrivalDatabase);
    const bool leaves_traces = has_logs(fetch.inputs.table, key.from);
    // A crash may bring back a key that the previous slot has just deleted [absence-is-noted].
    bool needs_note = leaves_traces && arrived.empty();
    for (const engine::FoundKey& found : left_behind) {
      const bool is_fallback = found.db >= engine::FoundKey::kFallback;
      const auto db = static_cast<uint8_t>(found.db % engine::FoundKey::kFallback);
      const Location source{key.from, db, key.name};
      if (!has_note && !has_arrived_in(db))
        transfers.push_back({source,
                             {key.to, db, key.name},
                             found.bytes,
                             is_fallback ? Kind::read_fallback : Kind::read,
                             protocol::Step::kFetches});
      needs_note = is_fallback || leaves_traces;
      if (is_fallback) continue;
      last_steps.emplace_back(leaves_traces ? Kind::keep_fallback : Kind::write, source);
      ++moves.carried;
    }
    if (needs_note && !has_note) last_steps.emplace_back(Kind::note_arrival, Location{key.to, 0, key.name});
    if (key.to == attempt.id().home) moves.at_home.push_back(key.hash);
  }
  transfer(fetch, transfers);
  for (const auto& [kind, location] : last_steps) attempt.post(step_on(fetch, kind, location));
}

std::string read_in_previous_slot(const PlannedCommand& command, Purpose purpose) {
  const protocol::Placement& placement = command.inputs.table.placement();
  if (!placement.moves(command.args[1]))
    command.attempt.give_up({protocol::Vote::Verdict::refused, std::string(protocol::errors::kKeysInUse)});
  protocol::Step step = command.step(Kind::peek, placement.other_slot_of(command.args[1]));
  if (purpose == Purpose::short_peek) step.last = kShortPeekBytesMax;
  return command.attempt.call(std::move(step)).reply;
}

std::string run_with_guests(const PlannedCommand& command) {
  std::map<std::string_view, bool> keys;
  // A pattern of SORT may name its target.
  const bool reads_all = protocol::uses_key_patterns(command.spec, command.args);
  for (const PlannedCommand::Key& key : command.keys) {
    command.attempt.fiber().pace(1);
    keys[key.name] |= reads_all || !is_target(command, key);
  }
  Guests guests(command);
  protocol::StepResult result;
  while (!keys.empty()) {
    guests.invite(keys);
    for (; !keys.empty(); keys.erase(keys.begin())) command.attempt.fiber().pace(1);
    result = command.attempt.call(command.step(Kind::run, guests.host()));
    for (const std::string& name : result.lacking) keys.emplace_hint(keys.end(), name, true);
  }
  guests.dismiss(result.guests);
  return std::move(result.reply);
}

}  // namespace chainring::node
