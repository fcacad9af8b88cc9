#include "tests/sim/backups/restored_backup.h"

#include "base/check.h"
#include "base/text.h"
#include "engine/keyspace/entry.h"
#include "engine/rdb/rdb_file.h"
#include "engine/script/host.h"
#include "protocol/command/command.h"
#include "protocol/reply.h"
#include "protocol/slot.h"

namespace chainring::sim {
namespace {

class HostOfAnyScript final : public engine::ScriptHost {
 public:
  [[nodiscard]] const engine::Catalogue& catalogue() const override { return catalogue_; }
  [[nodiscard]] protocol::UserRef user() const override { return nullptr; }
  [[nodiscard]] Status admit(std::string_view, uint8_t) override { return {}; }
  [[nodiscard]] bool out_of_memory() const override { return false; }

 private:
  engine::Catalogue catalogue_;
};

}  // namespace

RestoredBackup::RestoredBackup(std::string file) : fault_(load(std::move(file))) {}

std::string RestoredBackup::load(std::string file) {
  constexpr size_t kValueBytesMax = size_t{1} << 30;
  engine::RdbFileReader reader([&]() -> Result<std::string> { return std::exchange(file, {}); },
                               {.piece_bytes = kValueBytesMax, .payloads = true});
  const engine::RdbRecord& record = reader.record();
  do {
    if (const Status read = reader.next(); !read.ok()) return concat("is malformed: ", read.message());
    const auto db = static_cast<uint8_t>(record.db);
    for (size_t at = 0; record.kind == engine::RdbRecord::Kind::field_deadlines && at < record.value.deadlines.size();
         ++at) {
      const std::string field(record.value.elements[at]);
      static_cast<void>(run({"HPEXPIREAT", record.key, concat(record.value.deadlines[at]), "FIELDS", "1", field}, db));
    }
    if (record.kind != engine::RdbRecord::Kind::key) continue;
    if (!keys_.emplace(Name(db, record.key), record.deadline).second) return concat("has ", record.key, " twice");
    const std::string reply = run({"RESTORE", record.key, "0", record.payload}, db).text;
    if (reply != "OK") return concat("has a value of ", record.key, " that cannot be restored: ", reply);
    if (record.deadline != engine::kNoDeadline)
      static_cast<void>(run({"PEXPIREAT", record.key, concat(record.deadline)}, db));
  } while (record.kind != engine::RdbRecord::Kind::end);
  claims_one_cut_ = reader.aux("chainring-point-in-time") == "yes";
  const std::string_view stated = reader.aux("chainring-keys").value_or("none");
  return stated == concat(keys_.size()) ? "" : concat("has ", keys_.size(), " keys, and states ", stated);
}

void RestoredBackup::list_keys() {
  keys_.clear();
  engine::TextScratch scratch;
  for (uint8_t db = 0; db < engine::kDatabaseCount; ++db) {
    for (const std::string_view key : database_.keys_in(0, db, SIZE_MAX))
      keys_.emplace(Name(db, key), database_.view(0, key, db, scratch).value().deadline);
  }
}

protocol::ReplyValue RestoredBackup::run(const Operation::Command& command, uint8_t db) {
  constexpr Millis kLaterThanAnyRun = 4'000'000'000'000;
  constexpr protocol::SlotRange kOnlySlot[] = {{0, 0}};
  HostOfAnyScript scripts;
  engine::ExecContext context;
  context.now = kLaterThanAnyRun;  // XCLAIM takes no time from the future
  context.expiry_stops_at = 0;
  context.scripts = &scripts;
  context.slots = kOnlySlot;
  context.random = &random_;
  context.slot = Slot{0};
  context.db = db;
  std::vector<std::string_view> args(command.begin(), command.end());
  if (hidden_until_ != 0) {
    const auto key = keys_.find({db, command.at(1)});
    if (key != keys_.end() && key->second <= hidden_until_) args[1] = "no such key";
  }
  std::string bytes;
  protocol::ReplyWriter writer(bytes, protocol::RespVersion::resp2);
  engine::Ops ops;
  database_.execute(*protocol::find_command(args), args, context, writer, ops);
  protocol::ReplyValue reply;
  const protocol::ReplyExtent extent = protocol::parse_reply(bytes, reply);
  ASSERT(extent.state == protocol::ReplyExtent::State::ready, "the engine writes whole replies");
  return reply;
}

}  // namespace chainring::sim
