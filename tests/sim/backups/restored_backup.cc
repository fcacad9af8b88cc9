#include "tests/sim/backups/restored_backup.h"

#include "base/check.h"
#include "base/text.h"
#include "engine/rdb/rdb_file.h"
#include "protocol/command/command.h"
#include "protocol/reply.h"
#include "protocol/slot.h"

namespace chainring::sim {

RestoredBackup::RestoredBackup(std::string file) : fault_(load(std::move(file))) {}

std::string RestoredBackup::load(std::string file) {
  constexpr size_t kValueBytesMax = size_t{1} << 30;
  engine::RdbFileReader reader([&]() -> Result<std::string> { return std::exchange(file, {}); },
                               {.piece_bytes = kValueBytesMax, .payloads = true});
  const engine::RdbRecord& record = reader.record();
  do {
    if (const Status read = reader.next(); !read.ok()) return concat("is malformed: ", read.message());
    if (record.kind != engine::RdbRecord::Kind::key) continue;
    const auto db = static_cast<uint8_t>(record.db);
    if (!keys_.emplace(Name(db, record.key), record.deadline).second) return concat("has ", record.key, " twice");
    const std::string reply = run({"RESTORE", record.key, "0", record.payload}, db).text;
    if (reply != "OK") return concat("has a value of ", record.key, " that cannot be restored: ", reply);
  } while (record.kind != engine::RdbRecord::Kind::end);
  claims_one_cut_ = reader.aux("chainring-point-in-time") == "yes";
  const std::string_view stated = reader.aux("chainring-keys").value_or("none");
  return stated == concat(keys_.size()) ? "" : concat("has ", keys_.size(), " keys, and states ", stated);
}

protocol::ReplyValue RestoredBackup::run(const Operation::Command& command, uint8_t db) {
  engine::ExecContext context;
  context.now = 1;
  context.random = &random_;
  context.slot = protocol::slot_of(command.at(1));
  context.db = db;
  const std::vector<std::string_view> args(command.begin(), command.end());
  std::string bytes;
  protocol::ReplyWriter writer(bytes, protocol::RespVersion::resp2);
  engine::Ops ops;
  database_.execute(*protocol::find_command(args[0]), args, context, writer, ops);
  protocol::ReplyValue reply;
  const protocol::ReplyExtent extent = protocol::parse_reply(bytes, reply);
  ASSERT(extent.state == protocol::ReplyExtent::State::ready, "the engine writes whole replies");
  return reply;
}

}  // namespace chainring::sim
