#include "transfer/import_plan.h"

#include "base/settings/typed_list.h"
#include "base/text.h"
#include "base/world/log_frame.h"
#include "engine/ops.h"
#include "engine/rdb/slot_file.h"
#include "io/whole_file.h"
#include "node/disk/log_format.h"
#include "node/keys/slot_notes.h"
#include "tests/support/fixtures.h"

namespace chainring::transfer {
namespace {

using Lines = std::vector<std::string>;
constexpr Slot kLastSlot = kSlotCount - 1;

struct Unpaced final : engine::Pacer {
  void pace(size_t) override {}
};

// Files of slots, each with one key in its first slot: the file's name.
struct SavedSlots {
  std::string save(const std::string& name, Epoch epoch, Slot first, Slot last, uint8_t db = 0) const {
    std::string ops;
    engine::append_op(ops, {engine::OpCode::set, db, name, "value"});
    return save(name, epoch, first, last, ops);
  }
  std::string save(const std::string& name, Epoch epoch, Slot first, Slot last, const std::string& ops) const {
    engine::Database database({});
    std::string bytes;
    REQUIRE(database.apply(first, ops).ok());
    Unpaced pacer;
    engine::SlotFileWriter writer(database, pacer, {cluster, epoch, epoch, time},
                                  [&](const std::string& piece) { bytes += piece; });
    for (Slot slot = first; slot <= last; ++slot) writer.add(slot, "");
    writer.finish();
    std::string path = concat(directory.path(), '/', name, ".rdb");
    REQUIRE(io::write_file(path, bytes).ok());
    return path;
  }
  [[nodiscard]] Result<ImportPlan> plan() const { return plan_import({directory.path()}, {}); }

  TempDirectory directory;
  uint64_t cluster = 1;
  Millis time = 0;
};

// A log that begins with empty slots. Each item is a synced batch, and mark N is at second N.
class MadeLog {
 public:
  using Type = node::LogItemType;

  MadeLog(const SavedSlots& in, Incarnation writer, Slot first = 0, Slot last = kLastSlot)
      : directory_(in.directory.path()), name_{"n1", in.cluster, writer, 1} {
    add_frame(encode(node::LogFileHead{.name = name_}), node::kLogHeadFrame);
    for (Slot slot = first; slot <= last; ++slot)
      add(Type::copy_begin, slot).add(Type::copy_end, slot, encode(protocol::SlotSummary()));
  }

  template <class... Fields>
  MadeLog& add(Type type, Slot slot = 0, const Fields&... fields) {
    std::string batch = encode(time_);
    node::append_item(batch, type, slot, fields...);
    return add_frame(batch);
  }
  MadeLog& mark(protocol::Cut number) {
    time_ = static_cast<Millis>(number) * 1000;
    return add(Type::mark, 0, node::LogMark{number, time_});
  }
  MadeLog& set(Slot slot, std::string_view key) {
    std::string batch = encode(time_), ops;
    engine::append_op(ops, {engine::OpCode::set, 0, key, "value"});
    protocol::RecordHead head;
    head.slot = slot;
    head.sequence = ++sequences_[slot];
    node::RecordBody body;
    body.ops = ops;
    node::append_record_item(batch, head, body, 0);
    return add_frame(batch);
  }
  MadeLog& damage() {
    ++bytes_.back();
    return *this;
  }
  void crash() const { REQUIRE(io::write_file(concat(directory_, '/', name_.text()), bytes_).ok()); }
  void close() { add(Type::closed).crash(); }

 private:
  MadeLog& add_frame(const std::string& payload, uint8_t type = node::kLogBatchFrame) {
    std::string frame = std::string(kLogFrameHeaderBytes, '\0') + payload;
    finish_log_frame(frame, {name_.frame_seed(), bytes_.size()}, bytes_.size(), type);
    bytes_ += frame;
    return *this;
  }

