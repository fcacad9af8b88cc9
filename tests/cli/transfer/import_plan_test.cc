#include "cli/transfer/import_plan.h"

#include "base/text.h"
#include "cli/host/system.h"
#include "engine/ops.h"
#include "engine/rdb/slot_file.h"
#include "tests/cli/program.h"

namespace chainring::cli {
namespace {

using Lines = std::vector<std::string>;
constexpr Slot kLastSlot = kSlotCount - 1;

struct Unpaced final : engine::Pacer {
  void pace(size_t) override {}
};

// Files of slots, each with one key in its first slot: the file's name.
struct SavedSlots {
  std::string save(const std::string& name, Epoch epoch, Slot first, Slot last, uint8_t db = 0) const {
    engine::Database database({});
    std::string ops, bytes;
    engine::append_op(ops, {engine::OpCode::set, db, name, "value"});
    REQUIRE(database.apply(first, ops).ok());
    Unpaced pacer;
    engine::SlotFileWriter writer(database, pacer, {cluster, epoch, epoch, 0},
                                  [&](const std::string& piece) { bytes += piece; });
    for (Slot slot = first; slot <= last; ++slot) writer.add(slot, "");
    writer.finish();
    std::string path = concat(directory.path(), '/', name, ".rdb");
    REQUIRE(write_file(path, bytes).ok());
    return path;
  }
  [[nodiscard]] Result<ImportPlan> plan() const { return plan_import({directory.path()}, {}); }

  TempDirectory directory;
  uint64_t cluster = 1;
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
  REQUIRE(write_file(saved.directory.path() + "/dump.rdb", dump.take()).ok());
  CHECK(contains(saved.plan().status().message(), "no node has saved slots there"));
  saved.save("a", 10, 0, 9);
  CHECK(contains(saved.plan()->warnings.at(0), "dump.rdb: it is not a file that a node has saved"));
  saved.cluster = 2;
  saved.save("b", 10, 10, 19);
  CHECK(contains(saved.plan().status().message(), "come from different clusters"));
}

TEST_CASE("read_planned: refuses a file that has changed since it was checked") {
  const SavedSlots saved;
  saved.save("a", 10, 0, 9);
  const auto plan = saved.plan();
  saved.save("a", 11, 0, 10);
  CHECK(contains(read_planned(plan->files.at(0), [](const auto&) { return Status(); }).message(), "has changed"));
  CHECK(saved.plan()->fingerprint != plan->fingerprint);
}

}  // namespace chainring::cli
