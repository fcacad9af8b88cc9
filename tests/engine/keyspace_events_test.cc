// Keyspace events of each command, as redis-server 7.0 tells them.
#include "engine/change/events.h"

#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "base/text.h"
#include "engine/audience.h"
#include "tests/engine/session.h"

#include <catch2/catch.hpp>

namespace chainring::engine {
namespace {

class AllEars final : public Audience {
 public:
  int64_t listeners(std::string_view channel, bool) override {
    return everything || channel.starts_with("__keyevent@") ? 1 : 0;
  }
  bool everything = false;
};

// Runs the command in one slot. Returns its events: "database event key, ...".
class Told {
 public:
  std::string events(std::string_view line, uint32_t wanted = kKeyeventChannel | (kNewKeyEvent - 1)) {
    const std::vector<std::string_view> args = words(line);
    std::string reply;
    protocol::ReplyWriter writer(reply, protocol::RespVersion::resp2);
    Ops ops;
    ExecContext context;
    context.now = now;
    context.random = &random_;
    context.slot = 5;
    context.audience = &ears;
    context.events = wanted;
    database_.execute(*protocol::find_command(args), args, context, writer, ops);
    std::string told;
    if (ops.empty()) return told;
    for_each_op(ops.slots().front().bytes, [&](const Op& op, std::string_view) {
      if (op.code != OpCode::publish) return;
      std::string_view channel = op.key;
      channel.remove_prefix(std::string_view("__keyevent@").size());
      append_text(told, told.empty() ? "" : ", ", channel.substr(0, 1), ' ', channel.substr(4), ' ', op.payload);
    });
    return told;
  }

  // The events of the expiry that no command causes.
  std::string expire() {
    Ops ops;
    const protocol::SlotRange slot[] = {{5, 5}};
    database_.expire(slot, now, SIZE_MAX, ops);
    std::string told;
    for_each_removal_event(ops.bytes_of(5), kExpiredEvent, [&](const KeyEvent& event) {
      append_text(told, told.empty() ? "" : ", ", event.db, ' ', event.name, ' ', event.key);
    });
    return told;
  }

  Millis now = 1'000'000'000'000;
  AllEars ears;

