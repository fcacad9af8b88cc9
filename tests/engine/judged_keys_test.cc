// No command of the engine touches a key that was not judged [one-judge].
//
// The engine has no hook for this. Each word of a generated request is made a key, and so is one name that no request
// has. The request then runs several times, and shows by its reply and its ops what it does to each of these keys:
// - It has changed the key if an op names the key.
// - It has looked the key up if it removes the key once that has expired.
// - It has read the key if its reply, or another key, turns out differently when the key has other contents.
//
// --rng-seed N tries other requests, and -c COMMAND runs one command.
#include "tests/support/judged_keys.h"

#include <map>
#include <set>

#include "engine/keyspace/entry.h"
#include "engine/keyspace/undo.h"
#include "engine/script/host.h"
#include "tests/engine/session.h"

#include <catch2/catch.hpp>

namespace chainring::engine {
namespace {

using testing::Touch;

// Only the patterns of SORT lead to this key, from the element "1".
constexpr std::string_view kUnnamedKey = "unnamed:1";

class KeyWatcher final : private ScriptHost {
 public:
  using Touches = std::set<std::pair<std::string, Touch>>;

  // What the request does to the keys. It leaves the database empty.
  Touches watch(const protocol::CommandSpec& command, const testing::Request& request) {
    std::map<std::string, std::string_view> types;
    for (const std::string& word : request) types.emplace(word, type_for(command, word));
    types.emplace(kUnnamedKey, ++watched_ % 2 == 0 ? "string" : "hash");
    for (const auto& [key, type] : types) make(key, type, "7001");
    const Outcome usual = try_after(request, [] {});
    Touches touches;
    for (const auto& [name, made_as] : types) {
      const std::string& key = name;  // clang cannot capture structured bindings
      const std::string_view type = made_as;
      if (usual.changes_all || usual.changed.contains(key)) touches.emplace(key, Touch::change);
      // KEYS and its like pass over all keys. What matters is which of them they name.
      if (protocol::covers_keyspace(command)) {
        if (key == kUnnamedKey && usual.reply.find(key) != std::string::npos) touches.emplace(key, Touch::read);
      } else if (try_after(request, [&] { let_expire(key); }).changed.contains(key)) {
        touches.emplace(key, Touch::look_up);
      }
      if (try_after(request, [&] { make(key, type, "7002"); }).differs(usual, key)) touches.emplace(key, Touch::read);
    }
    run({"flushall"});
    while (database_.free_some(1000)) continue;
    return touches;
  }

 private:
  static constexpr Slot kSlot = 5;
  static constexpr Millis kNow = 1'000'000'000'000;

  struct Outcome {
    std::string reply;
    std::map<std::string, std::string> changed;  // the keys, with what they hold afterwards
    bool changes_all = false;

    [[nodiscard]] bool differs(const Outcome& other, const std::string& except) const {
      return reply != other.reply || std::ranges::any_of(changed, [&](const auto& one) {
               const auto same = other.changed.find(one.first);
               return one.first != except && (same == other.changed.end() || same->second != one.second);
             });
    }
  };

  // The generator's keys have their type in their names. Other words get a type that the command works on.
  static std::string_view type_for(const protocol::CommandSpec& command, std::string_view word) {
    if (word.starts_with("key:")) return word.substr(4, word.size() - 5);
    return command.search.kind == protocol::KeySearch::Kind::sort ? "list" : protocol::name_of(command.group);
  }

  // Values with different secrets have the same size. They also agree in the elements "1" and "2", which requests name.
  void make(std::string_view key, std::string_view type, std::string_view secret) {
    run({"del", key});
    if (type == "list") {
      run({"rpush", key, secret, "1", "2", secret});
    } else if (type == "hash") {
      run({"hset", key, "1", secret, "2", secret, secret, "1"});
    } else if (type == "set") {
      run({"sadd", key, "1", "2", secret});
    } else if (type == "sorted-set") {
      run({"zadd", key, secret, "1", "2", "2", "1", secret});
    } else if (type == "geo") {
      run({"geoadd", key, concat("1.000", secret.back()), "1", "1", "1", "1", "2", "1", "1", secret});
    } else if (type == "hyperloglog") {
      run({"pfadd", key, "1", "2", secret});
    } else if (type == "stream") {
      for (const std::string_view id : {"1-0", "2-0"}) run({"xadd", key, id, "1", secret});
      run({"xgroup", "create", key, "1", "0"});
      run({"xreadgroup", "group", "1", "1", "count", "1", "streams", key, ">"});
    } else {
      run({"set", key, secret});
    }
  }

