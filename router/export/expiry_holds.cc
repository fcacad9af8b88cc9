#include "router/export/expiry_holds.h"

#include "base/text.h"
#include "protocol/command/backup.h"
#include "protocol/resp.h"
#include "protocol/wire/questions.h"
#include "router/export/renewal.h"

namespace chainring::router {
namespace {

// A late end only delays expiry, but a gap fails an import that may have run for hours.
constexpr Millis kHoldSlackMs = 5 * kMillisPerSecond;
// A command fails when it has not got on for so many times request-timeout-ms.
constexpr Micros kHoldPatience = 10;
constexpr Micros kHoldRepeatAfter = 20 * kMicrosPerMilli;
constexpr size_t kPurgeRoundSlotsMax = 512;
constexpr uint32_t kHoldLeg = UINT32_MAX;  // the other legs are numbered by their slots

// What the commands have in common: they send requests about one hold to the coordinators' leader.
class HoldOperation : public Operation {
 protected:
  HoldOperation(Services& services, const session::ClientRequest& request, Micros deadline, ClientHolds& holds)
      : Operation(services, request, deadline, Reach::alone),
        client_(request.ticket.client),
        holds_(holds),
        renewal_(kHoldSlackMs, services.clients.env().settings.number(Setting::lease_ms)) {}

  [[nodiscard]] Micros patience() const {
    return kHoldPatience * services_.clients.env().settings.number(Setting::request_timeout_ms) * kMicrosPerMilli;
  }
  void ask_leader(std::string_view verb, uint64_t holder, Micros now) {
    const std::string name = concat(holder);
    const std::string length = concat(renewal_.length());
    const std::string_view args[] = {"RING", "EXPIRY", verb, name, length};
    renewal_.sent(now);
    deadline_ = now + patience();
    submit_leg(kHoldLeg, kRingPlace, Leg::write, protocol::request_bytes(args), now);
  }

  const session::ClientId client_;
  ClientHolds& holds_;
  Renewal renewal_;
};

// RING EXPIRY HOLD. It stops expiry, waits until every head has removed what had expired by then, and then has all
// deadlines count as not passed. After its reply it goes on renewing the hold.
class KeepHold final : public HoldOperation {
 public:
  KeepHold(Services& services, const session::ClientRequest& request, Micros deadline, ClientHolds& holds)
      : HoldOperation(services, request, deadline, holds), holder_(services.random.next()) {}

  void start(Micros now) override {
    if (!holds_.try_emplace(client_, ClientHold{holder_}).second) {
      return answer_error("ERR this connection has a hold on expiry already; end it with RING EXPIRY RESUME");
    }
    waits_for_other_until_ = now + (renewal_.length() + kMillisPerSecond) * kMicrosPerMilli;
    time_passed(now);
  }

 private:
  enum class Stage : uint8_t { stopping, purging, keeping, holding, ending };

  [[nodiscard]] Micros next_attempt() const override { return std::min(renewal_.next_request(), round_at_); }

  [[nodiscard]] bool is_wanted() const {
    const auto hold = holds_.find(client_);
    return hold != holds_.end() && hold->second.holder == holder_;
  }

  void time_passed(Micros now) override {
    if (now >= round_at_) begin_round(now);
    if (now < renewal_.next_request()) return;
    if (!is_wanted()) stage_ = Stage::ending;
    constexpr std::string_view kVerbs[] = {"STOP", "RENEW", "KEEP", "RENEW", "END"};
    asked_in_ = stage_;
    ask_leader(kVerbs[static_cast<size_t>(stage_)], holder_, now);
  }

  void leg_ended(uint32_t leg, Ending /*ending*/, std::string_view reply, Micros now) override {
    if (leg != kHoldLeg) return slot_answered(static_cast<Slot>(leg), reply, now);
    renewal_.answered();
    if (asked_in_ == Stage::ending) return answer(reply);
    if (!reply.starts_with('+')) return refused(reply, now);
    if (stage_ == Stage::stopping) {
      stage_ = Stage::purging;
      purged_at_ = round_at_ = now;
    } else if (stage_ == Stage::keeping) {
      asked_in_ == Stage::keeping ? grant() : renewal_.hurry();
    }
  }

