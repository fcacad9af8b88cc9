// From the keys of transactions to the suggested rules, with a real store and without a node.
#include "node/usage/lost_time.h"

#include <sstream>

#include "base/text.h"
#include "engine/keyspace/key_store.h"
#include "protocol/reply.h"
#include "protocol/usage/rule_choice.h"

#include <catch2/catch.hpp>

namespace chainring::node {
namespace {

// Splits the line at spaces, and puts the number in place of each #.
std::vector<std::string> numbered_words(std::string line, int number) {
  for (size_t at = line.find('#'); at != std::string::npos; at = line.find('#')) line.replace(at, 1, concat(number));
  std::istringstream words(line);
  return {std::istream_iterator<std::string>(words), {}};
}

struct SpanningLoad {
  SpanningLoad& run(const std::string& keys, int times = 200, Micros each = kMicrosPerMilli) {
    for (int i = 0; i < times; ++i) {
      TransactionKeys used;
      for (const std::string& key : numbered_words(keys, i))
        used.add(key, protocol::key_hash(key), protocol::slot_of(key));
      lost.count(used, 0, each, now += pause);
    }
    return *this;
  }
  // Runs the command with a value of 1 kB, a thousand times.
  SpanningLoad& fill(const std::string& command) {
    for (int i = 0; i < 1000; ++i) {
      const std::vector<std::string> words = numbered_words(concat(command, ' ', std::string(1000, 'v')), i);
      const std::vector<std::string_view> args(words.begin(), words.end());
      engine::ExecContext context;
      context.random = &random;
      context.slot = protocol::slot_of(args[1]);
      std::string reply;
      protocol::ReplyWriter writer(reply, protocol::RespVersion::resp2);
      engine::Ops ops;
      database.execute(*protocol::find_command(args), args, context, writer, ops);
    }
    return *this;
  }
  std::string suggested(uint64_t capacity = 0) {
    std::vector<std::string> rules;
    for (const auto& one :
         protocol::choose_rules(lost.candidates(database.store(), capacity, LostTime::Names::all, now)))
      rules.push_back(one.is_too_large ? "too large" : protocol::pattern_to_add(one));
    return join_with(" ", rules);
  }
  std::string in_heartbeat() {
    std::string rules;
    for (const auto& one : lost.candidates(database.store(), 0, LostTime::Names::public_only, now)) rules += one.rule;
    return rules;
  }