  void let_expire(std::string_view key) { run({"pexpire", key, "1"}); }

  // Runs the request a millisecond after `prepare`, and undoes both.
  template <class Prepare>
  Outcome try_after(const testing::Request& request, const Prepare& prepare) {
    Undo undo;
    database_.record(&undo);
    prepare();
    Outcome outcome;
    outcome.reply = run(std::vector<std::string_view>(request.begin(), request.end()), kNow + 1);
    for (const Ops::OfSlot& of_slot : ops_.slots()) {
      for_each_op(of_slot.bytes, [&](const Op& op, std::string_view) { note(op, outcome); });
    }
    database_.record(nullptr);
    database_.roll_back(undo);
    return outcome;
  }

  void note(const Op& op, Outcome& outcome) const {
    if (is_message(op.code)) return;
    if (op.code == OpCode::clear_database || op.code == OpCode::clear_slot || op.code == OpCode::swap_databases) {
      outcome.changes_all = true;
      return;
    }
    for_each_changed_key(op, [&](uint8_t db, std::string_view key) {
      std::string& contents = outcome.changed[std::string(key)];
      contents.clear();
      TextScratch scratch;
      if (database_.view(kSlot, key, db, scratch)) database_.copy_key(kSlot, key, db, contents);
    });
  }

  std::string run(const std::vector<std::string_view>& args, Millis now = kNow) {
    static constexpr protocol::SlotRange kSlots[] = {{kSlot, kSlot}};
    SeededRandom random(watched_);
    ExecContext context;
    context.now = now;
    context.random = &random;
    context.slot = kSlot;
    context.slots = kSlots;
    context.reply_bytes_max = size_t{16} << 10;
    context.scripts = this;
    std::string reply;
    protocol::ReplyWriter writer(reply, protocol::RespVersion::resp2);
    ops_.clear();
    database_.execute(*protocol::find_command(args), args, context, writer, ops_);
    return reply;
  }

  // With a host, the patterns of SORT may lead anywhere.
  const Catalogue& catalogue() const override { return loaded_; }
  protocol::UserRef user() const override { return nullptr; }
  Status admit(std::string_view, uint8_t) override { return {}; }
  bool out_of_memory() const override { return false; }

