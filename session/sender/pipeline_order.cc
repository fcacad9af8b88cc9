#include "session/sender/pipeline_order.h"

#include <bitset>

#include "protocol/slot.h"

namespace chainring::session {
namespace {

constexpr size_t kIdlePipelines = 2048;  // about so many are kept for the next writes of their clients
// A search ends after so many requests that have to wait. The next change of the pipeline begins another one.
constexpr size_t kPassedRequestsMax = 1024;
// How far a write looks back for a signal on its hash tag, among the deferred requests.
constexpr size_t kBuiltWithin = 64;

uint64_t position_of(const Outstanding& request) { return request.to.ticket.position; }

// Only a request that is routed again belongs anywhere but at the end.
void insert_in_order(auto& list, Outstanding& request) {
  auto behind = list.end();
  while (behind != list.begin() && position_of(*std::prev(behind)) > position_of(request)) --behind;
  list.insert(behind, request);
}

// A request of each rank waits for the earlier writes whose ranks are below this number.
constexpr auto kAwaitedRanks = [] {
  std::array<uint8_t, Pipeline::kRanks + 1> awaited{};
  for (size_t rank = 0; rank < Pipeline::kRanks; ++rank)
    awaited[rank] = static_cast<uint8_t>(is_publishing(static_cast<Rank>(rank)) ? Pipeline::kRanks : rank);
  return awaited;
}();

size_t awaited_ranks(const Outstanding& request) {
  return kAwaitedRanks[static_cast<size_t>(request.builds ? Rank::building : request.rank)];
}

// If the last write of the request's own rank is for the same place, that one has waited for the others of this rank.
bool may_wait_for(const Pipeline& pipeline, size_t rank, const Outstanding& request) {
  const auto& writes = pipeline.writes[rank];
  return !writes.empty() && (rank != static_cast<size_t>(request.rank) || writes.back().place != request.place);
}

// Without this, each pair of DEL and HSET in a pipeline would wait for the pair before it.
void join_signals_on_its_tag(Pipeline& pipeline, Outstanding& write) {
  size_t left = kBuiltWithin;
  for (auto before = pipeline.deferred.rbegin(); before != pipeline.deferred.rend() && left > 0; ++before, --left) {
    const bool has_other_tag = before->tag_hash != write.tag_hash && before->tag_hash != 0 && write.tag_hash != 0;
    if (before->place != write.place || has_other_tag || before->rank > Rank::release || is_publishing(before->rank))
      continue;
    if (before->rank <= write.rank && !(before->builds && write.rank == Rank::ordinary)) continue;
    write.builds = true;
    if (std::exchange(before->builds, true)) break;
  }
  if (write.builds) write.rank = Rank::building;
}

// The oldest unanswered write of one rank, and the oldest one that has another place than that.
struct OldestWrites {
  Place place = 0;
  uint64_t position = UINT64_MAX;
  uint64_t elsewhere = UINT64_MAX;

