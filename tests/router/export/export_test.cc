// SYNC, SAVE and BGSAVE at a router. The test plays one node and the coordinators' leader.
// tests/sim/backups has the backups of whole clusters.
#include "router/export/export.h"

#include "engine/generic/cursor.h"
#include "engine/script/rdb_libraries.h"
#include "tests/router/rig.h"
#include "tests/session/user_list.h"
#include "tests/support/sim_disk.h"

#include <catch2/catch.hpp>

namespace chainring::router {
namespace {

using Catch::Contains;
using Catch::StartsWith;

std::string as_bulk(std::string_view text) { return concat('$', text.size(), "\r\n", text, "\r\n"); }

struct Exporting {
  explicit Exporting(WireVersion version = kWireVersion)
      : rig({.settings = {{Setting::request_timeout_ms, "500"}}, .disk = background, .cluster_version = version}) {
    rig.publish(rig.table({1}));
  }

  ConnId sync(std::string_view options = "") { return sync(rig.connect(), options); }
  // As the user `backup`, who has these rules beside those for SYNC.
  ConnId sync_as_user(std::string_view rules, std::string_view options) {
    rig.tell(kNoMember, session::user_list(1, {concat("backup on >pw +replconf +sync %R~* ", rules)}));
    std::string valid;
    protocol::append_frame(valid, {protocol::FrameType::users_valid, kWireVersion},
                           protocol::UsersValid{rig.now(), 60 * kMicrosPerSecond}, {});
    rig.transport.receive(rig.link(kNoMember), valid);
    rig.share({.revision = revision = 2});
    const ConnId conn = rig.connect();
    rig.send(conn, "AUTH backup pw\r\n");
    REQUIRE(rig.read(conn) == "+OK\r\n");
    return sync(conn, options);
  }
  ConnId sync(ConnId conn, std::string_view options) {
    rig.send(conn, concat("REPLCONF capa eof rdb-only 1 ", options, "\r\n"));
    REQUIRE(rig.read(conn) == "+OK\r\n");
    rig.send(conn, "SYNC\r\n");
    return conn;
  }
  std::string ask(std::string_view line) {
    const ConnId conn = rig.connect();
    rig.send(conn, concat(line, "\r\n"));
    return rig.read(conn);
  }
  std::string reply_to(const test::Arrived& asked) {
    std::string line;
    for (const std::string& word : asked.args) append_text(line, line.empty() ? "" : " ", word);
    seen.insert(line);
    if (const auto special = replies.find(line); special != replies.end()) return special->second;
    if (line == "FUNCTION DUMP") return as_bulk(engine::write_libraries({}));
    if (line == "RING EXPORT 0 SCRIPTS") return "*1\r\n" + as_bulk("return 1");
    if (line == "RING TOKENS") return ":2199023255551\r\n";
    if (line == "DBSIZE") return has_locks && asked.header.db == 3 ? ":1\r\n" : ":0\r\n";
    if (line.ends_with("lock:gone")) return "*2\r\n:-2\r\n$-1\r\n";
    if (line.starts_with("EVAL_RO")) {
      std::string payload("\0\2me", 4);
      engine::write_footer(payload);
      return concat("*2\r\n:-1\r\n", as_bulk(payload));
    }
    if (line.starts_with("CLIENT PAUSE")) {
      if (!grants_pauses) return {};
      rig.share({.revision = ++revision, .pause_ms = 1900});
    }
    return "+OK\r\n";
  }
  // The router does not look into records, so any text stands for them. Each piece counts as two keys.
  void answer(const protocol::BackupRequest& asked) {
    using Step = protocol::BackupRequest::Step;
    if (asked.step == Step::end) return;
    protocol::BackupReply reply{.attempt = asked.attempt, .is_complete = true};
    if (asked.step == Step::arm) ++cuts;
    if (asked.step == Step::cut) reply.slots = {{0, kSlotCount - 1}};
    if (asked.step == Step::read) {
      size_t& sent = pieces_sent[asked.attempt];
      if (asked.read_bytes > 0 && sent < pieces.size()) {
        reply.records = pieces[sent++];
        reply.keys = 2;
        reply.hashes_with_deadlines = 1;
      }
      reply.error = node_error;
      reply.is_complete = sent == pieces.size() && !is_unsettled;
    }
    rig.tell(1, reply);
  }
  // Answers what comes within this time.
  void serve(Millis duration = 50) {
    while (duration > 0) {
      bool any = false;
      for (const MemberId member : {kNoMember, MemberId{1}}) {
        for (const test::Arrived& asked : rig.requests(member)) {
          any = true;
          if (const std::string reply = reply_to(asked); !reply.empty()) rig.reply(member, asked.header.id, reply);
        }
      }
      for (const test::ArrivedCall& asked : rig.calls(1)) {
        any = true;
        ++settle_calls;
        rig.answer(1, asked, "+OK\r\n", settled);
      }
      for (const protocol::BackupRequest& asked : rig.backup_requests(1)) {
        any = true;
        answer(asked);
      }
      if (any) continue;
      if (disk_works) background->run();
      rig.advance(1);
      --duration;
    }
  }
  void lose() {
    protocol::TableMessage table = rig.table({1});
    table.last_loss = rig.next_version();
    rig.publish(table);
  }
  static bool is_whole(std::string sent) {
    sent.erase(0, sent.find_first_not_of('\n'));  // these keep the connection alive
    return sent.starts_with("$EOF:") && sent.ends_with(sent.substr(5, 40));
  }

