pkg_check_modules(XXHASH REQUIRED IMPORTED_TARGET libxxhash)

chainring_library(protocol
  LINK chainring_base
  PRIVATE PkgConfig::XXHASH
  SOURCES blocking.cc command_docs.cc command_markdown.cc command_reach.cc command_table.cc frame.cc glob.cc
          key_positions.cc key_specs.cc lock_keys.cc placement_rules.cc reply.cc reply_scan.cc resp.cc
          slot.cc slot_figures.cc syntax.cc transaction.cc)
