#include "tests/sim/history/engine_model.h"

#include <algorithm>
#include <functional>

#include "base/check.h"
#include "base/text.h"
#include "protocol/command/command.h"
#include "protocol/reply.h"

namespace chainring::sim {
namespace {

using Command = Operation::Command;
using protocol::ReplyValue;

constexpr Millis kNow = 1'000'000'000'000;  // no container has a deadline
constexpr size_t kToldBytesMax = 300;
constexpr std::string_view kNothing = "(nil)";

std::string text_of(const ReplyValue& reply) {
  switch (reply.kind) {
    case ReplyValue::Kind::null:
      return std::string(kNothing);
    case ReplyValue::Kind::integer:
    case ReplyValue::Kind::boolean:
      return concat(reply.integer);
    case ReplyValue::Kind::error:
      return concat("error: ", reply.text);
    case ReplyValue::Kind::array:
    case ReplyValue::Kind::map:
    case ReplyValue::Kind::set:
    case ReplyValue::Kind::push: {
      std::string text = "[";
      for (const ReplyValue& item : reply.items) append_text(text, text.size() == 1 ? "" : " ", text_of(item));
      return text + "]";
    }
    default:
      return reply.text;
  }
}

// Members of a hash or set come in any order.
void put_in_order(const Command& command, ReplyValue& reply) {
  const size_t each = command[0] == "HGETALL" ? 2 : command[0] == "SMEMBERS" ? 1 : 0;
  if (each == 0 || reply.items.size() % each != 0) return;
  std::vector<std::vector<ReplyValue>> members;
  for (size_t i = 0; i < reply.items.size(); i += each) {
    std::vector<ReplyValue>& member = members.emplace_back();
    for (size_t j = i; j < i + each; ++j) member.push_back(std::move(reply.items[j]));
  }
  std::sort(members.begin(), members.end(), [](const auto& a, const auto& b) { return a[0].text < b[0].text; });
  reply.items.clear();
  for (auto& member : members) std::move(member.begin(), member.end(), std::back_inserter(reply.items));
}

const protocol::CommandSpec& spec_of(const Command& command) {
  const protocol::CommandSpec* spec = protocol::find_command(std::string_view(command[0]));
  if (spec != nullptr && (spec->flags & protocol::kContainer) != 0) {
    const std::vector<std::string_view> views(command.begin(), command.end());
    spec = protocol::find_command(views);
  }
  ASSERT(spec != nullptr && engine::Database::runs(spec->id), "clients send commands that the engine runs");
  return *spec;
}

}  // namespace

std::string told(const std::vector<Command>& commands, ReplyValue reply) {
  if (commands.size() == 1) {
    put_in_order(commands[0], reply);
  } else {
    for (size_t i = 0; i < std::min(commands.size(), reply.items.size()); ++i) {
      put_in_order(commands[i], reply.items[i]);
    }
  }
  std::string text = text_of(reply);
  if (text.size() <= kToldBytesMax) return text;
  return concat(text.substr(0, kToldBytesMax / 3), "... of ", text.size(), " bytes, hash ",
                std::hash<std::string>()(text));
}

bool only_read(const std::vector<Command>& commands) {
  return std::none_of(commands.begin(), commands.end(),
                      [](const Command& command) { return protocol::may_write(spec_of(command)); });
}

EngineModel::EngineModel(Slot slot) : slot_(slot) {
  contents_.emplace_back();
  by_digest_.emplace(database_.digest(slot_), kEmpty);
}

const std::vector<EngineModel::State>& EngineModel::after(State before, const Operation& operation) {
  const bool unknown = operation.outcome == Operation::Outcome::unknown;
  const auto [known, is_new] = steps_.try_emplace({before, operation.place, unknown});
  if (!is_new) return known->second;
  for (const Way& way : ways(before, operation)) {
    enter(before);
    const std::string result = told(way.commands, run(way.commands));
    if (way.any_result || result == way.result) known->second.push_back(number());
  }
  return known->second;
}

// What drew a member is judged as the command that names this member.
std::vector<EngineModel::Way> EngineModel::ways(State before, const Operation& operation) {
  const Command& first = operation.commands[0];
  const bool unknown = operation.outcome == Operation::Outcome::unknown;
  const std::string result = operation.result.value_or("");
  const bool pops = first[0] == "SPOP";
  if (!pops && first[0] != "SRANDMEMBER") return {{operation.commands, result, unknown}};
  if (!unknown && result == kNothing) return {{{{"EXISTS", first[1]}}, "0"}};
  if (!unknown) return {{{{pops ? "SREM" : "SISMEMBER", first[1], result}}, "1"}};
  enter(before);
  const std::vector<Command> members = {{"SMEMBERS", first[1]}};
  std::vector<Way> all;
  for (const ReplyValue& member : run(members).items) all.push_back({{{"SREM", first[1], member.text}}, "1"});
  if (all.empty()) all.push_back({members, "", true});
  return all;
}

const std::vector<EngineModel::State>& EngineModel::with_keys_gone(State before) {
  const auto [known, is_new] = gone_.try_emplace(before);
  if (!is_new || before == kEmpty) return known->second;
  enter(before);
  std::vector<std::string> keys;
  for (const std::string_view key : database_.keys_in(slot_, 0, 8)) keys.emplace_back(key);
  for (size_t some = 1; some < size_t{1} << keys.size(); ++some) {
    Command command = {"DEL"};
    for (size_t i = 0; i < keys.size(); ++i) {
      if ((some >> i & 1) != 0) command.push_back(keys[i]);
    }
    enter(before);
    (void)run({command});
    known->second.push_back(number());
  }
  return known->second;
}

std::string EngineModel::reply(State before, const Operation& operation) {
  enter(before);
  return told(operation.commands, run(operation.commands));
}

ReplyValue EngineModel::run(const std::vector<Command>& commands) {
  ops_.clear();
  std::string bytes;
  protocol::ReplyWriter writer(bytes, protocol::RespVersion::resp2);
  if (commands.size() > 1) writer.array(commands.size());
  engine::ExecContext context;
  context.now = kNow;
  context.random = &random_;
  context.slot = slot_;
  for (const Command& command : commands) {
    const std::vector<std::string_view> args(command.begin(), command.end());
    database_.execute(spec_of(command), args, context, writer, ops_);
  }
  if (!ops_.empty()) at_ = kUnnumbered;
  ReplyValue reply;
  const protocol::ReplyExtent extent = protocol::parse_reply(bytes, reply);
  ASSERT(extent.state == protocol::ReplyExtent::State::ready, "the engine writes whole replies");
  return reply;
}

void EngineModel::enter(State state) {
  if (state == at_) return;
  database_.clear_slot(slot_);
  while (database_.free_some(SIZE_MAX)) {
  }
  const Status applied = database_.apply(slot_, contents_[state]);
  ASSERT(applied.ok(), "a copy that the engine made fits an empty slot");
  at_ = state;
}

EngineModel::State EngineModel::number() {
  if (at_ != kUnnumbered) return at_;
  const auto [known, is_new] = by_digest_.try_emplace(database_.digest(slot_), static_cast<State>(contents_.size()));
  if (is_new) {
    std::string& ops = contents_.emplace_back();
    engine::CopyCursor cursor;
    while (!cursor.at_end()) (void)database_.copy_out(slot_, cursor, engine::kCopyPieceBytes, ops);
    bytes_ += ops.size();
  }
  at_ = known->second;
  return at_;
}

}  // namespace chainring::sim
