#include "node/disk/copy_name.h"

#include "base/text.h"
#include "node/disk/log_format.h"
#include "node/disk/name_parts.h"

namespace chainring::node {

std::string CopyName::file(uint64_t number) const {
  if (kind == Kind::log) return LogFileName{node, scope, id, number}.text();
  if (kind == Kind::sealed) return concat(node, '-', scope, '-', hex(id), '-', number, ".rdb");
  return concat(node, "-final-", hex(scope), '-', hex(id), '-', ends_at, '-', number, ".rdb");
}

std::optional<std::pair<CopyName, uint64_t>> CopyName::parse(std::string_view file) {
  for (const Kind kind : {Kind::log, Kind::final_save, Kind::sealed}) {
    std::string_view rest = file.substr(0, file.rfind('.'));
    CopyName name{kind, {}};
    uint64_t number = 0;
    const bool has_parts =
        take_last_number(rest, 10, number) && (kind != Kind::final_save || take_last_number(rest, 10, name.ends_at)) &&
        take_last_number(rest, 16, name.id) && take_last_number(rest, kind == Kind::sealed ? 10 : 16, name.scope);
    name.node = kind == Kind::sealed ? rest : rest.substr(0, rest.rfind('-'));
    if (has_parts && name.file(number) == file && (kind == Kind::log || number < kSlotCount)) return {{name, number}};
  }
  return std::nullopt;
}

}  // namespace chainring::node
