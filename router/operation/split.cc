#include "router/operation/split.h"

#include <utility>

#include "base/check.h"
#include "base/shared_bytes.h"
#include "router/operation/gathering_limit.h"

namespace chainring::router {
namespace {

using protocol::Routing;

SplitMerge::Kind merge_of(const protocol::CommandSpec& command) {
  if (command.id == protocol::CommandId::watch) return SplitMerge::Kind::marks;
  switch (command.routing) {
    case Routing::split_sum:
      return SplitMerge::Kind::sum;
    case Routing::split_values:
      return SplitMerge::Kind::values;
    default:
      break;
  }
  ASSERT(command.routing == Routing::split_ok, "only commands that split are split");
  return SplitMerge::Kind::ok;
}

}  // namespace

SplitOperation::SplitOperation(Services& services, const session::ClientRequest& request, Micros deadline, Reach reach,
                               size_t keys, bool allow_replica_reads)
    : Operation(services, request, deadline, reach),
      leg_flags_(flags_of_legs(*request.command, allow_replica_reads)),
      merge_(merge_of(*request.command), protocol::may_write(*request.command), keys, gathered_bytes_max(services)) {
  set_rank(session::rank_of(*request.command));
}

uint16_t SplitOperation::flags_of_legs(const protocol::CommandSpec& command, bool allow_replica_reads) const {
  if (protocol::may_write(command)) return flags(true);
  return allow_replica_reads && any_member_answers(command) ? flags(false) | Dispatcher::kJointLeg : flags(false);
}

void SplitOperation::leg_ended(uint32_t leg, Ending ending, std::string_view reply, Micros) {
  merge_.add(leg, ending, reply);
  if (merge_.complete()) return continue_merge(WorkShare());
  if (merge_.kept_bytes() > session::Window::kLightBytesMax) count_parts(merge_.kept_bytes());
}

void SplitOperation::continue_merge(WorkShare share) {
  if (!merge_.merge(share)) return;
  std::string merged = merge_.take();
  if (merged.capacity() <= kUnsharedBytesMax) return answer(merged);
  answer(*offer(std::move(merged)));  // the client's output shares it
}

Split::Split(Services& services, const session::ClientRequest& request, const Plan& plan, Micros deadline,
             bool allow_replica_reads)
    : SplitOperation(services, request, deadline, Reach::some_places, plan.keys.size(), allow_replica_reads) {
  const auto step = static_cast<size_t>(request.command->step);  // a key and its value, if it has one
  requests_.reserve(request.bytes.size() +
                    std::min<size_t>(plan.keys.size(), session::kPlaceCount) * (request.args[0].size() + 16));
  boost::container::small_vector<std::string_view, 8> args;
  for_each_place(plan, [&](std::span<const Plan::Key> keys) {
    args.assign(1, request.args[0]);
    for (const Plan::Key& key : keys) {
      for (size_t i = 0; i < step; ++i) args.push_back(request.args[key.argument + i]);
    }
    protocol::append_request(requests_, {args.data(), args.size()});
    merge_.add_leg(keys);
    places_.push_back(keys.front().place);
    ends_.push_back(requests_.size());
  });
}

void Split::start(Micros now) {
  const auto leg_places = std::exchange(places_, {});
  const auto ends = std::exchange(ends_, {});
  const std::string requests = std::exchange(requests_, {});
  size_t begin = 0;
  for (uint32_t leg = 0; leg < leg_places.size(); begin = ends[leg++]) {
    if (leg % kUsualLegs == 0) {
      services_.dispatcher.look_ahead({&leg_places[leg], std::min(kUsualLegs, leg_places.size() - leg)});
    }
    submit_leg(leg, leg_places[leg], leg_flags_, std::string_view(requests).substr(begin, ends[leg] - begin), now);
  }
}

}  // namespace chainring::router
