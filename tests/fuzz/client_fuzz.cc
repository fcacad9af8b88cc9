// The code that clients reach while no request can be blamed for a crash [router-crash-once].
#include <algorithm>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/check.h"
#include "base/text.h"
#include "io/http_server.h"
#include "protocol/request_skipper.h"
#include "protocol/resp.h"
#include "router/make_router.h"
#include "router/route/route.h"
#include "session/client/request_batch.h"
#include "session/clients.h"
#include "session/pubsub/subscriptions.h"
#include "session/pubsub/tracking.h"
#include "session/quarantine/quarantine.h"
#include "session/quarantine/request_digest.h"
#include "tests/fuzz/targets.h"
#include "tests/support/fake_transport.h"

namespace chainring::fuzz {
namespace {

class UnreadLog final : public Log {
 public:
  void write(LogLevel /*level*/, std::string_view /*line*/) override {}
};

class UnusedBackend final : public session::Backend {
 public:
  void request(const session::ClientRequest& /*request*/) override {}
  [[nodiscard]] session::CommandPlacement placement(const protocol::CommandSpec& /*command*/,
                                                    std::span<const std::string_view> /*args*/) const override {
    return {};
  }
  void transaction(const session::ClientTransaction& /*transaction*/) override {}
  void client_gone(session::ClientId /*client*/) override {}
  void info(std::string_view /*section*/, session::InfoWriter& /*out*/) override {}
  [[nodiscard]] int64_t replicas(std::span<const session::Place> /*written*/) const override { return 0; }
};

// The clients of a router, which only receive messages.
struct Audience {
  void add(std::string requests, const std::vector<std::string_view>& last) {
    protocol::append_request(requests, last);
    conns.push_back(transport.accept());
    transport.receive(conns.back(), requests);
    clients.begin_turn({});
    clients.accepted(conns.back(), {});
    static_cast<void>(clients.on_event({NetEvent::Kind::input, conns.back()}, {}));
    if (const auto changes = clients.subscriptions().take_changes()) clients.subscriptions().known(changes->version);
    transport.take_output(conns.back());
  }
  // Counts the messages that have come, each of which has to end with `text`.
  int64_t take(std::string_view text) {
    int64_t count = 0;
    for (const ConnId conn : conns) {
      const std::string output = transport.take_output(conn);
      for (std::string_view rest = output; !rest.empty(); ++count) {
        const auto message = protocol::take_reply(rest);
        ASSERT(message && message->ends_with(concat('$', text.size(), "\r\n", text, "\r\n")), "a message is intact");
      }
    }
    return count;
  }

