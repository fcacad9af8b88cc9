// Which requests of a client wait for its earlier writes to other places [signals-wait].
//
// A request that has to wait is *deferred*. It is not in its flow yet. The
// later requests of its own client for that place are deferred too [client-order]. The order outlasts the client's
// connection.
//
// If a waiting signal is followed by a write of a lower rank to its key or hash tag, as in DEL k and HSET k, the two
// count as *building* that key. They wait only for writes of the lowest rank, because each key of a bulk load would
// otherwise cost a round trip. For scripts, transactions and commands over several slots, the slot stands in for the
// hash tag. Only messages also wait for writes to their own slot, because the head answers a message that nobody hears
// without waiting for a commit.
//
// Thread-safety: none. Ownership: the requests are the caller's, and stay until remove().
#pragma once

#include <array>
#include <boost/unordered/unordered_flat_map.hpp>
#include <memory>
#include <vector>

#include "session/sender/outstanding.h"

namespace chainring::session {

// The unanswered writes and the deferred requests of one client. All lists are in the order of the client's requests.
struct Pipeline {
  template <ListHook Outstanding::* hook>
  using List = boost::intrusive::list<Outstanding, boost::intrusive::member_hook<Outstanding, ListHook, hook>,
                                      boost::intrusive::constant_time_size<false>>;
  static constexpr size_t kRanks = static_cast<size_t>(Rank::none);

  ClientId client = 0;
  size_t requests = 0;  // that point to it
  bool has_changed = false;
  std::array<List<&Outstanding::rank_hook>, kRanks> writes;
  List<&Outstanding::queue_hook> deferred;
  boost::unordered_flat_map<Place, uint32_t> deferred_at;  // how many
};

class PipelineOrder {
 public:
  // It may set the stage to `deferred`. `key` is the first key of the request, or empty.
  void add(Outstanding& request, std::string_view key) {
    if (request.rank != Rank::none || deferred_ != 0) add_to_pipeline(request, key);
  }
  // The request was answered, or has failed. REQUIRES: it is not deferred.
  void remove(Outstanding& request) {
    if (request.pipeline != nullptr) remove_from_pipeline(request);
  }
  void end_deferral(Outstanding& request);
  [[nodiscard]] bool defers(ClientId client, Place place) { return deferring(client, place) != nullptr; }
  // The client's pipeline if it has a deferred request for the place; otherwise nullptr.
  [[nodiscard]] Pipeline* deferring(ClientId client, Place place) {
    Pipeline* const pipeline = deferred_ == 0 ? nullptr : find(client);
    return pipeline != nullptr && pipeline->deferred_at.contains(place) ? pipeline : nullptr;
  }

  [[nodiscard]] bool has_changes() const { return !changed_.empty(); }
  // The deferred requests that wait for no write now, in their order. The caller ends their deferral.
  [[nodiscard]] std::vector<Outstanding*> take_free();

 private:
  void add_to_pipeline(Outstanding& request, std::string_view key);
  void remove_from_pipeline(Outstanding& request);
  [[nodiscard]] Pipeline* find(ClientId client);
  Pipeline& begin_pipeline(ClientId client);
  void defer(Pipeline& pipeline, Outstanding& request, std::string_view key);
  void note_change(Pipeline& pipeline);

  boost::unordered_flat_map<ClientId, std::unique_ptr<Pipeline>> pipelines_;
  size_t sweep_from_ = 0;     // at this number of pipelines, those without requests are removed
  Pipeline* last_ = nullptr;  // that was looked up
  std::vector<ClientId> changed_;
  size_t deferred_ = 0;
};

// The rank of a command with keys, or of PUBLISH. The Dispatcher raises it for locks.
[[nodiscard]] inline Rank rank_of(const protocol::CommandSpec& command) {
  if (!protocol::may_write(command)) return Rank::none;
  if (protocol::publishes(command)) return Rank::message;
  if (!command.has(protocol::kSignals)) return Rank::ordinary;
  using Id = protocol::CommandId;
  const Id id = command.id;
  const bool deletes = id == Id::del || id == Id::unlink || id == Id::getdel || id == Id::delex || id == Id::delifeq;
  return deletes || protocol::runs_script(command) ? Rank::release : Rank::push;
}

}  // namespace chainring::session
