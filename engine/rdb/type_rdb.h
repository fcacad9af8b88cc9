// What a type with elements provides for the RDB format, and the tools that the types share. A value is read into
// pieces (RdbValue). RESTORE and a node build a value from these, and an import turns them into commands.
//
// Thread-safety: none. Lifetime: each class here must not outlive what it refers to.
#pragma once

#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "base/bytes.h"
#include "base/check.h"
#include "base/shared_bytes.h"
#include "engine/packed/listpack.h"
#include "engine/rdb/rdb_value.h"
#include "engine/rdb/rdb_writer.h"
#include "engine/rdb/value_writer.h"

namespace chainring::engine {

class FrozenValue;  // engine/snapshot/frozen_value.h
class QueuedTexts;  // engine/keyspace/snapshots.h

// One value that is being built. Each step may throw, so `value` must be up to date before it.
struct RdbBuilding {
  const ValueContext& context;
  RdbSteps steps;
  FieldClock clock = {};
  Value value = {};  // has no data before the first piece

  void make_if_missing(ValueType type) {
    if (value.data != nullptr) return;
    const Status status = type_ops(type).make(context, {}, value);
    ASSERT(status.ok(), "an empty value can always be made");
  }
  // Takes the value that was made of RdbValue::packed. `work` is what checking it took. Returns whether it has data.
  [[nodiscard]] bool adopt(Value whole, size_t work) {
    ASSERT(value.data == nullptr, "a packed value is a whole one");
    value = whole;
    steps.step(work);
    return value.data != nullptr;
  }
  // A listpack is searched from its beginning.
  void step_after_search(size_t bytes) {
    const bool is_listpack = value.encoding == Encoding::listpack || value.encoding == Encoding::listpackex;
    steps.step(bytes + (is_listpack ? Listpack(value.data).total_bytes() : RdbSteps::kElement));
  }
};

// One value that is being written.
struct RdbWriting {
  RdbWriter& writer;
  const Entry& entry;
  const FieldClock& clock;
  // A file has only the forms of kRdbVersion, and packed ones where that saves work. DUMP has the plainest form.
  bool in_file;
  bool fields_expire = false;  // the type sets this if it has written deadlines of elements

  // Writes all that precedes the value. REQUIRES: it is called once, before anything else is written.
  void begin(RdbForm form) const {
    if (in_file && entry.has_deadline()) {
      writer.opcode(RdbOpcode::deadline);
      writer.little_endian(static_cast<uint64_t>(entry.deadline()), 8);
    }
    writer.form(form);
    if (in_file) writer.string(entry.key());
  }
};

// A function that returns a bool returns false for malformed input.
struct TypeRdb {
  Stated<std::span<const RdbForm>> forms;  // all that it reads
  Stated<bool> may_be_empty;               // whether a key can have a value without elements
  Stated<size_t> texts_per_element;        // in RdbValue::elements
  // Reads what precedes the parts, and sets RdbReading::left unless there is one part.
  void (&begin_reading)(RdbReading& in, RdbValue& piece);
  bool (&read_part)(RdbReading& in, RdbValue& piece);
  bool (&add_piece)(RdbBuilding& to, const RdbValue& piece);
  // Applies a record of kAuxFieldDeadlines. It is nullptr if elements cannot expire.
  Stated<bool (*)(RdbBuilding& to, const RdbValue& piece)> add_deadlines;
  // Gives a built value its final encoding. It is nullptr if the value has that already.
  Stated<Value (*)(const ValueContext& context, Value value)> finish;
  void (&write)(RdbWriting& out, const Value& value);
  // Begins the record of a file, and returns what writes the rest in steps. For a listpack or an intset, it writes
  // nothing and returns nullptr.
  std::unique_ptr<FrozenValue> (&freeze)(RdbWriting& out, QueuedTexts& texts);
  // An import appends the pieces of a long value with the first command, and checks its length with the second.
  Stated<const char*> append_command;
  Stated<const char*> length_command;
  // The request that reads a whole value from a server without DUMP. It has "key" in the place of the key.
  Stated<const char*> read_request;
};

// Removes the last of every `each` texts from the piece, and passes it to take(). A listpack has scores and deadlines
// in these places. Returns false if take() does, or if texts are left over.
template <class Take>
bool split_numbers(RdbValue& piece, size_t each, const Take& take) {
  Texts texts = std::exchange(piece.elements, {});
  for (size_t i = 0; i < texts.size(); ++i) {
    if ((i + 1) % each != 0) {
      piece.elements.push_back(std::move(texts[i]));
    } else if (!take(texts[i])) {
      return false;
    }
  }
  return texts.size() % each == 0;
}

// A text that a value can store without a long copy: a long one is first copied into offered memory, in steps.
class Storable {
 public:
  Storable(std::string_view text, RdbSteps& steps) : text_(text) {
    if (!is_long_text(text.size())) return;
    gathered_ = gather({text}, [&steps] { steps.step(kBytesPerPace); });
    text_ = *gathered_;
  }
  [[nodiscard]] std::string_view text() const { return text_; }

 private:
  std::shared_ptr<const std::string> gathered_;
  std::string_view text_;
};

// The texts as ops carry them, behind a number.
template <class All>
std::shared_ptr<const std::string> as_payload(uint64_t number, const All& texts, RdbSteps& steps) {
  std::string payload;
  ByteWriter writer(payload);
  writer.varint(number);
  for (const std::string& text : texts) {
    writer.varint(text.size());
    steps.append(payload, text);
  }
  return offer(std::move(payload));
}

// Any number of items, in AUX fields of a bounded length.
class AuxItems {
 public:
  AuxItems(RdbWriter& writer, std::string_view name) : writer_(writer), name_(name) {}

  void add(std::initializer_list<std::string_view> names, Millis time) {
    if (names.size() == 1 && is_long_text(names.begin()->size())) return add_long(*names.begin(), time);
    for (const std::string_view name : names) {
      ByteWriter{text_}.varint(name.size());
      writer_.steps().append(text_, name);
    }
    ByteWriter{text_}(time);
    if (text_.size() >= kFieldBytes) flush();
  }
  void flush() {
    if (!text_.empty()) write_aux(writer_, name_, text_);
    text_.clear();
  }

 private:
  static constexpr size_t kFieldBytes = size_t{32} << 10;

  // The item gets a field of its own, so that the writer can share the name.
  void add_long(std::string_view name, Millis time) {
    std::string size;
    ByteWriter{size}.varint(name.size());
    const std::string end = encode(time);
    writer_.opcode(RdbOpcode::aux);
    writer_.string(name_);
    writer_.length(size.size() + name.size() + end.size());
    writer_.raw(size);
    writer_.raw(name);
    writer_.raw(end);
  }

  RdbWriter& writer_;
  std::string_view name_;
  std::string text_;
};

}  // namespace chainring::engine
