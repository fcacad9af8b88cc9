// Parses the command lines of `chainring import` and `chainring export`.
// Thread-safety: none; one owner.
#pragma once

#include <optional>
#include <string>

#include "cli/command_line.h"
#include "cli/parse/builders.h"

namespace chainring::cli {

struct TransferParser {
  explicit TransferParser(CommandBuilder app);
  void add_import_options();

  Result<Invocation> import_invocation();
  Result<Invocation> export_invocation();

  CommandBuilder in;
  CommandBuilder out;
  std::optional<std::string> from_url;
  TlsOptions from_tls;
  ImportCommand import_command;
  ExportCommand export_command;
  std::optional<std::string> export_format;
};

}  // namespace chainring::cli