  void refused(std::string_view reply, Micros now) {
    // The hold of a router that has died runs out.
    if (reply == protocol::error_reply(protocol::kExpiryIsHeld) && now < waits_for_other_until_) return;
    if (stage_ == Stage::stopping || stage_ == Stage::purging || stage_ == Stage::keeping) return fail(reply);
    // A renewal that has not reached a leader is repeated. The client hears of a gap when it checks.
    if (reply == protocol::error_reply(protocol::kHoldHasLapsed)) answer(reply);
  }

  void fail(std::string_view reply) {
    if (is_wanted()) holds_.erase(client_);
    stage_ = Stage::ending;
    round_at_ = kNever;
    renewal_.hurry();
    detach(reply);
  }

  void grant() {
    stage_ = Stage::holding;
    if (!is_wanted()) return;
    holds_[client_] = {holder_, services_.table.message().generation, services_.table.version()};
    services_.clients.env().log.info("an import holds expiry: no key expires until it ends");
    detach("+OK\r\n");
  }

  void begin_round(Micros now) {
    round_at_ = kNever;
    if (stage_ != Stage::purging) return;
    std::vector<Slot> slots = std::exchange(unpurged_, {});
    while (slots.size() < kPurgeRoundSlotsMax && next_slot_ < kSlotCount)
      slots.push_back(static_cast<Slot>(next_slot_++));
    if (slots.empty()) {
      stage_ = Stage::keeping;
      return renewal_.hurry();
    }
    missing_ = slots.size();
    deadline_ = now + patience();
    for (const Slot slot : slots)
      submit_leg(slot, slot, Leg::read, protocol::encode_question(protocol::Question::purged, slot), now);
  }

  void slot_answered(Slot slot, std::string_view reply, Micros now) {
    if (stage_ != Stage::purging) return;
    if (reply.starts_with('+')) {
      purged_at_ = now;
    } else if (now < purged_at_ + patience()) {
      unpurged_.push_back(slot);
    } else {
      return fail(concat("-ERR expiry could not be held, because slot ", slot, " answers: ", reply.substr(1)));
    }
    if (--missing_ == 0) round_at_ = unpurged_.empty() ? now : now + kHoldRepeatAfter;
  }

  const uint64_t holder_;
  Stage stage_ = Stage::stopping;
  Stage asked_in_ = Stage::stopping;  // the stage in which the last request went to the leader
  Micros waits_for_other_until_ = 0;
  // While purging.
  uint32_t next_slot_ = 0;      // the first that was not asked yet
  std::vector<Slot> unpurged_;  // that have to be asked again
  size_t missing_ = 0;          // replies of this round
  Micros round_at_ = kNever;
  Micros purged_at_ = 0;  // when the last slot said so
};

// RING EXPIRY CHECK and RESUME. The coordinators accept a renewal or an end only if the hold has had no gap.
class CheckHold final : public HoldOperation {
 public:
  CheckHold(Services& services, const session::ClientRequest& request, Micros deadline, ClientHolds& holds)
      : HoldOperation(services, request, deadline, holds),
        ends_(equals_ignoring_case(request.args[2], "resume")),
        is_known_(request.args.size() == 3 && (ends_ || equals_ignoring_case(request.args[2], "check"))) {}

  void start(Micros now) override {
    if (!is_known_) return answer_error(protocol::errors::kSyntax);
    const auto hold = holds_.find(client_);
    if (hold == holds_.end()) return answer_error("ERR this connection has no hold on expiry");
    hold_ = hold->second;
    ask_leader(ends_ ? "END" : "RENEW", hold_.holder, now);
  }

 private:
  void leg_ended(uint32_t /*leg*/, Ending /*ending*/, std::string_view reply, Micros /*now*/) override {
    if (ends_) holds_.erase(client_);
    const protocol::TableMessage& table = services_.table.message();
    if (table.generation != hold_.generation) {
      return answer_error("ERR the hold on expiry has ended: the cluster was recovered");
    }
    if (table.last_loss > hold_.version) return answer_error("ERR slots have lost their keys while expiry was held");
    answer(reply);
  }

  const bool ends_;
  const bool is_known_;
  ClientHold hold_;
};

}  // namespace

void ExpiryHolds::request(const session::ClientRequest& request, Micros deadline) {
  if (request.args.size() == 3 && equals_ignoring_case(request.args[2], "hold")) {
    return operations_.begin_alone(operations_.make<KeepHold>(request, deadline, holds_));
  }
  operations_.begin_alone(operations_.make<CheckHold>(request, deadline, holds_));
}

}  // namespace chainring::router
