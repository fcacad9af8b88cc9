// Turns the records of RDB files into requests, and judges their replies.
//
// The first request for a key replaces what is there, so a key may be written again from its beginning. A long value
// goes in pieces; its length is checked and its deadline set behind the last one. A lock goes in one request, which
// leaves a held one alone.
//
// Small keys are gathered by slot, 32 MiB of them at most, and are written together by MSET or by a script. One request
// is one record for its chain, and most of the cost of a small key is that of its record.
//
// A key that the file marks as protected is created by a script that has found it absent [protection-travels].
//
// Thread-safety: none. Pure.
#pragma once

#include <deque>
#include <functional>
#include <initializer_list>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "transfer/import_locks.h"
#include "transfer/import_plan.h"
#include "transfer/import_totals.h"
#include "transfer/stream_requests.h"

namespace chainring::transfer {

inline constexpr std::string_view kImportProgressKey = "chainring:import";  // in database 0
inline constexpr std::string_view kStandbyNoteKey = "chainring:standby";    // too; see transfer/standby/note.h

struct ImportPosition {
  uint64_t keys = 0;     // of the files, written or skipped
  uint64_t lasting = 0;  // of these, how many are in slots and cannot expire
};

// The position in a value of kImportProgressKey, unless that is about other files.
[[nodiscard]] std::optional<ImportPosition> parse_import_progress(std::string_view text, uint64_t fingerprint);

struct ImportOptions {
  uint64_t fingerprint = 0;
  ImportPosition from;
  LockNames locks;
  Millis now = 0;  // keys that have expired by this time of day are skipped
  bool replace_functions = false;
  bool skip_unsupported = false;      // a lock that the cluster refuses as too large is no error
  LockStandIns* stand_ins = nullptr;  // if set, locks are written as these stand-ins; not owned
  bool skips_locks = false;
};

class ImportRequests {
 public:
  // `send` may call on_reply(). `totals` is complete once all is answered, and must outlive the object.
  using Send = std::function<void(std::span<const std::string_view>)>;
  ImportRequests(ImportOptions options, ImportTotals& totals, Send send);

  // The connection has database 0 again after the record of the kind `end`.
  // REQUIRES: the records are those of read_planned(), and the connection has database 0 at first.
  void add(const engine::RdbRecord& record, const ImportFile& file);
  // Writes acknowledged() to kImportProgressKey.
  void note_progress();
  void forget_progress();
  // REQUIRES: once for each request, in their order, until one fails.
  [[nodiscard]] Status on_reply(std::string_view reply);

  [[nodiscard]] const ImportPosition& acknowledged() const { return acknowledged_; }

 private:
  enum class Check : uint8_t { no_error, length, lock, library };
  struct Expected {
    Check check;
    uint64_t length;
    ImportPosition before;
    std::string name;
  };
  struct Gathered {  // where the first of a slot's gathered keys was
    Slot slot;
    uint64_t offset;
    ImportPosition before;
  };
  struct GatheredKey {
    std::string_view name;
    bool is_string = true;
    std::string_view value;  // the text of a string, or else a payload for RESTORE
    Millis deadline = 0;
    bool is_protected = false;
  };
  using Words = std::vector<std::string_view>;

  void begin_key(const engine::RdbRecord& record);
  void end_key();
  [[nodiscard]] Slot slot_of_key() const { return options_.locks.placement.slot_of(name_); }
  void gather(const engine::RdbRecord& record, Slot slot);
  void write_oldest_gathered();
  void write_together(std::span<const GatheredKey> keys);
  void send_value(std::span<const std::string_view> words, Check check = Check::no_error);
  void write_whole(const engine::RdbRecord& record, Check check);
  void write_piece(const engine::RdbRecord& record, const ImportFile& file);
  void write_string(std::string_view text);
  void write_elements(const engine::RdbValue& value);
  void write_entries(const engine::RdbRecord& record, const ImportFile& file);
  void write_field_deadlines(const engine::RdbValue& value, size_t stride);
  void write_library(std::string_view code);
  void enter_database(uint64_t db);
  void select(uint64_t db);
  void send(std::initializer_list<std::string_view> words, Check check = Check::no_error);
  void send_words(std::span<const std::string_view> words, Check check = Check::no_error);

  const ImportOptions options_;
  ImportTotals& totals_;
  const Send send_;
  std::deque<Expected> expected_;
  uint64_t keys_seen_ = 0;
  ImportPosition sent_, acknowledged_;  // the keys before these are sent or gathered; are answered
  uint64_t db_ = 0;
  bool protects_next_ = false;                    // the file has marked the next key
  Words words_;                                   // kept for its memory
  std::vector<std::string> by_slot_{kSlotCount};  // by slot: the encoded GatheredKeys; all are of `db_`
  std::deque<Gathered> gathered_;                 // the oldest first
  size_t gathered_bytes_ = 0;

  // Of the key at hand:
  std::string name_;
  bool writes_ = false;    // it goes to a slot
  bool protects_ = false;  // it is protected, and no request has created it yet
  bool lasts_ = false;
  bool fields_expire_ = false;
  uint64_t length_ = 0;                    // of its pieces so far
  std::optional<engine::RdbRecord> lock_;  // waits for the deadlines of its fields
  std::optional<StreamRequests> stream_;
};

}  // namespace chainring::transfer