  testing::SimDisk disk;
  std::shared_ptr<testing::SimBackgroundDisk> background = std::make_shared<testing::SimBackgroundDisk>(disk);
  test::Rig rig;
  std::map<std::string, std::string> replies;  // by request; an empty one is not sent
  std::set<std::string> seen;
  std::vector<std::string> pieces;         // of the node's snapshot
  std::map<uint64_t, size_t> pieces_sent;  // by attempt
  bool is_unsettled = false;               // the snapshot has not ended after them
  std::string node_error;
  std::vector<protocol::SlotRange> settled{{0, kSlotCount - 1}};
  unsigned settle_calls = 0;
  unsigned cuts = 0;
  uint64_t revision = 0;
  bool has_locks = false;
  bool grants_pauses = true;
  bool disk_works = true;
};

TEST_CASE_METHOD(Exporting, "Export: a lost snapshot leaves nothing in the file", "[backup-begins-again]") {
  pieces = {"lost"};
  is_unsettled = true;
  const ConnId client = sync();
  serve();
  node_error = "has no memory";
  serve(20);
  node_error.clear();
  pieces = {"first", "second"};
  is_unsettled = false;
  serve(200);
  const std::string sent = rig.read(client);
  CHECK(is_whole(sent));
  CHECK(cuts == 2);
  CHECK_THAT(sent, Contains("\r\nREDIS0010") && Contains("firstsecond") && !Contains("lost") &&
                       Contains("chainring-keys\0014") && Contains("chainring-hashes-with-deadlines\0012"));
  CHECK(rig.transport.state(client) == test::FakeTransport::State::closed);
}

TEST_CASE_METHOD(Exporting, "Export: a still one needs the right to CLIENT PAUSE", "[export-rights]") {
  const ConnId client = sync_as_user("+ping", "still 1");
  serve();
  CHECK(rig.read(client) == "-NOPERM User backup has no permissions to run the 'client|pause' command\r\n");
  CHECK(seen.empty());
}

TEST_CASE_METHOD(Exporting, "Export: a SYNC ends when its user loses a right that it needs", "[export-rights]") {
  const auto [rules, goes_on] = GENERATE(table<const char*, bool>({{"+sync +client|pause %R~*", true},
                                                                   {"+client|pause %R~*", false},
                                                                   {"+sync %R~*", false},
                                                                   {"+sync +client|pause %R~a*", false}}));
  is_unsettled = true;
  const ConnId client = sync_as_user("+client|pause", "still 1");
  serve();
  REQUIRE(cuts == 1);
  rig.tell(1, session::user_list(9, {concat("backup on >pw ", rules)}));
  is_unsettled = false;
  serve();
  const std::string sent = rig.read(client);
  CHECK(is_whole(sent) == goes_on);
  CHECK((sent.find("has lost a right") == std::string::npos) == goes_on);
}

TEST_CASE_METHOD(Exporting, "Export: the bound of the fencing tokens stands before the keys", "[tokens-go-on]") {
  pieces = {"first"};
  const ConnId client = sync();
  serve();
  CHECK_THAT(rig.read(client), Contains("chainring-token-bound\r2199023255551first"));
}

TEST_CASE_METHOD(Exporting, "Export: the rules, settings and scripts stand before the keys", "[backup-has-config]") {
  protocol::TableMessage map = rig.table({1});
  map.lock_prefixes = {"m:"};
  map.rules = {"(q)*", ")j:*"};
  rig.publish(map);
  rig.share({.revision = 2, .settings = {{"hz", "20"}}});
  pieces = {"first"};
  const ConnId client = sync();
  serve();
  const std::string sent = rig.read(client);
  CHECK(is_whole(sent));
  for (const char* field : {"point-in-time\3yes", "lock-prefix\2m:", "lock-pattern\3j:*", "placement-rule\4(q)*",
                            "setting\5hz 20", "script\10return 1"}) {
    CHECK_THAT(sent.substr(0, sent.find("first")), Contains(concat("chainring-", field)));
  }
}

TEST_CASE_METHOD(Exporting, "Export: a lock that SCAN names twice is in the file once, a released one is not") {
  has_locks = true;
  replies[concat("SCAN ", engine::kLockCursorsBegin, " COUNT 256")] =
      concat("*2\r\n", as_bulk("9"), "*2\r\n", as_bulk("lock:a"), as_bulk("lock:gone"));
  replies["SCAN 9 COUNT 256"] = concat("*2\r\n", as_bulk("0"), "*1\r\n", as_bulk("lock:a"));
  const ConnId client = sync();
  serve();
  CHECK_THAT(rig.read(client), Contains("lock:a") && !Contains("lock:gone") && Contains("chainring-keys\0011"));
}

TEST_CASE_METHOD(Exporting, "Export: a failure ends the stream with its cause and without the mark",
                 "[backup-begins-again]") {
  replies["DBSIZE"] = "-BUSY a script\r\n";
  const ConnId client = sync("still 1 capa retry");
  serve();
  std::string cause = "ERR the locks could not be read: BUSY";
  SECTION("the locks stay busy") {}
  SECTION("a reply is cut") {
    replies = {{concat("SCAN ", engine::kLockCursorsBegin, " COUNT 256"), "*2\r\n$90\r\nab\r\n"}};
    has_locks = true;
    cause = "ERR the locks could not be read: unexpected reply";
  }
  SECTION("a node gives its snapshot up") {
    replies.clear();
    node_error = "has no memory";
    cause = "TRYAGAIN node n1 has no memory";
  }
  SECTION("a slot has no head") {
    replies.clear();
    rig.publish(rig.table({kNoMember}, 2));
    cause = "ERR some slots are not served";
  }
  SECTION("slots lose their keys") {
    lose();
    cause = "ERR slots lost their keys during the export";
  }
  SECTION("the rules change") {
    protocol::TableMessage table = rig.table({1});
    table.rules = {"a:(*):**"};
    rig.publish(table);
    cause = "TRYAGAIN the placement rules changed";
  }
  serve(6000);
  const std::string sent = rig.read(client);
  CHECK_THAT(sent, StartsWith("$EOF:") && Contains("\r\n-" + cause) && !Contains("chainring-keys"));
  CHECK(rig.transport.state(client) == test::FakeTransport::State::closed);
}

TEST_CASE_METHOD(Exporting, "Export: a client that does not retry gets no TRYAGAIN", "[backup-begins-again]") {
  replies["DBSIZE"] = "-BUSY a script\r\n";
  const ConnId client = sync("still 1");
  serve();
  protocol::TableMessage table = rig.table({1});
  table.rules = {"a:(*):**"};
  rig.publish(table);
  serve();
  CHECK(rig.read(client) == "-ERR the placement rules changed during the export; export again\r\n");
}

TEST_CASE_METHOD(Exporting, "Export: a still one holds moves back while it reads the locks",
                 "[move-waits-for-visits]") {
  replies["DBSIZE"] = "-TRYAGAIN later\r\n";
  sync("still 1");
  serve();
  seen.clear();
  serve(250);
  CHECK(seen.contains("RING EXPORT 0 SETTLED"));
}

TEST_CASE_METHOD(Exporting, "Export: nothing more is read while the client or the disk lags", "[memory-backpressure]") {
  pieces.assign(24, std::string(size_t{1} << 20, 'x'));
  disk_works = false;
  const ConnId client = sync("capa retry");
  CHECK(ask("BGSAVE") == "+Background saving started\r\n");
  serve(500);
  REQUIRE(pieces_sent.size() == 2);
  for (const auto& [attempt, sent] : pieces_sent) CHECK(sent < pieces.size());
  CHECK(rig.transport.unsent(client) < 2 * ClientSink::kUnsentBytesMax);
  disk_works = true;
  serve(5100);
  CHECK(disk.contents("dump.rdb").size() > size_t{24} << 20);
  const bool given_up = rig.read(client).ends_with("has accepted no data for too long\r\n");
  CHECK(given_up);
}

TEST_CASE_METHOD(Exporting, "Export: few run at once, and one whose client is gone makes room") {
  is_unsettled = true;
  const ConnId first = sync();
  for (size_t i = 1; i < Export::kRunningMax; ++i) sync();
  CHECK_THAT(rig.read(sync()), StartsWith("-ERR 4 exports are already running"));
  rig.transport.disconnect(first);
  serve();
  CHECK(ask("BGSAVE SCHEDULE") == "+Background saving started\r\n");
  CHECK(ask("SAVE") == "-ERR Background save already in progress\r\n");
}

TEST_CASE_METHOD(Exporting, "Exports: a replica's SYNC and wrong requests are refused") {
  for (const char* line : {"SYNC", "REPLCONF capa eof capa psync2\r\nSYNC"}) {
    CHECK_THAT(ask(line), Contains("-ERR SYNC only sends one RDB file"));
  }
  for (const char* line : {"REPLCONF still", "REPLCONF still 2", "REPLCONF a b", "REPLCONF rdb-filter-only a",
                           "BGSAVE now", "RING EXPORT 16384 0"}) {
    CHECK_THAT(ask(line), StartsWith("-ERR "));
  }
  CHECK_THAT(ask("REPLCONF capa eof rdb-only 1\r\nMONITOR\r\nSYNC"), Contains("-ERR SYNC and PSYNC need"));
  test::Rig diskless;
  const ConnId client = diskless.connect();
  diskless.send(client, "SAVE\r\n");
  CHECK_THAT(diskless.read(client), StartsWith("-ERR this router cannot write"));
}

TEST_CASE_METHOD(Exporting, "Export: a save that fails leaves the earlier file and LASTSAVE") {
  rig.advance(2000);
  CHECK(ask("MULTI\r\nBGSAVE\r\nLASTSAVE\r\nEXEC").ends_with("*2\r\n+Background saving started\r\n:1700000000\r\n"));
  CHECK_THAT(ask("INFO persistence"), Contains("rdb_bgsave_in_progress:1"));
  serve(1000);
  const std::string earlier = disk.contents("dump.rdb");
  pieces = {"more"};
  SECTION("by the disk") { disk.fail_sync_after(0); }
  SECTION("by a node") { node_error = "has no memory"; }
  const ConnId client = rig.connect();
  rig.send(client, "SAVE\r\nLASTSAVE\r\nINFO persistence\r\n");
  serve(900);
  CHECK_THAT(rig.read(client), StartsWith("-ERR ") && Contains("\r\n:1700000002\r\n") &&
                                   Contains("rdb_bgsave_in_progress:0") && Contains("rdb_last_bgsave_status:err"));
  CHECK(disk.contents("dump.rdb") == earlier);
  CHECK(disk.list()->size() == 1);
}

TEST_CASE_METHOD(Exporting, "Export: the first save after each loss keeps the old file", "[backup-kept]") {
  const auto save = [&](std::string_view records) {
    pieces = {std::string(records)};
    CHECK(ask("BGSAVE") == "+Background saving started\r\n");
    serve(1000);
    CHECK_THAT(disk.contents("dump.rdb"), Contains(std::string(records)));
    return disk.list()->size();
  };
  CHECK(save("first") == 1);
  CHECK(save("second") == 1);
  lose();
  CHECK(save("third") == 2);
  CHECK(save("fourth") == 2);
  lose();
  REQUIRE(save("fifth") == 3);
  const std::vector<std::string> names = *disk.list();
  CHECK_THAT(names[0], StartsWith("dump.kept-1-"));
  CHECK_THAT(disk.contents(names[0]), Contains("second"));
  CHECK_THAT(disk.contents(names[1]), Contains("fourth"));

  disk.replace_contents("dump.rdb", "REDIS0010 of unknown origin");
  CHECK(save("sixth") == 4);
  engine::RdbFileWriter foreign;
  engine::write_origin(foreign, {.cluster_id = 4711, .version = 1'000'000});
  disk.replace_contents("dump.rdb", foreign.take());
  CHECK(save("seventh") == 5);
  disk.replace_contents("dump.rdb", "");
  CHECK(save("eighth") == 5);
}

TEST_CASE_METHOD(Exporting, "Export: a router that stops gives up its BGSAVE, and leaves no file") {
  CHECK(ask("BGSAVE") == "+Background saving started\r\n");
  rig.router->request_stop({rig.now(), 0});
  serve();
  CHECK(disk.list()->empty());
}

TEST_CASE_METHOD(Exporting, "Export: a still one soon lets writes go on when its client reads no more") {
  replies["RING EXPORT 0 SCRIPTS"] = "*1\r\n" + as_bulk(std::string(2 * ClientSink::kUnsentBytesMax, 'x'));
  const ConnId client = sync("still 1 capa retry");
  serve(600);
  seen.clear();
  serve(600);
  CHECK(seen.empty());
  const bool given_up = rig.read(client).ends_with("has accepted no data for too long\r\n");
  CHECK(given_up);
}

TEST_CASE("Export: a still one takes no cut before all slots are settled", "[still-export]") {
  Exporting scene(GENERATE(kWireVersion, WireVersion{kGrowthVersion - 1}));
  scene.replies["RING EXPORT 16383 SETTLED"] = "-TRYAGAIN later\r\n";
  scene.settled = {{0, kSlotCount - 2}};
  const ConnId client = scene.sync("still 1 capa retry");
  CHECK(scene.rig.requests(1).empty());
  CHECK(scene.rig.calls(1).empty());
  scene.serve(3000);
  CHECK(scene.cuts == 0);
  CHECK(!scene.seen.contains("DBSIZE"));
  scene.replies.clear();
  scene.settled = {{kSlotCount - 1, kSlotCount - 1}};
  scene.serve();
  CHECK(Exporting::is_whole(scene.rig.read(client)));
  CHECK(scene.seen.contains("CLIENT PAUSE 0 WRITE"));
}

TEST_CASE_METHOD(Exporting, "Export: a still one asks each head once", "[still-export]") {
  const ConnId client = sync("still 1");
  serve();
  CHECK(is_whole(rig.read(client)));
  CHECK(settle_calls == 1);
  CHECK(!seen.contains("RING EXPORT 1 SETTLED"));
}

TEST_CASE_METHOD(Exporting, "Export: a still one names a slot that does not settle", "[still-export]") {
  settled = {{0, 6}, {8, kSlotCount - 1}};
  const ConnId client = sync("still 1");
  serve(6000);
  CHECK_THAT(rig.read(client), Contains("-ERR slot 7 is not served, or its writes do not end"));
}

TEST_CASE_METHOD(Exporting, "Export: a still one fails when its pause may have had a gap", "[still-export]") {
  settled.clear();
  const ConnId client = sync("still 1");
  serve();
  SECTION("it is not renewed") { grants_pauses = false; }
  SECTION("CLIENT UNPAUSE") { rig.share({.revision = ++revision}); }
  SECTION("a change is missed") { ++revision; }
  serve(1900);
  CHECK_THAT(rig.read(client), Contains("-ERR the write pause ended early"));
}

}  // namespace
}  // namespace chainring::router
