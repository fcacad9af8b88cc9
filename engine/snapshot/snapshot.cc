#include "engine/snapshot/snapshot.h"

#include <algorithm>
#include <bitset>
#include <set>
#include <utility>
#include <vector>

#include "base/check.h"
#include "engine/keyspace/snapshots.h"
#include "engine/snapshot/saved_keys.h"
#include "engine/snapshot/unread_items.h"

namespace chainring::engine {

// Knows which keys have not been visited yet.
class Snapshot::State final : public Snapshots::Reader {
 public:
  State(KeyStore& store, const Start& start)
      : store_(store), snapshots_(Snapshots::join(store, *this)), cut_(start.cut), saved_(snapshots_, start) {
    ASSERT(start.copied_bytes_max > 0 && start.copied_bytes_max <= start.whole_bytes_max, "a copied key is whole");
    for (const Slot slot : start.unsettled) unread_[slot] = unsettled_[slot] = true;
    for (const auto& [first, last] : start.slots) {
      for (Slot slot = first; slot <= last; ++slot) {
        if (unread_[slot] || store.counts(slot).keys == 0) continue;
        unread_[slot] = true;
        to_read_.push_back(slot);
      }
    }
  }
  ~State() override {
    release();
    Snapshots::leave(store_, *this);
  }
  State(const State&) = delete;
  State& operator=(const State&) = delete;

  void settle(Slot slot) {
    if (!unsettled_[slot]) return;
    unsettled_[slot] = false;
    to_read_.push_back(slot);
    if (progress_[slot] != nullptr) begin_walks(slot);
  }

  void read(size_t work_max, Piece& piece) {
    size_t work = saved_.take_whole(work_max, piece);
    SavedKeys::Output out(piece);
    while (work < work_max && !to_read_.empty()) {
      const Slot slot = to_read_.back();
      if (unread_[slot]) work += kItemWorkBytes + read_slot(slot, work_max - work, out);
      if (!unread_[slot]) to_read_.pop_back();
    }
  }

  [[nodiscard]] SavedKeys& saved() { return saved_; }
  [[nodiscard]] Fault fault() const { return fault_; }
  [[nodiscard]] bool is_done() const { return fault_ == Fault::none && saved_.empty() && unread_.none(); }
  [[nodiscard]] uint64_t held_bytes() const {
    return progress_bytes_ + (saved_.empty() ? 0 : saved_.held_bytes() + snapshots_.texts().held_bytes());
  }
  void set_limit(uint64_t total, uint64_t least) {
    total_bytes_max_ = total;
    granted_bytes_ = least;
    check_limit();
  }

  [[nodiscard]] uint64_t cut() const override { return cut_; }

  void before_key_change(const Key& key, bool is_late) override {
    if (!must_save(key.slot, key.db, is_late)) return;
    Progress& progress = progress_of(key.slot);
    if (!progress.walked[key.db]) return save_by_name(progress, key);
    Walk* const walk = find_walk(key.slot, store_.keyspace(key.slot, key.db));
    if (walk == nullptr) return;
    progress_bytes_ -= walk->unread.held_bytes();
    walk->unread.visit_cell(walk->keys->table, key.hash, [&](const Entry& entry) {
      if (!progress.has_name(walk->db, entry)) saved_.save(entry, walk->db);
    });
    progress_bytes_ += walk->unread.held_bytes();
  }

  // The other databases of the slot may still have changes that will be rolled back.
  void before_database_change(Slot slot, uint8_t db, bool is_late) override {
    if (!must_save(slot, db, is_late)) return;
    progress_of(slot);
    begin_walk(slot, db);
  }

  void on_swapped(Slot slot, const Keyspace& one, const Keyspace& other) override {
    Walk* const of_one = find_walk(slot, &one);
    if (Walk* const of_other = find_walk(slot, &other)) of_other->keys = &one;
    if (of_one != nullptr) of_one->keys = &other;
  }

