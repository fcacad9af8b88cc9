// Lists in Redis' RDB format.
#include <algorithm>
#include <iterator>
#include <vector>

#include "engine/list/list.h"
#include "engine/rdb/type_rdb.h"
#include "engine/snapshot/frozen_value.h"

namespace chainring::engine {
namespace {

constexpr RdbForm kListForms[] = {RdbForm::list, RdbForm::list_ziplist, RdbForm::list_ziplists,
                                  RdbForm::list_listpacks};

void begin_reading_list(RdbReading& in, RdbValue& piece) {
  if (in.form == RdbForm::list) {
    piece.size = in.left = in.reader.length();
  } else if (in.form != RdbForm::list_ziplist) {
    in.left = in.reader.length();
    in.keeps_packed = in.keeps_packed && in.left == 1;
  }
}

bool read_list_part(RdbReading& in, RdbValue& piece) {
  if (in.form == RdbForm::list) return in.read_texts(piece, 1);
  if (in.form != RdbForm::list_listpacks) return in.read_packed(piece, read_ziplist);
  const uint64_t kind = in.reader.length();
  return kind == kRdbPlainNode ? in.read_texts(piece, 1) : kind == kRdbPackedNode && in.read_listpack(piece, true);
}

bool add_to_list(RdbBuilding& to, const RdbValue& piece) {
  if (!piece.packed.empty())
    return to.adopt({Encoding::listpack, Listpack::make(piece.packed)}, 2 * piece.packed.size());
  to.make_if_missing(ValueType::list);
  if (piece.elements.empty()) return true;
  const auto payload = as_payload(list_size(to.value), piece.elements, to.steps);
  const Status status = type_ops(ValueType::list).run(to.context, to.value, kListInsert, *payload, nullptr);
  ASSERT(status.ok(), "elements can always be appended");
  return true;
}

// Returns the size of the element.
size_t write_next_element(RdbWriter& writer, ListReader& reader) {
  ASSERT(!reader.at_end(), "the list has the elements that were counted");
  IntegerText scratch;
  const std::string_view text = reader.get().as_text(scratch);
  writer.string(text);
  reader.next();
  return text.size();
}

void write_list(RdbWriting& out, const Value& value) {
  if (out.in_file && value.encoding == Encoding::listpack) {
    out.begin(RdbForm::list_listpacks);
    out.writer.length(1);
    out.writer.length(kRdbPackedNode);
    return out.writer.string(Listpack(value.data).bytes());
  }
  out.begin(RdbForm::list);
  out.writer.length(out.entry.elements());
  for (ListReader all(value, 0); !all.at_end();) write_next_element(out.writer, all);
}

// Describes the present list as a sequence of runs. The elements behind the last run are new.
class FrozenList final : public FrozenValue {
 public:
  FrozenList(uint64_t size, QueuedTexts& texts) : texts_(texts), groups_(1) {
    groups_[0].size = groups_[0].runs.emplace_back().unread = size;
  }

  void before_change(const Entry& entry, const ValueChange& change) override {
    if (change.code == kListRemove) {
      ListRanges ranges(change.payload);
      uint64_t removed = 0;
      for (ListRanges::Range range; ranges.next(range); removed += range.count)
        remove(entry.value(), range.index + removed, range.index, range.count);
      return;
    }
    ByteReader reader(change.payload);
    const uint64_t index = reader.varint();
    if (change.code == kListAssign) {
      remove(entry.value(), index, index, 1);
      return insert(index, 1);
    }
    uint64_t count = 0;
    ListTexts texts(reader.rest());
    for (std::string_view text; texts.next(text);) ++count;
    insert(index, count);
  }

  bool read(const Entry& entry, size_t work_max, RdbQueue& out) override {
    RdbWriter writer = out.writer(texts_);
    for (size_t work = 0; work < work_max && !groups_.empty(); work += sizeof(Run)) {
      Run& run = groups_.front().runs.front();
      held_bytes_ -= run.saved.held_bytes();
      out.append(run.saved);
      for (ListReader reader(entry.value(), run.skipped); run.unread > 0 && work < work_max; --run.unread) {
        work += kItemWorkBytes / 4 + write_next_element(writer, reader);
        ++run.skipped;
      }
      if (run.unread == 0) drop_first_run();
    }
    return !groups_.empty();
  }

  [[nodiscard]] uint64_t held_bytes() const override { return held_bytes_; }
  bool free_some() override {
    if (groups_.empty()) return false;
    std::vector<Run>& runs = groups_.back().runs;
    return runs.empty() ? erase_last(groups_) : runs.back().saved.free_some() || erase_last(runs);
  }