  // The head of a slot keeps writes in order, but it sends a message before earlier writes are committed.
  [[nodiscard]] bool hold_back(const Outstanding& request) const {
    return (request.place == place && request.rank != Rank::message ? elsewhere : position) < position_of(request);
  }
};

void find_free(Pipeline& pipeline, std::vector<Outstanding*>& free) {
  std::array<OldestWrites, Pipeline::kRanks> oldest;
  for (size_t rank = 0; rank < oldest.size(); ++rank) {
    const auto& writes = pipeline.writes[rank];
    if (writes.empty()) continue;
    const Place place = writes.front().place;
    const auto other = std::find_if(writes.begin(), writes.end(), [&](const auto& one) { return one.place != place; });
    oldest[rank] = {place, position_of(writes.front()), other == writes.end() ? UINT64_MAX : position_of(*other)};
  }
  std::bitset<kPlaceCount> blocked;
  size_t passed = 0;
  for (Outstanding& request : pipeline.deferred) {
    const auto hold_back = [&](const OldestWrites& writes) { return writes.hold_back(request); };
    if (!blocked[request.place] && std::none_of(oldest.begin(), oldest.begin() + awaited_ranks(request), hold_back)) {
      free.push_back(&request);
      continue;
    }
    blocked[request.place] = true;
    if (++passed == kPassedRequestsMax) return;
  }
}

}  // namespace

// A request that may have to wait is deferred. take_free() decides that exactly, once for all requests of a turn.
void PipelineOrder::add_to_pipeline(Outstanding& request, std::string_view key) {
  Pipeline* const found = find(request.to.ticket.client);
  const bool is_behind = found != nullptr && !found->deferred.empty() && found->deferred_at.contains(request.place);
  if (request.rank == Rank::none && !is_behind) return;
  Pipeline& pipeline = found != nullptr ? *found : begin_pipeline(request.to.ticket.client);
  request.pipeline = &pipeline;
  request.builds = false;
  ++pipeline.requests;
  bool may_wait = is_behind;
  for (size_t rank = 0; rank < awaited_ranks(request); ++rank)
    may_wait = may_wait || may_wait_for(pipeline, rank, request);
  if (may_wait) defer(pipeline, request, key);
  if (request.rank != Rank::none) insert_in_order(pipeline.writes[static_cast<size_t>(request.rank)], request);
}

[[gnu::noinline]] void PipelineOrder::defer(Pipeline& pipeline, Outstanding& request, std::string_view key) {
  request.tag_hash = key.empty() ? 0 : protocol::key_hash(protocol::hash_tag(key));
  if (request.rank < Rank::release && !is_publishing(request.rank) && pipeline.deferred_at.contains(request.place))
    join_signals_on_its_tag(pipeline, request);
  request.stage = Stage::deferred;
  insert_in_order(pipeline.deferred, request);
  ++pipeline.deferred_at[request.place];
  ++deferred_;
  note_change(pipeline);
}

void PipelineOrder::end_deferral(Outstanding& request) {
  ASSERT(request.stage == Stage::deferred, "a deferral ends once");
  Pipeline& pipeline = *request.pipeline;
  request.stage = Stage::in_hand;
  pipeline.deferred.erase(pipeline.deferred.iterator_to(request));
  if (--pipeline.deferred_at[request.place] == 0) pipeline.deferred_at.erase(request.place);
  if (pipeline.deferred.empty()) pipeline.deferred_at.rehash(0);
  --deferred_;
}

void PipelineOrder::remove_from_pipeline(Outstanding& request) {
  Pipeline& pipeline = *std::exchange(request.pipeline, nullptr);
  if (request.rank != Rank::none) {
    auto& writes = pipeline.writes[static_cast<size_t>(request.rank)];
    writes.erase(writes.iterator_to(request));
  }
  if (!pipeline.deferred.empty()) note_change(pipeline);
  --pipeline.requests;
}

std::vector<Outstanding*> PipelineOrder::take_free() {
  std::vector<Outstanding*> free;
  for (const ClientId client : std::exchange(changed_, {})) {
    Pipeline* const pipeline = find(client);
    if (pipeline != nullptr && std::exchange(pipeline->has_changed, false)) find_free(*pipeline, free);
  }
  return free;
}

[[gnu::noinline]] void PipelineOrder::note_change(Pipeline& pipeline) {
  if (!std::exchange(pipeline.has_changed, true)) changed_.push_back(pipeline.client);
}

Pipeline* PipelineOrder::find(ClientId client) {
  if (last_ != nullptr && last_->client == client) return last_;
  const auto found = pipelines_.find(client);
  last_ = found == pipelines_.end() ? nullptr : found->second.get();
  return last_;
}

[[gnu::noinline]] Pipeline& PipelineOrder::begin_pipeline(ClientId client) {
  if (pipelines_.size() >= sweep_from_) {
    erase_if(pipelines_, [](const auto& one) { return one.second->requests == 0; });
    sweep_from_ = 2 * pipelines_.size() + kIdlePipelines;
  }
  last_ = pipelines_.try_emplace(client, std::make_unique<Pipeline>()).first->second.get();
  last_->client = client;
  return *last_;
}

}  // namespace chainring::session