  bool reads(Slot slot, const Keyspace& keys) override { return find_walk(slot, &keys) != nullptr; }

  void on_dropped(Slot slot, const Keyspace& keys, const std::shared_ptr<Keyspace>& kept) override {
    std::vector<Walk>& walks = progress_[slot]->walks;
    std::swap(*find_walk(slot, &keys), walks.back());
    if (kept == nullptr) return end_last_walk(walks);
    walks.back().keys = kept.get();
    walks.back().kept = kept;
    progress_bytes_ += kept->memory_bytes();
    if (!unsettled_[slot]) to_read_.push_back(slot);
  }

  void check_limit() override {
    if (fault_ != Fault::none) return;
    const uint64_t held = held_bytes();
    const uint64_t limit =
        std::max(granted_bytes_, total_bytes_max_ - std::min(total_bytes_max_, store_.memory_bytes()));
    if (held > limit || saved_.has_lacked_room()) return fail(Fault::too_large);
    saved_.set_room(limit - held);
  }

 private:
  // A walk follows its keys to another database, into an undo log and back.
  struct Walk {
    const Keyspace* keys;
    uint8_t db;  // at the cut
    UnreadItems unread;
    std::shared_ptr<Keyspace> kept;  // owns `keys` if the store has dropped them
  };
  using NameView = std::pair<uint8_t, std::string_view>;
  struct NameOrder : std::less<> {
    bool operator()(NameView one, NameView other) const { return one < other; }
  };
  struct Progress {
    [[nodiscard]] bool has_name(uint8_t db, const Entry& entry) const {
      return !names.empty() && names.contains(NameView{db, entry.key()});
    }
    std::vector<Walk> walks;                                     // the last one is read first
    std::set<std::pair<uint8_t, std::string>, NameOrder> names;  // keys with late changes before their walk began
    uint64_t name_bytes = 0;
    std::bitset<kDatabaseCount> walked;  // the databases whose keys at the cut are read by walks, if they had any
  };

  bool must_save(Slot slot, uint8_t db, bool is_late) {
    if (!unread_[slot]) return false;
    if (is_late) return true;
    if (!unsettled_[slot] || (progress_[slot] != nullptr && progress_[slot]->walked[db])) fail(Fault::early_change);
    return false;
  }

  Progress& progress_of(Slot slot) {
    if (progress_[slot] == nullptr) {
      progress_[slot] = std::make_unique<Progress>();
      progress_bytes_ += sizeof(Progress);
      if (!unsettled_[slot]) begin_walks(slot);
    }
    return *progress_[slot];
  }

  void begin_walks(Slot slot) {
    for (uint8_t db = 0; db < kDatabaseCount; ++db) begin_walk(slot, db);
  }

  // The walks of dropped keys stay at the back.
  void begin_walk(Slot slot, uint8_t db) {
    Progress& progress = *progress_[slot];
    if (progress.walked[db]) return;
    progress.walked[db] = true;
    const Keyspace* const keys = store_.keyspace(slot, db);
    if (keys == nullptr || keys->table.size() == 0) return;
    progress.walks.insert(progress.walks.begin(), {keys, db, UnreadItems(keys->table.size()), nullptr});
    progress_bytes_ += sizeof(Walk);
  }

  Walk* find_walk(Slot slot, const Keyspace* keys) {
    if (progress_[slot] == nullptr) return nullptr;
    const auto found = std::ranges::find(progress_[slot]->walks, keys, &Walk::keys);
    return found == progress_[slot]->walks.end() ? nullptr : &*found;
  }

  void end_last_walk(std::vector<Walk>& walks) {
    const Walk& walk = walks.back();
    progress_bytes_ -= sizeof(Walk) + walk.unread.held_bytes() + (walk.kept ? walk.kept->memory_bytes() : 0);
    walks.pop_back();
  }