 private:
  static constexpr size_t kGroupRunsMax = 128;
  struct Run {
    uint64_t skipped = 0;  // it begins with so many elements that are new or have been read
    RdbQueue saved;        // old elements that were removed here
    uint64_t unread = 0;   // then come so many old elements
    [[nodiscard]] uint64_t size() const { return skipped + unread; }
  };
  // Groups let a search pass many runs at once.
  struct Group {
    std::vector<Run> runs;
    uint64_t size = 0;
  };
  struct Found {
    Group* group = nullptr;  // nullptr: the index is behind the last run
    std::vector<Run>::iterator run;
    uint64_t skipped_behind = 0;  // how many skipped elements the run has from the index on
  };

  // Returns the run with this index. It splits a run, so that no unread element of the result is before the index.
  Found split_at(uint64_t index) {
    auto group = groups_.begin();
    for (; group != groups_.end(); index -= group->size, ++group) {
      if (index < group->size && group->runs.size() >= kGroupRunsMax) group = halve(group);
      if (index < group->size) break;
    }
    if (group == groups_.end()) return {};
    auto run = group->runs.begin();
    for (; index >= run->size(); ++run) index -= run->size();
    if (index <= run->skipped) return {&*group, run, run->skipped - index};
    const uint64_t rest = run->size() - index;
    run->unread -= rest;
    held_bytes_ += sizeof(Run);
    return {&*group, group->runs.insert(run + 1, {0, {}, rest}), 0};
  }

  // Returns the first half.
  std::vector<Group>::iterator halve(std::vector<Group>::iterator group) {
    Group second;
    std::move(group->runs.begin() + kGroupRunsMax / 2, group->runs.end(), std::back_inserter(second.runs));
    group->runs.resize(kGroupRunsMax / 2);
    for (const Run& run : second.runs) second.size += run.size();
    group->size -= second.size;
    return groups_.insert(group + 1, std::move(second)) - 1;
  }

  void insert(uint64_t index, uint64_t count) {
    const Found found = split_at(index);
    if (found.group == nullptr) return;
    found.run->skipped += count;
    found.group->size += count;
  }

  // The op has not run yet, so `list` has the elements at `stored_at`, which counts its earlier ranges too.
  void remove(const Value& list, uint64_t stored_at, uint64_t index, uint64_t count) {
    while (count > 0) {
      const auto [group, run, skipped_behind] = split_at(index);
      if (group == nullptr) return;
      const uint64_t here = std::min(count, skipped_behind > 0 ? skipped_behind : run->unread);
      if (skipped_behind > 0) {
        run->skipped -= here;
      } else {
        save(*run, ListReader(list, stored_at), here);
        if (run->unread == 0 && run + 1 != group->runs.end()) join_with_next(*group, run);
      }
      group->size -= here;
      stored_at += here;
      count -= here;
    }
  }

  void save(Run& run, ListReader reader, uint64_t count) {
    held_bytes_ -= run.saved.held_bytes();
    RdbWriter writer = run.saved.writer(texts_);
    texts_.count_copy(sizeof(Run));
    for (run.unread -= count; count > 0; --count)
      texts_.count_copy(kItemWorkBytes / 4 + bytes_in_place(write_next_element(writer, reader)));
    held_bytes_ += run.saved.held_bytes();
  }

  void join_with_next(Group& group, std::vector<Run>::iterator run) {
    Run& next = run[1];
    held_bytes_ -= sizeof(Run) + run->saved.held_bytes() + next.saved.held_bytes();
    run->saved.append(next.saved);
    held_bytes_ += run->saved.held_bytes();
    run->skipped += next.skipped;
    run->unread = next.unread;
    group.runs.erase(run + 1);
  }

  void drop_first_run() {
    Group& group = groups_.front();
    const uint64_t skipped = group.runs.front().skipped;
    group.size -= skipped;
    group.runs.erase(group.runs.begin());
    held_bytes_ -= sizeof(Run);
    if (group.runs.empty()) groups_.erase(groups_.begin());
    if (groups_.empty()) return;
    groups_.front().runs.front().skipped += skipped;
    groups_.front().size += skipped;
  }

  QueuedTexts& texts_;
  std::vector<Group> groups_;  // each has a run
  uint64_t held_bytes_ = sizeof(Run);
};

std::unique_ptr<FrozenValue> freeze_list(RdbWriting& out, QueuedTexts& texts) {
  if (out.entry.encoding() != Encoding::quicklist) return nullptr;
  out.begin(RdbForm::list);
  out.writer.length(out.entry.elements());
  return std::make_unique<FrozenList>(out.entry.elements(), texts);
}

}  // namespace

extern constexpr TypeRdb kListRdb = {
    .forms = std::span<const RdbForm>(kListForms),
    .may_be_empty = false,
    .texts_per_element = 1,
    .begin_reading = begin_reading_list,
    .read_part = read_list_part,
    .add_piece = add_to_list,
    .add_deadlines = nullptr,
    .finish = nullptr,
    .write = write_list,
    .freeze = freeze_list,
    .append_command = "RPUSH",
    .length_command = "LLEN",
    .read_request = "LRANGE key 0 -1",
};

}  // namespace chainring::engine
