// Fakes of the three roles. They speak enough RESP for `up`, `status` and `reshard`, and record the commands that they
// receive in files of their directory. A test steers a role by files there:
//   slow-stop       the role does not finish its shutdown while the file exists
//   failing-stop    the role exits with status 1
//   bad-record      the role crashes at its start, while it applies a record of its append-only log
//   shutdown-reply  the reply to RING SHUTDOWN
#include <csignal>
#include <cstdio>
#include <filesystem>
#include <fstream>
#include <map>

#include "base/activity.h"
#include "base/text.h"
#include "io/directory.h"
#include "io/real_clock.h"
#include "io/whole_file.h"
#include "protocol/resp.h"
#include "server/roles.h"
#include "tests/cli/fake_ring.h"

namespace chainring::server {
namespace {

std::string bulk(std::string_view text) { return concat('$', text.size(), "\r\n", text, "\r\n"); }

// `up` runs a role in DIRECTORY/name/data.
std::string cluster_of(const std::string& own_directory) {
  return std::filesystem::path(own_directory).parent_path().parent_path().string();
}

class Double final : public Process {
 public:
  explicit Double(RoleParts parts)
      : parts_(std::move(parts)), ring_(cluster_of(std::string(parts_.settings.text(Setting::dir)))) {}

  Status start(Now) override {
    const std::string directory(parts_.settings.text(Setting::dir));
    if (Status made = io::make_directory(directory); !made.ok()) return made;
    if (io::read_file(directory + "/refuse").ok()) {
      return Status(ErrorCode::corrupt, concat("the files in ", directory, " are not mine"));
    }
    if (io::read_file(path_of("bad-record")).ok()) {
      const Activity::Change change{"a record", {0x1f, 0x186a0}};
      const Activity activity(change);
      std::raise(SIGILL);
    }
    const auto port = parts_.transport.listen({std::string(parts_.settings.text(Setting::bind)),
                                               static_cast<uint16_t>(parts_.settings.number(Setting::port))});
    return port.ok() ? io::write_file(directory + "/started", "yes") : port.status();
  }
  void turn(Now, std::span<const NetEvent> events) override {
    for (const NetEvent& event : events) {
      if (event.kind == NetEvent::Kind::closed) parsers_.erase(event.conn);
      if (event.kind == NetEvent::Kind::input) on_input(event.conn);
    }
  }
  Micros next_wake() const override { return asked_to_stop_ ? io::read_mono() + 10 * kMicrosPerMilli : kNever; }
  void request_stop(Now) override {
    asked_to_stop_ = true;
    static_cast<void>(io::write_file(path_of("asked-to-stop"), "yes"));  // a test may have removed the directory
  }
  uint64_t stop_progress() const override { return value_.size(); }  // a test changes it by SET
  bool finished() const override { return asked_to_stop_ && !io::read_file(path_of("slow-stop")).ok(); }
  Status outcome() const override {
    return io::read_file(path_of("failing-stop")).ok() ? Status(ErrorCode::io_error, "the disk is full") : Status();
  }

 private:
  std::string path_of(std::string_view file) const { return concat(parts_.settings.text(Setting::dir), '/', file); }

  void on_input(ConnId conn) {
    protocol::RequestParser& parser = parsers_[conn];
    while (parser.parse(parts_.transport.input(conn)) == protocol::RequestParser::State::ready) {
      const bool lost = told_to("lose-request", parser.args());
      const std::string reply = lost ? "" : answer(parser.args());
      if (lost || told_to("lose-reply", parser.args())) {
        parsers_.erase(conn);
        return parts_.transport.close(conn);
      }
      parts_.transport.output(conn)->append(reply);
      parts_.transport.consume(conn, parser.size());
      parser.next();
    }
  }

  // Whether a test has requested this fault for a request that begins so. The test does this by writing a file, and the
  // fault happens once.
  bool told_to(std::string_view fault, std::span<const std::string_view> args) {
    const std::string file = concat(parts_.settings.text(Setting::dir), '/', fault);
    const auto wanted = io::read_file(file);
    if (!wanted || args.size() < 2 || *wanted != concat(args[0], ' ', args[1])) return false;
    return std::filesystem::remove(file);
  }

  std::string answer(std::span<const std::string_view> args) {
    const std::string_view command = args.empty() ? "" : args[0];
    if (command == "RING" && args[1] == "SHUTDOWN") {
      if (const auto reply = io::read_file(path_of("shutdown-reply"))) return concat(*reply, "\r\n");
      const Status noted = io::write_file(concat(parts_.settings.text(Setting::dir), "/told-to-shut-down"), "yes");
      return noted.ok() ? "+OK\r\n" : "-ERR disk\r\n";
    }
    if (command == "RING") return ring_.answer(args);
    if (command == "SET") return value_ = args[2], "+OK\r\n";
    if (command == "GET") return bulk(value_);
    if (command == "DEL") return ":1\r\n";
    if (command == "AUTH")
      return args[1] == parts_.settings.text(Setting::requirepass) ? "+OK\r\n" : "-WRONGPASS no\r\n";
    if (command == "PING") return "+PONG\r\n";
    return "-ERR unknown command\r\n";
  }

  RoleParts parts_;
  cli::FakeRing ring_;
  std::map<ConnId, protocol::RequestParser> parsers_;
  std::string value_;
  bool asked_to_stop_ = false;
};

}  // namespace

RoleFactory factory_of(Role) {
  return [](RoleParts parts) -> Result<std::unique_ptr<Process>> {
    return std::unique_ptr<Process>(new Double(std::move(parts)));
  };
}

}  // namespace chainring::server