  engine::Database database{{.hash_seed = 5}};
  SeededRandom random{3};
  LostTime lost;
  Micros now = 0, pause = 5 * kMicrosPerMilli;
};

}  // namespace

TEST_CASE("LargestSlots: lists only what is far above the average, with its current size", "[unequal-slots]") {
  SpanningLoad load;
  LargestSlots largest(load.database.store());
  load.fill("SET small#");
  largest.review(0);
  CHECK(largest.parts_of({}).empty());
  load.fill("RPUSH queue");
  largest.review(kMicrosPerSecond);
  load.fill("RPUSH queue");
  const std::vector<protocol::SlotBytes> parts = largest.parts_of({});
  REQUIRE(parts.size() == 1);
  CHECK(parts[0].slot == protocol::slot_of("queue"));
  CHECK(parts[0].all == Approx(2'200'000).epsilon(0.2));
  CHECK(largest.too_large_for(5'000'000));
  CHECK_FALSE(largest.too_large_for(9'000'000));
}

TEST_CASE("LostTime: one rule puts each transaction of a library into one slot", "[rules-by-lost-time]") {
  const auto [rule, transactions] = GENERATE(table<std::string, std::vector<std::string>>({
      // BullMQ
      {"immich_bull:(*):**", {"immich_bull:thumbs:wait immich_bull:thumbs:# immich_bull:thumbs:"}},
      {"App-24:bull:(*):**", {"App-24:bull:q1:wait App-24:bull:q1:#", "App-24:bull:mail:id App-24:bull:mail:#"}},
      {R"(a\(\*\):(*):**)", {"a(*):mail:wait a(*):mail:#"}},
      {"(-x:*):**", {"-x:mail:wait -x:mail:#"}},
      // Celery
      {"(unacked)**", {"unacked_index unacked"}},
      {"(app:unacked)**", {"app:unacked_index app:unacked"}},
      {"(app2unacked)_**", {"app2unacked_index app2unacked"}},
      // Dramatiq
      {"(tasks):**", {"tasks tasks:__heartbeats__ tasks:default.msgs tasks:__acks__.#.default"}},
      // Laravel
      {"(my_database_queues:*):**",
       {"my_database_queues:default my_database_queues:default:notify",
        "my_database_queues:default:delayed my_database_queues:default:reserved"}},
      // Sidekiq
      {"(queue)**", {"queues queue:default", "queues queue:mailers"}},
      {"(app:queue)**", {"app:queues app:queue:default"}},
      // RQ
      {"(rq):**",
       {"rq:queues rq:job:# rq:queue:default", "rq:worker:ab12 rq:wip:default", "rq:job:# rq:job:#:dependents"}},
      // Applications
      {"app:user:(*):**", {"app:user:#:cart app:user:#:total"}},
      {"app:(*:*):**", {"app:#:cart:items app:#:cart:total"}},
      {"(cart_*)_**", {"cart_# cart_#_items"}},
  }));
  SpanningLoad load;
  for (const std::string& keys : transactions) load.run(keys);
  REQUIRE(load.suggested() == rule);
  const auto rules = protocol::PlacementRules::compile({rule});
  for (const std::string& line : transactions) {
    const std::vector<std::string> keys = numbered_words(line, 7);
    for (const std::string& key : keys) CHECK(rules->slot_of(key) == rules->slot_of(keys[0]));
  }
}

TEST_CASE("LostTime: suggests no rule that would not help", "[rules-by-lost-time]") {
  std::string many;
  for (int i = 0; i < 50; ++i) append_text(many, "shop:#:", std::string(50, 'x'), i, ' ');
  for (const std::string& keys : std::vector<std::string>{
           "cart:# total:#", "pending processing", "m0 m1 m2", "key1 key12", "shop:#:{a} shop:#:b",
           "shop:#:a shop:#:" + std::string(3000, 'b'), "\x01z:a \x01z:b", many + std::string(99, 's')})
    CHECK(SpanningLoad().run(keys).suggested().empty());
}

TEST_CASE("LostTime: judges by the time of the last two periods", "[rules-by-lost-time]") {
  SpanningLoad load;
  CHECK(load.run("fast:a fast:b", 500, 100).run("stall:a stall:b", 3, kMicrosPerSecond).suggested().empty());
  CHECK(!load.lost.long_wait(load.now));
  load.run("shop:#:a shop:#:b", 1000).run("app:queues app:queue:a", 200, 20'000).run("app:beat app:stat");
  CHECK(load.suggested() == "(app:queue)** shop:(*):**");
  CHECK(load.lost.long_wait(LostTime::kPeriod) == 4'000'000U);
  CHECK(load.lost.awaited_keys(1, 2 * LostTime::kPeriod).empty());
  load.lost.set_placement({"(app:queue)**"}, kSlotCount);
  CHECK(load.suggested().empty());
  load.pause = 0;
  CHECK(load.run("a b", 10'000).lost.long_wait(load.now).value() == Approx(1e7).epsilon(0.15));
}

TEST_CASE("LostTime: only a queue may put much of the data into one slot", "[no-crowded-slot]") {
  CHECK(SpanningLoad().fill("HSET app:page:# f").run("app:count app:log").suggested() == "too large");
  CHECK(SpanningLoad().fill("HSET user:# f").run("user:1 user:2").suggested() == "too large");
  CHECK(SpanningLoad().fill("HSET user:# f").run("user:# user:all user:count").suggested() == "too large");
  CHECK(SpanningLoad().fill("HSET app:mail:# f").run("app:mail:wait app:mail:#").suggested() == "app:(*):**");
  CHECK(SpanningLoad().fill("SET cache:#").run("cache:# cache:index").suggested() == "too large");
  CHECK(SpanningLoad().fill("SET page:#").run("user:1 user:12").suggested() == "(user):**");
  CHECK(SpanningLoad().fill("SET shop:#:a").run("shop:#:a shop:#:b").suggested() == "shop:(*):**");
  CHECK(SpanningLoad().fill("SET page:#").run("cart:#:item1 cart:#:item2").suggested() == "cart:(*):**");
  CHECK(SpanningLoad().fill("SET app:page:#").run("app:mail:wait app:mail:#").suggested() == "(app:mail):**");

  SpanningLoad queue;
  queue.fill("HSET rq:job:# data").run("rq:queue:default rq:job:#");
  CHECK(queue.suggested(16 << 20) == "(rq):**");
  queue.lost.set_placement({}, kSlotCount / 8);
  CHECK(queue.suggested(16 << 20) == "too large");
}

TEST_CASE("LostTime: a heartbeat has no word but a namespace", "[no-key-shown]") {
  CHECK(SpanningLoad().run("app:ann:cart:# app:ann:cart:all").in_heartbeat() == "app:(*:*):**");
  for (const std::string name :
       {"4711", "user7", "a@example.com", "Xk", "a*", "a'b", "", "a-very-long-name-may-be-a-secret-token"})
    CHECK(SpanningLoad().run(concat(name, ":#:a ", name, ":#:b")).in_heartbeat().empty());
  for (const std::string keys : {"ann ann:#", "ann:cart ann:total", "ann_# ann_all"})
    CHECK(SpanningLoad().run(keys).in_heartbeat().empty());
}

}  // namespace chainring::node
