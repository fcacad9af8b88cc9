// Digests of requests, and the list of those that one process refuses.
#include "session/quarantine/quarantine.h"

#include <string>
#include <vector>

#include "base/text.h"
#include "engine/script/sha1.h"
#include "protocol/wire/frame.h"

#include <catch2/catch.hpp>

namespace chainring::session {
namespace {

using WordViews = std::vector<std::string_view>;

std::string bytes_of(const WordViews& words) {
  std::string bytes;
  protocol::append_request(bytes, words);
  return bytes;
}

std::string payload_of(const std::vector<WordViews>& commands, protocol::TransactionHead head = {}) {
  head.commands = static_cast<uint32_t>(commands.size());
  std::string payload = encode(head);
  for (const WordViews& words : commands) payload += bytes_of(words);
  return payload;
}

protocol::CrashReport report_of(uint64_t id, const WordViews& words) {
  const RequestDigest digest = digest_of(words);
  return {id, "node n1", std::string(digest.command), digest.hash, protocol::kQuarantineMs};
}

bool refuses(const Quarantine& quarantine, const WordViews& words) {
  const std::string bytes = bytes_of(words);
  return quarantine.find(RawRequest{bytes}) != nullptr;
}

}  // namespace

TEST_CASE("digest_of: every form of a request has the same digest", "[crash-once]") {
  static const std::string large(3 * RawRequest::kPaceBytes + 1, 'x');  // the generator keeps views of it
  const WordViews words = GENERATE(WordViews{"DBSIZE"}, WordViews{"GET", ""}, WordViews{"OBJECT", "encoding", "k"},
                                   WordViews{"SET", "k", large}, WordViews{"EVAL", large, "1", "k"});
  const RequestDigest digest = digest_of(words);
  const std::string bytes = bytes_of(words);
  const std::string payload = payload_of({words}, {{"a mark", "another"}, {{0, 3}}});
  for (const RawRequest raw : {RawRequest{bytes}, RawRequest{payload, true}}) {
    size_t paces = 0;
    CHECK(raw.digest([&] { ++paces; }) == digest);
    CHECK(paces == bytes.size() / RawRequest::kPaceBytes);
    CHECK(raw.command() == digest.command);
  }
  const std::string two = payload_of({words, words});
  CHECK(RawRequest{two, true}.command() == "exec");
  CHECK(RawRequest{two, true}.digest() == digest_of(protocol::parse_transaction(two, 0)->commands));
}

TEST_CASE("digest_of: names of commands and scripts may be spelled otherwise, arguments may not", "[crash-once]") {
  const std::string sha1 = engine::sha1_hex("return 1");
  const std::string upper = to_upper(sha1);
  const RequestDigest script = digest_of(WordViews{"EVAL", "return 1", "0"});
  CHECK(script.command == "eval");
  CHECK(digest_of(WordViews{"evalsha", sha1, "0"}) == script);
  CHECK(digest_of(WordViews{"EVALSHA_RO", upper, "0"}) == script);
  CHECK(digest_of(WordViews{"EVAL", "return 2", "0"}) != script);
  CHECK(digest_of(WordViews{"EVAL", "return 1", "0", ""}) != script);
  CHECK(digest_of(WordViews{"object", "ENCODING", "k"}) == digest_of(WordViews{"OBJECT", "encoding", "k"}));
  CHECK(digest_of(WordViews{"GET", "k"}) != digest_of(WordViews{"GET", "K"}));
  CHECK(digest_of(WordViews{"SET", "ab", "c"}) != digest_of(WordViews{"SET", "a", "bc"}));
}

TEST_CASE("RawRequest.digest: stays within bytes that are cut short or malformed") {
  const std::string payload = payload_of({{"SET", "k", "v"}, {"EVAL", "return 1", "0"}}, {{"a mark"}, {{1, 3}}});
  for (size_t size = 0; size + protocol::kLineEndBytes < payload.size(); ++size) {
    const std::string cut = payload.substr(0, size);
    CHECK(RawRequest{cut, true}.digest() != RawRequest{payload, true}.digest());
  }
  CHECK(RawRequest{"*99999999999999999999\r\n$3\r\nGET\r\n"}.digest().command.empty());
  CHECK(RawRequest{"*2\r\n$18446744073709551615\r\nGET\r\n"}.command().empty());
}

TEST_CASE("Quarantine: a report takes effect at once, is forwarded until it is confirmed, and expires",
          "[crash-once]") {
  Quarantine quarantine;
  const WordViews poison = {"GET", "a"};
  const protocol::CrashReport report = report_of(1, poison);
  CHECK(quarantine.add(encode(report)));
  CHECK_FALSE(quarantine.add(encode(report)));
  CHECK(refuses(quarantine, poison));
  CHECK_FALSE(refuses(quarantine, {"GET", "b"}));

  quarantine.begin_turn(kMicrosPerSecond);
  CHECK_FALSE(quarantine.follow({}));  // a list from before the crash
  REQUIRE(quarantine.unconfirmed().size() == 1);
  const std::vector<protocol::CrashReport> confirmed = quarantine.unconfirmed();
  CHECK(confirmed[0].left_ms == protocol::kQuarantineMs - 1000);
  quarantine.follow(confirmed);
  CHECK(quarantine.unconfirmed().empty());

  quarantine.begin_turn(600 * kMicrosPerSecond - 1);
  CHECK(refuses(quarantine, poison));
  quarantine.begin_turn(600 * kMicrosPerSecond);
  CHECK(quarantine.empty());
}

TEST_CASE("Quarantine: a late copy of a lifted report has no effect, but another crash has") {
  Quarantine quarantine;
  const WordViews poison = {"GET", "a"};
  std::vector reports = {report_of(1, poison)};
  reports[0].lifted = true;
  quarantine.follow(reports);
  CHECK_FALSE(quarantine.add(encode(report_of(1, poison))));
  CHECK_FALSE(refuses(quarantine, poison));
  CHECK(quarantine.add(encode(report_of(2, poison))));
  CHECK(refuses(quarantine, poison));
}

TEST_CASE("Quarantine.add: ignores malformed reports, and evicts the oldest one") {
  Quarantine quarantine;
  CHECK_FALSE(quarantine.add("short"));
  CHECK_FALSE(quarantine.add(encode(protocol::CrashReport{1, "node n1", "no command", 1, 1000})));
  CHECK_FALSE(quarantine.add(encode(protocol::CrashReport{1, "node\r\n", "get", 1, 1000})));
  for (uint64_t id = 0; id <= protocol::kCrashReportsMax; ++id)
    quarantine.add(encode(report_of(id, {"GET", concat(id)})));
  CHECK(quarantine.unconfirmed().size() == protocol::kCrashReportsMax);
  CHECK_FALSE(refuses(quarantine, {"GET", "0"}));
  CHECK(refuses(quarantine, {"GET", "1"}));
}

TEST_CASE("CrashFrame.build: writes the same bytes as the ordinary encoder") {
  CrashFrame builder(7, "node n1");
  for (const protocol::CommandSpec& command : protocol::command_table()) {
    const protocol::CrashReport report{7, "node n1", std::string(command.name), 0xfedcba9876543210,
                                       protocol::kQuarantineMs};
    std::string frame;
    protocol::append_frame(frame, {protocol::FrameType::crashed, 0}, report, {});
    CHECK(builder.build({command.name, report.digest}) == frame);
  }
}

TEST_CASE("RequestSnapshot: keeps the digest when the arguments are overwritten", "[crash-once]") {
  std::string payload = payload_of({{"EVAL", "return 1", "1", "k"}, {"GET", ""}});
  const std::vector<protocol::QueuedCommand> commands = protocol::parse_transaction(payload, 0)->commands;
  const RequestDigest all = digest_of(commands);
  const RequestDigest first = digest_of(commands[0].args);
  const RequestSnapshot of_all(commands);
  const RequestSnapshot of_first(commands[0].args);
  std::fill(payload.begin(), payload.end(), 'x');
  CHECK(of_all.digest() == all);
  CHECK(of_first.digest() == first);

  const std::string large(RequestSnapshot::kBytesMax, 'x');
  const WordViews too_large = {"EVAL", large, "0"};
  CHECK(RequestSnapshot(too_large).digest() == digest_of(too_large));
}

}  // namespace chainring::session
