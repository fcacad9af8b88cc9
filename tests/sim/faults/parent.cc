#include "tests/sim/faults/parent.h"

#include "node/node.h"
#include "peer/exit_notifier.h"

namespace chainring::sim {
namespace {

constexpr Micros kPromptNoticeWithin = 2 * kMicrosPerMilli;
constexpr Micros kLateNoticeWithin = 4 * kMicrosPerSecond;  // the next process of the node may be serving by then

}  // namespace

void Parent::begin() {
  if (!world_.random().percent(60)) return;
  host_ = hosts_.add_parent();
  world_.start(*host_);
}

void Parent::on_exit(HostId host) {
  if (!host_ || !(hosts_.is_node(host) || host == hosts_.second_node())) return;
  Random& random = world_.random();
  if (random.percent(10)) return world_.counts().add(Fault::exit_notice_lost);
  const Incarnation exited = hosts_.node(host)->incarnation();
  const bool is_late = random.percent(20);
  world_.counts().add(is_late ? Fault::exit_notice_late : Fault::exit_notice_prompt);
  tell_within(is_late ? kLateNoticeWithin : kPromptNoticeWithin, exited);
  if (!random.percent(30)) return;
  world_.counts().add(Fault::exit_notice_repeated);
  tell_within(kLateNoticeWithin, exited);
}

void Parent::tell_within(Micros most, Incarnation exited) {
  const auto delay = static_cast<Micros>(world_.random().below(static_cast<uint64_t>(most)));
  world_.at(world_.now() + delay, [this, exited, host = host_.value()] {
    static_cast<peer::ExitNotifier*>(world_.process(host))->tell(exited, world_.local_now(host).mono);
    world_.wake(host);
  });
}

}  // namespace chainring::sim
