// Answers PUBSUB. A query that has to look at many names takes several turns [subscriptions-in-steps]. It then reports
// each name that has had subscribers all the time, and none that has had none.
//
// Thread-safety: none; one owner. What the constructor gets is not owned and outlives it. Units: work is in bytes, as
// NameTable::bytes_of() counts them. Limits: the queries that wait take at most MemoryLimit::queue_bytes_max().
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "node/channels/listeners.h"
#include "node/execution/execution.h"
#include "node/store/store.h"
#include "protocol/command/command.h"
#include "protocol/glob.h"
#include "protocol/wire/channel_messages.h"

namespace chainring::node {

class ChannelQueries {
 public:
  // The work of one turn for new queries, and as much again for those that wait.
  static constexpr size_t kStepBytes = 512 << 10;

  ChannelQueries(const Listeners& listeners, Store& store) : listeners_(listeners), store_(store) {}

  void run(const Execution& request);
  [[nodiscard]] bool has_work() const { return !waiting_.empty(); }
  void work();  // call it once in a turn

 private:
  struct Query {
    RequestContext requested;
    protocol::CommandId command = protocol::CommandId::count_;
    protocol::ChannelKind kind = protocol::ChannelKind::channel;
    std::vector<std::string> args;
    std::optional<protocol::Glob> pattern;
    std::string_view prefix;           // with which all matching names begin
    std::optional<std::string> after;  // the last name that it has looked at
    size_t found = 0;
    std::string elements;     // of the reply
    uint64_t long_steps = 0;  // that the pattern has taken beyond the usual ones
    std::string_view error;
    size_t bytes = 0;  // its part of waiting_bytes_
  };

  // These return whether the query is complete, and add their work to `spent`.
  [[nodiscard]] bool advance(Query& query, size_t& spent, size_t spent_max);
  [[nodiscard]] bool count_subscribers(Query& query, size_t& spent, size_t spent_max) const;
  [[nodiscard]] bool find_names(Query& query, size_t& spent, size_t spent_max) const;
  [[nodiscard]] static bool matches(Query& query, std::string_view name, size_t& spent);

  const Listeners& listeners_;
  Store& store_;
  std::deque<std::unique_ptr<Query>> waiting_;  // they run one after the other, so only one long reply grows
  size_t waiting_bytes_ = 0;
  size_t spent_on_new_ = 0;  // since the last work()
};

}  // namespace chainring::node
