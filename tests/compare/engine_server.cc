// engine_server PATH: the engine alone behind a socket, for `./dev compare --engine`. It builds in seconds, where a
// whole node takes minutes, and is all that a new type needs.
#include <poll.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <array>
#include <chrono>
#include <cstdio>
#include <cstring>
#include <list>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/random.h"
#include "base/text.h"
#include "engine/database.h"
#include "engine/script/host.h"
#include "engine/script/library.h"
#include "engine/script/sha1.h"
#include "protocol/command/command.h"
#include "protocol/command/command_docs.h"
#include "protocol/reply.h"
#include "protocol/resp.h"

namespace chainring {
namespace {

using protocol::CommandId;
using Args = std::span<const std::string_view>;

constexpr std::array<protocol::SlotRange, 1> kAllSlots{{{0, kSlotCount - 1}}};

// What is loaded, for all connections.
class Scripts final : public engine::ScriptHost {
 public:
  [[nodiscard]] const engine::Catalogue& catalogue() const override { return catalogue_; }
  protocol::UserRef user() const override { return nullptr; }
  [[nodiscard]] Status admit(std::string_view, uint8_t) override { return {}; }
  [[nodiscard]] bool out_of_memory() const override { return false; }

  void load_script(std::string_view text, protocol::ReplyWriter& reply) {
    Status loaded = engine::check_script(text);
    if (loaded.ok()) loaded = catalogue_.add_script(text);
    if (!loaded.ok()) return reply.error(loaded.message());
    reply.bulk(engine::sha1_hex(text));
  }
  void load_functions(Args args, protocol::ReplyWriter& reply) {
    Result<engine::FunctionLibrary> library = engine::load_library(args.back());
    if (!library.ok()) return reply.error(library.status().message());
    const std::string name = library->name;
    const Status added = catalogue_.add_library(*std::move(library), args.size() == 4);
    if (!added.ok()) return reply.error(added.message());
    reply.bulk(name);
  }
  void flush_scripts() { catalogue_.clear_scripts(); }
  void flush_functions() { catalogue_.clear_libraries(); }

 private:
  engine::Catalogue catalogue_;
};

struct Data {
  engine::Database database{{.hash_seed = 7}};
  Scripts scripts;
};

// What one connection keeps between its requests.
class Connection {
 public:
  explicit Connection(Data& data) : database_(data.database), scripts_(data.scripts) {}

  void answer(Args args, std::string& out) {
    protocol::ReplyWriter reply(out, version_);
    const protocol::CommandSpec* command = protocol::find_command(args);
    if (command == nullptr || !known(command->id)) {
      failed_ = true;
      return reply.error(protocol::errors::unknown_command(args[0], args.data() + 1, args.size() - 1));
    }
    if (!protocol::arity_fits(*command, args.size())) {
      failed_ = true;
      return reply.error(protocol::errors::wrong_arity(command->name));
    }
    if (queue_ && command->id != CommandId::exec && command->id != CommandId::discard) {
      queue_->emplace_back(args.begin(), args.end());
      return reply.simple("QUEUED");
    }
    run(*command, args, reply);
  }

 private:
  static bool known(CommandId id) {
    switch (id) {
      case CommandId::ping:
      case CommandId::echo:
      case CommandId::hello:
      case CommandId::select:
      case CommandId::multi:
      case CommandId::exec:
      case CommandId::discard:
      case CommandId::script_load:
      case CommandId::script_flush:
      case CommandId::function_load:
      case CommandId::function_flush:
        return true;
      default:
        return engine::Database::runs(id);
    }
  }

  static bool is_flush(Args args) {
    return args.size() == 2 || equals_ignoring_case(args[2], "sync") || equals_ignoring_case(args[2], "async");
  }

  void run(const protocol::CommandSpec& command, Args args, protocol::ReplyWriter& reply) {
    switch (command.id) {
      case CommandId::ping:
        return args.size() > 1 ? reply.bulk(args[1]) : reply.simple("PONG");
      case CommandId::echo:
        return reply.bulk(args[1]);
      case CommandId::hello:
        version_ = args.size() > 1 && args[1] == "3" ? protocol::RespVersion::resp3 : protocol::RespVersion::resp2;
        return reply.ok();
      case CommandId::select:
        db_ = args[1] == "1" ? 1 : 0;
        return reply.ok();
      case CommandId::multi:
        queue_.emplace();
        failed_ = false;
        return reply.ok();
      case CommandId::discard:
        queue_.reset();
        return reply.ok();
      case CommandId::exec:
        return run_queue(reply);
      case CommandId::script_load:
        return scripts_.load_script(args[2], reply);
      case CommandId::function_load:
        return scripts_.load_functions(args, reply);
      case CommandId::script_flush:
        if (!is_flush(args)) return reply.error("ERR SCRIPT FLUSH only support SYNC|ASYNC option");
        scripts_.flush_scripts();
        return reply.ok();
      case CommandId::function_flush:
        if (!is_flush(args)) return reply.error("ERR FUNCTION FLUSH only supports SYNC|ASYNC option");
        scripts_.flush_functions();
        return reply.ok();
      default:
        return execute(command, args, reply);
    }
  }

