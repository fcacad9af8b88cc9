// A simulated client of one router that increments keys of its own, one after the other. It knows what each reply has
// to be, so it notices an error, a lost write, and a write that ran twice.
//
// Thread-safety: none. The transport is not owned and outlives it.
#pragma once

#include <deque>
#include <string>
#include <vector>

#include "base/world/process.h"
#include "base/world/transport.h"

namespace chainring::sim {

class CountingClient final : public Process {
 public:
  struct Plan {
    size_t id = 0;  // differs between clients
    Address router;
    size_t keys = 1;
  };
  CountingClient(Plan plan, Transport& transport)
      : plan_(std::move(plan)), transport_(transport), counts_(plan_.keys) {}

  // Increments every key once, without pauses. Otherwise the client writes a few keys ten times a second.
  void begin_pass() { pass_left_ = plan_.keys; }
  [[nodiscard]] bool is_in_pass() const { return pass_left_ > 0; }
  void stop_after_pass() { stops_ = true; }
  [[nodiscard]] bool has_all_replies() const { return awaited_.empty(); }
  [[nodiscard]] uint64_t writes() const { return writes_; }  // that were answered correctly
  // The first thing that went wrong; empty if nothing did.
  [[nodiscard]] const std::string& complaint() const { return complaint_; }

  [[nodiscard]] Status start(Now now) override;
  void turn(Now now, std::span<const NetEvent> events) override;
  [[nodiscard]] Micros next_wake() const override;
  void request_stop(Now) override {}
  [[nodiscard]] bool finished() const override { return false; }
  [[nodiscard]] Status outcome() const override { return {}; }

 private:
  void take_replies();
  void write(size_t keys);
  [[nodiscard]] std::string name_of(size_t key) const;

  const Plan plan_;
  Transport& transport_;
  ConnId conn_ = kNoConn;
  bool up_ = false;
  bool stops_ = false;
  std::vector<int64_t> counts_;  // by key
  std::deque<size_t> awaited_;   // the keys of the requests in flight
  size_t next_key_ = 0;
  size_t pass_left_ = 0;
  Micros write_at_ = 0;
  uint64_t writes_ = 0;
  std::string complaint_;
};

}  // namespace chainring::sim
