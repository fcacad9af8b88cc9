#include "node/serve/joint_reader.h"

#include <algorithm>
#include <array>

#include "base/activity.h"
#include "base/bytes.h"
#include "engine/call.h"
#include "node/execution/paced_fiber.h"

namespace chainring::node {

JointReader::Answer JointReader::read(const protocol::SlotsRequest& head, std::string_view body, Incarnation sender) {
  answer_ = {{}, protocol::CommandId::count_, true};
  if (!begin_reads(sender)) return answer_;
  std::string_view payload;
  joint_.slots.clear();
  if (!protocol::split_payload(body, joint_, payload) || joint_.slots.size() > protocol::kJointReadSlotsMax ||
      payload.size() > protocol::kJointReadBytesMax || head.db >= engine::kDatabaseCount) {
    return answer_;
  }
  Millis now = key_time_;
  for (const OfSlot& of : joint_.slots) {
    if (of.slot >= kSlotCount) return answer_;
    now = store_.chains().execution_time(of.slot, now);
  }
  reply_.clear();
  begin_read(head.flags, now, reply_, &reply_lent_);
  (flags_ & protocol::kRequestTransaction) != 0 ? read_snapshot(payload, head.db) : read_legs(payload, head.db);
  if (!body_lent_.empty()) answer_.split = &split_body_.emplace(body_lent_.take(body_, 0));
  answer_.body = body_;
  return answer_;
}

bool JointReader::begin_reads(Incarnation sender) {
  // Only heads know whether moved keys are still served, and only the scheduler looks requests up in the quarantine.
  if (!view_.serving() || store_.rules().placement.holds_keys_back() || !view_.quarantine.empty()) return false;
  context_ = store_.context_for({});
  context_.pacer = this;
  context_.scratch = &scratch_;
  key_time_ = view_.key_time();
  drift_margin_ = view_.settings.number(Setting::drift_margin_ms);
  sender_ = sender;
  body_.clear();
  if (std::exchange(turn_, view_.turn) != view_.turn) turn_elements_ = 0;
  return store_.database() != nullptr;
}

void JointReader::end_reads() {
  split_body_.reset();
  for (std::string* const buffer : {&reply_, &body_, &scratch_}) {
    if (buffer->capacity() > kRepliesBytesMax) std::string().swap(*buffer);
  }
}

// All keys are judged by one time. REQUIRES: it is not before the expiry of a key that a record has removed.
void JointReader::begin_read(uint16_t flags, Millis now, std::string& out, protocol::LentStrings* lent) {
  context_.now = now;
  expiring_until_ = now + drift_margin_;
  flags_ = flags;
  elements_ = 0;
  out_ = &out;
  out_begin_ = out.size();
  lent_ = lent;
  lent_bytes_ = replies_bytes_ = 0;
}

// The output of a slow client must not keep the capacity of a reply that it does not get.
[[gnu::noinline]] void JointReader::take_back_reply() {
  out_->resize(out_begin_);
  if (out_->capacity() > 2 * out_begin_ + kOutputLowWater) out_->shrink_to_fit();
  if (lent_ != nullptr) lent_->clear();
}

void JointReader::look_ahead(std::span<Key> keys) const {
  std::array<engine::KeyPlace, engine::kLookedAheadMax> places;
  while (!keys.empty()) {
    const size_t count = std::min(keys.size(), places.size());
    for (size_t i = 0; i < count; ++i) {
      store_.chains().load_slot(keys[i].of.slot);
      keys[i].hash = store_.database()->hash_of(keys[i].name);
      places[i] = {keys[i].hash, keys[i].of.slot, keys[i].db};
    }
    store_.database()->look_ahead({places.data(), count});
    keys = keys.subspan(count);
  }
}

[[gnu::flatten]] session::LocalNode::Outcome JointReader::read(const session::LocalRead& read, std::string& out) {
  using enum session::LocalNode::Outcome;
  Millis now = key_time_;
  for (const Key& key : read.keys) now = store_.chains().execution_time(key.of.slot, now);
  begin_read(read.flags, now, out, read.lent);
  if (!std::ranges::all_of(read.keys, [this](const Key& key) { return is_settled(key); })) return declined;
  if (run_all(read) && out.size() - out_begin_ + lent_bytes_ <= read.room)
    return context_.at_head ? read_at_head : read_at_member;
  take_back_reply();
  return declined;
}

void JointReader::pace(size_t elements) {
  elements_ += elements;
  turn_elements_ += std::min(elements, kElementsMax);
  if (elements_ > kElementsMax || turn_elements_ > kTurnElementsMax) throw engine::GivenUp();
  if (elements >= engine::kElementsPerPace) expect_announced_elements();
}

void JointReader::expect_elements(size_t elements) {
  if (elements_ + elements > kElementsMax || turn_elements_ + elements > kTurnElementsMax) throw engine::GivenUp();
}

// The reply with a collection begins with its length. An element may have two items there, such as a field and a value.
[[gnu::noinline]] void JointReader::expect_announced_elements() {
  std::string_view reply = std::string_view(*out_).substr(command_begin_);
  if (!reply.starts_with('*') && !reply.starts_with('%') && !reply.starts_with('~')) return;
  if (std::cmp_greater(protocol::take_number(reply.front(), reply).value_or(0), 2 * kElementsMax))
    throw engine::GivenUp();
}

// A separate router has to receive the strings, so they count as copies. Otherwise only the socket copies them.
[[gnu::noinline]] void JointReader::pace_lent() {
  constexpr size_t kLocalBytesPerElement = 4 * engine::kBytesPerElement;
  const size_t bytes = lent_->bytes() - std::exchange(lent_bytes_, lent_->bytes());
  const bool is_local = lent_ != &reply_lent_;
  if (!is_local || store_.memory.budget().is_strict) replies_bytes_ += bytes;
  const size_t elements = bytes / (is_local ? kLocalBytesPerElement : engine::kBytesPerElement);
  expect_elements(elements);
  pace(elements);
}

void JointReader::read_legs(std::string_view requests, uint8_t db) {
  answer_.has_declined = false;
  quiet_ = (flags_ & protocol::SlotsRequest::kWantsQuiet) != 0 ? UINT32_MAX : 0;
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
  if ((flags_ & protocol::SlotsRequest::kWantsQuiet) != 0) ByteWriter{body_}.varint(static_cast<uint64_t>(quiet_));
}

void JointReader::read_leg(const session::ParsedRequest& leg, const OfSlot& of) {
  const session::RawRequest subject{leg.bytes};  // a retry would send this leg by itself [crash-once]
  const Activity activity(subject);
  keys_.clear();
  reply_.clear();
  lent_bytes_ = 0;
  if (find_keys(leg, {&of, 1}) && run(*leg.command, leg.args, keys_)) {
    for (size_t i = 0; i < keys_.size() && quiet_ > 0; ++i) quiet_ = std::min(quiet_, quiet_time(keys_[i]));
    answer_.command = leg.command->id;
    store_.statistics.note(of.slot, leg.command->id, leg.bytes.size(), reply_.size() + lent_bytes_);
  } else {
    answer_.has_declined = true;
    take_back_reply();
  }
  if (reply_lent_.empty()) return ByteWriter{body_}(reply_);
  ByteWriter{body_}.varint(reply_.size() + lent_bytes_);
  body_lent_.add(body_, reply_lent_.take(reply_, 0));
}

// All keys are checked before the first is read, so that a declined transaction counts no hits.
void JointReader::read_snapshot(std::string_view payload, uint8_t db) {
  const session::RawRequest subject{payload, true};
  const Activity activity(subject);
  const Result<protocol::Transaction> parsed = protocol::parse_transaction(payload, db);
  if (!parsed.ok() || !parsed->marks.empty() || parsed->commands.empty()) return;
  keys_.clear();
  std::vector<session::ReadCommand> commands;
  commands.reserve(parsed->commands.size());
  std::array<session::ParsedRequest, session::RequestBatch::kRequestsMax> batch;
  for (std::span<const protocol::QueuedCommand> rest = parsed->commands; !rest.empty();) {
    const std::span requests = std::span(batch).first(std::min(rest.size(), batch.size()));
    for (size_t i = 0; i < requests.size(); ++i) requests[i] = {{}, rest[i].args, rest[i].spec, rest[i].db};
    if (std::ranges::any_of(requests, [](const auto& one) { return one.db >= engine::kDatabaseCount; })) return;
    store_.look_ahead_at(requests);
    for (const session::ParsedRequest& request : requests) {
      const size_t before = keys_.size();
      if (!find_keys(request, joint_.slots)) return;
      commands.push_back({request.command, request.args, keys_.size() - before});
    }
    rest = rest.subspan(requests.size());
  }
  const session::LocalRead read{commands, keys_, flags_, payload.size()};
  if (!run_all(read)) return take_back_reply();
  answer_ = {{}, command_of(read), false};
  body_.swap(reply_);
  std::swap(body_lent_, reply_lent_);
}

bool JointReader::find_keys(const session::ParsedRequest& request, std::span<const OfSlot> slots) {
  const protocol::CommandSpec* const command = request.command;
  if (command == nullptr || !protocol::reads_jointly(*command) ||
      !protocol::arity_fits(*command, request.args.size()) || request.db >= engine::kDatabaseCount) {
    return false;
  }
  if (request.key_hash) return add_key({request.args[1], {request.slot}, request.db, *request.key_hash}, slots);
  positions_.clear();
  protocol::key_positions(*command, request.args, positions_);
  const protocol::Placement& placement = store_.rules().placement;
  for (const size_t position : positions_) {
    const std::string_view name = request.args[position];
    const Key key{name, {placement.slot_of(name)}, request.db, store_.database()->hash_of(name)};
    if (placement.makes_lock(name) || !add_key(key, slots)) return false;
  }
  return !positions_.empty();
}

bool JointReader::add_key(Key key, std::span<const OfSlot> slots) {
  const auto of = std::ranges::lower_bound(slots, key.of.slot, {}, &OfSlot::slot);
  if (of == slots.end() || of->slot != key.of.slot) return false;  // [agreed-slot]
  key.of = *of;
  if (!is_settled(key)) return false;
  keys_.push_back(key);
  return true;
}

bool JointReader::serves(const OfSlot& of) const {
  const Chains::View chain = store_.chains().view(of.slot);
  return chain.active && chain.epoch == of.epoch && (chain.head || (flags_ & protocol::kRequestAnyMember) != 0) &&
         !store_.busy.contains(of.slot);
}

// Whether this member's copy of the key is its committed value at this moment [snapshot-read].
bool JointReader::is_settled(const Key& key) {
  if (!serves(key.of)) return false;
  if (store_.rules().placement.changing() && store_.arrivals.may_be_elsewhere(key.of.slot, key.name, key.db))
    return false;
  const std::span<const uint64_t> hash(&key.hash, 1);
  if (TransactionLocks& locks = store_.locks(); locks.any(key.of.slot)) {
    locks.hide_expired(key.of.slot, context_.now);
    if (!locks.is_free(key.of.slot, hash, TransactionLocks::Use::read)) return false;
  }
  Chains& chains = store_.chains();
  Sequence pending = chains.rests_on(key.of.slot, hash);
  if (pending != 0 && chains.learn_answered(key.of.slot, sender_, key.of.answered_below)) {
    pending = chains.rests_on(key.of.slot, hash);
  }
  if (pending != 0) {
    chains.want_commit(key.of.slot, pending);  // the acknowledgement travels while the router asks again [lazy-acks]
    return false;
  }
  const engine::Database& database = *store_.database();
  return database.earliest_deadline() > expiring_until_ ||
         database.deadline_of(key.of.slot, key.name, key.db) > expiring_until_;
}

// A key that moves may have been changed in its previous slot, where this member does not see it [quiet-snapshot].
Micros JointReader::quiet_time(const Key& key) {
  if (store_.rules().placement.moves(key.name)) return 0;
  return store_.chains().quiet_time(key.of.slot, key.hash, sender_, key.of.answered_below);
}

// A read that has to be repeated elsewhere counts neither as a hit nor as a miss.
bool JointReader::run_all(const session::LocalRead& read) {
  const bool is_single = (flags_ & protocol::kRequestSingle) != 0;
  const uint64_t hits = store_.database()->statistics().hits, misses = store_.database()->statistics().misses;
  if (!is_single) protocol::ReplyWriter(*out_, protocol::resp_of(flags_)).array(read.commands.size());
  bool splits = false;
  for (std::span<const Key> rest = read.keys; const session::ReadCommand& command : read.commands) {
    const std::span<const Key> keys = rest.first(command.key_count);
    rest = rest.subspan(keys.size());
    splits = command.spec->id == protocol::CommandId::mget || command.spec->id == protocol::CommandId::exists;
    if (splits ? run_key_by_key(command, keys, is_single) : run(*command.spec, command.args, keys)) continue;
    store_.database()->take_back_lookups(hits, misses);
    return false;
  }
  if (!is_single || !splits)
    store_.statistics.note(read.keys.front().of.slot, command_of(read), read.bytes,
                           out_->size() - out_begin_ + lent_bytes_);
  return true;
}

bool JointReader::run(const protocol::CommandSpec& command, Args args, std::span<const Key> keys) {
  if (replies_bytes_ + body_.size() + out_->size() - out_begin_ > kRepliesBytesMax || elements_ > kElementsMax)
    return false;
  if (!engine::Database::runs(command.id)) return false;
  const Key& first = keys.front();
  context_.db = first.db;
  context_.slot = first.of.slot;
  context_.key_hash = command.first_key == 1 ? std::optional(first.hash) : std::nullopt;
  context_.at_head = store_.chains().heads(first.of.slot, 0);
  if (std::ranges::any_of(keys, [&](const Key& key) { return key.of.slot != first.of.slot; })) {
    // The engine knows no placement rules.
    if (std::ranges::any_of(keys, [](const Key& key) { return key.of.slot != protocol::slot_of(key.name); }))
      return false;
    context_.slot.reset();
  }
  protocol::ReplyWriter writer(*out_, protocol::resp_of(flags_), lent_);
  command_begin_ = out_->size();
  try {
    if (command.routing == protocol::Routing::slot && command.has(protocol::kLongRunning)) pace(cost_of());
    store_.database()->execute(command, args, context_, writer, ops_);
    if (lent_ != nullptr && !lent_->empty()) pace_lent();
  } catch (const engine::GivenUp&) {
    std::string().swap(scratch_);
    return false;
  }
  ASSERT(ops_.empty(), "a read of keys that have not expired changes nothing");
  if (!context_.at_head) store_.count_member_read();
  return true;
}

// Outside a transaction, each key counts for its own slot, as the legs of a split command do.
bool JointReader::run_key_by_key(const session::ReadCommand& command, std::span<const Key> keys, bool is_single) {
  const bool counts = command.spec->id == protocol::CommandId::exists;
  const protocol::CommandSpec& for_one = counts ? *command.spec : protocol::command(protocol::CommandId::get);
  protocol::ReplyWriter writer(*out_, protocol::resp_of(flags_));
  if (!counts) writer.array(keys.size());
  int64_t found = 0;
  for (const Key& key : keys) {
    const size_t begin = out_->size(), lent_before = lent_bytes_;
    if (!run(for_one, std::array{command.args[0], key.name}, {&key, 1})) return false;
    const std::string_view reply = std::string_view(*out_).substr(begin);
    if (is_single)
      store_.statistics.note(key.of.slot, command.spec->id, key.name.size(), reply.size() + lent_bytes_ - lent_before);
    if (counts) {
      found += reply.starts_with(":1") ? 1 : 0;
      out_->resize(begin);
    } else if (reply.starts_with('-')) {  // the value is no string
      out_->resize(begin);
      writer.null();
    }
  }
  if (counts) writer.integer(found);
  return true;
}

}  // namespace chainring::node
