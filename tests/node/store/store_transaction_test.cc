// WATCH and EXEC at the head of a slot: one record, no change missed.
#include <algorithm>
#include <deque>
#include <initializer_list>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/text.h"
#include "node/keys/watches.h"
#include "node/store/reply_estimate.h"
#include "node/store/store.h"
#include "protocol/resp.h"
#include "protocol/slot.h"
#include "tests/node/store/colliding_keys.h"

#include <catch2/catch.hpp>

namespace chainring::node {
namespace {

constexpr MemberId kHead = 1, kTail = 2;
constexpr std::string_view kNull = "*-1\r\n";

// The head of every slot, with or without a successor whose acknowledgements the test gives.
class Head final : public ReplyReceiver, private AnswerSink {
 public:
  explicit Head(std::vector<MemberId> chain = {kHead}) { take_chain(std::move(chain)); }
  static constexpr uint64_t kHashSeed = 0x5eed;

  // Comes into force under the next epoch.
  void take_chain(std::vector<MemberId> chain) {
    apply_table(epoch_, chain_, epoch_ + 1, chain);
    ++epoch_;
    chain_ = std::move(chain);
    apply_table(epoch_, chain_, 0, {});
  }

  // The reply; empty while it is held.
  std::string ask(std::string_view words, uint8_t db = 0) { return ask(split(words), db); }
  std::string ask(const std::vector<std::string_view>& args, uint8_t db = 0, uint64_t number = 0) {
    Execution execution{requested(db), protocol::find_command(args), args};
    execution.slot = protocol::slot_of(args.at(1));
    execution.number = number;
    request_keys.resolve(execution);
    return answer_to([&] { REQUIRE(store.execute(execution, request_keys) == Store::Outcome::taken); });
  }
  // The mark that WATCH of these keys is answered.
  std::string watch(std::string_view keys) {
    const std::string reply = ask(concat("WATCH ", keys));
    protocol::ReplyValue value;
    REQUIRE(protocol::parse_reply(reply, value).state == protocol::ReplyExtent::State::ready);
    REQUIRE(value.kind == protocol::ReplyValue::Kind::bulk);
    return value.text;
  }
  std::string exec(std::initializer_list<std::string_view> commands, std::vector<std::string> marks = {},
                   uint64_t number = 0) {
    protocol::TransactionHead head;
    head.marks = std::move(marks);
    head.commands = static_cast<uint32_t>(commands.size());
    std::string payload = encode(head);
    for (const std::string_view words : commands) protocol::append_request(payload, split(words));
    const auto transaction = protocol::parse_transaction(payload, 0);
    REQUIRE(transaction.ok());
    RequestContext from = requested(0);
    from.slot = slot;
    from.number = number;
    request_keys.resolve(*transaction, slot);
    return answer_to([&] { REQUIRE(store.execute(*transaction, from, request_keys) == Store::Outcome::taken); });
  }
  void acknowledge() {
    const Sequence applied = store.chains().applied(slot);
    protocol::Ack ack{{{slot, epoch_, applied}}};
    for (Sequence record = 1; record <= applied; ++record) ack.items[0].unanswered.push_back(record);
    REQUIRE(store.chains().on_frame(kTail, protocol::FrameType::ack, encode(ack)).ok());
  }
  // The records that were sent on since the last call.
  std::vector<protocol::Record> sent() {
    std::vector<protocol::Record> records;
    for (ChainMessage& message : store.chains().take_messages()) {
      if (message.type != protocol::FrameType::records) continue;
      if (message.tail != nullptr) message.payload.append(message.tail->view());
      payloads_.push_back(std::move(message.payload));
      const auto decoded = decode<protocol::Records>(payloads_.back());
      REQUIRE(decoded);
      records.insert(records.end(), decoded->records.begin(), decoded->records.end());
    }
    return records;
  }

  SeededRandom random{1};
  Store store{random};
  RequestKeys request_keys = store.make_request_keys();
  const Slot slot = protocol::slot_of("{t}");  // of all keys here
  Millis now = 1'700'000'000'000;
  std::vector<std::string> replies;

