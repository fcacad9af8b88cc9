// Observes how the keys of a node are used, and answers RING TOP and HOTKEYS for it (docs/design/usage.md).
//
// Commands are sampled and keys are counted only while somebody asks. A node samples up to about 20,000 commands a
// second, and each stands for those that were skipped. It walks its keys in short steps, in an order that makes the
// beginning a fair sample. The prediction of hit ratios and the count of the time that transactions lose run all the
// time.
//
// **[key-counts-once]** Only the head of a slot counts its keys and evictions. A request counts at the one node that
// executes it.
//
// The nodes keep the state of HOTKEYS, so all routers and their workers see the same tracking. A node that restarts
// takes no part in it until the next HOTKEYS START.
//
// Deterministic. Thread-safety: none; one owner. What the constructor takes is not owned and outlives it. The wall time
// of a Now is the time of keys.
#pragma once

#include <optional>

#include "node/execution/slot_statistics.h"
#include "node/usage/curve_feed.h"
#include "node/usage/key_census.h"
#include "node/usage/lost_time.h"
#include "node/usage/request_counts.h"

namespace chainring::node {

class Usage final : private engine::UsageObserver {
 public:
  // The counts of RING TOP cover one to two periods. They are dropped when nobody has asked for a period.
  static constexpr Micros kTopPeriod = 5 * kMicrosPerSecond;

  Usage(engine::Database& database, const SlotStatistics& statistics, std::function<CurveFeed::Room()> room);
  ~Usage() override;
  Usage(const Usage&) = delete;
  Usage& operator=(const Usage&) = delete;

  void set_headed(std::vector<protocol::SlotRange> slots);
  [[nodiscard]] CurveFeed& curve() { return curve_; }
  [[nodiscard]] LostTime& lost_time() { return lost_time_; }
  [[nodiscard]] const LargestSlots& largest_slots() const { return largest_slots_; }

  // Fills in the candidates for rules, and the large slot. `capacity` is Settings::data_capacity(), here and below.
  void describe_placement(protocol::NodeLoad& load, uint64_t capacity, Micros now);
  // The first call starts the counting of requests and keys, so it reports none yet.
  [[nodiscard]] protocol::TopReport top(uint64_t capacity, Micros now);
  // Executes a subcommand of HOTKEYS. REQUIRES: protocol::tracks_hot_keys(id).
  [[nodiscard]] protocol::HotKeysReport hot_keys(protocol::CommandId id, std::span<const std::string_view> args,
                                                 Now now);

  void work(Micros now);
  [[nodiscard]] Micros next_work() const { return work_at_; }

 private:
  struct Top {
    Micros asked_at;
    RequestCounts present, earlier;
    std::optional<KeyCensus> census = {}, last_census = {};
    Micros census_began_at = 0, census_due_at = 0;
  };
  struct Tracking {
    protocol::HotKeysReport report;  // final once it is not active
    RequestCounts counts;
    uint64_t cpu_ns_before = 0;
  };

  [[nodiscard]] uint32_t draw_command() override;
  void on_sampled_command(const engine::Call& call, size_t reply_bytes) override;
  void on_read(const engine::Call& call, const engine::Key& key, const engine::Entry* entry) override;
  void before_write(const engine::Key& key) override { curve_.before_write(key); }
  void after_writes() override { curve_.after_writes(); }
  void on_flush(uint16_t databases) override { curve_.on_flush(databases); }
  void on_eviction(std::string_view key) override;

  void continue_top(Top& top, Micros now);
  void update_tracking(Micros now);
  void stop_tracking(Micros now);
  void schedule(Micros now);
  [[nodiscard]] uint64_t headed_keys() const;

  engine::KeyStore& store_;
  const SlotStatistics& statistics_;
  CurveFeed curve_;
  LostTime lost_time_;
  LargestSlots largest_slots_{store_};
  std::vector<protocol::SlotRange> headed_;
  std::optional<Top> top_;
  Tracking tracking_;
  SeededRandom random_{1};
  uint32_t weight_ = 1;    // one of so many commands is sampled
  uint64_t commands_ = 0;  // since weighed_at_
  Micros weighed_at_ = 0;
  Micros work_at_ = kNever;
};

}  // namespace chainring::node