  std::string directory_, bytes_;
  node::LogFileName name_;
  Millis time_ = 0;
  std::map<Slot, Sequence> sequences_;
};

Lines keys_of(const Result<ImportPlan>& plan) {
  REQUIRE(plan.status().message() == "");
  Lines keys;
  const auto take = [&](const engine::RdbRecord& record) {
    if (record.kind == engine::RdbRecord::Kind::key) keys.push_back(record.key);
    return Status();
  };
  for (const ImportFile& file : plan->files) REQUIRE(read_planned(file, take).ok());
  CHECK(keys.size() == plan->keys);
  return keys;
}

void cut_end(const std::string& path) { std::filesystem::resize_file(path, std::filesystem::file_size(path) - 3); }

}  // namespace

TEST_CASE("plan_import: takes each slot once, from its newest file, and names the slots that are not in order") {
  const SavedSlots saved;
  saved.save("a-old", 9, 0, 19);
  saved.save("b-new", 10, 0, 9);
  saved.save("c-copy", 10, 0, 9);
  saved.save("d-old", 9, 20, 29);
  saved.save("e-note", 10, 31, 39, engine::kNotesDatabase);
  const auto plan = saved.plan();
  CHECK(keys_of(plan) == Lines{"b-new", "d-old"});
  CHECK(plan->warnings == Lines{"16345 slots without a file: 30 40-16383",
                                "20 slots from an earlier shutdown than the others: 10-29",
                                "1 slot that may contain only a part of a transaction: 31"});
}

TEST_CASE("plan_import: carries out the votes of committed transactions, and no others", "[import-finishes]") {
  const auto set = [](std::string_view key) {
    std::string ops;
    engine::append_op(ops, {engine::OpCode::set, 0, key, "value"});
    return ops;
  };
  const auto id = [](uint64_t number) {
    protocol::TransactionId made;
    made.epoch = number;
    return made;
  };
  std::string votes = set("old"), decisions = set("at home");
  node::add_note(votes, node::lock_note_name(id(1)), node::LockNote{{}, set("committed")}.text());
  node::add_note(votes, node::lock_note_name(id(2)), node::LockNote{{}, set("aborted")}.text());
  node::add_note(votes, node::lock_note_name(id(3)), node::LockNote{}.text());
  node::add_note(votes, node::piece_note_name(id(3), 0), set("in pieces"));
  for (const uint64_t number : {1, 3}) node::add_note(decisions, node::decision_note_name(id(number)), "");
  const SavedSlots saved;
  saved.save("a", 10, 0, 9, decisions);
  saved.save("b", 10, 10, kLastSlot, votes);
  const auto plan = saved.plan();
  Lines keys = keys_of(plan);
  std::ranges::sort(keys);
  CHECK(keys == Lines{"at home", "committed", "in pieces", "old"});
  CHECK(plan->warnings.empty());
}

TEST_CASE("plan_import: a damaged file gives way to a copy, but not to an older one") {
  const SavedSlots saved;
  cut_end(saved.save("a", 10, 0, kLastSlot));
  CHECK(contains(saved.plan().status().message(), "a.rdb: "));
  saved.save("b", 9, 0, kLastSlot);
  CHECK(contains(saved.plan().status().message(), "a.rdb: "));
  saved.save("c", 10, 0, kLastSlot);
  const auto plan = saved.plan();
  CHECK(keys_of(plan) == Lines{"c"});
  CHECK(contains(plan->warnings.at(0), "a.rdb: "));
}

TEST_CASE("plan_import: refuses directories without slots, and with those of two clusters") {
  SavedSlots saved;
  engine::RdbFileWriter dump;
  dump.finish();
  REQUIRE(io::write_file(saved.directory.path() + "/dump.rdb", dump.take()).ok());
  CHECK(contains(saved.plan().status().message(), "no node has saved slots there"));
  saved.save("a", 10, 0, 9);
  CHECK(contains(saved.plan()->warnings.at(0), "dump.rdb: it is not a file that a node has saved"));
  saved.cluster = 2;
  saved.save("b", 10, 10, 19);
  CHECK(contains(saved.plan().status().message(), "come from different clusters"));
}

TEST_CASE("plan_import: takes each slot from the log or slot file that has it latest", "[import-newest-copy]") {
  SavedSlots saved;
  MadeLog(saved, 1).mark(5).set(0, "gone").add(MadeLog::Type::left, 0).mark(9).set(1, "new").close();
  MadeLog(saved, 2).mark(7).set(0, "stayed").set(1, "old").close();
  const auto plan = saved.plan();
  CHECK(keys_of(plan) == Lines{"new", "stayed"});
  CHECK(plan->warnings.empty());
  CHECK(saved.plan()->fingerprint == plan->fingerprint);
  saved.time = 8000;
  saved.save("file", 10, 0, 1);
  CHECK(keys_of(saved.plan()) == Lines{"new", "file"});

  saved.cluster = 2;
  MadeLog(saved, 3).mark(1).close();
  CHECK(contains(saved.plan()->warnings.at(0), "the log of an earlier cluster"));
  MadeLog(saved, 3).mark(20).close();
  CHECK(contains(saved.plan().status().message(), "come from different clusters"));
}

TEST_CASE("plan_import: reads the logs of a crash up to a common cut", "[import-newest-copy]") {
  const SavedSlots saved;
  MadeLog(saved, 1, 0, 0).mark(5).set(0, "a").mark(6).set(0, "half").mark(7).crash();
  MadeLog(saved, 2, 1).mark(5).set(1, "b").mark(6).crash();
  const auto plan = saved.plan();
  CHECK(keys_of(plan) == Lines{"a", "b"});
  CHECK(contains(plan->warnings.at(0), "may lack the latest writes: 0-16383"));
}

TEST_CASE("plan_import: a damaged log gives way to a copy, but not to an older one", "[import-newest-copy]") {
  const SavedSlots saved;
  MadeLog(saved, 1).mark(9).set(0, "a").damage().close();
  CHECK(contains(saved.plan().status().message(), "it is damaged"));
  MadeLog(saved, 2).mark(5).set(0, "b").close();
  CHECK(contains(saved.plan().status().message(), "it is damaged"));
  MadeLog(saved, 3).mark(9).set(0, "c").close();
  const auto plan = saved.plan();
  CHECK(keys_of(plan) == Lines{"c"});
  CHECK(contains(plan->warnings.at(0), "it is damaged"));
}

TEST_CASE("plan_import: takes only the selected keys", "[import-selects]") {
  const SavedSlots saved;
  saved.save("a1", 1, 0, 0, 0);
  saved.save("a2", 1, 1, 1, 2);
  saved.save("b2", 1, 2, kLastSlot, 2);
  const auto plan_for = [&](KeySelection selection) {
    ImportChecks checks;
    checks.selection = std::move(selection);
    return plan_import({saved.directory.path()}, checks);
  };
  CHECK(keys_of(plan_for({2, {}})) == Lines{"a2", "b2"});
  CHECK(keys_of(plan_for({{}, "a*"})) == Lines{"a1", "a2"});
  CHECK(keys_of(plan_for({2, "a*"})) == Lines{"a2"});
  CHECK(plan_for({2, {}})->fingerprint != plan_for({0, {}})->fingerprint);
}

TEST_CASE("plan_import: ends the commands before a time, and only if the rest is earlier", "[import-until]") {
  const TempDirectory directory;
  const auto commands_before = [&](int64_t second, const Lines& lines) {
    std::string bytes, names;
    for (const std::string& line : lines) {
      line.starts_with('#') ? append_text(bytes, line, "\r\n")
                            : protocol::append_request(bytes, split_exactly(line, ' '));
    }
    const std::string path = concat(directory.path(), "/log.aof");
    REQUIRE(io::write_file(path, bytes).ok());
    ImportChecks checks;
    checks.until = second * kMillisPerSecond;
    const Result<ImportPlan> plan = plan_import({path}, checks);
    if (!plan) return std::string(plan.status().message());
    REQUIRE(read_planned(plan->files.at(0), {}, [&](std::span<const std::string_view> words) {
              names += words.back();
              return Status();
            }).ok());
    return names;
  };
  const Lines log = {"DEL a", "#TS:5", "DEL b", "MULTI", "DEL c", "#TS:6", "DEL d", "EXEC", "#TS:7", "JSON.DEL e"};
  CHECK(contains(commands_before(5, log), "the first known time of the data is 1970-01-01 00:00:05 UTC"));
  CHECK(commands_before(6, log) == "ab");
  CHECK(commands_before(7, log) == "abMULTIcdEXEC");
  CHECK(contains(commands_before(7, {"DEL a"}), "--until needs timestamps"));
}

TEST_CASE("read_planned: refuses a file that has changed since it was checked") {
  const SavedSlots saved;
  saved.save("a", 10, 0, 9);
  const auto plan = saved.plan();
  saved.save("a", 11, 0, 10);
  CHECK(contains(read_planned(plan->files.at(0), [](const auto&) { return Status(); }).message(), "has changed"));
  CHECK(saved.plan()->fingerprint != plan->fingerprint);
}

}  // namespace chainring::transfer