  void save_by_name(Progress& progress, const Key& key) {
    if (!progress.names.emplace(key.db, key.text).second) return;
    progress.name_bytes += kMapNodeBytes + key.text.size();
    progress_bytes_ += kMapNodeBytes + key.text.size();
    if (const Entry* const entry = store_.find(key)) saved_.save(*entry, key.db);
  }

  // Returns its work.
  size_t read_slot(Slot slot, size_t work_max, SavedKeys::Output& out) {
    Progress& progress = progress_of(slot);
    size_t work = 0;
    if (!progress.walks.empty()) {
      Walk& walk = progress.walks.back();
      const auto bytes_of = [this](const Entry& entry) { return saved_.written_bytes(entry); };
      work = walk.unread.visit_next(walk.keys->table, work_max, bytes_of, [&](const Entry& entry) {
        if (!progress.has_name(walk.db, entry)) saved_.write_or_save(entry, walk.db, out);
      });
      walk.unread.empty() ? end_last_walk(progress.walks) : free_read_keys(walk, work);
    }
    if (progress.walks.empty()) end_slot(slot);
    return work;
  }

  // It frees more keys than `work` has read, to catch up with those that were read before the flush.
  void free_read_keys(Walk& walk, size_t work) {
    if (walk.kept.use_count() != 1) return;
    progress_bytes_ -= walk.kept->memory_bytes();
    snapshots_.free_before(*walk.kept, walk.unread.position(), 2 * work / kItemWorkBytes);
    progress_bytes_ += walk.kept->memory_bytes();
  }

  void end_slot(Slot slot) {
    unread_[slot] = unsettled_[slot] = false;
    const std::shared_ptr<Progress> progress = std::move(progress_[slot]);
    if (progress == nullptr) return;
    while (!progress->walks.empty()) end_last_walk(progress->walks);
    progress_bytes_ -= sizeof(Progress) + progress->name_bytes;
    if (!progress->names.empty()) snapshots_.free_later([progress] { return erase_last(progress->names); });
  }

  void release() {
    saved_.clear();
    to_read_.clear();
    for (Slot slot = 0; slot < kSlotCount; ++slot) {
      if (unread_[slot]) end_slot(slot);
    }
  }

  void fail(Fault fault) {
    fault_ = fault;
    release();
  }

  KeyStore& store_;
  Snapshots& snapshots_;
  const uint64_t cut_;
  SavedKeys saved_;
  std::bitset<kSlotCount> unread_;
  std::bitset<kSlotCount> unsettled_;  // among those
  std::vector<Slot> to_read_;          // from the back; a slot is added again when its keys are dropped
  std::vector<std::unique_ptr<Progress>> progress_{kSlotCount};  // by slot, from its first read or late change on
  uint64_t progress_bytes_ = 0;
  uint64_t total_bytes_max_ = UINT64_MAX;
  uint64_t granted_bytes_ = UINT64_MAX;
  Fault fault_ = Fault::none;
};

Snapshot::Snapshot(KeyStore& store, const Start& start) : state_(std::make_unique<State>(store, start)) {}
Snapshot::~Snapshot() = default;

void Snapshot::settle(Slot slot) { state_->settle(slot); }
void Snapshot::take_saved(size_t bytes, Piece& piece) { state_->saved().take_whole(bytes, piece); }
void Snapshot::read(size_t bytes, Piece& piece) { state_->read(bytes, piece); }
void Snapshot::read_long(size_t bytes, Piece& piece) { state_->saved().take_long(bytes, piece); }
bool Snapshot::has_long() const { return state_->saved().has_long(); }
bool Snapshot::is_within_long() const { return state_->saved().is_within_long(); }
bool Snapshot::is_done() const { return state_->is_done(); }
uint64_t Snapshot::held_bytes() const { return state_->held_bytes(); }
void Snapshot::set_limit(uint64_t total, uint64_t least) { state_->set_limit(total, least); }
Snapshot::Fault Snapshot::fault() const { return state_->fault(); }

}  // namespace chainring::engine
