#include "router/export/settling.h"

#include <algorithm>

#include "base/text.h"
#include "protocol/resp.h"
#include "protocol/standby.h"
#include "protocol/wire/questions.h"

namespace chainring::router {
namespace {

constexpr Micros kAskHeadsAgainAfter = 5 * kMicrosPerMilli;

}  // namespace

bool Settling::is_standby() const { return !services_.clients.env().settings.text(Setting::standby_of).empty(); }

void Settling::time_passed(Micros now) {
  if (!is_standby()) return answer_error(protocol::kNotStandbyError);
  if (unsettled_.empty()) {
    ask_at_ = kNever;
    constexpr std::string_view kChangesNothing[] = {"RING", "TOKENS", "ABOVE", "0"};
    return submit_leg(0, kRingPlace, Leg::write, protocol::request_bytes(kChangesNothing), now);
  }
  if (now >= deadline_) {
    return answer_error(
        concat("TRYAGAIN slot ", unsettled_.first(),
               " is not served, its writes have not ended, or its node is no standby; see RING STATUS"));
  }
  ask_at_ = now + kAskHeadsAgainAfter;
  SlotsOfLanes slots_of;
  unsettled_.add_by_head(services_.links, slots_of);
  const std::string question = protocol::encode_question(protocol::Question::settled_in_standby);
  for (auto& [lane, slots] : slots_of) {
    if (!std::ranges::contains(calls(), lane, &SlotsCall::lane)) send_own_call(*lane, 0, std::move(slots), question);
  }
}

void Settling::call_answered(SlotsCall& /*call*/, const protocol::SlotsReply& reply, std::string_view body,
                             Micros now) {
  if (!body.starts_with('+') || unsettled_.empty()) return;
  unsettled_.note_settled(reply.answered);
  if (unsettled_.empty()) ask_at_ = now;
}

// Each head has sent its cut number ahead of its answer [one-cut].
void Settling::leg_ended(uint32_t /*leg*/, Ending /*ending*/, std::string_view reply, Micros /*now*/) {
  if (!is_standby()) return answer_error(protocol::kNotStandbyError);
  answer(reply.starts_with('+') ? concat(':', services_.links.cut() + 1, "\r\n") : std::string(reply));
}

}  // namespace chainring::router
