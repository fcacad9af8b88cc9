#include "tests/coordinator/locks/lock_fixture.h"

#include <fstream>
#include <iterator>

#include <catch2/catch.hpp>

#include "tests/coordinator/own_entries.h"
#include "tests/support/source_path.h"

namespace chainring::coordinator {

std::string transaction_payload(const std::vector<std::string_view>& lines, std::vector<std::string> marks) {
  protocol::TransactionHead head;
  head.marks = std::move(marks);
  head.commands = static_cast<uint32_t>(lines.size());
  std::string bytes = encode(head);
  for (const std::string_view line : lines) {
    const std::vector<std::string> owned = words(line);
    protocol::append_request(bytes, std::vector<std::string_view>(owned.begin(), owned.end()));
  }
  return bytes;
}

protocol::ReplyValue parsed(std::string_view reply) {
  protocol::ReplyValue value;
  INFO(reply.substr(0, 200));
  REQUIRE(protocol::parse_reply(reply, value).state == protocol::ReplyExtent::State::ready);
  return value;
}

std::string granted(uint64_t nth, Millis validity) {
  return concat("*2\r\n:", kTokenBase + nth, "\r\n:", validity, "\r\n");
}

std::string read_testdata(std::string_view name) {
  std::ifstream file(concat(testing::source_path("tests/coordinator/testdata"), "/", name), std::ios::binary);
  REQUIRE(file.good());
  return {std::istreambuf_iterator<char>(file), std::istreambuf_iterator<char>()};
}

LockFixture::LockFixture(WireVersion wire_version) : cluster_version({}, wire_version) {
  apply(encode_entry(found_entry(), wire_version));
  lock_names.prefixes = state.ring().lock_prefixes();
  lead(1000);
}

// ---- requests

Origin LockFixture::next_origin() {
  ++requests;
  return {link, requests, {link == kNoConn ? client : 0, requests}, 0};
}

uint64_t LockFixture::take_in(LeaderRequest request, uint64_t number, uint64_t answered_below) {
  const uint64_t id = request.origin.request;
  request.tag = {number == 0 ? 0 : sender, number, answered_below, sent};
  request.client = client;
  request.address = address;
  request.of_router = of_router;
  request.tracks = tracks;
  request.only_asks_outcome = only_asks_outcome;
  request.db = db;
  request.resp = resp;
  request.user = user;
  request.users_revision = users_revision;
  service->submit(std::move(request));
  return id;
}

uint64_t LockFixture::submit(std::string_view line, uint64_t number, uint64_t answered_below) {
  return submit_words(words(line), number, answered_below);
}

uint64_t LockFixture::submit_words(const std::vector<std::string>& command, uint64_t number, uint64_t answered_below) {
  const std::vector<std::string_view> args(command.begin(), command.end());
  const protocol::CommandSpec* const spec = protocol::find_command(args);
  if (spec == nullptr || !protocol::arity_fits(*spec, args.size())) FAIL("no such command: " << command.front());
  return take_in(LeaderRequest(next_origin(), *spec, args), number, answered_below);
}

uint64_t LockFixture::submit_transaction(const std::vector<std::string_view>& lines, std::vector<std::string> marks,
                                         uint64_t number) {
  return take_in(LeaderRequest(next_origin(), transaction_payload(lines, std::move(marks))), number, 0);
}

uint64_t LockFixture::submit_wait(std::string_view line, Millis waited, uint64_t again) {
  const std::vector<std::string> command = words(line);
  Origin origin = next_origin();
  origin.attempt.reset();
  origin.waits = true;
  LeaderRequest request(origin, protocol::command(protocol::CommandId::lock_acquire),
                        std::vector<std::string_view>(command.begin(), command.end()));
  request.waiter = {sender, again == 0 ? origin.request : again};
  request.waits_since = now.mono - waited * kMicrosPerMilli;
  return take_in(std::move(request), 0, 0);
}

std::string LockFixture::reply(uint64_t id) const {
  const auto at = answers.find(id);
  return at == answers.end() ? "none" : at->second;
}

std::string LockFixture::await(uint64_t id) {
  settle();
  return reply(id);
}

std::string LockFixture::watch(std::string_view keys) {
  const protocol::ReplyValue mark = parsed(run(concat("WATCH ", keys)));
  REQUIRE(mark.kind == protocol::ReplyValue::Kind::bulk);
  return mark.text;
}

uint64_t LockFixture::wait(std::string_view line) {
  const uint64_t id = submit_wait(line);
  settle();
  return id;
}

// ---- turns, the log and time

void LockFixture::turn() {
  service->tick(now);
  service->end_turn();
}

void LockFixture::commit() {
  if (!std::exchange(in_flight, false)) return;
  const Applied applied = apply(log.back());
  service->applied(index, *applied.locks);
}

void LockFixture::settle() {
  constexpr int kTurnsMax = 10'000;
  for (int turns = 0; turns < kTurnsMax; ++turns) {
    commit();
    confirm();
    if (service->next_tick() > now.mono) return;
    turn();
  }
  FAIL("the service asks for turns without end");
}

void LockFixture::advance(Millis ms) {
  now.mono += ms * kMicrosPerMilli;
  now.wall += ms;
  service->tick(now);
}

void LockFixture::change_leader(bool commits) {
  const Millis known = time();
  service->abort_requests();
  if (std::exchange(in_flight, false)) commits ? static_cast<void>(apply(log.back())) : log.pop_back();
  lead(known);
}

void LockFixture::restore(std::string_view snapshot) {
  REQUIRE(state.restore(snapshot).ok());
  change_leader();
}

Applied LockFixture::apply(const std::string& entry) {
  if (in_flight) FAIL("an entry is in flight");
  Result<Applied> applied = state.apply(++index, entry);
  if (!applied.ok()) FAIL(applied.status().message());
  return *std::move(applied);
}

uint64_t LockFixture::token(std::string_view key) const {
  const Lock* const lock = locks().find(db, key);
  return lock == nullptr ? 0 : lock->token;
}

// ---- LockHost

Result<uint64_t> LockFixture::propose(LockBatch batch) {
  if (in_flight) FAIL("a second entry is proposed while one is in flight");
  if (refusal) return Status(*refusal, "not now");
  log.push_back(encode_entry(LockBatchEntry{std::move(batch)}, version().current()));
  in_flight = true;
  return index + 1;
}

void LockFixture::note_answer(const Origin& origin, std::string_view text) {
  if (origin.request == 0) FAIL("a request without a receiver is answered: " << text);
  if (!answers.emplace(origin.request, text).second) FAIL("request " << origin.request << " is answered twice");
}

bool LockFixture::stops_revoked(LeaderRequest& request) {
  if (request.users_revision >= revoked_at) return false;
  answer(request.origin, protocol::ReplyStatus::bounced, {});
  return true;
}

void LockFixture::script_ran(const Origin& origin, protocol::ScriptRan ran) {
  if (answers.contains(origin.request)) FAIL("the reply has overtaken the refusals");
  for (const auto& call : ran.refused) refused_calls.push_back(concat(origin.request, ' ', call.object));
}

void LockFixture::answer(const Origin& origin, protocol::ReplyStatus status, std::string_view body) {
  constexpr std::string_view kNames[] = {"done",     "bounced",   "not_leader", "expired", "unsettled",
                                         "ask_head", "misplaced", "spans",      "in_line"};
  note_answer(origin, status == protocol::ReplyStatus::done ? body : kNames[static_cast<size_t>(status)]);
}

bool LockFixture::grant(const Origin& origin, std::string_view body, std::string_view give_back) {
  note_answer(origin, body);
  give_backs.emplace(origin.request, decode<protocol::LockGiveBack>(give_back).value());
  return origin.link != kNoConn || !client_is_gone;
}

void LockFixture::send(ConnId, protocol::FrameType type, std::string_view payload) {
  if (type == protocol::FrameType::listeners_known || type == protocol::FrameType::listeners_missed) {
    invalidated += type == protocol::FrameType::listeners_known ? "known;" : "missed;";
    return;
  }
  REQUIRE(type == protocol::FrameType::invalidated);
  const auto message = decode<protocol::Invalidated>(payload).value();
  if (message.all) invalidated += "all;";
  for (const auto& [name, by] : message.keys) invalidated += concat(name, " by ", by, ';');
}

}  // namespace chainring::coordinator
