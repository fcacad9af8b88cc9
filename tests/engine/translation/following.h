// A database that follows another one by translated commands. Both keep all keys in slot 0. Thread-safety: none.
#pragma once

#include <algorithm>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/text.h"
#include "engine/change/pieces.h"
#include "engine/keyspace/key_store.h"
#include "engine/script/catalogue.h"
#include "engine/script/host.h"
#include "engine/stream/stream.h"
#include "engine/translation/op_commands.h"
#include "protocol/resp.h"
#include "tests/engine/session.h"
#include "tests/engine/translation/described_keys.h"

#include <catch2/catch.hpp>

namespace chainring::engine {

// Calls visit(args) for each request.
template <class Visit>
void each_request(std::string_view requests, const Visit& visit) {
  for (protocol::RequestParser parser; !requests.empty(); parser.next()) {
    if (parser.parse(requests) != protocol::RequestParser::State::ready) FAIL("this is no request: " << requests);
    visit(parser.args());
    requests.remove_prefix(parser.size());
  }
}

class Following {
 public:
  // The ops are cut into pieces of about `piece_bytes`, and longer parts are staged.
  explicit Following(size_t piece_bytes = kPieceBytes, uint64_t seed = 1) : source(seed), piece_bytes_(piece_bytes) {
    source.slot = 0;
    source.slots = {{0, 0}};
  }

  // Runs the command at the source and its translation at the receiver, and compares the keys that it has changed.
  void run(std::span<const std::string_view> args) {
    execute(source.database, source.db, INT64_MAX, args, source.ops);
    follow(std::ranges::any_of(args, [](std::string_view arg) { return equals_ignoring_case(arg, "acked"); }));
  }
  void line(std::string_view text) { run(words(text)); }
  void expire() {
    source.ops.clear();
    source.database.expire(source.slots, source.now, 10, source.ops);
    follow(false);
  }
  void begin_segment() { commands_.emplace(); }

  void compare_all() {
    for (uint8_t db = 0; db < kDatabaseCount; ++db) {
      REQUIRE(source.database.counts(source.slots, db).keys == receiver_.counts(source.slots, db).keys);
      for (const std::string_view key : source.database.keys_in(0, db, SIZE_MAX)) compare(db, key, {});
    }
  }

  Session source;
  std::string sent;  // the names of the commands for the last change, each followed by a space

 private:
  void follow(bool trims_acked) {
    sent.clear();
    StreamLosses losses{.greatest_deleted = trims_acked, .counters_beyond_limits = true};
    std::set<std::pair<uint8_t, std::string>> changed;
    for (const auto& [slot, ops] : source.ops.slots()) {
      for (PieceCutter cutter(ops, piece_bytes_, "s1"); !cutter.done();) {
        std::string piece;
        cutter.next(piece);
        std::string requests;
        const Status status = commands_->add(slot, piece, requests);
        if (!status.ok()) FAIL(status.message() << ": " << op_lines(piece));
        each_request(requests, [this](std::span<const std::string_view> args) { receive(args); });
      }
      for_each_op(ops, [&](const Op& op, std::string_view) {
        losses.pending_without_message |= op.code == OpCode::put;
        if (!changes_whole_slot(op.code) && !is_message(op.code))
          for_each_changed_key(op, [&](uint8_t db, std::string_view key) { changed.emplace(db, key); });
      });
    }
    for (const auto& [db, key] : changed) {
      if (describe_key(source.database, db, key, {}) == describe_key(receiver_, db, key, {})) continue;
      compare(db, key, losses);
      std::string copy;  // so that the loss does not hide later differences
      source.database.copy_key(0, key, db, copy);
      REQUIRE(receiver_.apply(0, copy).ok());
    }
  }

  void receive(std::span<const std::string_view> args) {
    if (args[0] == "SELECT") {
      db_ = static_cast<uint8_t>(parse_uint(args[1]).value());
      return;
    }
    append_text(sent, args[0], ' ');
    Ops ops;
    const std::string reply = execute(receiver_, db_, 0, args, ops);
    if (reply.starts_with('-')) FAIL(args[0] << " gets " << reply);
  }

  std::string execute(Database& database, uint8_t db, Millis expiry_stops_at, std::span<const std::string_view> args,
                      Ops& ops) {
    ops.clear();
    const protocol::CommandSpec* const command = protocol::find_command(args);
    if (command == nullptr || !protocol::arity_fits(*command, args.size())) return "-ERR a wrong command";
    ExecContext context;
    context.now = source.now;
    context.expiry_stops_at = expiry_stops_at;
    context.random = &source.random;
    context.db = db;
    context.slot = 0;
    context.slots = source.slots;
    context.may_keep_results = true;
    context.scripts = &host_;
    std::string reply;
    protocol::ReplyWriter writer(reply, protocol::RespVersion::resp2);
    database.execute(*command, args, context, writer, ops);
    return reply;
  }

  void compare(uint8_t db, std::string_view key, const StreamLosses& losses) {
    INFO("key " << key << " of database " << int{db} << " after " << sent.substr(0, 200));
    REQUIRE(describe_key(source.database, db, key, losses) == describe_key(receiver_, db, key, losses));
  }

  const size_t piece_bytes_;
  std::optional<OpCommands> commands_{std::in_place};
  Database receiver_{DatabaseOptions{.hash_seed = 8}};
  uint8_t db_ = 0;
  OneSlotHost host_;
};

}  // namespace chainring::engine
