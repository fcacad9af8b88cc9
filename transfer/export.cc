#include "transfer/export.h"

#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstring>
#include <filesystem>

#include "base/quantity.h"
#include "base/text.h"
#include "client/options.h"
#include "console/command_error.h"
#include "console/interrupt.h"
#include "console/print.h"
#include "console/progress_display.h"
#include "engine/rdb/backup_file.h"
#include "engine/rdb/file_conversion.h"
#include "io/entropy.h"
#include "io/real_clock.h"
#include "io/real_disk.h"
#include "transfer/router_client.h"
#include "transfer/sync_stream.h"

namespace chainring::transfer {
namespace {

constexpr Millis kInterruptCheckEvery = 100;
constexpr engine::RdbVersion kRoutersFormat;

// Where the file is to be: a symbolic link stays, and nothing but a file is replaced.
Result<std::filesystem::path> export_target(const std::string& file) {
  namespace fs = std::filesystem;
  std::error_code error;
  fs::path path = fs::weakly_canonical(fs::absolute(file, error), error);
  if (error) return Status(ErrorCode::invalid_argument, concat("cannot write ", file, ": ", error.message()));
  if (!fs::is_directory(path.parent_path(), error)) {
    return Status(ErrorCode::not_found, concat("there is no directory ", path.parent_path().string()));
  }
  if (fs::exists(path, error) && !fs::is_regular_file(path, error)) {
    return Status(ErrorCode::invalid_argument, concat(file, " is not a regular file"));
  }
  return path;
}

Result<client::RedisClient> connect_for_sync(const ExportCommand& command) {
  Result<client::RedisClient> router = connect_to_router(command);
  Status status = router ? router->command({"REPLCONF", "capa", "eof"}).status() : router.status();
  if (status.ok()) status = router->command({"REPLCONF", "rdb-only", "1"}).status();
  if (status.ok() && command.still) status = router->command({"REPLCONF", "still", "1"}).status();
  return status.ok() ? std::move(router) : status;
}

// Returns the next bytes of the file that a router sends in answer to SYNC, or none at the end. While it waits, it
// gives `write` no bytes every kInterruptCheckEvery.
Result<std::string> receive_piece(client::RedisClient& router, std::string_view& unsent, SyncStream& stream,
                                  const engine::RdbSink& write) {
  Micros heard_at = io::read_mono();
  for (std::string input; !stream.whole(); input.clear()) {
    if (Status goes_on = write(""); !goes_on.ok()) return goes_on;
    const Result<bool> moved = router.exchange(unsent, input, kInterruptCheckEvery);
    if (!moved) return stream.failure().empty() ? moved.status() : Status(ErrorCode::unavailable, stream.failure());
    const Micros now = io::read_mono();
    if (*moved) heard_at = now;
    if (now - heard_at > kRouterSilenceMax * kMicrosPerMilli) return router_is_silent();
    Result<std::string> piece = stream.feed(input);
    if (!piece || !piece->empty()) return piece;
  }
  return std::string();
}

Status pass_unchanged(const engine::RdbSource& source, const engine::RdbSink& sink) {
  for (;;) {
    const Result<std::string> piece = source();
    if (!piece || piece->empty()) return piece.status();
    if (Status written = sink(*piece); !written.ok()) return written;
  }
}

// Gives `write` the next bytes of the file, or none, at least every kInterruptCheckEvery. Returns the file's size.
Result<int64_t> receive_file(client::RedisClient router, SyncStream& stream, engine::RdbVersion format,
                             const engine::RdbSink& write) {
  console::ProgressDisplay display(console::ProgressDisplay::Start::delayed);
  int64_t size = 0;
  const engine::RdbSink sink = [&](std::string_view piece) {
    size += static_cast<int64_t>(piece.size());
    const Micros now = io::read_mono();
    if (size > 0 && display.due(now)) display.show(concat("exporting  ", bytes_text(size)), now);
    return write(piece);
  };
  std::string_view unsent = "*1\r\n$4\r\nSYNC\r\n";
  const engine::RdbSource source = [&] { return receive_piece(router, unsent, stream, sink); };
  Status status = format == kRoutersFormat ? pass_unchanged(source, sink) : engine::convert_file(source, format, sink);
  if (!status.ok()) return status;
  return size;
}

std::string export_report(const SyncStream& stream, const ExportCommand& command, int64_t size, Micros took) {
  const std::string file = command.file == "-" ? "standard output" : command.file;
  const std::optional<uint64_t> keys = stream.closing_number("chainring-keys");
  std::string report = concat("exported ", keys ? quantity_text(*keys, "key") : "all keys", " to ", file, ": ",
                              bytes_text(size), " in ", duration_text(took), '\n');
  const uint64_t hashes = stream.closing_number("chainring-hashes-with-deadlines").value_or(0);
  if (hashes > 0 && command.format == kRoutersFormat) {
    append_text(report, "hashes with field TTLs: ", hashes,
                "; `chainring import` restores these TTLs, but Redis loads the hashes without them\n",
                "to keep them there, add --format redis-7.4 or --format valkey-9\n");
  }
  return report;
}

// Gives the complete file `unfinished` its name. An old file that may hold lost keys is kept [backup-kept].
Status publish_file(Disk& disk, const std::string& unfinished, const std::filesystem::path& path) {
  const std::string name = path.filename().string();
  const Result<std::string> kept = engine::keep_old_backup(disk, name, unfinished, concat(::getpid()));
  if (!kept) return kept.status();
  if (!kept->empty()) {
    console::print_error(
        "export", concat("the previous ", name, " may hold keys that this cluster does not have; it was kept as ",
                         (path.parent_path() / *kept).string()));
  }
  return disk.rename(unfinished, name);
}

Status export_file(const ExportCommand& command) {
  const Micros begun = io::read_mono();
  const Result<std::filesystem::path> path = export_target(command.file);
  if (!path) return path.status();
  const auto opened = io::RealDisk::open_shared(path->parent_path().string());
  if (!opened) return opened.status();
  Disk& disk = **opened;
  Result<client::RedisClient> router = connect_for_sync(command);
  if (!router) return router.status();

  console::Interrupts interrupts;
  const std::string unfinished = concat("chainring-export-", hex(io::read_entropy()), ".part");
  const auto file = disk.open(unfinished);
  if (!file) return file.status();
  SyncStream stream;
  const Result<int64_t> size = receive_file(*std::move(router), stream, command.format, [&](std::string_view piece) {
    return interrupts.wait(0) ? (*file)->append(piece) : Status(ErrorCode::unavailable, "interrupted");
  });
  Status status = size ? (*file)->sync() : size.status();
  if (status.ok()) status = publish_file(disk, unfinished, *path);
  if (!status.ok()) {
    static_cast<void>(disk.remove(unfinished));  // the first fault is the one to tell
    return {status.code(), concat(status.message(), "; ", command.file, " was not written")};
  }
  status = disk.sync_directory();
  if (status.ok()) console::print_now(export_report(stream, command, *size, io::read_mono() - begun));
  return status;
}

Status export_to_standard_output(const ExportCommand& command) {
  const Micros begun = io::read_mono();
  if (::isatty(STDOUT_FILENO) == 1) {
    return {ErrorCode::invalid_argument, "standard output is a terminal; redirect it, or give the name of a file"};
  }
  Result<client::RedisClient> router = connect_for_sync(command);
  if (!router) return router.status();
  SyncStream stream;
  const Result<int64_t> size =
      receive_file(*std::move(router), stream, command.format, [](std::string_view piece) -> Status {
        if (std::fwrite(piece.data(), 1, piece.size(), stdout) == piece.size() && std::fflush(stdout) == 0) return {};
        return {ErrorCode::io_error, concat("cannot write to standard output: ", std::strerror(errno))};
      });
  if (!size) return {size.status().code(), concat(size.status().message(), "; the output is incomplete")};
  std::fputs(export_report(stream, command, *size, io::read_mono() - begun).c_str(), stderr);
  return {};
}

int run_export(const ExportCommand& command) {
  const Status status = command.file == "-" ? export_to_standard_output(command) : export_file(command);
  return status.ok() ? console::kDone : console::fail_command("export", status.message());
}

struct ExportArguments {
  ExportCommand command;
  std::optional<std::string> format;
};

Result<console::Invocation> export_invocation(ExportArguments& given) {
  if (given.format == "redis-7.4") {
    given.command.format = {engine::RdbDialect::redis, engine::kRdbFieldDeadlinesVersion};
  } else if (given.format == "valkey-9") {
    given.command.format = {engine::RdbDialect::valkey, engine::kRdbValkeyVersion};
  } else if (given.format && given.format != "redis-7.0") {
    return console::wrong_usage("export", "--format must be redis-7.0, redis-7.4 or valkey-9");
  }
  return console::Invocation(given.command, run_export);
}

}  // namespace

console::CommandParser define_export(console::CommandBuilder app) {
  app.description("Write all keys, locks, functions, rules and shared settings to an RDB file.");
  const auto given = std::make_shared<ExportArguments>();
  app.add_option(
         "FILE", given->command.file,
         "The file to write, or - for standard output. An old file is replaced only when the new one is complete.")
      .type_name("FILE")
      .required();
  client::add_cluster_options(app, given->command);
  app.add_flag("--still", given->command.still, "Pause all writes during the export, to get a point-in-time backup.");
  app.add_option("--format", given->format,
                 "The oldest server that must load the file: redis-7.0, redis-7.4 or valkey-9. The last two keep the "
                 "TTLs of hash fields there. [redis-7.0]")
      .type_name("NAME");
  app.footer(
      "The cluster keeps serving during the export. Without --still, the file may contain only a part of a\n"
      "transaction that spans several slots. `chainring import` can load the file in every format.");
  return console::parser_for(given, export_invocation);
}

}  // namespace chainring::transfer