 private:
  static std::vector<std::string_view> split(std::string_view words) {
    std::vector<std::string_view> args;
    while (!words.empty()) {
      const size_t end = std::min(words.find(' '), words.size());
      args.push_back(words.substr(0, end));
      words.remove_prefix(std::min(end + 1, words.size()));
    }
    return args;
  }
  template <class Run>
  std::string answer_to(Run&& run) {
    const size_t before = replies.size();
    run();
    return replies.size() == before ? std::string() : replies.back();
  }
  RequestContext requested(uint8_t db) {
    RequestContext made;
    made.to.receiver = this;
    made.db = db;
    made.sender = 9;
    made.now = now;
    return made;
  }
  void apply_table(Epoch epoch, const std::vector<MemberId>& chain, Epoch next_epoch,
                   const std::vector<MemberId>& next) {
    protocol::TableMessage message;
    message.version = ++version_;
    message.hash_seed = kHashSeed;
    message.copies = 2;
    for (const MemberId id : {kHead, kTail}) {
      protocol::TableMember& member = message.members.emplace_back();
      member.id = id;
      member.name = concat("n", id);
      member.incarnation = id;
      member.host = "127.0.0.1";
      member.port = static_cast<uint16_t>(7400 + id);
    }
    message.ranges = {{0, kSlotCount - 1, epoch, chain, next_epoch, next, {}}};
    const auto table = ring::Table::from_message(message);
    REQUIRE(table.ok());
    store.chains().answer_by(*this);
    REQUIRE(store.apply_table(*table, kHead, 1).ok());
  }
  void release(Slot, const Destination&, std::string_view reply) override { replies.emplace_back(reply); }
  void unsettled(Slot, const Destination&) override { replies.emplace_back("unsettled"); }
  void release_all(const Destination&, std::span<const protocol::SlotRange>, std::string_view reply) override {
    replies.emplace_back(reply);
  }
  bool answer_for(MemberId, const WriteAnswer&) override { return false; }
  void answer_as_head(const WriteAnswer& answer, bool committed) override {
    replies.emplace_back(committed ? answer.reply : "unsettled");
  }
  void undone(Slot, const Destination&, std::optional<Slot>) override { replies.emplace_back("undone"); }

