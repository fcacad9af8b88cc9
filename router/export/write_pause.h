// Keeps the whole cluster in CLIENT PAUSE WRITE, and tells whether that has lasted [still-export]. Each pause is short,
// so that writes go on soon when this router dies. The last one runs out: CLIENT UNPAUSE would end those of others,
// too.
//
// A pause holds everywhere from its OK until its length after it was sent. So the next OK has to come before that.
//
// Pure. Thread-safety: none. The Pauses are not owned and outlive it.
#pragma once

#include "base/text.h"
#include "protocol/resp.h"
#include "router/export/renewal.h"
#include "router/operation/operation.h"
#include "session/settings/pause.h"

namespace chainring::router {

class WritePause {
 public:
  WritePause(const session::Pauses& pauses, Millis lease)
      : pauses_(pauses), interruptions_(pauses.interruptions()), renewal_(kMillisPerSecond, lease) {}

  [[nodiscard]] Micros next_request() const { return renewal_.next_request(); }
  // For the coordinators' leader. REQUIRES: next_request() has come.
  [[nodiscard]] std::string request(Micros now) {
    renewal_.sent(now);
    if (stage_ == Stage::released) stage_ = Stage::confirming;
    const std::string length = concat(stage_ == Stage::confirming ? 0 : renewal_.length());
    const std::string_view args[] = {"CLIENT", "PAUSE", length, "WRITE"};
    return protocol::request_bytes(args);
  }
  // The request was answered by OK. REQUIRES: check() is ok.
  void granted() {
    if (stage_ == Stage::confirming) {
      stage_ = Stage::confirmed;
      holds_until_ = kNever;
      return;
    }
    holds_until_ = renewal_.sent_at() + renewal_.length() * kMicrosPerMilli / 10 * 9;  // clocks differ in speed
    renewal_.answered();
    if (stage_ == Stage::released) renewal_.hurry();
    if (stage_ == Stage::beginning) stage_ = Stage::holding;
  }
  // All is read. One more request follows, before whose OK this router hears of every earlier CLIENT UNPAUSE.
  void release() {
    stage_ = Stage::released;
    renewal_.hurry();
  }

  // Whether the export has to wait for an OK: the first, or the last.
  [[nodiscard]] bool pending() const { return stage_ != Stage::holding && stage_ != Stage::confirmed; }
  [[nodiscard]] Micros next_tick() const { return std::min(next_request(), holds_until_); }
  [[nodiscard]] Status check(Micros now) const {
    if (now >= holds_until_) return broken("it was not renewed in time");
    if (stage_ == Stage::confirmed || pauses_.interruptions() == interruptions_) return {};
    return broken("CLIENT UNPAUSE ended it, or may have done so while this router could not reach a coordinator");
  }

 private:
  enum class Stage : uint8_t { beginning, holding, released, confirming, confirmed };

  static Status broken(std::string_view why) {
    return {ErrorCode::unavailable, concat("the write pause ended early: ", why)};
  }

  const session::Pauses& pauses_;
  const uint64_t interruptions_;
  Renewal renewal_;
  Stage stage_ = Stage::beginning;
  Micros holds_until_ = kNever;
};

}  // namespace chainring::router
