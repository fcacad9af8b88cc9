// A simulated client of a router that runs transactions over many slots:
//
// - money moves between accounts, by transactions, scripts and watched reads; in every read the sum is the same;
// - what a script makes and removes again is seen by nobody, not by KEYS either;
// - transactions and scripts append to several lists, one of them a lock, and read them (list_history.h);
// - such transactions are pipelined, with ordinary commands between them, and run in their order;
// - twins are written together, with one deadline; in every read they are equal;
// - a baton is renamed from key to key; nobody ever sees two.
//
// Thread-safety: none.
#pragma once

#include <deque>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/resp.h"
#include "tests/sim/clients/router_client.h"

namespace chainring::sim {

// All keys that these clients use; no other client does.
[[nodiscard]] std::vector<std::string> spanning_keys();

class SpanningClient final : public RouterClient {
 public:
  using RouterClient::RouterClient;

 private:
  enum class Call : uint8_t {
    transfer,
    watched_read,
    watched_transfer,
    sum,
    lists,
    twins,
    pass_baton,
    count_batons,
    sort,
    look_for_ghost
  };

  void call() override;
  void take_reply(const protocol::ReplyValue& reply) override;
  void take_skipped(const protocol::ReplyValue& reply) override;
  void lost() override { pipelined_.clear(); }
  // Reads everything once more.
  void last_call(size_t left) override;
  [[nodiscard]] size_t last_call_count() const override { return 2; }

  void ask(const std::vector<Command>& commands, Call what);  // several: between MULTI and EXEC
  void transfer();
  void use_twins();
  void transfer_watched(const protocol::ReplyValue& seen);
  void use_lists(bool reads_all);
  void pipeline_lists();
  void took_lists(size_t index, const protocol::ReplyValue& reply);
  void took_sum(const protocol::ReplyValue& reply);
  void seen_in_part(std::string_view what);
  void complain(std::string_view about, const protocol::ReplyValue& reply);
  [[nodiscard]] const std::string& any_but(const std::string& but, const std::vector<std::string>& keys);

  Call what_ = Call::transfer;
  size_t transaction_ = 0;                       // in the notebook, of lists
  std::deque<std::optional<size_t>> pipelined_;  // for each skipped reply, the transaction that it ends
  std::string from_, to_;                        // accounts of a watched transfer
};

}  // namespace chainring::sim
