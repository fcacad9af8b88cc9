#include "tests/sim/greedy/loads.h"

#include "base/text.h"

namespace chainring::sim::loads {
namespace {

using Exchange = Crowd::Exchange;

constexpr size_t kPages = 12;
constexpr size_t kPageBytes = 200'000;
constexpr size_t kFeedItems = 5000;  // so many that LRANGE yields, and further requests are parked
constexpr size_t kFeedItemBytes = 70;
constexpr size_t kResultBytes = 16'000;
constexpr const char* kOk = "+OK\r\n";

std::string padded(size_t number, size_t bytes) {
  std::string text = concat(number);
  text.resize(bytes, '.');
  return text;
}

std::string bulk(std::string_view text) { return concat('$', text.size(), "\r\n", text, "\r\n"); }

// The first page is in the slot of the feed.
std::string page_key(size_t page) {
  return page % kPages == 0 ? concat('{', kFeed, '}') : concat("page", page % kPages);
}
std::string page_text(size_t page) { return padded(page % kPages, kPageBytes); }
std::string two_pages(size_t first) { return concat("*2\r\n", bulk(page_text(first)), bulk(page_text(first + 1))); }

Exchange get_page(size_t client, size_t call) {
  return {{"GET", page_key(client + call)}, bulk(page_text(client + call))};
}
Exchange set_page(size_t client, size_t call) {
  return {{"SET", page_key(client + call), page_text(client + call)}, kOk};
}

// The request is small, and the reply passes the whole chain.
Exchange touch_page(size_t client, size_t call) {
  return {{"GETEX", page_key(client + call), "EX", concat(100'000 + call)}, bulk(page_text(client + call))};
}

Exchange use_first_page(size_t client, size_t /*call*/) { return client % 2 == 0 ? get_page(0, 0) : set_page(0, 0); }

Exchange read_feed(size_t /*client*/, size_t /*call*/) {
  std::string reply = concat('*', kFeedItems, "\r\n");
  const std::string item = bulk(padded(0, kFeedItemBytes));
  for (size_t i = 0; i < kFeedItems; ++i) reply += item;
  return {{"LRANGE", std::string(kFeed), "0", "-1"}, std::move(reply)};
}

Exchange store(size_t client, size_t call) {
  if (call < kPages) return set_page(client, call);
  std::vector<std::string> command = {"RPUSH", std::string(kFeed)};
  command.insert(command.end(), kFeedItems, padded(0, kFeedItemBytes));
  return {std::move(command), concat(':', kFeedItems, "\r\n")};
}

Exchange set_and_take(size_t /*client*/, size_t call) {
  const std::string key = concat("result", call / 2), value = padded(call / 2, kResultBytes);
  return call % 2 == 0 ? Exchange{{"SET", key, value}, kOk} : Exchange{{"GETDEL", key}, bulk(value)};
}

// Each read must see the write just before it, and none that follows [program-order].
auto write_and_read(std::string_view prefix, size_t keys, size_t bytes) {
  return [=](size_t client, size_t call) {
    const std::string key = concat(prefix, client, '.', call / 2 % keys), value = padded(call / 2, bytes);
    return call % 2 == 0 ? Exchange{{"SET", key, value}, kOk} : Exchange{{"GET", key}, bulk(value)};
  };
}

// Nothing that the client has done before tells how large the replies will be.
auto pages_after(size_t small_calls) {
  return [=](size_t client, size_t call) {
    return call < small_calls ? Exchange{{"GET", concat("absent", call)}, "$-1\r\n"} : get_page(client, call);
  };
}

Exchange mget_pages(size_t client, size_t call) {
  return {{"MGET", page_key(client + call), page_key(client + call + 1)}, two_pages(client + call)};
}

Exchange mset_pages(size_t client, size_t call) {
  const size_t page = client + call;
  return {{"MSET", page_key(page), page_text(page), page_key(page + 1), page_text(page + 1)}, kOk};
}

Exchange multi_pages(size_t client, size_t call) {
  const size_t page = client + call / 4, step = call % 4;
  if (step == 0) return {{"MULTI"}, kOk};
  if (step == 3) return {{"EXEC"}, two_pages(page)};
  return {{"GET", page_key(page + step - 1)}, "+QUEUED\r\n"};
}

Exchange script_pages(size_t client, size_t call) {
  const size_t page = client + call;
  if (client % 2 == 0)
    return {{"EVAL", "return redis.call('GET', KEYS[1])", "1", page_key(page)}, bulk(page_text(page))};
  return {{"EVAL", "return redis.call('MGET', KEYS[1], KEYS[2])", "2", page_key(page), page_key(page + 1)},
          two_pages(page)};
}

Exchange renew(size_t /*client*/, size_t call) {
  if (call == 0) return {{"SET", "lock:renewed", "holder", "NX", "PX", "1000"}, kOk};
  return {{"PEXPIRE", "lock:renewed", "1000"}, ":1\r\n"};
}

}  // namespace

Crowd::Plan loader(uint16_t router) {
  return {.name = "loader", .port = router, .calls = kPages + 1, .depth = 1, .exchange = store};
}

std::vector<Crowd::Plan> greedy(const Ports& ports) {
  const auto [router, head] = ports;
  return {
      {.name = "readers of one list", .port = router, .clients = 300, .calls = 1, .exchange = read_feed},
      {.name = "burst of SETs", .port = router, .clients = 100, .calls = 4, .exchange = set_page},
      {.name = "pipeline of GETs", .port = router, .calls = 500, .exchange = get_page},
      {.name = "impatient readers",
       .port = router,
       .clients = 100,
       .calls = 24,
       .depth = 2,
       .timeout = 500 * kMicrosPerMilli,
       .exchange = get_page},
      {.name = "SET and GETDEL", .port = router, .calls = 8000, .depth = 100, .exchange = set_and_take},
      {.name = "pipeline of SETs", .port = router, .calls = 400, .exchange = set_page},
      {.name = "large after small",
       .port = router,
       .clients = 4,
       .calls = 250,
       .single_calls = 100,
       .exchange = pages_after(100)},
      {.name = "SET and GET in turn",
       .port = router,
       .clients = 2,
       .calls = 400,
       .exchange = write_and_read("own", 3, kPageBytes / 2)},
      {.name = "MGET", .port = router, .clients = 30, .calls = 8, .exchange = mget_pages},
      {.name = "MULTI", .port = router, .clients = 50, .calls = 16, .exchange = multi_pages},
      {.name = "scripts", .port = router, .clients = 40, .calls = 8, .exchange = script_pages},
      {.name = "slow readers",
       .port = router,
       .clients = 20,
       .calls = 20,
       .read_bytes_per_ms = 500,
       .exchange = get_page},
      {.name = "direct readers of one list", .port = head, .clients = 200, .calls = 1, .exchange = read_feed},
      {.name = "direct pipelines", .port = head, .clients = 40, .calls = 10, .exchange = use_first_page},
      {.name = "GETEX", .port = router, .clients = 10, .calls = 30, .exchange = touch_page},
      {.name = "MSET", .port = router, .clients = 30, .calls = 4, .exchange = mset_pages},
  };
}

Crowd::Plan neighbour(uint16_t router) {
  return {.name = "neighbour",
          .port = router,
          .depth = 1,
          .pause = 10 * kMicrosPerMilli,
          .exchange = write_and_read("small", 20, 10)};
}

Crowd::Plan lock_renewer(uint16_t router) {
  return {.name = "lock renewer", .port = router, .depth = 1, .pause = 300 * kMicrosPerMilli, .exchange = renew};
}

Crowd::Plan bursts(uint16_t router) {
  const auto mostly_reads = [](size_t client, size_t call) {
    return call % 5 == 0 ? set_page(client, call) : get_page(client, call);
  };
  return {.name = "bursts",
          .port = router,
          .clients = 3,
          .depth = 30,
          .pause = 500 * kMicrosPerMilli,
          .exchange = mostly_reads};
}

}  // namespace chainring::sim::loads
