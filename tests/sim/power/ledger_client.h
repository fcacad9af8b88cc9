// The client that writes a Ledger, one write after the other, through one router. Most writes also overwrite a long
// value, so that the logs grow and are rewritten.
//
// Thread-safety: none. What the constructor takes is not owned and outlives it.
#pragma once

#include "tests/sim/clients/router_client.h"
#include "tests/sim/power/ledger.h"

namespace chainring::sim {

class LedgerClient final : public RouterClient {
 public:
  enum class Task : uint8_t {
    write,
    write_little,  // without the long values, so that only the time makes a node sync its log
    read,          // all its keys at once, until that succeeds
  };
  // Between its writes, the client reads the keys of the ledgers that it `watches`.
  LedgerClient(Ledger& ledger, std::span<Ledger> watches, Task task, Plan plan, Notebook& notebook,
               const Micros& world_time, Transport& transport, Random& random)
      : RouterClient(std::move(plan), notebook, world_time, transport, random),
        ledger_(ledger),
        watches_(watches),
        task_(task) {}

  [[nodiscard]] const std::vector<std::string>& values() const { return values_; }  // empty until it has read them

 private:
  void call() override;
  void take_reply(const protocol::ReplyValue& reply) override;
  void last_call(size_t /*left*/) override {}
  [[nodiscard]] size_t last_call_count() const override { return 0; }
  void write();

  Ledger& ledger_;
  const std::span<Ledger> watches_;
  Ledger* watched_ = nullptr;  // by the present call
  const Task task_;
  std::vector<std::string> values_;
};

}  // namespace chainring::sim
