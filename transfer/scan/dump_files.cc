#include "transfer/scan/dump_files.h"

#include "base/text.h"
#include "engine/rdb/rdb_value.h"
#include "engine/rdb/rdb_writer.h"
#include "engine/rdb/unsupported.h"
#include "transfer/import_totals.h"

namespace chainring::transfer {
namespace {

std::string rdb_header(uint64_t version) {
  if (version >= engine::kRdbValkeyVersion) return concat("VALKEY0", version);
  return concat(version < 10 ? "REDIS000" : "REDIS00", version);
}

// How many bytes of a payload stand before the key's name in a file. They are the metadata of modules, and the form.
size_t bytes_before_name(std::string_view payload) {
  engine::RdbReader reader(payload, 0);
  if (engine::RdbOpcode{reader.byte()} == engine::RdbOpcode::key_metadata) {
    static_cast<void>(engine::skip_key_metadata(reader));
    reader.byte();
  }
  return reader.offset();
}

}  // namespace

Status DumpFiles::append(uint64_t version, std::string_view bytes) {
  const auto [at, is_new] = files_.try_emplace(version);
  const Status begun = is_new ? at->second.append(rdb_header(version)) : Status();
  return begun.ok() ? at->second.append(bytes) : begun;
}

Status DumpFiles::add(const DumpedKey& key) {
  if (const Status whole = engine::verify_payload(key.payload); !whole.ok()) {
    return {whole.code(), concat("the key ", quoted_name(key.name), ": ", whole.message())};
  }
  const std::string_view value = engine::without_footer(key.payload);
  const uint64_t version = engine::version_of_payload(key.payload).number;
  const size_t name_at = bytes_before_name(value);
  record_.clear();
  engine::RdbWriter writer(record_);
  writer.opcode(engine::RdbOpcode::select);
  writer.length(key.db);
  if (key.deadline != engine::kNoDeadline) {
    writer.opcode(engine::RdbOpcode::deadline);
    writer.little_endian(static_cast<uint64_t>(key.deadline), 8);
  }
  writer.raw(value.substr(0, name_at));
  writer.string(key.name);
  const Status begun = append(version, record_);
  return begun.ok() ? append(version, value.substr(name_at)) : begun;
}

Status DumpFiles::add_library(std::string_view code) {
  record_.clear();
  engine::RdbWriter writer(record_);
  writer.opcode(engine::RdbOpcode::function);
  writer.string(code);
  return append(engine::kRdbVersion, record_);
}

Result<std::vector<InputFile>> DumpFiles::finish() {
  record_.clear();
  engine::RdbWriter writer(record_);
  writer.opcode(engine::RdbOpcode::end);
  writer.little_endian(0, 8);  // the file has no checksum, because each payload had one
  std::vector<InputFile> inputs;
  for (auto& [version, buffered] : files_) {
    if (Status ended = buffered.append(record_); !ended.ok()) return ended;
    const Result<std::shared_ptr<TemporaryFile>> file = buffered.flush();
    if (!file) return file.status();
    inputs.push_back({"the copy of the old server", *file});
  }
  return inputs;
}

}  // namespace chainring::transfer