  Database database_{DatabaseOptions{.hash_seed = 7}};
  Catalogue loaded_;
  Ops ops_;
  uint64_t watched_ = 0;
};

// For these, Redis asks for the other one of the two rights, and so do we. Their look-ups are still checked.
bool is_excused_as_in_redis(const protocol::CommandSpec& command, const testing::Request& request, Touch touch) {
  using protocol::CommandId;
  if (touch == Touch::change) return command.id == CommandId::xreadgroup;  // it changes the consumer group
  const bool increments = command.id == CommandId::zadd && std::ranges::count(request, "INCR") > 0;
  return touch == Touch::read && (increments || command.id == CommandId::xclaim || command.id == CommandId::xautoclaim);
}

// Returns what the request was seen to do.
std::set<Touch> check_judged(KeyWatcher& watcher, const testing::Request& request) {
  static constexpr std::string_view kVerbs[] = {"looks up", "reads", "changes"};
  const protocol::CommandSpec& command =
      *protocol::find_command(std::vector<std::string_view>(request.begin(), request.end()));
  std::set<Touch> seen;
  if (!protocol::arity_fits(command, request.size())) return seen;
  for (const auto& [key, touch] : watcher.watch(command, request)) {
    seen.insert(touch);
    if (is_excused_as_in_redis(command, request, touch) || testing::is_judged(request, key, touch)) continue;
    FAIL(testing::request_text(request) << kVerbs[static_cast<size_t>(touch)] << " the key " << key << " unjudged");
  }
  return seen;
}

std::set<Touch> check_generated(KeyWatcher& watcher, const protocol::CommandSpec& command, uint64_t seed) {
  const std::vector<protocol::Argument> syntax = protocol::parse_syntax(command);
  std::vector<std::string> words = {"1", "2", "0", "key:string1"};
  testing::collect_keywords(syntax, words);
  if (command.search.kind == protocol::KeySearch::Kind::sort || protocol::covers_keyspace(command)) {
    words.insert(words.end(), {"unnamed:*", "unnamed:*->1", "unnamed:*->", "unnamed:?", "#"});
  }
  SeededRandom random(seed * protocol::kCommandCount + static_cast<uint64_t>(command.id));
  testing::ExtremeRequests requests(random, {"key:"});
  // Most faults are to be expected where the arguments decide which of them are keys.
  const size_t count = command.search.kind == protocol::KeySearch::Kind::none ? 40 + command.syntax.size() : 600;
  std::set<Touch> seen;
  for (size_t i = 0; i < count; ++i) {
    testing::Request request = requests.next(command, syntax);
    testing::make_odd(request, command.has(protocol::kSubcommand) ? 2 : 1, words, random);
    // An offset that has moved to this place could make a string of 512 MiB.
    for (std::string& word : request) {
      const bool has_offset = command.group == protocol::Group::bitmap || command.id == protocol::CommandId::setrange;
      if (has_offset && parse_uint(word).value_or(0) > 256) word = "256";
    }
    seen.merge(check_judged(watcher, request));
  }
  return seen;
}

TEST_CASE("No command of the engine touches a key that was not judged", "[one-judge]") {
  const uint64_t seed = Catch::rngSeed();
  INFO("--rng-seed " << seed);
  for (const protocol::CommandSpec& command : protocol::command_table()) {
    // Each call of a script is judged like a request [scripts-judged].
    if (!Database::runs(command.id) || protocol::runs_script(command)) continue;
    DYNAMIC_SECTION(command.name) {
      KeyWatcher watcher;
      const std::set<Touch> seen = check_generated(watcher, command, seed);
      CHECK((seen.contains(Touch::look_up) || !protocol::takes_keys(command)));
    }
  }
}

TEST_CASE("Keys are judged in odd forms that commands accept", "[one-judge][unnamed-keys]") {
  struct Case {
    std::string_view line;
    std::string key;
    Touch touch;
  };
  const Case cases[] = {
      {"sort a store b store c", "c", Touch::change},
      {"sort a store store", "store", Touch::change},
      {"sort a by store store b", "b", Touch::change},
      {"sort a get # get store limit 0 1 store b", "b", Touch::change},
      {"sort a store by get unnamed:*", "unnamed:1", Touch::look_up},
      {"sort a store get by unnamed:*", "unnamed:1", Touch::look_up},
      {"sort_ro a by nosort get # get unnamed:*->1", "unnamed:1", Touch::look_up},
      {"sort_ro a get get get unnamed:*", "unnamed:1", Touch::look_up},
      {"georadius a 1 1 9 km store b storedist c", "c", Touch::change},
      {"georadius a 1 1 9 km store b store c", "c", Touch::change},
      {"georadius store 1 1 9 km store storedist", "storedist", Touch::change},
      {"georadiusbymember a 1 9 km storedist store", "store", Touch::change},
      {"xread streams streams 0", "streams", Touch::read},
      {"xread count 1 streams group streams 0 0", "streams", Touch::read},
      {"xreadgroup group 1 streams streams a >", "a", Touch::read},
      {"xreadgroup count 1 noack group 1 streams streams a >", "a", Touch::read},
      {"xreadgroup count 1 group streams b streams a >", "a", Touch::look_up},
      {"zunionstore a 2 weights aggregate weights 1 2", "aggregate", Touch::read},
      {"zunionstore 1 1 2", "2", Touch::read},
      {"sintercard 2 a limit limit 1", "limit", Touch::look_up},
      {"lmpop 1 left left", "left", Touch::change},
      {"msetex 2 a 1 nx 2 xx", "nx", Touch::change},
      {"set a get get", "a", Touch::read},
      {"bitfield a get u8 24 overflow sat set u8 0 1", "a", Touch::change},
      {"copy a db db 1", "a", Touch::read},
      {"rename a b", "a", Touch::read},
      {"keys unnamed:*", "unnamed:1", Touch::read},
      {"scan 0 match a match unnamed:* count 100", "unnamed:1", Touch::read},
      {"flushdb", "unnamed:1", Touch::change},
      {"swapdb 0 1", "unnamed:1", Touch::change},
  };
  KeyWatcher watcher;
  for (const Case& one : cases) {
    INFO(one.line);
    const std::vector<std::string_view> args = words(one.line);
    const testing::Request request(args.begin(), args.end());
    CHECK(watcher.watch(*protocol::find_command(args), request).contains({one.key, one.touch}));
    check_judged(watcher, request);
  }
}

}  // namespace
}  // namespace chainring::engine
