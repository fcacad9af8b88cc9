#include "engine/list/list.h"

#include "base/text.h"

namespace chainring::engine {

uint64_t list_size(const Value& list) { return type_ops(ValueType::list).elements(list); }

ListReader::ListReader(const Value& list, uint64_t index, Direction direction)
    : pack_(list.data), direction_(direction) {
  if (index >= list_size(list)) return;
  if (list.encoding == Encoding::listpack) {
    at_ = pack_.at(static_cast<int64_t>(index));
    return;
  }
  list_ = static_cast<const Quicklist*>(list.data);
  block_ = list_->find(index);
  pack_ = list_->block_at(block_).pack();
  at_ = block_.at;
}

void ListReader::enter_block() {
  if (!(direction_ == Direction::to_end ? list_->enter_next(block_) : list_->enter_previous(block_))) return;
  pack_ = list_->block_at(block_).pack();
  at_ = block_.at;
}

ListMatch::ListMatch(std::string_view text) : text_(text), integer_(parse_int(text)) {}

}  // namespace chainring::engine
