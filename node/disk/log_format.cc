#include "node/disk/log_format.h"

#include "base/short_bytes.h"
#include "base/text.h"
#include "node/disk/name_parts.h"

namespace chainring::node {
namespace {

constexpr std::string_view kLogMark = "-log";
constexpr std::string_view kLogExtension = ".aof";

void read_record_item(ByteReader& reader, LogItem& item) {
  protocol::RecordHead& head = item.head;
  head.sequence = reader.varint();
  head.time = static_cast<Millis>(reader.varint());
  item.age = reader.varint();
  head.number = reader.varint();
  head.sender = 0;
  if (head.number != 0) {
    reader(head.sender);
    head.answered_below = head.number - reader.varint();
    reader(item.earlier, item.reply);
  }
  reader(item.bytes);
}

}  // namespace

std::string LogFileName::text() const {
  return concat(node, kLogMark, '-', hex(cluster_id), '-', hex(writer), '-', number, kLogExtension);
}

std::optional<LogFileName> LogFileName::parse(std::string_view name) {
  LogFileName parsed;
  const bool fits = take_suffix(name, kLogExtension) && take_last_number(name, 10, parsed.number) &&
                    take_last_number(name, 16, parsed.writer) && take_last_number(name, 16, parsed.cluster_id) &&
                    take_suffix(name, kLogMark);
  if (!fits) return std::nullopt;
  parsed.node = name;
  return parsed;
}

void append_record_item(std::string& out, const protocol::RecordHead& head, const RecordBody& body, uint64_t age,
                        RecordEpochs epochs) {
  ShortBytes<96> numbers;
  numbers.fixed(epochs.own == 0 ? LogItemType::record : LogItemType::dated);
  numbers.fixed(head.slot);
  if (epochs.own != 0) {
    numbers.varint(epochs.own);
    numbers.varint(epochs.own - epochs.previous);
  }
  numbers.varint(head.sequence);
  numbers.varint(static_cast<uint64_t>(head.time));
  numbers.varint(age);
  numbers.varint(head.number);
  if (head.number != 0) {
    numbers.fixed(head.sender);
    numbers.varint(head.number - head.answered_below);
  }
  ByteWriter writer(out);
  writer.raw(numbers.bytes());
  if (head.number != 0) writer(body.earlier, body.reply);
  writer(body.ops);
}

bool read_item(ByteReader& reader, LogItem& item) {
  reader(item.type, item.head.slot);
  switch (item.type) {
    case LogItemType::record:
      item.previous_epoch.reset();
      read_record_item(reader, item);
      break;
    case LogItemType::dated:
      item.type = LogItemType::record;
      item.head.epoch = reader.varint();
      item.previous_epoch = item.head.epoch - reader.varint();
      read_record_item(reader, item);
      break;
    case LogItemType::position:
      reader(item.head.epoch, item.head.sequence);
      break;
    case LogItemType::inherited:
      reader(item.inheritance);
      if (item.inheritance.last_file - item.inheritance.first_file >= LogInheritance::kFilesMax) return false;
      break;
    case LogItemType::mark:
      reader(item.mark);
      break;
    case LogItemType::sealed:
      reader(item.seal);
      break;
    case LogItemType::outdated:
      reader(item.head.time);
      break;
    case LogItemType::memory:
      reader(item.memory_bytes);
      break;
    case LogItemType::dictionary:
    case LogItemType::copy_ops:
    case LogItemType::copy_end:
    case LogItemType::rules:
      reader(item.bytes);
      break;
    case LogItemType::copy_begin:
    case LogItemType::left:
    case LogItemType::closed:
      break;
    default:
      return false;
  }
  return !reader.failed() && item.head.slot < kSlotCount;
}

// The position always has all its digits, because the loader overwrites them in place.
std::string place_text(Incarnation writer, LogPosition position) {
  const std::string digits = hex(position);
  return concat(hex(writer), ':', std::string(2 * sizeof(position) - digits.size(), '0'), digits);
}

std::vector<LogPosition> positions_in(std::string_view places, Incarnation writer) {
  const std::string prefix = concat(hex(writer), ':');
  std::vector<LogPosition> positions;
  for (size_t at = places.find(prefix); at != std::string_view::npos; at = places.find(prefix)) {
    places.remove_prefix(at + prefix.size());
    LogPosition position = 0;
    if (std::from_chars(places.data(), places.data() + places.size(), position, 16).ec == std::errc())
      positions.push_back(position);
  }
  return positions;
}

}  // namespace chainring::node