  Epoch epoch_ = 0;
  std::vector<MemberId> chain_;
  TableVersion version_ = 0;
  std::deque<std::string> payloads_;
};

}  // namespace

TEST_CASE("RequestKeys.resolve: finds the place of the keys, and whether they stand for the whole slot") {
  Head head;
  RequestKeys& keys = head.request_keys;
  const auto resolve = [&](const std::vector<std::string_view>& args, std::optional<uint64_t> key_hash) {
    Execution execution;
    execution.slot = head.slot;
    execution.command = protocol::find_command(args);
    execution.args = args;
    execution.key_hash = key_hash;
    keys.resolve(execution);
    return keys.admit_command();
  };
  CHECK(resolve({"MGET", "{u}a", "{u}b"}, std::nullopt) == RequestKeys::At::elsewhere);
  CHECK(resolve({"MGET", "{t}a", "{u}b"}, std::nullopt) == RequestKeys::At::apart);
  REQUIRE(resolve({"SORT", "{t}a"}, std::nullopt) == RequestKeys::At::here);
  CHECK(keys.whole_slot());
  CHECK(keys.hashes().empty());
  REQUIRE(resolve({"MGET", "{t}a", "{t}b"}, std::nullopt) == RequestKeys::At::here);
  CHECK_FALSE(keys.whole_slot());
  CHECK(keys.hashes().size() == 2);
  REQUIRE(resolve({"GET", "{t}c"}, uint64_t{7}) == RequestKeys::At::here);
  REQUIRE(keys.hashes().size() == 1);
  CHECK(keys.hashes().front() == 7);
  CHECK(keys.names().size() == 1);
}

TEST_CASE("Store.transaction: all its ops are one record with one number", "[one-record]") {
  Head head({kHead, kTail});
  CHECK(head.exec({"SET {t}a 1", "INCR {t}a", "GET {t}a", "DEL {t}b"}, {}, 5).empty());
  const auto records = head.sent();
  REQUIRE(records.size() == 1);
  CHECK(records[0].number == 5);
  CHECK(records[0].reply == "*4\r\n+OK\r\n:2\r\n$1\r\n2\r\n:0\r\n");
  CHECK(records[0].key_hashes.size() == 4);
  CHECK(head.replies.empty());
  head.acknowledge();
  CHECK(head.replies == std::vector<std::string>{std::string(records[0].reply)});
}

TEST_CASE("Store.transaction: its reply waits for all keys that it read", "[one-record]") {
  Head head({kHead, kTail});
  head.ask("SET {t}b 1");
  CHECK(head.exec({"GET {t}a"}) == "*1\r\n$-1\r\n");
  CHECK(head.exec({"GET {t}a", "GET {t}b"}).empty());
  head.acknowledge();
  CHECK(head.replies.back() == "*2\r\n$-1\r\n$1\r\n1\r\n");
}

TEST_CASE("Store.transaction: one that is sent again is answered and does not run again", "[one-record]") {
  Head head;
  const std::string first = head.exec({"INCR {t}a", "INCR {t}a"}, {}, 1);
  CHECK(first == "*2\r\n:1\r\n:2\r\n");
  CHECK(head.store.committer.answer_retry(head.slot, 9, 1, SlotDeduplication::Sent::again, {&head}) ==
        SlotDeduplication::Verdict::known);
  CHECK(head.replies.back() == first);
  CHECK(head.ask("GET {t}a") == "$1\r\n2\r\n");
}

TEST_CASE("Store.transaction: an error of one command stops none of the others", "[one-record]") {
  Head head;
  head.ask("SET {t}a word");
  CHECK(head.exec({"INCR {t}a", "SET {t}b 1"}) == "*2\r\n-ERR value is not an integer or out of range\r\n+OK\r\n");
  CHECK(head.ask("GET {t}b") == "$1\r\n1\r\n");
}

TEST_CASE("Store.transaction: keys of another slot, and what is not for one slot, are refused whole", "[one-record]") {
  Head head;
  CHECK(head.exec({"SET {t}a 1", "SET elsewhere 1"}).starts_with("-CROSSSLOT"));
  CHECK(head.exec({"SET {t}a 1", "FLUSHALL"}) == "-ERR 'flushall' is not allowed in a transaction\r\n");
  CHECK(head.exec({"SET {t}a 1", "WATCH {t}a"}) == "-ERR 'watch' is not allowed in a transaction\r\n");
  CHECK(head.ask("GET {t}a") == "$-1\r\n");
}

TEST_CASE("Store.transaction: without memory one that may need some is discarded", "[one-record]") {
  Head head;
  head.ask("SET {t}a 1");
  head.store.memory.set(1, {});
  CHECK(head.exec({"GET {t}a", "SET {t}b 1"}) ==
        "-EXECABORT Transaction discarded because of: OOM command not allowed when used memory > 'maxmemory'.\r\n");
  CHECK(head.exec({"GET {t}a", "DEL {t}a"}) == "*2\r\n$1\r\n1\r\n:1\r\n");
}

TEST_CASE("Store.transaction: a long reply is the end of the record, and its writes never run again", "[one-record]") {
  Head head({kHead, kTail});
  const std::string value(kCopiedReplyBytesMax * 2 / 3, 'v');
  head.ask({"SET", "{t}a", value});
  head.acknowledge();
  head.sent();
  head.exec({"GET {t}a", "GET {t}a", "INCR {t}n"}, {}, 5);
  head.acknowledge();
  CHECK(head.replies.back().ends_with("\r\n:1\r\n"));
  const auto records = head.sent();
  REQUIRE(records.size() == 1);
  CHECK(records[0].reply.empty());
  CHECK(records[0].ops.ends_with(head.replies.back()));
  CHECK(head.store.committer.answer_retry(head.slot, 9, 5, SlotDeduplication::Sent::again, {&head}) ==
        SlotDeduplication::Verdict::known);
  CHECK(head.ask("GET {t}n") == "$1\r\n1\r\n");
}

TEST_CASE("Store.execute: a command whose ops might not fit a record is refused whole, and one value never is") {
  Head head;
  const std::string_view half("x", protocol::kRequestBytesMax / 2);  // more bytes than there are: they are not read
  const std::string refused = "-ERR the command is too large to run atomically; split it up\r\n";
  CHECK(head.ask({"MSET", "{t}a", "1", "{t}b", half, "{t}c", half}, 0, 1) == refused);
  CHECK(head.ask("EXISTS {t}a {t}b {t}c") == ":0\r\n");
  CHECK(head.store.committer.answer_retry(head.slot, 9, 1, SlotDeduplication::Sent::again, {&head}) ==
        SlotDeduplication::Verdict::known);
  const std::string key = concat("{t}", std::string(1000, 'k'));
  std::vector<std::string_view> keys(1 + 400'000, key);  // each of them may have to be removed
  keys[0] = "EXISTS";
  CHECK(head.ask(keys) == refused);
  keys.resize(1 + 200'000);
  CHECK(head.ask(keys) == ":0\r\n");
}

TEST_CASE("Store.watch: EXEC runs when no watched key has changed") {
  Head head;
  head.ask("SET {t}a 1");
  const std::string mark = head.watch("{t}a {t}b");
  head.ask("SET {t}c 1");
  head.ask("GET {t}a");
  CHECK(head.exec({"INCR {t}a"}, {mark}) == "*1\r\n:2\r\n");
}

TEST_CASE("Store.watch: a change of a watched key makes EXEC null, and it does nothing") {
  Head head;
  head.ask("SET {t}a 1");
  head.ask("SET {t}old 1 PX 1000");
  const std::string mark = head.watch("{t}a {t}b {t}old");
  const std::string_view change = GENERATE("SET {t}a 1", "DEL {t}a", "SET {t}b 1", "PEXPIRE {t}a 1000",
                                           "RENAME {t}a {t}z", "expiry", "exec", "flush");
  INFO(change);
  if (change == "expiry") {
    head.now += 1000;
  } else if (change == "exec") {
    head.exec({"SET {t}x 1", "APPEND {t}b text"});
  } else if (change == "flush") {
    const std::string_view args[] = {"FLUSHALL"};
    const RequestContext requested{.user = nullptr, .to = {.receiver = &head}};
    head.store.execute_over({{0, kSlotCount - 1}},
                            Execution{requested, &protocol::command(protocol::CommandId::flushall), args});
  } else {
    head.ask(change);
  }
  CHECK(head.exec({"SET {t}q 1"}, {mark}) == kNull);
  CHECK(head.ask("GET {t}q") == "$-1\r\n");
}

TEST_CASE("Store: keys with the same hash hide neither a change nor what is not committed", "[reply-waits]") {
  const uint64_t seed =
      GENERATE(uint64_t{0}, Head::kHashSeed);  // of a client that knows nothing, and of one that knows
  Head head({kHead, kTail});
  const std::string key = testing::colliding_key("{t}01234", seed);
  const std::string other = testing::colliding_key(GENERATE("{t}56789", "{u}56789"), seed);
  REQUIRE(engine::hash_key(key, seed) == engine::hash_key(other, seed));
  head.ask({"SET", "{t}older", "1"});
  head.ask({"SET", key, "1"});
  head.acknowledge();
  const std::string mark = head.watch(key);
  REQUIRE_FALSE(mark.empty());

  head.ask({"SET", key, "2"});
  head.ask({"SET", other, "1"});
  CHECK(head.ask({"GET", key}).empty());  // it waits
  head.acknowledge();
  CHECK(head.exec({"SET {t}q 1"}, {mark}) == kNull);
}

TEST_CASE("Store: keys that have one hash without the cluster's seed do not wait for each other") {
  Head head({kHead, kTail});
  const std::string key = testing::colliding_key("{t}01234", 0);
  const std::string other = testing::colliding_key("{t}56789", 0);
  REQUIRE(engine::hash_key(key, 0) == engine::hash_key(other, 0));
  head.ask({"SET", key, "1"});
  head.acknowledge();
  head.ask({"SET", other, "1"});
  CHECK(head.ask({"GET", key}) == "$1\r\n1\r\n");
}

TEST_CASE("Store.watch: the expiry of another key is no change") {
  Head head;
  for (int i = 0; i < 2000; ++i) head.ask(concat("SET {t}other", i, " 1 PX 1000"));
  const std::string mark = head.watch("{t}a");
  head.now += 1000;
  CHECK(head.exec({"SET {t}a 1"}, {mark}) == "*1\r\n+OK\r\n");
}

TEST_CASE("Store.expire: a claim keeps only its own key", "[upkeep-by-key]") {
  Head head;
  head.ask("SET {t}free 1 PX 10");
  head.ask("SET {t}claimed 1 PX 20");
  const uint64_t hash = head.store.database()->hash_of("{t}claimed");
  head.store.locks().claim(head.slot, {}, {&hash, 1});
  CHECK(head.store.expire(protocol::kAllSlots, head.now + 30, 10) == 1);
  CHECK(head.store.database()->keys_in(head.slot, 0, 10) == std::vector<std::string_view>{"{t}claimed"});
}

TEST_CASE("may_reply_much: only the keys of the request count", "[long-by-keys]") {
  Head head;
  head.ask({"SET", "{t}large", std::string(40'000, 'x')});
  head.ask("SET {t}small 1");
  MemoryBudget budget;
  budget.is_strict = true;
  budget.in_flight = 100'000;
  for (const std::string_view key : {"{t}small", "{t}large"}) {
    const std::vector<std::string_view> args = {"MGET", key, key, key};
    Execution execution{{}, protocol::find_command(args), args};
    execution.slot = head.slot;
    CHECK(may_reply_much(*head.store.database(), budget, execution) == (key == "{t}large"));
    protocol::Transaction transaction;
    transaction.commands.emplace_back().spec = execution.command;
    transaction.commands.back().args.assign(args.begin(), args.end());
    CHECK(may_reply_much(*head.store.database(), budget, transaction, execution) == (key == "{t}large"));
  }
}

TEST_CASE("Store.watch: a key whose time was over before is absent, and stays so") {
  Head head;
  head.ask("SET {t}a 1 PX 1000");
  head.now += 1000;
  const std::string mark = head.watch("{t}a");
  CHECK(head.exec({"SET {t}a 2"}, {mark}) == "*1\r\n+OK\r\n");
}

TEST_CASE("Store.watch: EXEC finds a key expired however long the keys are that expired before it") {
  Head head;
  for (int i = 0; i < 4; ++i) {
    const std::string key = concat("{t}", i, std::string(6 << 20, 'k'));
    head.ask({"SET", key, "v", "PXAT", concat(head.now + 10)});
  }
  head.ask(concat("SET {t}w 1 PXAT ", head.now + 20));
  head.now += 30;
  const std::string mark = head.watch("{t}w");
  CHECK(head.exec({"GET {t}w"}, {mark}) == "*1\r\n$-1\r\n");
}

TEST_CASE("Store.watch: every mark counts, and a later one does not spoil an earlier one") {
  Head head;
  const std::string first = head.watch("{t}a");
  head.ask("SET {t}x 1");
  const std::string second = head.watch("{t}a");
  CHECK(head.exec({"GET {t}a"}, {first}) == "*1\r\n$-1\r\n");
  head.ask("SET {t}a 1");
  const std::string third = head.watch("{t}a");
  CHECK(head.exec({"GET {t}a"}, {first}) == kNull);
  CHECK(head.exec({"GET {t}a"}, {second, third}) == kNull);
  CHECK(head.exec({"GET {t}a"}, {third}) == "*1\r\n$1\r\n1\r\n");
}

TEST_CASE("Store.watch: the mark waits for what the keys rest on, and names no record that may be lost") {
  Head head({kHead, kTail});
  head.ask("SET {t}other 1");
  CHECK_FALSE(head.ask("WATCH {t}a").empty());  // nothing uncommitted touches it
  head.ask("SET {t}a 1");
  const size_t before = head.replies.size();
  CHECK(head.ask("WATCH {t}a").empty());
  head.acknowledge();
  CHECK(head.replies.size() == before + 3);  // of both SETs and of the WATCH

  // A record that is not committed when the mark leaves is above it: another head may put another in its place.
  head.ask("SET {t}other 2");
  const std::string mark = head.watch("{t}a");
  ByteReader reader(mark);
  uint64_t kind = 0;
  Slot slot = 0;
  Epoch epoch = 0;
  Sequence as_of = 0;
  reader(kind, slot, epoch, as_of);
  CHECK(as_of == head.store.chains().committed(head.slot));
}

TEST_CASE("Store.transaction: one that was not run stays so when it is sent again", "[one-record]") {
  Head head;
  const std::string mark = head.watch("{t}k");
  head.ask("SET {t}k changed");
  REQUIRE(head.exec({"SET {t}k x"}, {mark}, 1) == kNull);
  CHECK(head.store.committer.answer_retry(head.slot, 9, 1, SlotDeduplication::Sent::again, {&head}) ==
        SlotDeduplication::Verdict::known);
  CHECK(head.replies.back() == kNull);
}

TEST_CASE("Store.watch: under another epoch a mark says nothing any more", "[all-or-nothing]") {
  Head head({kHead, kTail});
  const std::string mark = head.watch("{t}a");
  CHECK(head.exec({"GET {t}a"}, {mark}) == "*1\r\n$-1\r\n");
  head.take_chain({kHead});
  CHECK(head.exec({"GET {t}a"}, {mark}) == kNull);
}

TEST_CASE("Store.watch: a malformed mark aborts") {
  Head head;
  CHECK(head.exec({"GET {t}a"}, {"?"}) == kNull);
}

namespace {

// What changes the key k, and what does not: the answers of redis-server. Each line has what k holds before each of its
// commands. Keys of one letter get the tag that they share.
constexpr std::string_view kSetups = R"(
string: SET k 5
numbers: SADD k 1 2
expiring: SET k v EX 100
set: SADD k a b
list: RPUSH k a b
zset: ZADD k 1 a 2 b
geo: GEOADD k 1 1 a
hash: HSET k f 1
stream: XADD k 1-1 f v; XADD k 2-1 f v; XGROUP CREATE k g 0
pending: XADD k 1-1 f v; XGROUP CREATE k g 0; XREADGROUP GROUP g c STREAMS k >
nothing:)";
constexpr std::string_view kWatched = R"(
string same; COPY k d; COPY k d REPLACE; GET k; TOUCH k; SET k 5 NX; SETNX k 5; GETEX k; GETEX k PERSIST; PERSIST k
string same; EXPIRE k 10 XX; SETBIT k 0 0; BITFIELD k GET u8 0; BITFIELD k SET u8 0 53; BITOP AND d k; STRLEN k
string same; LCS k n; DUMP k; RENAMENX s k; MSETNX k a d a
string changed; SET k 5; APPEND k x; SETRANGE k 0 5; GETEX k EX 100; INCRBY k 0; INCRBYFLOAT k 0; GETDEL k; DEL k
string changed; EXPIRE k 10; SETBIT k 0 1; BITOP AND k n; RENAME k d; RENAME s k; RENAMENX k d; MOVE k 3; MSET k 5
string changed; PSETEX k 1000 5; GETSET k 5; PEXPIREAT k 1
nothing same; SET k 5 XX; GETDEL k; DEL k; UNLINK k; EXPIRE k 10; BITOP AND k n; SINTERSTORE k n; SPOP k
nothing same; SORT n STORE k; LMOVE k d LEFT LEFT; LPUSHX k a; LTRIM k 0 1; ZRANGESTORE k n 0 -1; ZPOPMIN k
nothing same; XADD k NOMKSTREAM 3-1 f v; MOVE k 3
expiring changed; GETEX k PERSIST; PERSIST k; EXPIRE k 100
expiring same; EXPIRE k 100 LT
nothing changed; SETBIT k 0 0; PFADD k; PFADD k a; XGROUP CREATE k h $ MKSTREAM
set same; SADD k a; SREM k z; SMOVE k d zz; SMOVE s k a; SINTERSTORE d k; SUNIONSTORE d k; SDIFFSTORE d k; SPOP k 0
set same; SORT k ALPHA STORE d
set changed; SADD k c; SREM k a; SMOVE k d a; SINTERSTORE k n; SPOP k
numbers same; SORT k STORE d
list changed; LMOVE k d LEFT LEFT; LMOVE k k LEFT RIGHT; RPOPLPUSH k d; LPUSHX k a; LREM k 0 a; LSET k 0 a
list changed; LTRIM k 1 -1; LINSERT k BEFORE a x
list same; LREM k 0 z; LINSERT k BEFORE z x; LPOP k 0; SORT k ALPHA STORE d; LRANGE k 0 -1
zset same; ZADD k 1 a; ZADD k NX 5 a; ZINCRBY k 0 a; ZADD k XX 5 z; ZRANGESTORE d k 0 -1; ZUNIONSTORE d 1 k
zset same; ZINTERSTORE d 1 k; ZDIFFSTORE d 1 k; ZREM k z; ZREMRANGEBYRANK k 5 6; ZREMRANGEBYSCORE k 5 6; ZPOPMIN k 0
zset changed; ZADD k 5 a; ZRANGESTORE k n 0 -1
geo same; GEOSEARCHSTORE d k FROMLONLAT 1 1 BYRADIUS 10 km; GEORADIUS k 1 1 10 km STORE d; GEOADD k 1 1 a
hash changed; HSET k f 1; HINCRBY k f 0; HINCRBYFLOAT k f 0
hash same; HSETNX k f 1; HDEL k z; HGETALL k
stream same; XREAD STREAMS k 0; XREADGROUP GROUP g c STREAMS k >; XREADGROUP GROUP g c STREAMS k 0
stream same; XREADGROUP GROUP g c NOACK STREAMS k >; XGROUP CREATE k h $; XGROUP CREATECONSUMER k g c
stream same; XGROUP SETID k g $; XGROUP DESTROY k g; XGROUP DESTROY k nog; XSETID k 9-1; XDEL k 9-9
stream same; XTRIM k MAXLEN 100; XPENDING k g; XINFO STREAM k
pending same; XACK k g 1-1; XACK k g 9-1; XCLAIM k g d 0 1-1; XAUTOCLAIM k g d 0 0; XCLAIM k g d 0 9-1
pending same; XGROUP DELCONSUMER k g c
stream changed; XDEL k 1-1; XTRIM k MAXLEN 0; XADD k 3-1 f v; XADD k NOMKSTREAM 3-1 f v)";

std::vector<std::string> parts_of(std::string_view text, std::string_view between) {
  std::vector<std::string> parts;
  while (!text.empty()) {
    const size_t end = std::min(text.find(between), text.size());
    if (end > 0) parts.emplace_back(text.substr(0, end));
    text.remove_prefix(std::min(end + between.size(), text.size()));
  }
  return parts;
}

// Keys stand behind the first word, and are one of these letters.
std::string with_tags(std::string_view command) {
  std::string tagged;
  for (const std::string& word : parts_of(command, " ")) {
    const bool is_key = word.size() == 1 && std::string_view("kdsn").find(word) != std::string_view::npos;
    append_text(tagged, tagged.empty() ? "" : " ", is_key ? "{t}" : "", word);
  }
  return tagged;
}

}  // namespace

TEST_CASE("Store.watch: only what changes a key counts as its change, as in Redis") {
  std::map<std::string, std::vector<std::string>> setups;
  for (const std::string& line : parts_of(kSetups, "\n")) {
    setups[line.substr(0, line.find(':'))] = parts_of(line.substr(line.find(':') + 1), ";");
  }
  for (const std::string& line : parts_of(kWatched, "\n")) {
    const std::vector<std::string> commands = parts_of(line, "; ");
    const std::vector<std::string> kind = parts_of(commands.front(), " ");
    for (size_t i = 1; i < commands.size(); ++i) {
      INFO(line.substr(0, line.find(';')) << ": " << commands[i]);
      Head head;
      for (const std::string& setup : setups.at(kind[0])) head.exec({with_tags(setup)});
      if (commands[i].find(" s ") != std::string::npos) head.exec({kind[0] == "set" ? "SADD {t}s a" : "SET {t}s x"});
      const std::string mark = head.watch("{t}k");
      head.exec({with_tags(commands[i])});
      CHECK((head.exec({"EXISTS {t}k"}, {mark}) == kNull) == (kind[1] == "changed"));
    }
  }
}

TEST_CASE("Store.watch: the same name in another database is another key") {
  Head head;
  const std::string mark = head.watch("{t}k");
  head.ask("SET {t}k 1", 3);
  CHECK(head.exec({"GET {t}k"}, {mark}) == "*1\r\n$-1\r\n");
  head.ask("SET {t}k 1", 0);
  CHECK(head.exec({"GET {t}k"}, {mark}) == kNull);
}

TEST_CASE("WatchedKeys: keys that were forgotten count as changed", "[all-or-nothing]") {
  WatchedKeys book;
  const uint64_t first = 1;
  book.watch(0, first, 5);
  CHECK(book.unchanged(0, first, 5));
  CHECK_FALSE(book.unchanged(0, 2, 5));
  for (uint64_t hash = 2; hash < 2 + WatchedKeys::kKeysMax; ++hash) book.watch(0, hash, 5);
  CHECK(book.unchanged(0, first, 5));  // the generation before is still there
  for (uint64_t hash = 2; hash < 2 + WatchedKeys::kKeysMax; ++hash) book.watch(0, hash + WatchedKeys::kKeysMax, 5);
  CHECK_FALSE(book.unchanged(0, first, 5));
}

TEST_CASE("WatchedKeys: little memory holds fewer keys", "[state-has-room]") {
  constexpr uint64_t kBytes = 1 << 20;
  WatchedKeys book;
  book.set_bytes_max(kBytes);
  for (uint64_t hash = 0; hash < kBytes / 16; ++hash) book.watch(0, hash, 5);
  CHECK_FALSE(book.unchanged(0, 0, 5));
  CHECK(book.unchanged(0, kBytes / 16 - kBytes / 128, 5));
}

TEST_CASE("WatchedKeys: keys that have changed displace no others") {
  WatchedKeys book;
  book.watch(0, 1, 1);
  for (uint64_t hash = 2; hash < 3 * WatchedKeys::kKeysMax; ++hash) {
    book.watch(0, hash, hash - 1);
    book.changed(0, {&hash, 1}, hash);
  }
  CHECK(book.unchanged(0, 1, 1));
}

TEST_CASE("WatchedKeys: a key of the older generation is still followed") {
  WatchedKeys book;
  const uint64_t first[] = {1};
  book.watch(0, 1, 5);
  for (uint64_t hash = 2; hash < 2 + WatchedKeys::kKeysMax; ++hash) book.watch(0, hash, 5);
  book.changed(0, first, 6);
  CHECK_FALSE(book.unchanged(0, 1, 5));
  book.watch(0, 1, 6);
  CHECK_FALSE(book.unchanged(0, 1, 5));
  CHECK(book.unchanged(0, 1, 6));
}

TEST_CASE("WatchedKeys: a slot that begins anew is not judged by its former life") {
  WatchedKeys book;
  const uint64_t key[] = {1};
  book.watch(0, 1, 5);
  book.changed(0, key, 1000);
  book.changed(0, {}, 1001);
  book.watch(0, 1, 2);
  CHECK(book.unchanged(0, 1, 2));
  book.changed(0, key, 3);
  CHECK_FALSE(book.unchanged(0, 1, 2));
}

}  // namespace chainring::node