 private:
  Database database_{DatabaseOptions{.hash_seed = 7}};
  SeededRandom random_{1};
};

// Recorded one after the other, with `notify-keyspace-events KEA`. Only commands that read for a consumer are as
// in 7.2: they make it whether there is something for it or not.
constexpr std::pair<std::string_view, std::string_view> kRecorded[] = {
    {"set a 1", "0 set a"},
    {"set a 1 ex 100", "0 set a, 0 expire a"},
    {"setex a 10 1", "0 set a, 0 expire a"},
    {"getset a 2", "0 set a"},
    {"mset a 1 b 2", "0 set a, 0 set b"},
    {"append a x", "0 append a"},
    {"incr n", "0 incrby n"},
    {"decr n", "0 incrby n"},
    {"incrbyfloat n 1.5", "0 incrbyfloat n"},
    {"setrange a 1 zz", "0 setrange a"},
    {"getex a ex 10", "0 expire a"},
    {"getex a persist", "0 persist a"},
    {"getdel a", "0 del a"},
    {"set a 1", "0 set a"},
    {"rename a c", "0 rename_from a, 0 rename_to c"},
    {"copy c d", "0 copy_to d"},
    {"move d 1", "0 move_from d, 1 move_to d"},
    {"expire c 100", "0 expire c"},
    {"persist c", "0 persist c"},
    {"expire c -1", "0 del c"},
    {"rpush l 1 2 3 4 5 6", "0 rpush l"},
    {"lpushx l 0", "0 lpush l"},
    {"lpop l", "0 lpop l"},
    {"rpop l", "0 rpop l"},
    {"lmove l l2 left right", "0 rpush l2, 0 lpop l"},
    {"lmpop 1 l left", "0 lpop l"},
    {"linsert l before 4 x", "0 linsert l"},
    {"lset l 0 y", "0 lset l"},
    {"lrem l 1 y", "0 lrem l"},
    {"ltrim l 0 0", "0 ltrim l"},
    {"lpop l", "0 lpop l, 0 del l"},
    {"blpop l2 1", "0 lpop l2, 0 del l2"},
    {"sadd s 1 2 3", "0 sadd s"},
    {"smove s s2 1", "0 srem s, 0 sadd s2"},
    {"srem s 2", "0 srem s"},
    {"spop s", "0 spop s, 0 del s"},
    {"sadd s 1 2", "0 sadd s"},
    {"sunionstore s3 s s2", "0 sunionstore s3"},
    {"sinterstore s3 nokey s", "0 del s3"},
    {"hset h a 1 b 2", "0 hset h"},
    {"hsetnx h c 1", "0 hset h"},
    {"hincrby h a 1", "0 hincrby h"},
    {"hincrbyfloat h a 1", "0 hincrbyfloat h"},
    {"hdel h a b c", "0 hdel h, 0 del h"},
    {"zadd z 1 a 2 b 3 c 4 d 5 e", "0 zadd z"},
    {"zadd z incr 1 a", "0 zincr z"},
    {"zincrby z 1 a", "0 zincr z"},
    {"zrem z a", "0 zrem z"},
    {"zremrangebyrank z 0 0", "0 zremrangebyrank z"},
    {"zremrangebyscore z 3 3", "0 zremrangebyscore z"},
    {"zpopmin z", "0 zpopmin z"},
    {"zunionstore z2 1 z", "0 zunionstore z2"},
    {"zrangestore z3 z2 0 -1", "0 zrangestore z3"},
    {"zpopmax z", "0 zpopmax z, 0 del z"},
    {"bzpopmax z3 1", "0 zpopmax z3, 0 del z3"},
    {"geoadd g 1 1 m", "0 zadd g"},
    {"georadius g 1 1 10 km store gs", "0 georadiusstore gs"},
    {"geosearchstore gs2 g fromlonlat 1 1 byradius 10 km", "0 geosearchstore gs2"},
    {"pfadd p a", "0 pfadd p"},
    {"pfmerge p2 p", "0 pfadd p2"},
    {"setbit bt 1 1", "0 setbit bt"},
    {"bitfield bt set u8 0 1", "0 setbit bt"},
    {"bitop and b2 bt bt", "0 set b2"},
    {"xadd x * a 1", "0 xadd x"},
    {"xadd x maxlen 1 * a 1", "0 xadd x, 0 xtrim x"},
    {"xadd x maxlen 2 * a 1", "0 xadd x"},
    {"xadd x minid 9999999999998 9999999999998-1 a 1", "0 xadd x, 0 xtrim x"},
    {"xgroup create x gr $", "0 xgroup-create x"},
    {"xgroup createconsumer x gr c", "0 xgroup-createconsumer x"},
    {"xgroup createconsumer x gr c", ""},
    {"xreadgroup group gr c2 streams x >", "0 xgroup-createconsumer x"},
    {"xgroup setid x gr 0", "0 xgroup-setid x"},
    {"xreadgroup group gr c2 streams x >", ""},
    {"xreadgroup group gr c3 streams x 0", "0 xgroup-createconsumer x"},
    {"xclaim x gr c4 0 9999999999998-1", "0 xgroup-createconsumer x"},
    {"xclaim x gr c4 0 9999999999998-1", ""},
    {"xautoclaim x gr c5 0 0", "0 xgroup-createconsumer x"},
    {"xgroup delconsumer x gr c", "0 xgroup-delconsumer x"},
    {"xtrim x maxlen 0", "0 xtrim x"},
    {"xsetid x 9999999999999-1", "0 xsetid x"},
    {"xgroup destroy x gr", "0 xgroup-destroy x"},
    {"xdel x 1-1", ""},
    {"xgroup create y gr 0 mkstream", "0 xgroup-create y"},
    {"xadd y 1 a 1", "0 xadd y"},
    {"xadd y 2 a 1", "0 xadd y"},
    {"xadd y 3 a 1", "0 xadd y"},
    {"xadd y 4 a 1", "0 xadd y"},
    {"xreadgroup group gr c claim 0 streams y >", "0 xgroup-createconsumer y"},
    {"xnack y gr fail ids 1 1", ""},
    {"xack y gr 2", ""},
    {"xadd y acked maxlen 1 5 a 1", "0 xadd y, 0 xtrim y"},
    {"xackdel y gr ids 1 3", "0 xdel y"},
    {"xdelex y acked ids 1 4", ""},
    {"xdelex y ids 1 4", "0 xdel y"},
    {"xackdel y gr ids 1 4", ""},
    {"xtrim y maxlen 0 delref", "0 xtrim y"},
    {"msetnx q1 1 q2 2", "0 set q1, 0 set q2"},
    {"unlink q1 q2", "0 del q1, 0 del q2"},
    {"del a b", "0 del b"},
    {"mset a 1 a 2", "0 set a, 0 set a"},
    {"rpush left 1", "0 rpush left"},
    {"rpoplpush left left", "0 lpush left, 0 rpop left"},
    {"rpush left 2", "0 rpush left"},
    {"lmove left left left right", "0 rpush left, 0 lpop left"},
    {"lmove left left up down", ""},
    {"ltrim left 0 -1", "0 ltrim left"},
    {"ltrim nokey 0 -1", ""},
    {"lmpop 1 left right count 1", "0 rpop left"},
    {"zadd z 1 incr", "0 zadd z"},
    {"georadius g 50 50 1 m store gs", "0 del gs"},
};

}  // namespace

TEST_CASE("keyspace events: each command tells what Redis tells") {
  Told told;
  for (const auto& [command, events] : kRecorded) {
    INFO(command);
    CHECK(told.events(command) == events);
  }
}

TEST_CASE("keyspace events: the newer commands tell what Redis 8.8 tells") {
  Told told;
  CHECK(told.events("msetex 2 a 1 b keepttl ex 10") == "0 expire a, 0 set a, 0 expire b, 0 set b");
  CHECK(told.events("msetex 2 b 1 b 2 ex 10") == "0 expire b, 0 set b, 0 expire b, 0 set b");
  CHECK(told.events("msetex 2 a 1 c 2 keepttl") == "0 set a, 0 set c");
  CHECK(told.events("increx a ex 20 enx") == "0 incrby a");
  CHECK(told.events("increx a persist") == "0 incrby a, 0 persist a");
  CHECK(told.events("increx a persist") == "0 incrby a");
  CHECK(told.events("increx a byfloat 1 ex 20 enx") == "0 incrbyfloat a, 0 expire a");
  CHECK(told.events("increx a ubound 1").empty());
  CHECK(told.events("increx a pxat 1") == "0 del a");
  CHECK(told.events("delex c ifne 1") == "0 del c");
  CHECK(told.events("hsetex h fields 2 a 1 b 2") == "0 hset h");
  CHECK(told.events("hsetex h ex 10 fields 1 a 1") == "0 hset h, 0 hexpire h");
  CHECK(told.events("hgetex h persist fields 1 a") == "0 hpersist h");
  CHECK(told.events("hpexpire h 10 fields 1 a") == "0 hexpire h");
  CHECK(told.events("hexpire h 0 fields 1 a") == "0 hdel h");
  CHECK(told.events("hgetex h pxat 1 fields 1 b") == "0 hdel h, 0 del h");
  CHECK(told.events("hsetex h pxat 1 fields 1 a 1") == "0 hset h, 0 hdel h, 0 del h");
}

TEST_CASE("keyspace events: fields that expire cause hexpired, and the last one also del") {
  Told told;
  told.events("hsetex h px 10 fields 1 a 1");
  told.events("hsetex h px 20 fields 1 b 1");
  told.now += 10;
  SECTION("unseen") {
    CHECK(told.expire() == "0 hexpired h");
    told.now += 10;
    CHECK(told.expire() == "0 hexpired h, 0 del h");
  }
  SECTION("the key expires itself") {
    told.events("pexpire h 1");
    told.now += 1;
    CHECK(told.expire() == "0 expired h");
  }
  SECTION("a write replaces the field") { CHECK(told.events("hset h a 2") == "0 hexpired h, 0 hset h"); }
  SECTION("a write misses the field") { CHECK(told.events("hdel h a") == "0 hexpired h"); }
  SECTION("a write leaves only that field") { CHECK(told.events("hdel h b") == "0 hdel h, 0 hexpired h, 0 del h"); }
  SECTION("a read finds no field") {
    told.now += 10;
    CHECK(told.events("hget h a") == "0 hexpired h, 0 del h");
  }
}

TEST_CASE("keyspace events: a key that is found to have expired, also by a read, and only what is wanted") {
  Told told;
  CHECK(told.events("set k v pxat 1") == "0 set k, 0 expire k");
  told.events("set k v px 100");
  told.now += 100;
  CHECK(told.events("get k") == "0 expired k");
  told.events("set k v px 100");
  told.now += 100;
  CHECK(told.events("set k w") == "0 expired k, 0 set k");
  CHECK(told.events("set k w", kKeyeventChannel | kListEvent).empty());
  told.ears.everything = true;
  CHECK(told.events("del k", kKeyspaceChannel | kGenericEvent) == "0 k del");
}

}  // namespace chainring::engine
