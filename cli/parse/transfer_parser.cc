#include "cli/parse/transfer_parser.h"

#include <algorithm>
#include <cstdlib>
#include <string_view>
#include <utility>

#include "base/text.h"
#include "cli/parse/common_options.h"
#include "cli/transfer/source/server_url.h"

namespace chainring::cli {

TransferParser::TransferParser(CommandBuilder app)
    : in(app.add_subcommand("import",
                            "Load keys from files, from a running Redis, or from the directories of stopped nodes.")),
      out(app.add_subcommand("export", "Write all keys, locks and functions to an RDB file.")) {
  add_import_options();
  out.add_option(
         "FILE", export_command.file,
         "The file to write, or - for standard output. An old file is replaced only when the new one is complete.")
      .type_name("FILE")
      .required();
  add_cluster_options(out, export_command);
  out.add_flag("--still", export_command.still, "Pause all writes during the export, to get a point-in-time backup.");
  out.add_option("--format", export_format,
                 "The oldest server that must load the file: redis-7.0, redis-7.4 or valkey-9. The last two keep the "
                 "TTLs of hash fields there. [redis-7.0]")
      .type_name("NAME");
  out.footer(
      "The cluster keeps serving during the export. Without --still, the file may contain only a part of a\n"
      "transaction that spans several slots. `chainring import` can load the file in every format.");
}

Result<Invocation> TransferParser::export_invocation() {
  if (export_format == "redis-7.4") {
    export_command.format = {engine::RdbDialect::redis, engine::kRdbFieldDeadlinesVersion};
  } else if (export_format == "valkey-9") {
    export_command.format = {engine::RdbDialect::valkey, engine::kRdbValkeyVersion};
  } else if (export_format && export_format != "redis-7.0") {
    return Status(ErrorCode::invalid_argument,
                  "--format must be redis-7.0, redis-7.4 or valkey-9\ntry: chainring export --help");
  }
  return Invocation(export_command);
}

void TransferParser::add_import_options() {
  OptionBuilder paths =
      in.add_option("PATH", import_command.paths,
                    "RDB files, append-only files or directories, - for standard input, or the directories of nodes.")
          .type_name("FILE");
  OptionBuilder from =
      in.add_option("--from", from_url,
                    concat("Copy from the server or Redis Cluster at redis://[user@]host[:port], and cut over. "
                           "rediss:// uses TLS. [credentials: $",
                           kFromUserVariable, ", $", kFromPasswordVariable, ']'))
          .type_name("URL")
          .excludes(paths);
  const auto add_for_from = [&](const char* name, std::string& value, const char* type, const char* doc) {
    in.add_option(name, value, doc).type_name(type).needs(from);
  };
  add_for_from("--from-cacert", from_tls.cacert, "FILE",
               "The authorities that may have signed the old server's certificate. [the system's]");
  add_for_from("--from-cert", from_tls.cert, "FILE", "The client's certificate for the old server.");
  add_for_from("--from-key", from_tls.key, "FILE", "The private key of --from-cert.");
  add_for_from("--from-sni", from_tls.sni, "NAME", "The name that the old server's certificate must have. [the host]");
  add_cluster_options(in, import_command);
  OptionBuilder flush =
      in.add_flag("--flush", import_command.flush, "Delete all keys, locks and functions of the cluster first.");
  in.add_flag("--replace", import_command.replace,
              "Import RDB files into a cluster that has keys, and overwrite keys and functions of the same names.")
      .excludes(flush)
      .excludes(from);
  in.add_flag("--skip-unsupported", import_command.skip_unsupported,
              "Leave out and list the keys and commands that Chainring does not support, instead of failing.");
  in.add_flag("--cut-over", import_command.cut_over,
              "With --from: cut over without asking, and fail if the cluster has missed writes.")
      .needs(from);
  in.add_flag("--scan", import_command.scan, "With --from: copy by SCAN and DUMP, even if the server allows PSYNC.")
      .needs(from);
  in.footer(
      "The command reads files of Redis up to 8.8, Valkey up to 9.1 and Chainring, also if they are compressed with\n"
      "gzip. It checks them before it writes, and never overwrites a lock that is held. To resume an interrupted\n"
      "import of RDB files, run the same command again. See docs/operations/migration.md.");
}

Result<Invocation> TransferParser::import_invocation() {
  const auto misused = [](std::string_view why) {
    return Status(ErrorCode::invalid_argument, concat(why, "\ntry: chainring import --help"));
  };
  // The message must not quote a URL, because it may hold a password.
  const auto is_url = [](const std::string& path) { return path.find("://") != std::string::npos; };
  if (std::ranges::any_of(import_command.paths, is_url)) return misused("a URL is no PATH; put --from before it");
  if (std::ranges::count(import_command.paths, "-") > 1) return misused("standard input can be read only once");
  if (!from_url) {
    if (import_command.paths.empty()) return misused("PATH is required, unless --from names a server");
    return Invocation(import_command);
  }
  const auto variable = [](const char* name) {
    const char* const value = std::getenv(name);
    return std::string(value == nullptr ? "" : value);
  };
  Result<RedisEndpoint> server =
      parse_server_url(*from_url, variable(kFromUserVariable), variable(kFromPasswordVariable));
  if (!server) return misused(server.status().message());
  if (from_tls.is_used() && !server->tls.enabled) {
    return misused("--from-cacert, --from-cert, --from-key and --from-sni need a URL that begins with rediss://");
  }
  if (!from_tls.key.empty() && from_tls.cert.empty()) return misused("--from-key needs --from-cert");
  from_tls.enabled = server->tls.enabled;
  server->tls = from_tls;
  import_command.from = *std::move(server);
  return Invocation(import_command);
}

}  // namespace chainring::cli