  void run_queue(protocol::ReplyWriter& reply) {
    if (!queue_) return reply.error("ERR EXEC without MULTI");
    const std::vector<std::vector<std::string>> queue = std::move(*queue_);
    queue_.reset();
    if (failed_) return reply.error("EXECABORT Transaction discarded because of previous errors.");
    reply.array(queue.size());
    for (const std::vector<std::string>& request : queue) {
      const std::vector<std::string_view> args(request.begin(), request.end());
      run(*protocol::find_command(args), args, reply);
    }
  }

  void execute(const protocol::CommandSpec& command, Args args, protocol::ReplyWriter& reply) {
    const auto now = std::chrono::system_clock::now().time_since_epoch();
    engine::ExecContext context;
    context.now = std::chrono::duration_cast<std::chrono::milliseconds>(now).count();
    context.random = &random_;
    context.db = db_;
    context.slots = kAllSlots;
    context.scan_ends = true;
    context.may_keep_results = true;
    std::vector<size_t> keys;
    protocol::key_positions(command, args, keys);
    // Also of keys that are there by mistake, and of those that scripts do not declare.
    if (!keys.empty() || command.group == protocol::Group::scripting) context.slot = 0;
    context.scripts = &scripts_;
    engine::Ops ops;
    database_.execute(command, args, context, reply, ops);
  }

  engine::Database& database_;
  Scripts& scripts_;
  SeededRandom random_{1};
  protocol::RespVersion version_ = protocol::RespVersion::resp2;
  uint8_t db_ = 0;
  std::optional<std::vector<std::vector<std::string>>> queue_;
  bool failed_ = false;  // a command was refused since MULTI
};

bool send_all(int socket, std::string_view bytes) {
  while (!bytes.empty()) {
    const ssize_t sent = send(socket, bytes.data(), bytes.size(), MSG_NOSIGNAL);
    if (sent <= 0) return false;
    bytes.remove_prefix(static_cast<size_t>(sent));
  }
  return true;
}

struct Client {
  Client(int of_client, Data& data) : socket(of_client), connection(data) {}

  int socket;
  Connection connection;
  protocol::RequestParser parser;
  std::string input;
};

// Reads what has come and answers it. False at the end of the connection.
bool serve(Client& client) {
  std::array<char, size_t{1} << 16> buffer;
  const ssize_t got = recv(client.socket, buffer.data(), buffer.size(), 0);
  if (got <= 0) return false;
  client.input.append(buffer.data(), static_cast<size_t>(got));
  std::string out;
  std::string_view rest = client.input;
  while (client.parser.parse(rest) == protocol::RequestParser::State::ready) {
    if (!client.parser.args().empty()) client.connection.answer(client.parser.args(), out);
    rest.remove_prefix(client.parser.size());
    client.parser.next();
  }
  client.input.erase(0, client.input.size() - rest.size());
  return send_all(client.socket, out);
}

int serve_all(int listener) {
  Data data;
  std::list<Client> clients;
  while (true) {
    std::vector<pollfd> sockets{{listener, POLLIN, 0}};
    for (const Client& client : clients) sockets.push_back({client.socket, POLLIN, 0});
    if (poll(sockets.data(), sockets.size(), -1) < 0) return 1;
    auto client = clients.begin();
    for (size_t i = 1; i < sockets.size(); ++i) {
      if (sockets[i].revents == 0 || serve(*client)) {
        ++client;
        continue;
      }
      close(client->socket);
      client = clients.erase(client);
    }
    if (sockets[0].revents != 0) {
      const int accepted = accept(listener, nullptr, nullptr);
      if (accepted >= 0) clients.emplace_back(accepted, data);
    }
  }
}

int listen_at(const char* path) {
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  if (std::strlen(path) >= sizeof(address.sun_path)) return -1;
  std::strcpy(address.sun_path, path);
  const int listener = socket(AF_UNIX, SOCK_STREAM, 0);
  if (listener < 0 || bind(listener, reinterpret_cast<const sockaddr*>(&address), sizeof(address)) != 0) return -1;
  return listen(listener, 4) == 0 ? listener : -1;
}

}  // namespace
}  // namespace chainring

int main(int count, char** words) {
  const int listener = count == 2 ? chainring::listen_at(words[1]) : -1;
  if (listener < 0) {
    std::fputs("usage: engine_server PATH, where a socket can be made\n", stderr);
    return 2;
  }
  return chainring::serve_all(listener);
}
