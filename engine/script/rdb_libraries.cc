#include "engine/script/rdb_libraries.h"

#include "base/text.h"
#include "engine/rdb/rdb_reader.h"
#include "engine/rdb/rdb_value.h"
#include "engine/rdb/rdb_writer.h"

namespace chainring::engine {
namespace {

Status payload_refused(std::string_view why) { return {ErrorCode::invalid_argument, std::string(why)}; }

}  // namespace

std::string write_libraries(const Catalogue::Libraries& libraries) {
  std::string payload;
  RdbWriter writer(payload);
  for (const auto& [name, library] : libraries) {
    writer.opcode(RdbOpcode::function);
    writer.string(library->code);
  }
  write_footer(payload);
  return payload;
}

Result<std::vector<std::string>> read_libraries(std::string_view payload) {
  if (const Status verified = verify_payload(payload); !verified)
    return payload_refused(concat("ERR ", verified.message()));
  RdbReader reader(without_footer(payload), Catalogue::kBytesMax);
  std::vector<std::string> texts;
  while (!reader.at_end()) {
    if (RdbOpcode{reader.byte()} != RdbOpcode::function) return payload_refused("ERR given type is not a function");
    texts.push_back(reader.string());
    if (reader.failed()) return payload_refused("ERR failed loading the given functions payload");
    if (texts.size() > kRestoredLibrariesMax) return payload_refused("ERR the payload has more than 1000 libraries");
  }
  return texts;
}

}  // namespace chainring::engine
