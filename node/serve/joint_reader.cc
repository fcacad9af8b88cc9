#include "node/serve/joint_reader.h"

#include <algorithm>
#include <array>

#include "base/activity.h"
#include "base/bytes.h"
#include "node/execution/paced_fiber.h"

namespace chainring::node {

JointReader::Answer JointReader::read(const protocol::SlotsRequest& head, std::string_view body, Incarnation sender) {
  answer_ = {{}, protocol::CommandId::count_, true};
  // Only heads know whether moved keys are still served, and only the scheduler looks requests up in the quarantine.
  if (!view_.serving() || store_.rules().placement.changing() || !view_.quarantine.empty()) return answer_;
  std::string_view payload;
  joint_.slots.clear();
  if (store_.database() == nullptr || !protocol::split_payload(body, joint_, payload) ||
      joint_.slots.size() > protocol::kJointReadSlotsMax || payload.size() > protocol::kJointReadBytesMax ||
      head.db >= engine::kDatabaseCount) {
    return answer_;
  }
  // All keys are judged by one time, which is not before the expiry of a key that a record has removed.
  context_ = store_.context_for({});
  context_.now = view_.key_time();
  for (const OfSlot& of : joint_.slots) {
    if (of.slot >= kSlotCount) return answer_;
    context_.now = store_.chains().execution_time(of.slot, context_.now);
  }
  context_.pacer = this;
  context_.scratch = &scratch_;
  expiring_until_ = context_.now + view_.settings.number(Setting::drift_margin_ms);
  flags_ = head.flags;
  sender_ = sender;
  elements_ = 0;
  if (std::exchange(turn_, view_.turn) != view_.turn) turn_elements_ = 0;
  body_.clear();
  (flags_ & protocol::kRequestTransaction) != 0 ? read_snapshot(payload, head.db) : read_legs(payload, head.db);
  for (std::string* const kept : {&reply_, &scratch_}) {
    if (kept->capacity() > kRepliesBytesMax) std::string().swap(*kept);
  }
  answer_.body = body_;
  return answer_;
}

void JointReader::pace(size_t elements) {
  elements_ += elements;
  turn_elements_ += std::min(elements, kElementsMax);
  if (elements_ > kElementsMax || turn_elements_ > kTurnElementsMax) throw engine::GivenUp();
}

void JointReader::read_legs(std::string_view requests, uint8_t db) {
  answer_.has_declined = false;
  for (std::span<const OfSlot> slots = joint_.slots; !slots.empty();) {
    batch_.clear();
    for (size_t left = slots.size(); left > 0 && !requests.empty(); --left) {
      if (!batch_.add(requests, db)) break;
    }
    protocol::RequestParser parser;
    session::ParsedRequest unbatched;
    std::span<session::ParsedRequest> legs = batch_.requests();
    if (legs.empty()) {
      if (parser.parse(requests) != protocol::RequestParser::State::ready || parser.args().empty()) return;
      unbatched = {requests.substr(0, parser.size()), parser.args(), protocol::find_command(parser.args()), db};
      requests.remove_prefix(parser.size());
      legs = {&unbatched, 1};
    }
    store_.look_ahead_at(legs);
    for (size_t i = 0; i < legs.size(); ++i) read_leg(legs[i], slots[i]);
    slots = slots.subspan(legs.size());
  }
}

void JointReader::read_leg(const session::ParsedRequest& leg, const OfSlot& of) {
  const session::RawRequest subject{leg.bytes};  // a retry would send this leg by itself [crash-once]
  const Activity activity(subject);
  keys_.clear();
  reply_.clear();
  if (find_keys(leg, {&of, 1}) && run(*leg.command, leg.args, leg.db, keys_)) {
    answer_.command = leg.command->id;
    store_.statistics.note(of.slot, leg.command->id, leg.bytes.size(), reply_.size());
  } else {
    answer_.has_declined = true;
    reply_.clear();
  }
  ByteWriter{body_}(reply_);
}

// All keys are checked before the first is read, so that a declined transaction counts no hits.
void JointReader::read_snapshot(std::string_view payload, uint8_t db) {
  const session::RawRequest subject{payload, true};
  const Activity activity(subject);
  const Result<protocol::Transaction> parsed = protocol::parse_transaction(payload, db);
  if (!parsed.ok() || !parsed->marks.empty() || parsed->commands.empty()) return;
  keys_.clear();
  std::vector<size_t> ends;  // of each command's keys
  ends.reserve(parsed->commands.size());
  std::array<session::ParsedRequest, session::RequestBatch::kRequestsMax> batch;
  for (std::span<const protocol::QueuedCommand> rest = parsed->commands; !rest.empty();) {
    const std::span requests = std::span(batch).first(std::min(rest.size(), batch.size()));
    for (size_t i = 0; i < requests.size(); ++i) requests[i] = {{}, rest[i].args, rest[i].spec, rest[i].db};
    if (std::ranges::any_of(requests, [](const auto& one) { return one.db >= engine::kDatabaseCount; })) return;
    store_.look_ahead_at(requests);
    for (const session::ParsedRequest& request : requests) {
      if (!find_keys(request, joint_.slots)) return;
      ends.push_back(keys_.size());
    }
    rest = rest.subspan(requests.size());
  }
  reply_.clear();
  const bool is_single = (flags_ & protocol::kRequestSingle) != 0;
  if (!is_single) protocol::ReplyWriter(reply_, protocol::resp_of(flags_)).array(ends.size());
  for (size_t i = 0, begin = 0; i < ends.size(); begin = ends[i++]) {
    const protocol::QueuedCommand& command = parsed->commands[i];
    const std::span<const Key> keys = std::span(keys_).subspan(begin, ends[i] - begin);
    const bool splits =
        command.spec->id == protocol::CommandId::mget || command.spec->id == protocol::CommandId::exists;
    if (!(splits ? run_key_by_key(command, keys) : run(*command.spec, command.args, command.db, keys))) return;
  }
  answer_ = {{}, is_single ? parsed->commands.front().spec->id : protocol::CommandId::exec, false};
  store_.statistics.note(keys_.front().slot, answer_.command, payload.size(), reply_.size());
  body_.swap(reply_);
}

bool JointReader::find_keys(const session::ParsedRequest& request, std::span<const OfSlot> slots) {
  const protocol::CommandSpec* const command = request.command;
  if (command == nullptr || !protocol::reads_jointly(*command) || !engine::Database::runs(command->id) ||
      !protocol::arity_fits(*command, request.args.size()) || request.db >= engine::kDatabaseCount) {
    return false;
  }
  if (request.key_hash) return add_key({request.args[1], *request.key_hash, request.slot}, slots, request.db);
  positions_.clear();
  protocol::key_positions(*command, request.args, positions_);
  const protocol::Placement& placement = store_.rules().placement;
  for (const size_t position : positions_) {
    const std::string_view name = request.args[position];
    const Key key{name, store_.database()->hash_of(name), placement.slot_of(name)};
    if (placement.makes_lock(name) || !add_key(key, slots, request.db)) return false;
  }
  return !positions_.empty();
}

bool JointReader::add_key(const Key& key, std::span<const OfSlot> slots, uint8_t db) {
  const auto of = std::ranges::lower_bound(slots, key.slot, {}, &OfSlot::slot);
  if (of == slots.end() || of->slot != key.slot) return false;  // [agreed-slot]
  if (!serves(*of) || !is_settled(key, *of, db)) return false;
  keys_.push_back(key);
  return true;
}

bool JointReader::serves(const OfSlot& of) const {
  const Chains::View chain = store_.chains().view(of.slot);
  return chain.active && chain.epoch == of.epoch && (chain.head || (flags_ & protocol::kRequestAnyMember) != 0) &&
         !store_.busy.contains(of.slot);
}

// Whether this member's copy of the key is its committed value at this moment [snapshot-read].
bool JointReader::is_settled(const Key& key, const OfSlot& of, uint8_t db) {
  const std::span<const uint64_t> hash(&key.hash, 1);
  if (TransactionLocks& locks = store_.locks(); locks.any(key.slot)) {
    locks.hide_expired(key.slot, context_.now);
    if (!locks.is_free(key.slot, hash, TransactionLocks::Use::read)) return false;
  }
  Chains& chains = store_.chains();
  Sequence pending = chains.rests_on(key.slot, hash);
  if (pending != 0 && chains.learn_answered(key.slot, sender_, of.answered_below)) {
    pending = chains.rests_on(key.slot, hash);
  }
  if (pending != 0) {
    chains.want_commit(key.slot, pending);  // the acknowledgement travels while the router asks again [lazy-acks]
    return false;
  }
  const engine::Database& database = *store_.database();
  return database.earliest_deadline() > expiring_until_ ||
         database.deadline_of(key.slot, key.name, db) > expiring_until_;
}

bool JointReader::run(const protocol::CommandSpec& command, Args args, uint8_t db, std::span<const Key> keys) {
  if (body_.size() + reply_.size() > kRepliesBytesMax || elements_ > kElementsMax) return false;
  const Key& first = keys.front();
  context_.db = db;
  context_.slot = first.slot;
  context_.key_hash = command.first_key == 1 ? std::optional(first.hash) : std::nullopt;
  context_.at_head = store_.chains().heads(first.slot, 0);
  if (std::ranges::any_of(keys, [&](const Key& key) { return key.slot != first.slot; })) {
    // The engine knows no placement rules.
    if (std::ranges::any_of(keys, [](const Key& key) { return key.slot != protocol::slot_of(key.name); })) return false;
    context_.slot.reset();
  }
  protocol::ReplyWriter writer(reply_, protocol::resp_of(flags_));
  try {
    if (command.routing == protocol::Routing::slot && command.has(protocol::kLongRunning)) pace(cost_of());
    store_.database()->execute(command, args, context_, writer, ops_);
  } catch (const engine::GivenUp&) {
    return false;
  }
  ASSERT(ops_.empty(), "a read of keys that have not expired changes nothing");
  if (!context_.at_head) store_.count_member_read();
  if (!store_.memory.evicts()) return true;
  for (const Key& key : keys) {
    if (!store_.chains().heads(key.slot, 0)) store_.eviction.note_member_read(key.slot, {&key.hash, 1});
  }
  return true;
}

bool JointReader::run_key_by_key(const protocol::QueuedCommand& command, std::span<const Key> keys) {
  const bool counts = command.spec->id == protocol::CommandId::exists;
  protocol::ReplyWriter writer(reply_, protocol::resp_of(flags_));
  if (!counts) writer.array(keys.size());
  int64_t sum = 0;
  for (const Key& key : keys) {
    const size_t begin = reply_.size();
    const std::array args = {command.args[0], key.name};
    if (!run(*command.spec, args, command.db, {&key, 1})) return false;
    std::string_view value = std::string_view(reply_).substr(begin);
    const std::optional<int64_t> number = protocol::take_number(counts ? ':' : '*', value);
    if (!number) return false;
    sum += *number;
    reply_.erase(begin, reply_.size() - begin - value.size());
  }
  if (counts) writer.integer(sum);
  return true;
}

}  // namespace chainring::node