  Settings settings{kRouterRole};
  test::FakeTransport transport;
  SeededRandom random{1};
  UnreadLog log;
  UnusedBackend backend;
  session::Quarantine quarantine;
  session::Clients clients{settings, transport, random, log, backend, quarantine, [] {
                             session::RoleFacts facts;
                             facts.role = session::kRouterTraits;
                             return facts;
                           }()};
  std::vector<ConnId> conns;
};

void check_places(const protocol::CommandSpec& command, std::span<const std::string_view> args) {
  static const router::LockPrefixes kLockPrefixes({"lock:"});
  static const protocol::Placement kPlacement(*protocol::PlacementRules::compile({"a:(*):**", "(k*)"}));
  const router::Placing placing{kLockPrefixes, kPlacement};
  for (const std::string_view arg : args) ASSERT(placing.place_of(arg) <= router::kLockPlace, "each key has a place");
  if (!protocol::takes_keys(command) || !protocol::arity_fits(command, args.size())) return;
  router::Plan plan;
  router::route(command, args, placing, plan);
  if (!command.has(protocol::kOneKey) || plan.kind != router::Plan::Kind::one_place) return;
  ASSERT(plan.place == placing.place_of(args[1]), "looking ahead finds the place that routing finds");
}

void check_digests(std::span<const std::string_view> args) {
  const RequestDigest digest = session::digest_of(args);
  std::string bytes;
  protocol::append_request(bytes, args);
  const session::RawRequest raw{bytes};
  ASSERT(raw.digest() == digest && raw.command() == digest.command, "a request keeps its digest when it travels");
  ASSERT(session::digest_of_requests(bytes) == digest, "a request keeps its digest when it is queued");
  const std::string payload = encode(protocol::TransactionHead{{}, {}, 2}) + bytes + bytes;
  const session::RawRequest twice{payload, true};
  ASSERT(twice.digest() == session::digest_of_requests(bytes + bytes), "a transaction keeps its digest at EXEC");
}

// Delivers the input in pieces, whose size follows from the first byte, and runs a turn after each.
void deliver(test::FakeTransport& transport, std::string_view input, const auto& turn) {
  const size_t piece = size_t{1} << (2 * (input.front() & 7));
  const ConnId conn = transport.accept();
  turn();
  for (size_t at = 1; at < input.size() && transport.state(conn) == test::FakeTransport::State::open; at += piece) {
    transport.receive(conn, input.substr(at, piece));
    turn();
  }
}

}  // namespace

void fuzz_batch(std::string_view input) {
  for (const bool is_transaction : {false, true}) {
    const session::RawRequest malformed{input, is_transaction};
    static_cast<void>(malformed.command());
    static_cast<void>(malformed.digest());
  }
  session::RequestBatch batch;
  for (protocol::RequestParser parser; !input.empty(); parser.next()) {
    std::string_view rest = input;
    const bool is_batched = batch.add(rest, 0);
    const bool is_parsed = parser.parse(input) == protocol::RequestParser::State::ready;
    ASSERT(is_parsed || !is_batched, "a batch takes only what the parser takes");
    std::string_view unskipped = input;
    const bool is_skipped = protocol::RequestSkipper().skip(unskipped) == protocol::RequestParser::State::ready;
    if (!is_parsed) return;
    ASSERT(is_skipped ? unskipped.size() == input.size() - parser.size() : !is_batched,
           "a discarded request ends where the parser ends it");
    input.remove_prefix(parser.size());
    const auto args = parser.args();
    const protocol::CommandSpec* const command = args.empty() ? nullptr : protocol::find_command(args);
    if (is_batched) {
      const session::ParsedRequest& request = batch.requests().back();
      ASSERT(rest.size() == input.size() && std::ranges::equal(request.args, args) && request.command == command,
             "a batch reads a request as the parser does");
    } else {
      batch.clear();
    }
    if (!args.empty()) check_digests(args);
    if (command != nullptr) check_places(*command, args);
  }
}

void fuzz_router(std::string_view input) {
  constexpr int kNeedsPassword = 8, kHasPeerSecret = 16;  // bits of the first byte
  constexpr int kTurnsAtOnceMax = 100;
  if (input.empty()) return;
  Settings settings(kRouterRole);
  const auto set = [&](Setting id, std::string_view text) {
    ASSERT(settings.set(id, text).ok(), "the value is valid");
  };
  set(Setting::coordinators, "127.0.0.1:7301");
  if ((input.front() & kNeedsPassword) != 0) set(Setting::requirepass, "password");
  if ((input.front() & kHasPeerSecret) != 0) set(Setting::peer_secret, "a secret of all the peers");
  test::FakeTransport transport;
  SeededRandom random(1);
  UnreadLog log;
  const auto router = router::make_router(std::move(settings), transport, random, log, {});
  Now now{kMicrosPerSecond, 1'700'000'000'000};
  ASSERT(router->start(now).ok(), "the fake transport listens");
  const auto turn = [&] {
    for (int turns = 0; turns == 0 || (turns < kTurnsAtOnceMax && router->next_wake() <= now.mono); ++turns)
      router->turn(now, transport.take_events());
  };
  deliver(transport, input, turn);
  for (int timeouts = 0; timeouts < 3; ++timeouts) {  // no node answers
    now.mono += 60 * kMicrosPerSecond;
    turn();
  }
}

void fuzz_delivery(std::string_view input) {
  constexpr size_t kNamesMax = 6;
  std::vector<std::string_view> names;
  Audience audience;
  for (std::string_view rest = input; !rest.empty() && names.size() < kNamesMax;) {
    const std::string_view name = names.emplace_back(rest.substr(0, rest.find('\n')));
    rest.remove_prefix(std::min(name.size() + 1, rest.size()));
    for (const char* command : {"SUBSCRIBE", "PSUBSCRIBE"})
      audience.add(names.size() % 2 == 0 ? "HELLO 3\r\n" : "", {command, name});
    audience.add("HELLO 3\r\n", {"CLIENT", "TRACKING", "ON", "BCAST", "PREFIX", name});
  }
  for (const std::string_view name : names) {
    const int64_t subscribers = std::ranges::count(names, name) +
                                std::ranges::count_if(names, [&](auto one) { return protocol::glob_match(one, name); });
    const protocol::Published message{protocol::ChannelKind::channel, name, input};
    audience.clients.subscriptions().deliver(message);
    audience.clients.subscriptions().deliver_kept(message, UINT64_MAX, false);
    ASSERT(audience.take(input) == 2 * subscribers, "a message reaches its subscribers");
    audience.clients.tracking().invalidate({false, {{name}}});
    ASSERT(audience.take(name) == std::ranges::count_if(names, [&](auto one) { return name.starts_with(one); }),
           "an invalidation reaches the clients that track a prefix of its key");
  }
}

void fuzz_http(std::string_view input) {
  if (input.empty()) return;
  test::FakeTransport transport;
  int pages = 0;
  io::HttpServer server(transport, [&pages](std::string_view target, Now) {
    ++pages;
    return io::HttpResponse{200, "text/plain", std::string(target)};
  });
  deliver(transport, input, [&] { server.turn({}, transport.take_events()); });
  ASSERT(pages <= 1, "a connection gets one page");
}

}  // namespace chainring::fuzz
