#include "router/operation/pipelined_exec.h"

#include <algorithm>
#include <utility>

#include "base/text.h"
#include "router/transaction/split_commands.h"

namespace chainring::router {
namespace {

// Its effect does not depend on what the key holds, and neither does an error.
bool is_plain_write(const protocol::QueuedCommand& command) {
  using Id = protocol::CommandId;
  const Id id = command.spec->id;
  if (id != Id::set) return id == Id::setex || id == Id::psetex || id == Id::del || id == Id::unlink;
  if (command.args.size() != 5) return command.args.size() == 3;
  const std::string option = to_lower(command.args[3]);
  return option == "ex" || option == "px" || option == "exat" || option == "pxat";
}

}  // namespace

std::optional<session::DividedCommands> PipelinedExec::divide(const session::ClientTransaction& transaction,
                                                              const Placing& placing) {
  const Result<protocol::Transaction>& parsed = transaction.lazy->parsed();
  if (!parsed.ok() || !parsed->marks.empty()) return std::nullopt;
  session::DividedCommands divided;
  std::vector<size_t> positions;
  std::vector<Place> places;
  for (const protocol::QueuedCommand& command : parsed->commands) {
    if (command.db != transaction.db || !is_plain_write(command)) return std::nullopt;
    positions.clear();
    places.clear();
    protocol::key_positions(*command.spec, command.args, positions);
    if (divided.pieces().size() + positions.size() > kAtomicKeysMax) return std::nullopt;
    for (const size_t position : positions) places.push_back(placing.place_of(command.args[position]));
    if (!std::ranges::all_of(places, is_slot) || !divided.add(*command.spec, command.args, places)) return std::nullopt;
  }
  return divided;
}

PipelinedExec::PipelinedExec(Services& services, const session::ClientRequest& origin, Micros deadline,
                             session::DividedCommands commands)
    : Operation(services, origin, deadline, Reach::some_places),
      commands_(std::move(commands)),
      replies_(commands_.pieces().size()),
      missing_(replies_.size()) {
  set_rank(session::Rank::transaction);
}

void PipelinedExec::start(Micros now) {
  for (uint32_t leg = 0; const session::DividedCommands::Piece& piece : commands_.pieces())
    submit_leg(leg++, piece.place, Leg::write, commands_.request_of(piece), now);
}

// A command that its head has refused has its own error in the reply.
void PipelinedExec::leg_ended(uint32_t leg, Ending ending, std::string_view reply, Micros /*now*/) {
  replies_[leg] = reply;
  executed_ += ending == Ending::replied ? 1 : 0;
  is_unknown_ = is_unknown_ || ending == Ending::unknown;
  if (--missing_ > 0) return;
  if (is_unknown_ || (executed_ > 0 && executed_ < replies_.size()))
    return answer_error(protocol::errors::kOutcomeUnknown);
  if (executed_ == 0) return answer(replies_.front());
  answer(commands_.joined(std::vector<std::string_view>(replies_.begin(), replies_.end()), false));
}

}  // namespace chainring::router
