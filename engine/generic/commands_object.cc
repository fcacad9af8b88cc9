// How keys are stored: OBJECT and MEMORY USAGE.
#include <iterator>

#include "engine/dispatch.h"
#include "engine/eviction/eviction.h"

namespace chainring::engine {
namespace {

using protocol::CommandId;

// The entry of the subcommand's key. Writes null when there is none.
const Entry* asked_entry(Call& call) {
  const Entry* entry = call.find_to_read(call.key(2), Call::Use::leave);
  if (entry == nullptr) call.reply.null();
  return entry;
}

void object_encoding(Call& call) {
  if (const Entry* entry = asked_entry(call)) call.reply.bulk(encoding_name(entry->encoding()));
}

void object_freq(Call& call) {
  call.await_reads(call.key(2).slot);
  const Entry* entry = asked_entry(call);
  if (entry == nullptr) return;
  if (counts_frequency(call.store.uses().policy())) return call.reply.integer(call.store.uses().frequency(*entry));
  call.reply.error(
      "ERR An LFU maxmemory policy is not selected, access frequency not tracked. Please note that when switching "
      "between policies at runtime LRU and LFU data will take some time to adjust.");
}

void object_idletime(Call& call) {
  const bool knows_reads = call.await_reads(call.key(2).slot);
  const Entry* entry = asked_entry(call);
  if (entry == nullptr) return;
  if (!counts_frequency(call.store.uses().policy()))
    return call.reply.integer(knows_reads ? call.store.uses().idle_seconds(*entry) : 0);
  call.reply.error(
      "ERR An LFU maxmemory policy is selected, idle time not tracked. Please note that when switching between "
      "policies at runtime LRU and LFU data will take some time to adjust.");
}

// Values are never shared between keys.
void object_refcount(Call& call) {
  if (asked_entry(call) != nullptr) call.reply.integer(1);
}

void object_help(Call& call) {
  constexpr std::string_view kLines[] = {
      "OBJECT <subcommand> [<arg> [value] [opt] ...]. Subcommands are:",
      "ENCODING <key>",
      "    Return the kind of internal representation used in order to store the value",
      "    associated with a <key>.",
      "FREQ <key>",
      "    Return the access frequency index of the <key>. The returned integer is",
      "    proportional to the logarithm of the recent access frequency of the key.",
      "IDLETIME <key>",
      "    Return the idle time of the <key>, that is the approximated number of",
      "    seconds elapsed since the last access to the key.",
      "REFCOUNT <key>",
      "    Return the number of references of the value associated with the specified",
      "    <key>.",
      "HELP",
      "    Prints this help.",
  };
  call.reply.array(std::size(kLines));
  for (const std::string_view line : kLines) call.reply.simple(line);
}

void memory_usage(Call& call) {
  // SAMPLES is for values with many elements. The size of a string is exact.
  if (call.args.size() != 3) {
    int64_t samples = 0;
    if (call.args.size() != 5 || !call.option(3, "samples")) return call.reply.error(protocol::errors::kSyntax);
    if (!call.integer(4, samples)) return;
    if (samples < 0) return call.reply.error(protocol::errors::kSyntax);
  }
  if (const Entry* entry = asked_entry(call)) call.reply.integer(static_cast<int64_t>(memory_usage_of(*entry)));
}

}  // namespace

void register_object_commands(Dispatch& dispatch) {
  dispatch.add(CommandId::memory_usage, memory_usage);
  dispatch.add(CommandId::object_encoding, object_encoding);
  dispatch.add(CommandId::object_freq, object_freq);
  dispatch.add(CommandId::object_help, object_help);
  dispatch.add(CommandId::object_idletime, object_idletime);
  dispatch.add(CommandId::object_refcount, object_refcount);
}

}  // namespace chainring::engine
